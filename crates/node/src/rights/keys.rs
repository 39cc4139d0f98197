//! Takes all rights from a key that a person holds, or moves them to another.

use super::{Change, Changed, Rights, RightsManager, founders::Founders};
use crate::names::{self, Named};
use althing_backup::recovery;
use althing_capsules::need;
use althing_operations::{Context, Freshness, presets::member};
use althing_protocol::{
    Error, PublicKey, Result, sys,
    v1::{Grant, Instruction, ProgramInfo},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// A stolen key may grant itself new rights while it loses the old ones, so revoking can take several rounds.
const ROUNDS_MAX: usize = 8;

/// A key that is to lose its rights.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeRightsInput {
    /// The public key, in hexadecimal.
    pub key: String,
    /// The public keys whose secrets you have. Unless the realm has a recovery key, one of them must still be able to grant.
    #[serde(default)]
    pub held: Vec<String>,
    /// Return the instructions for the client to sign. Then repeat the call until it returns none.
    #[serde(default)]
    pub sign: bool,
}

/// A key and its successor.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveRightsInput {
    /// The public key that is to lose its rights, in hexadecimal.
    pub key: String,
    /// The public key that is to get them.
    pub to: String,
    /// The public keys whose secrets you have. Unless the realm has a recovery key, one of them must still be able to grant.
    #[serde(default)]
    pub held: Vec<String>,
    /// Return the instructions for the client to sign. Then repeat the call until it returns none.
    #[serde(default)]
    pub sign: bool,
}

/// What a key has lost.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct RightsRemoved {
    /// The ids of its grants.
    pub grants: Vec<u64>,
    /// Its roles.
    pub roles: BTreeSet<String>,
    /// The programs of which it was the owner or a publisher.
    pub programs: Vec<String>,
    /// What was done.
    #[serde(flatten)]
    pub changed: Changed,
}

impl RightsRemoved {
    /// Whether the key had nothing to lose.
    pub fn is_empty(&self) -> bool {
        self.grants.is_empty() && self.roles.is_empty() && self.programs.is_empty()
    }
}

impl RightsManager {
    pub(super) async fn revoke_key(
        self: Arc<Self>,
        context: Context,
        RevokeRightsInput { key, held, sign }: RevokeRightsInput,
    ) -> Result<RightsRemoved> {
        let (key, held) = (key.parse()?, keys(&held)?);
        let (rights, names, programs) = self.survey(&context, &key).await?;
        let founders = Founders::of(&rights, &names, &held);
        founders.refuse_keys_of_nodes(&key)?;
        founders.keep_one(&key)?;

        let mut notes = surprises(&rights, &key);
        let mut hand_overs = Vec::new();
        let mut passed = Vec::new();
        // Whatever becomes of its programs, a stolen key must lose its rights.
        match founders.other_than(&key).filter(|_| may_grant(&context, sign)) {
            _ if programs.is_empty() => {}
            Some(heir) => {
                hand_overs.extend(programs.iter().filter_map(|it| hand_over(it, [key, heir], false)));
                passed.extend(programs.into_iter().map(|program| program.program));
                let hex = heir.to_string();
                let name = names.iter().find(|it| it.key == hex).map_or(&hex, |it| &it.name);
                notes.push(format!(
                    "Where the key was the owner or the only publisher, {name} has taken its place: {}",
                    passed.join(", ")
                ));
            }
            None => notes.push(
                "The rules of programs still name the key, because no founder could take them over. `althing rules` \
                 changes them."
                    .into(),
            ),
        }
        let mut removed =
            self.take(&context, rights, &key, Change::default(), hand_overs, sign).await?;
        notes.append(&mut removed.changed.notes);
        removed.changed.notes = notes;
        Ok(RightsRemoved { programs: passed, ..removed })
    }

    /// The successor has all rights before the old key loses any, so repeating an interrupted call completes it.
    pub(super) async fn move_key(
        self: Arc<Self>,
        context: Context,
        MoveRightsInput { key, to, held, sign }: MoveRightsInput,
    ) -> Result<RightsRemoved> {
        let (key, to, held): (PublicKey, PublicKey, _) = (key.parse()?, to.parse()?, keys(&held)?);
        let (rights, names, programs) = self.survey(&context, &key).await?;
        if rights.recovery_key() == Some(key) {
            return Err(Error::invalid(format!(
                "key {key}: is the recovery key, which belongs on paper; run: althing key recovery --replace"
            )));
        }
        if to == key {
            return Err(Error::invalid(format!(
                "key {key}: cannot succeed itself; name another one"
            )));
        }
        let founders = Founders::of(&rights, &names, &held);
        founders.refuse_keys_of_nodes(&key)?;
        founders.refuse_keys_of_nodes(&to)?;
        // A successor that the caller does not hold may not be held by anybody.
        if !held.contains(&to) {
            founders.keep_one(&key)?;
        }
        let hand_overs = programs.iter().filter_map(|it| hand_over(it, [key, to], true));
        let mut giving = Change::default();
        giving.together(copies(&rights, &key, &to).into_iter().chain(hand_overs));
        let mut removed = self.take(&context, rights, &key, giving, Vec::new(), sign).await?;
        // The successor holds the private folders now.
        removed.changed.notes.clear();
        Ok(RightsRemoved {
            programs: programs.into_iter().map(|it| it.program).collect(),
            ..removed
        })
    }

    /// Reads the rights, the names of keys, and the programs whose owner or publisher is `key`.
    async fn survey(
        &self,
        context: &Context,
        key: &PublicKey,
    ) -> Result<(Rights, Vec<Named>, Vec<ProgramInfo>)> {
        context.allow(&need(names::METHOD, "")).await?;
        context.allow(&need("programs", "")).await?;
        let realm = Arc::clone(self.realm());
        let rights = self.rights(context).await?;
        let callers = Arc::clone(&self.tokens.callers);
        let names = names::list(Arc::clone(&realm), callers, self.features.clone()).await?.names;
        let read = self.tokens.node.read(Freshness::Local, move |view| realm.programs(view));
        let mut programs = read.await?;
        programs.retain(|it| it.owner == key.0 || publishers(it).contains(key));
        Ok((rights, names, programs))
    }

    /// Completes `change` with the revocation of all that `key` holds. The `last_acts` run before it, and cannot stop it.
    async fn take(
        &self,
        context: &Context,
        mut rights: Rights,
        key: &PublicKey,
        mut change: Change,
        mut last_acts: Vec<Instruction>,
        client_signs: bool,
    ) -> Result<RightsRemoved> {
        let reserves = may_grant(context, client_signs);
        let mut removed = RightsRemoved::default();
        for _ in 0..ROUNDS_MAX {
            let ids = Vec::from_iter(rights.grants_of(key).map(|(id, _)| *id));
            last_acts.extend(if reserves { rights.reserving(&ids) } else { Vec::new() });
            change.together(last_acts.drain(..).chain(removals(&rights, key)));
            removed.changed.notes.extend(rights.notes_on_folders(&ids, reserves));
            removed.grants.extend(ids);
            removed.roles.extend(rights.table.roles(key).map(str::to_owned));
            let changed = std::mem::take(&mut change).conclude(context, client_signs).await?;
            removed.changed = Changed { notes: removed.changed.notes, ..changed };
            rights = Rights::current(self.realm()).await?;
            if client_signs || removals(&rights, key).is_empty() {
                return Ok(removed);
            }
        }
        Err(Error::conflict(format!(
            "key {key}: got new rights {ROUNDS_MAX} times while its rights were being revoked; `althing audit` shows \
             which key grants them; revoke that key first"
        )))
    }
}

fn keys(texts: &[String]) -> Result<Vec<PublicKey>> {
    texts.iter().map(|text| text.parse()).collect()
}

/// The node does not know a client's own key, so it assumes that this may grant.
fn may_grant(context: &Context, client_signs: bool) -> bool {
    client_signs || context.may(&need("grant", ""))
}

/// Warns about what the revocation of `key` does or does not do.
fn surprises(rights: &Rights, key: &PublicKey) -> Vec<String> {
    let recovery = "This was the recovery key. Backups need a new one: althing key recovery";
    let founder = "The key could grant. Its grants to other keys, its tokens and its invitations are still valid; \
                   `althing audit` lists them.";
    let any = "The grants to `any` still apply to the key; `althing grants` shows them.";
    let notes = [
        (rights.recovery_key() == Some(*key)).then_some(recovery),
        rights.is_founder(key).then_some(founder),
        rights.granted_to("any".into()).next().map(|_| any),
    ];
    notes.into_iter().flatten().map(str::to_owned).collect()
}

/// The instructions that give `to` the grants and roles of `from` that it lacks.
fn copies(rights: &Rights, from: &PublicKey, to: &PublicKey) -> Vec<Instruction> {
    let present = Vec::from_iter(rights.grants_of(to).map(|(_, grant)| grant));
    let grants = rights
        .grants_of(from)
        .map(|(_, grant)| Grant { subject: format!("key:{to}"), ..grant.clone() })
        .filter(|copy| !recovery::is_mark(copy) && !present.contains(&copy));
    let roles = rights.table.roles(from).map(|role| sys::role_add(&member(role, to)));
    grants.map(|copy| sys::grant(&copy)).chain(roles).collect()
}

/// The instructions that revoke all grants and roles of `key`. Those that allow revoking go last, since `key` may sign.
fn removals(rights: &Rights, key: &PublicKey) -> Vec<Instruction> {
    let rank = |grant: &Grant| ["revoke", "role_remove"].map(|it| grant.covers(&need(it, "")));
    let grants = rights.grants_of(key).map(|(id, grant)| (rank(grant), sys::revoke(*id)));
    let roles = rights.table.roles(key).map(|role| {
        let ranks = rights.granted_to(format!("role:{role}")).map(|(_, grant)| rank(grant));
        (ranks.max().unwrap_or_default(), sys::role_remove(&member(role, key)))
    });
    let mut all = Vec::from_iter(grants.chain(roles));
    all.sort_by_key(|(rank, _)| *rank);
    all.into_iter().map(|(_, instruction)| instruction).collect()
}

fn publishers(program: &ProgramInfo) -> Vec<PublicKey> {
    let keys = program.publishers.iter().flat_map(|publishers| &publishers.keys);
    keys.filter_map(|key| PublicKey::try_from(key.as_slice()).ok()).collect()
}

/// The instruction that puts `to` in the place of `from` in the rules of `program`, if they name it.
pub(crate) fn hand_over(
    program: &ProgramInfo,
    [from, to]: [PublicKey; 2],
    keeps_publishing: bool,
) -> Option<Instruction> {
    let (is_owner, publishers) = (program.owner == from.0, publishers(program));
    sys::program_hand_over(&program.program, is_owner, publishers, [from, to], keeps_publishing)
}
