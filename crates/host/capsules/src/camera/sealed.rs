//! The stored form of camera records. Names and hashes may be private, so keys are hashed and values are sealed.

use crate::{Change, keys::Keys, path::composed};
use althing_context::records::{self, Record};
use althing_protocol::{Error, Result};
use althing_realm::{View, kv};

/// The prefix of all keys.
pub(super) const ROOT: &str = "/.althing/nodes/camera/";

/// Returns the key segment for `text`, which is the same in every Unicode form and after a key rotation.
pub(super) fn segment(keys: &Keys, text: &str) -> String {
    keys.hash("camera", composed(text).as_bytes()).to_string()[..32].to_owned()
}

pub(super) fn put<T: Record>(keys: &Keys, key: &str, record: &T) -> Result<Change> {
    Ok(Change::default().put(key, keys.seal(key.as_bytes(), &records::encode(record)?)?))
}

/// Blocks.
pub(super) fn get<T: Record>(view: &View, keys: &Keys, key: &str) -> Result<Option<T>> {
    kv::get(view, key)?.map_or(Ok(None), |stored| open(keys, key.as_bytes(), &stored.value))
}

/// A record whose realm key is lost counts as missing: its file is lost too, and must be accepted again.
pub(super) fn open<T: Record>(keys: &Keys, key: &[u8], value: &[u8]) -> Result<Option<T>> {
    let Ok(Some(plain)) = keys.unseal(key, value) else { return Ok(None) };
    records::decode(&plain).map(Some).map_err(|reason| {
        Error::conflict(format!("{}: cannot be read ({reason}); upgrade this node", T::NOUN))
    })
}
