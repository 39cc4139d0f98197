//! Lockout checks that run before a key is revoked.
//!
//! The realm only ensures that some key can still grant. That key may be `local`, which is lost with its machine, or a
//! key that nobody has. These checks therefore count only the founder keys that a person is likely to hold.

use crate::{commands::rights::Rights, prelude::*};
use althing_node::{api::NAME_LIST, outputs::node::Named};
use althing_protocol::PublicKey;

/// The founder keys available to the user.
#[derive(Debug)]
pub(super) struct Founders {
    /// The keys in the keystore, then the recovery key.
    held: Vec<PublicKey>,
    /// The genesis founder, if it can still grant. It may be on another machine, or lost.
    first: Option<PublicKey>,
    names: Vec<Named>,
}

impl Founders {
    pub(super) async fn of(remote: &Remote, rights: &Rights) -> Result<Self> {
        let names = remote.send(NAME_LIST, &Nothing {}).await?.names;
        let own = Context::keystore()?.list()?.into_iter().filter_map(|info| info.public.ok());
        let held = own.chain(rights.recovery_key()).filter(|key| rights.is_founder(key)).collect();
        let first = names.iter().find(|named| named.is == "founder" && named.name == "founder");
        let first = first.map(|named| named.key.parse()).transpose()?;
        Ok(Self { held, first: first.filter(|key| rights.is_founder(key)), names })
    }

    /// Returns a founder key other than `key`, if any.
    pub(super) fn other_than(&self, key: &PublicKey) -> Option<PublicKey> {
        // The genesis founder may be lost, so it cannot substitute for a key that the user holds.
        let first = self.first.filter(|_| !self.held.contains(key));
        self.held.iter().copied().chain(first).find(|other| other != key)
    }

    /// Fails if `key` is the last founder.
    pub(super) fn keep_one(&self, rights: &Rights, name: &str, key: &PublicKey) -> Result<()> {
        if !rights.is_founder(key) || self.other_than(key).is_some() {
            return Ok(());
        }
        let remedy = match rights.recovery_key() {
            Some(_) => "first run: althing key new NAME && althing grant NAME '*/*'",
            None => "first run: althing key recovery",
        };
        Err(Error::conflict(format!(
            "key {name}: may grant, but no other key in your keystore may, nor a recovery key; \
             without it you could be locked out of the realm; {remedy}"
        )))
    }

    /// Rejects keys held by a node. They are managed by other commands, and revoking `local` would lock even a founder
    /// out of the node.
    pub(super) fn refuse_keys_of_nodes(&self, name: &str, key: &PublicKey) -> Result<()> {
        let hex = key.to_string();
        let Some(named) = self.names.iter().find(|named| named.key == hex && named.is != "founder")
        else {
            return Ok(());
        };
        let (owner, command) = match named.is.as_str() {
            "member" => ("a machine", "althing member remove"),
            "extension" => ("an extension", "althing extension remove"),
            "automation" => ("an automation", "althing automation rm"),
            _ => ("a token", "althing token revoke"),
        };
        Err(Error::invalid(format!(
            "key {name}: belongs to {owner}, so it is stored on a node; `{command}` revokes such a key, and \
             `althing audit` lists its changes"
        )))
    }
}
