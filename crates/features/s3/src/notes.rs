//! Object tags and checksums, which are stored separately from metadata.

use crate::{payload::Algorithm, tags::Tags};
use althing_capsules::Capsule;
use s3s::dto::{Checksum, ChecksumType};
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Notes {
    pub(crate) tags: Tags,
    pub(crate) checksum: Option<ObjectChecksum>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(from = "StoredChecksum", into = "StoredChecksum")]
pub(crate) struct ObjectChecksum {
    pub(crate) algorithm: Algorithm,
    pub(crate) value: String,
    /// The ETag of the content that this checksum covers.
    pub(crate) etag: String,
}

/// An [`ObjectChecksum`] is stored as a JSON array of its fields.
type StoredChecksum = (Algorithm, String, String);

impl From<StoredChecksum> for ObjectChecksum {
    fn from((algorithm, value, etag): StoredChecksum) -> Self {
        Self { algorithm, value, etag }
    }
}

impl From<ObjectChecksum> for StoredChecksum {
    fn from(checksum: ObjectChecksum) -> Self {
        (checksum.algorithm, checksum.value, checksum.etag)
    }
}

impl Notes {
    pub(crate) fn of(capsule: &Capsule) -> Self {
        Self::deserialize(&capsule.notes).unwrap_or_default()
    }

    pub(crate) fn encode(&self) -> serde_json::Value {
        if *self == Self::default() { serde_json::Value::Null } else { serde_json::json!(self) }
    }

    /// Stores one checksum from `computed` for the content identified by `etag`.
    pub(crate) fn set_checksum(&mut self, computed: &Checksum, etag: &str) {
        self.checksum = Algorithm::ALL.into_iter().find_map(|algorithm| {
            let value = algorithm.value(computed)?.to_owned();
            Some(ObjectChecksum { algorithm, value, etag: etag.to_owned() })
        });
    }

    /// Returns the stored checksum if it belongs to `etag`. Transformed content has a different ETag.
    pub(crate) fn checksum(&self, etag: &str) -> Option<Checksum> {
        let ObjectChecksum { algorithm, value, .. } =
            self.checksum.as_ref().filter(|checksum| checksum.etag == etag)?;
        let of = |wanted| (*algorithm == wanted).then(|| value.clone());
        Some(Checksum {
            checksum_crc32: of(Algorithm::Crc32),
            checksum_crc32c: of(Algorithm::Crc32c),
            checksum_crc64nvme: of(Algorithm::Crc64Nvme),
            checksum_sha1: of(Algorithm::Sha1),
            checksum_sha256: of(Algorithm::Sha256),
            checksum_type: Some(checksum_type(value.contains('-'))),
            ..Checksum::default()
        })
    }
}

pub(crate) fn checksum_type(is_composite: bool) -> ChecksumType {
    let name = if is_composite { ChecksumType::COMPOSITE } else { ChecksumType::FULL_OBJECT };
    ChecksumType::from_static(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checksum_is_returned_only_for_a_matching_etag() {
        let mut notes = Notes::default();
        assert!(notes.encode().is_null());
        for (value, is_composite) in [("y/Q5Jg==", false), ("y/Q5Jg==-2", true)] {
            let sent = Checksum { checksum_crc32c: Some(value.into()), ..Checksum::default() };
            notes.set_checksum(&sent, "sent");
            let stored = Notes::deserialize(notes.encode()).unwrap();
            let checksum_type = Some(checksum_type(is_composite));
            assert_eq!(stored.checksum("sent"), Some(Checksum { checksum_type, ..sent }));
            assert_eq!(stored.checksum("result"), None);
        }
    }

    #[test]
    fn stored_notes_format_is_stable() {
        let stored = serde_json::json!({"tags": {"a": "b"}, "checksum": ["Crc64Nvme", "v", "e"]});
        assert_eq!(Notes::deserialize(&stored).unwrap().encode(), stored);
    }
}
