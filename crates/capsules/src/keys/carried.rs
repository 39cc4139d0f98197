//! The realm keys on their way through a backup: 32 bytes each, the oldest first.

use super::{Keys, Secret, wrapped::Wrapped};
use crate::json;
use althing_protocol::{Error, PublicKey, RealmId, Result};
use zeroize::Zeroizing;

pub(crate) fn expose(keys: &Keys) -> Zeroizing<Vec<u8>> {
    Zeroizing::new(keys.held.iter().flat_map(|key| *key.bytes).collect())
}

/// The keyring's spare copy of `exposed`, which only `node` opens.
pub(crate) fn spare(exposed: &[u8], realm: &RealmId, node: &PublicKey) -> Result<Vec<u8>> {
    let (all @ [_, ..], []) = exposed.as_chunks() else {
        return Err(Error::invalid("realm keys: are damaged in the backup; use another backup"));
    };
    let held = all.iter().copied().map(Secret::new).collect();
    let keys = Keys { held, lost: Vec::new(), seed: None };
    Ok(json::encode(&Wrapped::new(realm, &keys, &[*node])?))
}
