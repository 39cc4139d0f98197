//! All grants and roles of the realm, from which changes are planned.

use super::private::{is_of_realm, opener};
use althing_operations::{
    presets::{Addition, ReadyMade},
    shown::preview,
    text::shell_word,
};
use althing_protocol::{
    PublicKey, Result,
    grant::{NOBODY, reservations},
    sys,
    v1::{Grant, Instruction},
};
use althing_realm::{Freshness, GrantTable, Realm, blocking_with};
use std::{collections::BTreeSet, sync::Arc};

pub(crate) struct Rights {
    /// With their ids, and including those that have expired.
    pub(crate) grants: Vec<(u64, Grant)>,
    pub(crate) table: Arc<GrantTable>,
    pub(crate) now_us: u64,
}

impl Rights {
    /// Includes every change that was acknowledged before.
    pub(crate) async fn current(realm: &Arc<Realm>) -> Result<Self> {
        let view = realm.view(Freshness::Linearizable).await?;
        let grants = blocking_with(realm, move |realm| realm.grant_list(&view)).await?;
        let (table, now_us) = realm.grants()?;
        Ok(Self { grants, table, now_us })
    }

    pub(crate) fn granted_to(&self, subject: String) -> impl Iterator<Item = &(u64, Grant)> {
        self.grants.iter().filter(move |(_, grant)| grant.subject == subject)
    }

    /// The grants that name `key` itself.
    pub(crate) fn grants_of(&self, key: &PublicKey) -> impl Iterator<Item = &(u64, Grant)> {
        self.granted_to(format!("key:{key}"))
    }

    pub(crate) fn has_members(&self, role: &str) -> bool {
        self.table.with_role(role).iter().any(|(name, _)| *name == role)
    }

    /// The preset that a grant to `role`, or a new member, brings with it.
    pub(crate) fn preset_due(&self, role: ReadyMade) -> Option<Addition> {
        role.on_first_use(&self.grants, self.has_members(role.name()))
    }

    /// The instructions that keep paths private after the grants `ending` are gone.
    pub(crate) fn reserving(&self, ending: &[u64]) -> Vec<Instruction> {
        reservations(&self.grants, ending, self.now_us).iter().map(sys::grant).collect()
    }

    /// Says what becomes of each private folder that the grants `ending` are for.
    pub(crate) fn notes_on_folders(&self, ending: &[u64], is_reserved: bool) -> Vec<String> {
        let lacking = reservations(&self.grants, ending, self.now_us);
        let is_exclusive = |prefix: &&Vec<u8>| {
            self.table.exclusive_grants(self.now_us).any(|grant| grant.prefix == **prefix)
        };
        let part = |ends| self.grants.iter().filter(move |(id, _)| ending.contains(id) == ends);
        let prefixes = part(true).map(|(_, grant)| &grant.prefix).filter(is_exclusive);
        let note = |prefix: &Vec<u8>| {
            let path = preview(prefix, usize::MAX);
            if !is_reserved && lacking.iter().any(|grant| grant.prefix == *prefix) {
                return Some(format!(
                    "{path} is no longer reserved, and open to others: only a caller with sys/grant can keep it private"
                ));
            }
            if prefix.is_empty() || is_of_realm(prefix) {
                return None;
            }
            if part(false).any(|(_, it)| {
                it.prefix == *prefix && it.subject != NOBODY && it.is_live(self.now_us)
            }) {
                return Some(format!("{path} stays private, for its other holders"));
            }
            Some(format!(
                "{path} stays private, even without a holder; add one with `althing private add {} NAME`, or open it \
                 with `{}`",
                shell_word(&path),
                opener(&path)
            ))
        };
        BTreeSet::from_iter(prefixes).into_iter().filter_map(note).collect()
    }
}
