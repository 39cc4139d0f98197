//! The key of an extension, and the instructions that change its grants.
//!
//! Each realm key derives a different extension key. The role `extension-NAME` marks the key that has the grants, so
//! the extension keeps working between a rotation and the move of its grants.

use crate::Permit;
use althing_capsules::Capsules;
use althing_machine::Subject;
use althing_operations::Caller;
use althing_protocol::{
    EXTENSION_ROLE, Error, PublicKey, RequiredGrant, Result, SecretKey, grant::reservations, sys,
    v1,
};
use althing_realm::{GrantTable, Realm, View, access::is_shown};
use std::sync::Arc;

/// All grants of the realm, with their ids.
pub(crate) type Grants = [(u64, v1::Grant)];

pub(crate) fn role(name: &str) -> String {
    format!("{EXTENSION_ROLE}{name}")
}

/// Returns the name of the extension that makes a call, if it is one.
pub fn extension_of<'a>(realm: &Realm, caller: &'a Caller) -> Result<Option<&'a str>> {
    // The name alone proves nothing, since people choose the names of a node's own tokens.
    let has_role = realm.grantee(&caller.key)?.has_role(&caller.name);
    Ok(caller.name.strip_prefix(EXTENSION_ROLE).filter(|_| has_role))
}

/// Returns the extension's publisher name for events.
pub(crate) fn writer(name: &str) -> String {
    format!("extension:{name}")
}

pub(crate) fn grants_of<'a>(
    grants: &'a Grants,
    key: &PublicKey,
) -> impl Iterator<Item = &'a (u64, v1::Grant)> + use<'a> {
    let subject = format!("key:{key}");
    grants.iter().filter(move |(_, grant)| grant.subject == subject)
}

/// The grants of the program `name`, which are an application's if it has that name.
pub(crate) fn contract_grants<'a>(
    grants: &'a Grants,
    name: &str,
) -> impl Iterator<Item = &'a (u64, v1::Grant)> + use<'a> {
    let subject = Subject::Program(name).to_string();
    grants.iter().filter(move |(_, grant)| grant.subject == subject)
}

/// An extension's keys, and a snapshot of the grant table.
pub(crate) struct Signer {
    name: String,
    role: String,
    /// Signing keys, newest first. Never empty.
    keys: Vec<SecretKey>,
    table: Arc<GrantTable>,
    now_us: u64,
}

impl Signer {
    /// Derives the extension's keys and snapshots the grant table. Blocking.
    pub(crate) fn of(capsules: &Capsules, view: &View, name: &str) -> Result<Self> {
        let (role, (table, now_us)) = (role(name), capsules.realm().grants()?);
        let keys = capsules.keyring.signing_keys(view, &role)?;
        if keys.is_empty() {
            return Err(Error::conflict(format!(
                "extension {name}: the realm has no keys; install the extension again"
            )));
        }
        Ok(Self { name: name.to_owned(), role, keys, table, now_us })
    }

    /// Refreshes the signer's timestamp. Returns `None` if the grants have changed.
    pub(crate) fn renewed(self, realm: &Realm) -> Option<Self> {
        let (table, now_us) = realm.grants().ok()?;
        Arc::ptr_eq(&table, &self.table).then_some(Self { now_us, ..self })
    }

    /// The key with which the extension signs now.
    pub(crate) fn key(&self) -> &SecretKey {
        self.keys.iter().find(|key| self.has_role(&key.public())).unwrap_or(&self.keys[0])
    }

    pub(crate) fn is_own(&self, key: &PublicKey) -> bool {
        self.keys.iter().any(|own| own.public() == *key)
    }

    /// Returns a predicate for whether the extension has a grant.
    pub(crate) fn asker(&self) -> impl Fn(&RequiredGrant) -> bool {
        let key = self.key().public();
        move |need| is_shown(&self.table, &key, need, self.now_us)
    }

    /// Whether the extension, or its contract, has `permit`.
    pub(crate) fn has(&self, permit: &Permit) -> bool {
        is_shown(
            &self.table,
            self.holder(permit, &self.key().public()),
            &permit.need(),
            self.now_us,
        )
    }

    fn holder<'a>(&'a self, permit: &Permit, key: &'a PublicKey) -> Subject<'a> {
        if permit.for_contract { Subject::Program(&self.name) } else { Subject::Key(key) }
    }

    /// Whether a pre-rotation key still holds the extension's role.
    pub(crate) fn is_stale(&self) -> bool {
        self.keys[1..].iter().any(|key| self.has_role(&key.public()))
    }

    fn has_role(&self, key: &PublicKey) -> bool {
        self.table.roles(key).any(|role| role == self.role)
    }

    /// Returns all keys with the extension's role. After importing old realm keys, some may not be derivable.
    pub(crate) fn holders(&self) -> Vec<PublicKey> {
        let alike = self.table.with_role(&self.role).into_iter();
        alike.filter(|(role, _)| *role == self.role).map(|(_, key)| key).collect()
    }

    /// Instructions that give the key its role and the `permits`.
    pub(crate) fn giving(&self, permits: &[Permit]) -> Vec<v1::Instruction> {
        let key = self.key().public();
        let grant = |permit: Permit| {
            let subject = self.holder(&permit, &key).to_string();
            let Permit { program, method, prefix, .. } = permit;
            let prefix = prefix.into_bytes();
            sys::grant(&v1::Grant { subject, program, method, prefix, ..v1::Grant::default() })
        };
        let role = (!self.has_role(&key)).then(|| sys::role_add(&member(&self.role, &key)));
        role.into_iter().chain(permits.iter().cloned().map(grant)).collect()
    }

    /// Revokes the grants `ids`. The paths that they reserve stay private.
    pub(crate) fn revoking(&self, grants: &Grants, ids: &[u64]) -> Vec<v1::Instruction> {
        let kept = reservations(grants, ids, self.now_us);
        kept.iter().map(sys::grant).chain(ids.iter().copied().map(sys::revoke)).collect()
    }

    /// Instructions that revoke all grants and roles of `key`.
    pub(crate) fn retiring(&self, grants: &Grants, key: &PublicKey) -> Vec<v1::Instruction> {
        let roles = self.table.roles(key).map(|role| sys::role_remove(&member(role, key)));
        grants_of(grants, key).map(|(id, _)| sys::revoke(*id)).chain(roles).collect()
    }

    /// Returns two batches: one copies grants and roles to the newest key, the other revokes them from older keys. Both
    /// are safe to retry if the second fails.
    pub(crate) fn rekeying(&self, grants: &Grants) -> [Vec<v1::Instruction>; 2] {
        let newest = self.keys[0].public();
        let mut give = Vec::new();
        let mut take = Vec::new();
        for old in self.holders().iter().filter(|key| **key != newest) {
            let moved = grants_of(grants, old)
                .map(|(_, grant)| v1::Grant { subject: format!("key:{newest}"), ..grant.clone() });
            let lacking = moved.filter(|moved| grants.iter().all(|(_, grant)| grant != moved));
            give.extend(lacking.map(|grant| sys::grant(&grant)));
            give.extend(self.table.roles(old).map(|role| sys::role_add(&member(role, &newest))));
            take.extend(self.retiring(grants, old));
        }
        [give, take]
    }
}

fn member(role: &str, key: &PublicKey) -> v1::RoleMember {
    v1::RoleMember { role: role.to_owned(), key: key.0.to_vec() }
}
