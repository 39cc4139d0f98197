//! Reads a realm's grants and roles, for the commands that add or revoke a single one.

use super::grant;
use crate::prelude::*;
use althing_backup::recovery;
use althing_node::{
    api::realm::{GRANT_LIST, ROLE_LIST},
    outputs::admin,
};
use althing_operations::{
    api::INSTRUCTION_SUBMIT,
    presets::{Addition, ReadyMade},
    sys::{Instruction, SubmitInput},
};
use althing_protocol::{PublicKey, v1};
use std::collections::{BTreeMap, BTreeSet};

/// All grants and roles of a realm.
#[derive(Debug, Default)]
pub(super) struct Rights {
    pub grants: Vec<(u64, v1::Grant)>,
    pub roles: BTreeMap<PublicKey, BTreeSet<String>>,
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

    /// Iterates over the grants that `key` holds directly or through roles.
    pub(super) fn with_roles(&self, key: &PublicKey) -> impl Iterator<Item = &v1::Grant> {
        let of_roles = self.roles_of(key).flat_map(|role| self.granted_to(format!("role:{role}")));
        self.grants_of(key).chain(of_roles).map(|(_, grant)| grant)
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

/// Runs the instructions in one entry, if there are any.
pub(super) async fn submit(remote: &Remote, instructions: &[v1::Instruction]) -> Result<()> {
    if instructions.is_empty() {
        return Ok(());
    }
    let input = SubmitInput { instructions: instructions.iter().map(Instruction::from).collect() };
    remote.send(INSTRUCTION_SUBMIT, &input).await.map(drop)
}
