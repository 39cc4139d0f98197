//! Checks that nobody is locked out when a key loses its rights.
//!
//! The log only ensures that some key can still grant. That key may be `local`, which is lost with its machine, or a key
//! that nobody has. These checks therefore count only the founder keys that a person is likely to hold.

use super::Rights;
use crate::names::Named;
use althing_backup::recovery;
use althing_capsules::need;
use althing_protocol::{Error, PublicKey, Result};

/// The founder keys that are available to the caller.
pub(super) struct Founders<'a> {
    rights: &'a Rights,
    names: &'a [Named],
    /// The caller's own keys, then the recovery key.
    held: Vec<PublicKey>,
    /// The realm's first founder, if it can still grant. It may be on another machine, or lost.
    first: Option<PublicKey>,
}

impl Rights {
    /// Whether `key` may grant for ever, and can therefore give itself any other right.
    pub(super) fn is_founder(&self, key: &PublicKey) -> bool {
        let of_role = |role| self.granted_to(format!("role:{role}"));
        let mut held = self.grants_of(key).chain(self.table.roles(key).flat_map(of_role));
        held.any(|(_, grant)| grant.expires_us == 0 && grant.covers(&need("grant", "")))
    }

    pub(super) fn recovery_key(&self) -> Option<PublicKey> {
        recovery::among(&self.grants)
    }
}

impl<'a> Founders<'a> {
    /// `own` are the keys whose secrets the caller has.
    pub(super) fn of(rights: &'a Rights, names: &'a [Named], own: &[PublicKey]) -> Self {
        let held = own.iter().copied().chain(rights.recovery_key());
        let held = held.filter(|key| rights.is_founder(key)).collect();
        let first = names.iter().find(|named| named.is == "founder" && named.name == "founder");
        let first = first.and_then(|named| named.key.parse().ok());
        Self { rights, names, held, first: first.filter(|key| rights.is_founder(key)) }
    }

    /// A founder key other than `key`, if there is one.
    pub(super) fn other_than(&self, key: &PublicKey) -> Option<PublicKey> {
        // The first founder may be lost, so it cannot stand in for a key that the caller holds.
        let first = self.first.filter(|_| !self.held.contains(key));
        self.held.iter().copied().chain(first).find(|other| other != key)
    }

    /// Fails if `key` is the last founder.
    pub(super) fn keep_one(&self, key: &PublicKey) -> Result<()> {
        if !self.rights.is_founder(key) || self.other_than(key).is_some() {
            return Ok(());
        }
        let remedy = match self.rights.recovery_key() {
            Some(_) => "first run: althing key new NAME && althing grant NAME '*/*'",
            None => "first run: althing key recovery",
        };
        Err(Error::conflict(format!(
            "key {key}: may grant, but no other key in your keystore may, nor a recovery key; without it you could be \
             locked out of the realm; {remedy}"
        )))
    }

    /// Refuses the keys that nodes hold. Other commands manage them, and revoking `local` would lock even a founder out
    /// of the node.
    pub(super) fn refuse_keys_of_nodes(&self, key: &PublicKey) -> Result<()> {
        let hex = key.to_string();
        let Some(named) = self.names.iter().find(|named| named.key == hex && named.is != "founder")
        else {
            return Ok(());
        };
        let (owner, command) = match named.is.as_str() {
            "member" => ("a machine", "althing member remove"),
            "extension" => ("an extension", "althing extension remove"),
            "automation" => ("an automation", "althing automation rm"),
            "device" => ("a person's device", "althing person sign-out"),
            _ => ("a token", "althing token revoke"),
        };
        Err(Error::invalid(format!(
            "key {key}: belongs to {owner}, so it is stored on a node; `{command}` revokes such a key, and `althing \
             audit` lists its changes"
        )))
    }
}
