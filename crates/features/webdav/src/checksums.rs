//! Verifies, stores and lists checksums, as ownCloud does and as rclone expects of it.
//!
//! Only a put that brings a checksum pays for them. It gets both kinds, because rclone sends SHA-1 and compares MD5.

use crate::request::Head;
use althing_capsules::{Body, Capsule};
use althing_protocol::{Error, Result};
use data_encoding::HEXLOWER;
use futures::{StreamExt, TryStreamExt};
use md5::{Digest, Md5};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sha1::Sha1;
use std::sync::Arc;

const HEADER: &str = "oc-checksum";
const ALGORITHMS: [&str; 2] = ["SHA1", "MD5"];

/// The checksums of an upload, as the notes of its file store them.
#[derive(Serialize, Deserialize)]
pub(crate) struct Checksums {
    /// Like `SHA1:HEX MD5:HEX`.
    checksums: String,
    /// The version that has these bytes. A policy may store or serve others.
    version: String,
}

impl Checksums {
    /// The checksums of `capsule`, if they are those of the `version` that a read returns.
    pub(crate) fn listed(capsule: &Capsule, version: &str) -> Option<String> {
        let stored = Self::deserialize(&capsule.notes).ok()?;
        (stored.version == version).then_some(stored.checksums)
    }
}

/// Checks a body against the checksum that its request declares.
pub(crate) struct Verifier {
    /// Like `SHA1:HEX`.
    declared: String,
    hashers: Arc<Mutex<(Sha1, Md5, blake3::Hasher)>>,
}

impl Verifier {
    /// `None` unless the request declares a checksum of a known kind.
    pub(crate) fn of(head: &Head) -> Option<Self> {
        let is_known = |checksum: &&str| {
            let algorithm = checksum.split(':').next().unwrap_or_default();
            ALGORITHMS.iter().any(|known| known.eq_ignore_ascii_case(algorithm))
        };
        let declared = head.text(HEADER)?.split(' ').find(is_known)?.to_owned();
        Some(Self { declared, hashers: Arc::default() })
    }

    pub(crate) fn watch(&self, body: Body) -> Body {
        let hashers = Arc::clone(&self.hashers);
        let watched = body.inspect_ok(move |piece| {
            let (sha1, md5, blake3) = &mut *hashers.lock();
            sha1.update(piece);
            md5.update(piece);
            blake3.update(piece);
        });
        watched.boxed()
    }

    /// Call this when the body has ended.
    pub(crate) fn verify(self, path: &str) -> Result<Checksums> {
        let (sha1, md5, blake3) = self.hashers.lock().clone();
        let (sha1, md5) = (HEXLOWER.encode(&sha1.finalize()), HEXLOWER.encode(&md5.finalize()));
        let checksums = format!("SHA1:{sha1} MD5:{md5}");
        if !checksums.split(' ').any(|checksum| checksum.eq_ignore_ascii_case(&self.declared)) {
            return Err(Error::invalid(format!(
                "file {path}: was not stored, because its bytes do not have the checksum in OC-Checksum; send it again"
            )));
        }
        Ok(Checksums { checksums, version: blake3.finalize().to_string() })
    }
}
