//! Operations that change an extension's grants. Each change is signed with the caller's key.

use super::{Edit, Owner};
use crate::{
    Extension, Extensions, Permit, api, fence,
    limits::PERMITS_MAX,
    record::Record,
    signer::{Signer, contract_grants, grants_of},
};
use althing_operations::{Context, Freshness, Nothing, Operation};
use althing_protocol::{Error, Result, limits::BATCH_PAYLOADS_MAX, prefix, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeSet, sync::Arc};

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    let example = || json!({"name": "notes", "grants": [{"program": "sys", "method": "put", "prefix": "/notes"}]});
    vec![
        extensions.action(api::EXTENSION_GRANT, "Gives grants to an extension. Also requires sys/grant.", example(), grant),
        extensions.action(api::EXTENSION_REVOKE, "Revokes each grant of an extension that the named ones cover. `*` means all.", example(), revoke),
        extensions.action(
            api::EXTENSION_REKEY,
            "Moves the grants of all extensions to their newest keys, if a rotation could not do that.",
            json!({}),
            |Owner { extensions, context }, _: Nothing| async move { extensions.rekey(&context).await.map(|()| Nothing {}) },
        ),
    ]
}

/// The grants to add to or revoke from an extension.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GrantsInput {
    /// The name of the extension.
    pub name: String,
    /// The grants.
    pub grants: Vec<Permit>,
}

async fn grant(owner: Owner, mut input: GrantsInput) -> Result<Extension> {
    for permit in &mut input.grants {
        permit.prefix = prefix::read(&permit.prefix)?;
    }
    let edit = owner.edit(&input.name).await?;
    if !edit.old.has_contract() && input.grants.iter().any(|permit| permit.for_contract) {
        return Err(Error::invalid(format!(
            "extension {}: has no contract; leave out for_contract",
            input.name
        )));
    }
    if edit.old.is_app() {
        singles(&input.grants)?.iter().try_for_each(|permit| fence::check_app(&permit.need()))?;
    }
    edit.grant(&input.grants).await?;
    edit.show().await
}

async fn revoke(owner: Owner, mut input: GrantsInput) -> Result<Extension> {
    for permit in &mut input.grants {
        // A stored grant may contain a `*` that new grants may not.
        permit.prefix = prefix::read(&permit.prefix).unwrap_or_else(|_| permit.prefix.clone());
    }
    let name = &input.name;
    let named = singles(&input.grants)?;
    let edit = owner.edit(name).await?;
    // The command line cannot name the holder, so a plain grant means both.
    let is_meant = |named: &Permit, held: &Permit| held.for_contract || !named.for_contract;
    let is_named = |held: &Permit| {
        let is_covered =
            |held: &Permit| named.iter().any(|it| is_meant(it, held) && it.covers(&held.need()));
        edit.is_own(held) && held.singles().iter().all(is_covered)
    };
    let is_wider = |held: &Permit| {
        !is_named(held) && named.iter().any(|it| is_meant(it, held) && held.covers(&it.need()))
    };
    let shown = edit.show().await?;
    if let Some(wider) = shown.grants.iter().find(|held| is_wider(&held.grant)) {
        return Err(Error::conflict(format!(
            "extension {name}: could still {}; revoke that wider grant, then grant the parts that it should keep",
            wider.words
        )));
    }
    if edit.revoke(is_named).await? == 0 {
        return Err(Error::not_found(format!(
            "extension {name}: has no such grant; `althing extension list {name}` shows its grants"
        )));
    }
    edit.show().await
}

fn singles(permits: &[Permit]) -> Result<BTreeSet<Permit>> {
    if permits.iter().flat_map(|permit| permit.method.split('|')).count() > PERMITS_MAX {
        return Err(Error::invalid(format!(
            "grants: more than {PERMITS_MAX} were given; name fewer at once"
        )));
    }
    Ok(permits.iter().flat_map(Permit::singles).collect())
}

impl Edit {
    async fn signer(&self) -> Result<(Signer, Vec<(u64, v1::Grant)>)> {
        let Self { extensions, name, .. } = self;
        let both = extensions.inspect(Freshness::Linearizable, name, |capsules, view, name| {
            Record::require(view, name)?;
            Ok((Signer::of(capsules, view, name)?, capsules.realm().grant_list(view)?))
        });
        both.await
    }

    /// Adds the `permits` that the extension lacks, and returns those.
    pub(super) async fn grant(&self, permits: &[Permit]) -> Result<Vec<Permit>> {
        let (mut permits, (signer, grants)) = (singles(permits)?, self.signer().await?);
        permits.iter().try_for_each(Permit::check)?;
        let held =
            grants_of(&grants, &signer.key().public()).chain(contract_grants(&grants, &self.name));
        let lasting = held.filter(|it| it.1.expires_us == 0);
        lasting.for_each(|(_, held)| _ = permits.remove(&Permit::of(held)));
        let lacking = Vec::from_iter(permits);
        submit(&self.context, &signer.giving(&lacking)).await.map(|()| lacking)
    }

    /// Revokes the grants matching `is_meant` and returns their count.
    pub(super) async fn revoke(&self, is_meant: impl Fn(&Permit) -> bool) -> Result<usize> {
        let (signer, grants) = self.signer().await?;
        // Include old keys, or the next rekey would restore their grants.
        let keys: BTreeSet<_> =
            signer.holders().into_iter().chain([signer.key().public()]).collect();
        let held = keys.iter().flat_map(|key| grants_of(&grants, key));
        let held = held.chain(contract_grants(&grants, &self.name));
        let meant = held.filter(|(_, held)| is_meant(&Permit::of(held)));
        let ids = Vec::from_iter(meant.map(|(id, _)| *id));
        submit(&self.context, &signer.revoking(&grants, &ids)).await.map(|()| ids.len())
    }

    /// Whether `held` is not merely the grant of a program that has the extension's name.
    fn is_own(&self, held: &Permit) -> bool {
        !held.for_contract || self.old.has_contract()
    }

    /// Revokes all the extension's grants and roles.
    pub(super) async fn retire(&self) -> Result<()> {
        self.revoke(|held| self.is_own(held)).await?;
        let (signer, grants) = self.signer().await?;
        for key in signer.holders() {
            submit(&self.context, &signer.retiring(&grants, &key)).await?;
        }
        Ok(())
    }
}

impl Extensions {
    /// Moves each extension's grants from its older keys to its newest key. This is the last step of a rotation.
    ///
    /// # Errors
    /// `denied` when there is something to move, and the caller may not change grants and roles.
    pub async fn rekey(&self, context: &Context) -> Result<()> {
        let steps = self.capsules.inspect(Freshness::Linearizable, |capsules, view| {
            let grants = capsules.realm().grant_list(view)?;
            let steps = |name: &String| Ok(Signer::of(capsules, view, name)?.rekeying(&grants));
            Record::names(view)?.iter().map(steps).collect::<Result<Vec<_>>>()
        });
        for step in steps.await?.as_flattened() {
            submit(context, step).await.map_err(|error| {
                error.reworded(format!("extensions: still have grants on keys from before the rotation; run `althing extension rekey` after fixing this: {}", error.message))
            })?;
        }
        Ok(())
    }
}

pub(super) async fn submit(context: &Context, instructions: &[v1::Instruction]) -> Result<()> {
    for batch in instructions.chunks(BATCH_PAYLOADS_MAX) {
        let outcomes = context.authority.submit(&context.caller, batch.to_vec()).await?;
        outcomes.into_iter().try_for_each(|outcome| outcome.into_output().map(drop))?;
    }
    Ok(())
}
