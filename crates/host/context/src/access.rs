//! The reserved keys, in which features keep their settings, and the grants that protect them.

use althing_protocol::{Error, NODE_ROLE, PublicKey, RequiredGrant, Result, SYS, v1};
use althing_realm::Realm;

/// Only the realm's owner writes below this path.
pub const RESERVED: &str = "/.althing";
/// The reserved subtree that nodes may also write to.
pub const NODES: &str = "/.althing/nodes";
/// Permission to have a node prepare a write that another key signs.
pub const SEAL: &str = "seal";

const OF_NODES: &str = "get|put|delete";
const OF_OWNERS: &str = "put|delete";

/// The grant for `method` of `sys` at `path`.
pub fn need(method: &str, path: &str) -> RequiredGrant {
    RequiredGrant::new(SYS, method).at(path)
}

/// The grant for a write at `path`. If the client signs, the realm checks the signer's grant later.
pub fn write_need(path: &str, client_signs: bool) -> RequiredGrant {
    need(if client_signs { SEAL } else { "put" }, path)
}

/// Returns a new realm's grants, which reserve policies and keys for `owners`, and give nodes their own prefix.
pub fn grants(owners: &[PublicKey]) -> Vec<v1::Grant> {
    let grant = |subject, method: &str, prefix: &str| v1::Grant {
        subject,
        program: SYS.into(),
        method: method.into(),
        prefix: prefix.into(),
        exclusive: prefix == RESERVED,
        expires_us: 0,
    };
    let owners = owners.iter().map(|key| grant(format!("key:{key}"), OF_OWNERS, RESERVED));
    owners.chain([grant(format!("role:{NODE_ROLE}"), OF_NODES, NODES)]).collect()
}

/// # Errors
/// `denied` unless only owners may write below [`RESERVED`]. Otherwise any writer could replace keys and policies.
pub fn check_reserved(realm: &Realm) -> Result<()> {
    let privacy = realm.privacy()?;
    if OF_OWNERS.split('|').all(|method| privacy.is_reserved(&need(method, RESERVED))) {
        return Ok(());
    }
    Err(Error::denied(format!(
        "{RESERVED}: is not reserved for the owners, so no file is stored; `althing status` names the command"
    )))
}
