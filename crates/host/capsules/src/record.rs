//! The record of a capsule: the value at the capsule's path.
//!
//! The links are stored in plaintext. The details are encrypted, and bound to the path and the links: that is the seal.

use crate::{
    chunk::Link,
    decide::Placed,
    json,
    keys::Keys,
    trash::{self, Origin, VersionId},
};
use althing_protocol::{
    Result,
    capsules::{clear_part, split},
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

pub use althing_protocol::capsules::claimed_size;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Record {
    pub(crate) links: Vec<Link>,
    pub(crate) details: Details,
}

/// The facts about a capsule that only nodes can read.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Details {
    pub(crate) id: Uuid,
    /// BLAKE3 of the original, which is the output of the `on-write` transforms.
    pub(crate) hash: String,
    pub(crate) etag: String,
    pub(crate) content_type: String,
    pub(crate) metadata: BTreeMap<String, String>,
    pub(crate) modified_us: u64,
    pub(crate) is_encrypted: bool,
    /// Names the `on-write` transforms that made the original. A copy does not run them a second time.
    pub(crate) written_by: Option<String>,
    /// If transforms ran: BLAKE3 and ETag of the bytes that the client sent.
    pub(crate) sent: Option<(String, String)>,
    /// The decision of a placement program at the put. None stands for the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) placed: Option<Placed>,
    #[serde(default, skip_serializing_if = "VersionId::is_null")]
    pub(crate) version_id: VersionId,
    /// See [`Capsule::notes`](crate::Capsule::notes).
    #[serde(default, skip_serializing_if = "serde_json::Value::is_null")]
    pub(crate) notes: serde_json::Value,
    /// Present while the capsule is in the trash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) origin: Option<Origin>,
}

impl Record {
    pub(crate) fn size(&self) -> u64 {
        self.links.iter().map(|link| link.size).sum()
    }

    /// The value for `path`.
    pub(crate) fn seal(&self, keys: &Keys, path: &str) -> Result<Vec<u8>> {
        let clear = clear_part(&self.links);
        let sealed =
            keys.seal(&[&clear, path.as_bytes()].concat(), &json::encode(&self.details))?;
        Ok([clear, sealed].concat())
    }

    /// None if `value` has no valid seal for `path`: such a value is plain bytes.
    pub(crate) fn open(keys: &Keys, path: &[u8], value: &[u8]) -> Result<Option<Self>> {
        let Some((links, sealed)) = split(value) else { return Ok(None) };
        let clear = &value[..value.len() - sealed.len()];
        let Some(details) = keys.unseal(&[clear, path].concat(), sealed)? else { return Ok(None) };
        Ok(Some(Self { links, details: json::decode("record of a capsule", &details)? }))
    }

    /// As [`open`](Self::open), but also at a key of the trash. No reader may get a record in this way.
    pub(crate) fn open_any(keys: &Keys, key: &[u8], value: &[u8]) -> Result<Option<Self>> {
        match trash::Position::of_key(key) {
            Some(position) => Self::open(keys, position.seal().as_bytes(), value),
            None => Self::open(keys, key, value),
        }
    }

    /// The links of a value that looks like a record. The seal is not checked.
    pub(crate) fn claimed_links(value: &[u8]) -> Option<Vec<Link>> {
        split(value).map(|(links, _)| links)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::Secret;
    use althing_protocol::Hash;

    #[test]
    fn the_seal_covers_the_path_and_every_byte() {
        let keys = Keys::of(Secret::random());
        let link = Link { name: Hash([1; 32]), print: Some([2; 16]), size: 3, is_list: false };
        let record = Record { links: vec![link], details: Details::default() };
        let value = record.seal(&keys, "/a").unwrap();
        assert_eq!(Record::open(&keys, b"/a", &value), Ok(Some(record)));
        assert_eq!(Record::open(&keys, b"/b", &value), Ok(None));
        assert_eq!(Record::open(&Keys::of(Secret::random()), b"/a", &value), Ok(None));
        for at in 0..value.len() {
            let mut flipped = value.clone();
            flipped[at] ^= 0x80;
            assert_eq!(Record::open(&keys, b"/a", &flipped), Ok(None), "flipped at {at}");
            assert_eq!(Record::open(&keys, b"/a", &value[..at]), Ok(None), "cut at {at}");
        }
    }
}
