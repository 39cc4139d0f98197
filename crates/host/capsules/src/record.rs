//! Capsule records, which are stored as the value at a capsule's path.
//!
//! Chunk links are stored in plaintext. The details are sealed: encrypted, with the path and links as associated data.

use crate::{
    identity::Identity,
    placement::Placed,
    trash::{self, Disposable, Origin, VersionId},
};
use althing_chunks::chunk::Link;
use althing_context::json;
use althing_keys::Keys;
use althing_protocol::{
    Result,
    capsules::{clear_part, split},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::collections::BTreeMap;
use uuid::Uuid;

pub use althing_protocol::capsules::claimed_size;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Record {
    pub(crate) links: Vec<Link>,
    pub(crate) details: Details,
}

/// The encrypted part of a record, readable only by nodes.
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
    /// Identifies the `on-write` transforms already applied, so that copying does not rerun them.
    pub(crate) written_by: Option<String>,
    /// If transforms ran: BLAKE3 and ETag of the bytes that the client sent.
    pub(crate) sent: Option<(String, String)>,
    /// The placement decision made at upload time, or `None` for the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) placed: Option<Placed>,
    #[serde(default, skip_serializing_if = "VersionId::is_null")]
    pub(crate) version_id: VersionId,
    /// See [`Capsule::notes`](crate::Capsule::notes).
    #[serde(default, skip_serializing_if = "serde_json::Value::is_null")]
    pub(crate) notes: serde_json::Value,
    /// Absent while it can be derived. See [`Record::identity`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) identity: Option<Identity>,
    /// Set if the file may skip the trash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) disposable: Option<Disposable>,
    /// Present while the capsule is in the trash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) origin: Option<Origin>,
}

impl Record {
    pub(crate) fn size(&self) -> u64 {
        self.links.iter().map(|link| link.size).sum()
    }

    /// The hash of the bytes that the client has, which a policy may have rewritten.
    pub(crate) fn sent_hash(&self) -> &str {
        self.details.sent.as_ref().map_or(&self.details.hash, |(hash, _)| hash)
    }

    /// Whether this has the content of `old`. Compares hashes, since moving to a stricter policy assigns a new UUID.
    pub(crate) fn is_made_from(&self, old: &Self) -> bool {
        [&*self.details.hash, self.sent_hash()].contains(&&*old.details.hash)
    }

    /// Encodes and seals the record for storage at `path`.
    pub(crate) fn seal(&self, keys: &Keys, path: &str) -> Result<Vec<u8>> {
        let clear = clear_part(&self.links);
        let sealed =
            keys.seal(&[&clear, path.as_bytes()].concat(), &json::encode(&self.details))?;
        Ok([clear, sealed].concat())
    }

    /// Decrypts a record. Returns `None` if `value` has no valid seal for `path`, and so is an ordinary value.
    pub(crate) fn open(keys: &Keys, path: &[u8], value: &[u8]) -> Result<Option<Self>> {
        Ok(Self::open_as(keys, path, value)?.map(|(links, details)| Self { links, details }))
    }

    /// Like [`open`](Self::open), but reads the details as a `T`.
    pub(crate) fn open_as<T: DeserializeOwned>(
        keys: &Keys,
        path: &[u8],
        value: &[u8],
    ) -> Result<Option<(Vec<Link>, T)>> {
        let Some((links, sealed)) = split(value) else { return Ok(None) };
        let clear = &value[..value.len() - sealed.len()];
        let Some(details) = keys.unseal(&[clear, path].concat(), sealed)? else { return Ok(None) };
        Ok(Some((links, json::decode("record of a capsule", &details)?)))
    }

    /// Like [`open`](Self::open), but also opens trashed records. Must not be used to serve client reads.
    pub(crate) fn open_any(keys: &Keys, key: &[u8], value: &[u8]) -> Result<Option<Self>> {
        match trash::Position::of_key(key) {
            Some(position) => Self::open(keys, position.seal().as_bytes(), value),
            None => Self::open(keys, key, value),
        }
    }

    /// Extracts the chunk links from a possible record without verifying its seal.
    pub(crate) fn claimed_links(value: &[u8]) -> Option<Vec<Link>> {
        split(value).map(|(links, _)| links)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_keys::Secret;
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
