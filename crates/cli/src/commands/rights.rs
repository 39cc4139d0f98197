//! Reads a realm's grants and roles, and builds instructions to copy or revoke a key's permissions.

use super::{grant, private};
use crate::prelude::*;
use althing_backup::recovery;
use althing_capsules::api::TRUST_LIST;
use althing_node::{
    api::realm::{GRANT_LIST, PROGRAM_LIST, ROLE_LIST},
    outputs::{admin, programs::Program},
};
use althing_operations::{
    api::INSTRUCTION_SUBMIT,
    presets::{Addition, ReadyMade, member},
    sys::{Instruction, SubmitInput},
    text::encode_base64,
};
use althing_protocol::{PublicKey, RequiredGrant, SYS, limits, sys, v1};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum revocation passes. Several may be needed, because a stolen key can re-grant itself permissions concurrently.
const ROUNDS_MAX: usize = 8;
/// Batch size, chosen so that a batch fits in one request even with maximum-length paths.
const INSTRUCTIONS_PER_ENTRY: usize = limits::BATCH_PAYLOADS_MAX / 2;

/// All grants and roles of a realm.
#[derive(Debug, Default)]
pub(super) struct Rights {
    pub grants: Vec<(u64, v1::Grant)>,
    pub roles: BTreeMap<PublicKey, BTreeSet<String>>,
}

/// The permissions revoked from a key.
#[derive(Debug, Default, Serialize)]
pub(super) struct RemovedRights {
    /// The ids of the grants.
    pub grants: Vec<u64>,
    pub roles: BTreeSet<String>,
    /// Programs whose rules referenced the key.
    pub programs: Vec<String>,
    /// Log index of the last revocation.
    pub index: Option<u64>,
    /// Notes about the private folders that the key held.
    #[serde(skip)]
    pub notes: Vec<String>,
}

impl RemovedRights {
    pub(super) fn is_empty(&self) -> bool {
        self.index.is_none() && self.programs.is_empty()
    }

    pub(super) fn in_words(&self) -> String {
        let count = |count: usize, what| counted(count as u64, what);
        format!(
            "{}, {} and the rules of {}",
            count(self.grants.len(), "grant"),
            count(self.roles.len(), "role"),
            count(self.programs.len(), "program")
        )
    }
}

impl Rights {
    pub(super) async fn of(remote: &Remote) -> Result<Self> {
        let grants = remote.send(GRANT_LIST, &Nothing {}).await?;
        let roles = remote.send(ROLE_LIST, &Nothing {}).await?;
        let mut rights = Self::default();
        for listed in grants.grants {
            let prefix = grant::prefix(&listed)?;
            let expires_us = listed.expires_us.unwrap_or(0);
            let admin::Grant { id, subject, program, method, exclusive, .. } = listed;
            let grant = v1::Grant { subject, program, method, prefix, exclusive, expires_us };
            rights.grants.push((id, grant));
        }
        for member in roles.members {
            rights.roles.entry(member.key.parse()?).or_default().insert(member.role);
        }
        Ok(rights)
    }

    /// Like [`Self::of`], but empty if listing is denied. Callers may be allowed to change grants without listing them.
    pub(super) async fn if_shown(remote: &Remote) -> Result<Self> {
        Ok(none_if(&[Kind::Denied], Self::of(remote).await)?.unwrap_or_default())
    }

    pub(super) fn recovery_key(&self) -> Option<PublicKey> {
        recovery::among(&self.grants)
    }

    /// Iterates over the grants for `subject`, with their ids.
    pub(super) fn granted_to(&self, subject: String) -> impl Iterator<Item = &(u64, v1::Grant)> {
        self.grants.iter().filter(move |(_, grant)| grant.subject == subject)
    }

    pub(super) fn grants_of(&self, key: &PublicKey) -> impl Iterator<Item = &(u64, v1::Grant)> {
        self.granted_to(format!("key:{key}"))
    }

    pub(super) fn roles_of(&self, key: &PublicKey) -> impl Iterator<Item = &String> {
        self.roles.get(key).into_iter().flatten()
    }

    pub(super) fn has_members(&self, role: &str) -> bool {
        self.roles.values().any(|roles| roles.contains(role))
    }

    /// Returns the preset that a grant to `role` brings with it.
    pub(super) fn preset_due(&self, role: ReadyMade) -> Option<Addition> {
        role.on_first_use(&self.grants, self.has_members(role.name()))
    }

    /// Whether `key` has any grant or role.
    pub(super) fn names(&self, key: &PublicKey) -> bool {
        self.roles.contains_key(key) || self.grants_of(key).next().is_some()
    }

    /// Whether `key` has a non-expiring permission to grant, and can therefore give itself any other.
    pub(super) fn is_founder(&self, key: &PublicKey) -> bool {
        self.with_roles(key).any(|grant| grant.expires_us == 0 && allows(grant, "grant"))
    }

    /// Iterates over the grants that `key` holds directly or through roles.
    pub(super) fn with_roles(&self, key: &PublicKey) -> impl Iterator<Item = &v1::Grant> {
        let of_roles = self.roles_of(key).flat_map(|role| self.granted_to(format!("role:{role}")));
        self.grants_of(key).chain(of_roles).map(|(_, grant)| grant)
    }

    /// Builds instructions that copy missing grants and roles from `from` to `to`.
    pub(super) fn copies(&self, from: &PublicKey, to: &PublicKey) -> Vec<v1::Instruction> {
        let present = Vec::from_iter(self.grants_of(to).map(|(_, grant)| grant));
        let grants = self
            .grants_of(from)
            .map(|(_, grant)| v1::Grant { subject: format!("key:{to}"), ..grant.clone() })
            .filter(|copy| !recovery::is_mark(copy) && !present.contains(&copy));
        let roles = self.roles_of(from).map(|role| sys::role_add(&member(role, to)));
        grants.map(|copy| sys::grant(&copy)).chain(roles).collect()
    }

    /// Builds instructions that revoke all grants and roles of `key`. The permissions needed for revoking are removed
    /// last, since `key` may be the signer.
    fn removals(&self, key: &PublicKey) -> Vec<v1::Instruction> {
        let rank = |grant: &v1::Grant| (allows(grant, "revoke"), allows(grant, "role_remove"));
        let grants = self.grants_of(key).map(|(id, grant)| (rank(grant), sys::revoke(*id)));
        let roles = self.roles_of(key).map(|role| {
            let ranks = self.granted_to(format!("role:{role}")).map(|(_, grant)| rank(grant));
            (ranks.max().unwrap_or_default(), sys::role_remove(&member(role, key)))
        });
        let mut all: Vec<_> = grants.chain(roles).collect();
        all.sort_by_key(|(rank, _)| *rank);
        all.into_iter().map(|(_, instruction)| instruction).collect()
    }
}

/// Gives `role` its preset grants, if it has a preset and no grants yet. Returns a note if it did.
pub(super) async fn prepare_role(remote: &Remote, role: &str) -> Result<Option<String>> {
    // Skip the preset if listing is denied: `role add` must work with only `sys/role_add`.
    let Some(rights) = none_if(&[Kind::Denied], Rights::of(remote).await)? else { return Ok(None) };
    add(remote, ReadyMade::named(role).and_then(|role| role.preset(&rights.grants))).await
}

/// Marks `role` as the owner's own, if it has a preset. Returns a note if it did.
pub(super) async fn mark_role(remote: &Remote, role: &str) -> Result<Option<String>> {
    let Some(role) = ReadyMade::named(role) else { return Ok(None) };
    add(remote, role.mark(&Rights::if_shown(remote).await?.grants)).await
}

/// Submits the grants of `addition`, and returns its note.
pub(super) async fn add(remote: &Remote, addition: Option<Addition>) -> Result<Option<String>> {
    let Some(addition) = addition else { return Ok(None) };
    submit(remote, &addition.instructions).await?;
    Ok(Some(addition.note))
}

/// Whether `grant` covers a method of `sys` that takes no path.
fn allows(grant: &v1::Grant, method: &str) -> bool {
    grant.covers(&RequiredGrant::new(SYS, method))
}

/// Runs the instructions in order, batched into few entries. Returns the last entry's index.
pub(super) async fn submit(
    remote: &Remote,
    instructions: &[v1::Instruction],
) -> Result<Option<u64>> {
    let mut index = None;
    for entry in instructions.chunks(INSTRUCTIONS_PER_ENTRY) {
        let each = entry.iter().map(|one| Instruction {
            program: one.program_id.clone(),
            method: one.method.clone(),
            args_base64: encode_base64(&one.args),
        });
        let input = SubmitInput { instructions: each.collect() };
        index = Some(remote.send(INSTRUCTION_SUBMIT, &input).await?.index);
    }
    Ok(index)
}

/// Revokes all grants and roles of `key`, repeating until none remain.
pub(super) async fn take(remote: &Remote, key: &PublicKey) -> Result<RemovedRights> {
    let mut taken = RemovedRights::default();
    for _ in 0..ROUNDS_MAX {
        let rights = Rights::of(remote).await?;
        if !rights.names(key) {
            return Ok(taken);
        }
        let ids = Vec::from_iter(rights.grants_of(key).map(|(id, _)| *id));
        taken.notes.extend(private::keep(remote, &rights, &ids).await);
        taken.index = submit(remote, &rights.removals(key)).await?;
        taken.grants.extend(ids);
        taken.roles.extend(rights.roles_of(key).cloned());
    }
    Err(Error::conflict(format!(
        "key {key}: got new rights {ROUNDS_MAX} times while its rights were being revoked; \
         `althing audit` shows which key grants them; revoke that key first"
    )))
}

/// Lists the programs whose owner or publisher is `key`.
pub(super) async fn programs_of(remote: &Remote, key: &PublicKey) -> Result<Vec<Program>> {
    let mut all = remote.send(PROGRAM_LIST, &Nothing {}).await?.programs;
    let key = key.to_string();
    all.retain(|program| program.owner == key || program.publishers.contains(&key));
    Ok(all)
}

/// Builds an instruction that replaces `from` with `to` in the rules of `program`. Without `keeps_publishing`, `to`
/// becomes a publisher only if no other remains, since a program without publishers accepts any image.
pub(super) fn hand_over(
    program: &Program,
    from: &PublicKey,
    to: &PublicKey,
    keeps_publishing: bool,
) -> Result<v1::Instruction> {
    let publishers = program.publishers.iter().map(|key| key.parse());
    let mut keys = publishers.collect::<Result<Vec<PublicKey>>>()?;
    let publishes = keys.contains(from);
    keys.retain(|key| key != from);
    if (keeps_publishing || keys.is_empty()) && !keys.contains(to) {
        keys.push(*to);
    }
    let keys = keys.iter().map(|key| key.0.to_vec()).collect();
    Ok(sys::program_rules(&v1::ProgramRules {
        program: program.program.clone(),
        owner: (program.owner == from.to_string()).then(|| to.0.to_vec()),
        role: None,
        publishers: publishes.then_some(v1::Publishers { keys }),
    }))
}

/// Returns a note if `key` is a trusted transform publisher. Removing the trust is left to the user, because it breaks
/// policies that use the key's images.
pub(super) async fn trust_note(remote: &Remote, key: &PublicKey) -> Option<String> {
    let trusted = remote.send(TRUST_LIST, &Nothing {}).await.ok()?;
    trusted.publishers.iter().any(|publisher| publisher.key == key.to_string()).then(|| {
        format!("The realm still trusts images that the key signs. To end that: althing trust remove {key}")
    })
}
