//! The stored chunk format, described in `docs/internals/stored-formats.md`.

use crate::limits::CHUNK_BYTES_MAX;
use althing_keys::{Keys, LABEL_BYTES, TAG_BYTES};
use althing_protocol::{Error, Result};
use althing_transforms::{Compression, Encryption, Policy};
use bytes::{Bytes, BytesMut};
use ring::aead::{AES_256_GCM, Algorithm, CHACHA20_POLY1305};
use std::borrow::Cow;

pub use althing_protocol::capsules::{Link, Print};

const VERSION: u8 = 1;
/// Header size: one byte each for version, kind, compression and encryption.
const HEAD_BYTES: usize = 4;
const DATA: u8 = 0;
const LIST: u8 = 1;
const PLAIN: u8 = 0;
const ZSTD: u8 = 1;
const LZ4: u8 = 2;
const AES: u8 = 1;
const CHACHA: u8 = 2;
const LIST_HEAD: [u8; HEAD_BYTES] = [VERSION, LIST, PLAIN, PLAIN];
const ZSTD_LEVEL: i32 = 1;
/// Size of the trial sample from the middle of a chunk. If it does not shrink, the chunk is stored uncompressed.
const SAMPLE_BYTES: usize = 16 << 10;
/// Maximum size of a stored chunk.
pub const STORED_BYTES_MAX: usize = HEAD_BYTES + LABEL_BYTES + CHUNK_BYTES_MAX + TAG_BYTES;

/// The policy settings that control chunk encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Packing {
    /// How the bytes are compressed.
    pub compression: Compression,
    /// How they are encrypted.
    pub encryption: Encryption,
    /// Whether an equal chunk may be reused.
    pub dedupe: bool,
    /// Whether deduplication requires the same compression and cipher, because a placement program specified one.
    pub is_exact: bool,
}

impl Packing {
    /// The settings of a policy.
    pub fn of(&Policy { compression, encryption, dedupe, .. }: &Policy) -> Self {
        Self { compression, encryption, dedupe, is_exact: false }
    }

    /// Neither compresses nor deduplicates.
    pub const fn plainly(encryption: Encryption) -> Self {
        Self { compression: Compression::None, encryption, dedupe: false, is_exact: false }
    }

    /// Whether chunks are encrypted.
    pub fn encrypts(self) -> bool {
        self.encryption != Encryption::None
    }

    /// Computes the deduplication fingerprint. It depends on encryption, so encrypted capsules never reuse plaintext
    /// chunks.
    pub fn print(self, keys: &Keys, plain: &[u8]) -> Option<Print> {
        let purpose = match (self.is_exact, self.encrypts()) {
            (true, _) => &format!("{:?} {:?} chunk", self.compression, self.encryption),
            (false, true) => "encrypted chunk",
            (false, false) => "plain chunk",
        };
        self.dedupe.then(|| keys.hash(purpose, plain))?.0.first_chunk().copied()
    }

    /// Encodes `plain` as a stored chunk.
    pub fn pack(self, keys: &Keys, plain: &[u8]) -> Result<Vec<u8>> {
        let (compression, payload) = self.compress(plain);
        let encryption = match self.encryption {
            Encryption::None => PLAIN,
            Encryption::Aes256Gcm => AES,
            Encryption::ChaCha20Poly1305 => CHACHA,
        };
        let head = [VERSION, DATA, compression, encryption];
        let Some(algorithm) = algorithm(encryption) else { return Ok(salted(head, &payload)) };
        let mut stored = head.to_vec();
        keys.encrypt(algorithm, &head, &payload, &mut stored).map(|()| stored)
    }

    fn compress(self, plain: &[u8]) -> (u8, Cow<'_, [u8]>) {
        let shrink = |bytes: &[u8]| {
            let (code, packed) = match self.compression {
                Compression::None => return None,
                Compression::Zstd => (ZSTD, zstd::bulk::compress(bytes, ZSTD_LEVEL).ok()?),
                Compression::Lz4 => (LZ4, lz4_flex::block::compress(bytes)),
            };
            (packed.len() < bytes.len() - bytes.len() / 16).then_some((code, Cow::Owned(packed)))
        };
        let sample = plain[plain.len() / 2..].get(..SAMPLE_BYTES);
        let may_pay = sample.is_none_or(|sample| shrink(sample).is_some());
        may_pay.then(|| shrink(plain)).flatten().unwrap_or((PLAIN, Cow::Borrowed(plain)))
    }
}

fn algorithm(encryption: u8) -> Option<&'static Algorithm> {
    match encryption {
        AES => Some(&AES_256_GCM),
        CHACHA => Some(&CHACHA20_POLY1305),
        _ => None,
    }
}

/// Adds a random salt to an unencrypted chunk, so that a put never recreates a hash that GC is about to delete.
fn salted(head: [u8; HEAD_BYTES], payload: &[u8]) -> Vec<u8> {
    [&head[..], &rand::random::<[u8; LABEL_BYTES]>(), payload].concat()
}

/// Decodes a stored chunk to `size` bytes of plaintext. Decrypts in place unless `stored` is shared.
pub fn unpack(keys: &Keys, stored: impl Into<Bytes>, size: u64) -> Result<Bytes> {
    let mut stored = BytesMut::from(stored.into());
    let unreadable = || Error::internal("chunk: is damaged, or a newer Althing wrote it");
    let size = usize::try_from(size).ok().filter(|size| *size <= CHUNK_BYTES_MAX);
    let size = size.ok_or_else(unreadable)?;
    let (&mut head, rest) = stored.split_first_chunk_mut::<HEAD_BYTES>().ok_or_else(unreadable)?;
    let [VERSION, DATA, compression, encryption] = head else {
        return Err(unreadable());
    };
    let payload = match algorithm(encryption) {
        Some(algorithm) => keys.decrypt(algorithm, &head, rest)?,
        None => rest.get(LABEL_BYTES..).filter(|_| encryption == PLAIN),
    };
    let payload = payload.ok_or_else(unreadable)?;
    let plain = match compression {
        ZSTD => zstd::bulk::decompress(payload, size).ok().map(Bytes::from),
        LZ4 => lz4_flex::block::decompress(payload, size).ok().map(Bytes::from),
        PLAIN => {
            let start = HEAD_BYTES + LABEL_BYTES;
            let length = payload.len();
            Some(stored.freeze().slice(start..start + length))
        }
        _ => None,
    };
    plain.filter(|plain| plain.len() == size).ok_or_else(unreadable)
}

/// Encodes a chunk list. It is unencrypted, so that nodes can find live chunks without a key.
pub(crate) fn pack_list(links: &[Link]) -> Vec<u8> {
    salted(LIST_HEAD, &Link::encode_all(links))
}

/// Returns the links of a stored list, or `None` if it is none.
pub fn unpack_list(stored: &[u8]) -> Option<Vec<Link>> {
    Link::decode_all(stored.strip_prefix(&LIST_HEAD)?.get(LABEL_BYTES..)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_keys::Secret;

    fn packings() -> impl Iterator<Item = Packing> {
        let ciphers = [Encryption::None, Encryption::Aes256Gcm, Encryption::ChaCha20Poly1305];
        [Compression::None, Compression::Zstd, Compression::Lz4].into_iter().flat_map(
            move |compression| {
                ciphers.map(|encryption| Packing {
                    compression,
                    encryption,
                    dedupe: true,
                    is_exact: false,
                })
            },
        )
    }

    #[test]
    fn each_packing_round_trips_and_compresses_only_when_it_helps() {
        let keys = Keys::of(Secret::random());
        let mut noise = vec![0; 100_000];
        blake3::Hasher::new().finalize_xof().fill(&mut noise);
        for packing in packings() {
            for (plain, shrinks) in
                [(&b"word ".repeat(20_000), true), (&noise, false), (&vec![1], false)]
            {
                let stored = packing.pack(&keys, plain).unwrap();
                assert_eq!(stored[2] != PLAIN, shrinks && packing.compression != Compression::None);
                assert_ne!(
                    stored,
                    packing.pack(&keys, plain).unwrap(),
                    "each chunk has its own salt"
                );
                assert_eq!(unpack(&keys, stored, plain.len() as u64).unwrap(), plain);
            }
        }
    }

    #[test]
    fn unpack_rejects_corruption_truncation_and_a_wrong_key() {
        let keys = Keys::of(Secret::random());
        for packing in packings().filter(|packing| packing.encrypts()) {
            let stored = packing.pack(&keys, &[7; 200]).unwrap();
            assert!(unpack(&Keys::of(Secret::random()), stored.clone(), 200).is_err());
            for at in 0..stored.len() {
                let mut flipped = stored.clone();
                flipped[at] ^= 1;
                assert!(unpack(&keys, flipped, 200).is_err(), "{packing:?} flipped at {at}");
                assert!(
                    unpack(&keys, stored[..at].to_vec(), 200).is_err(),
                    "{packing:?} cut at {at}"
                );
            }
        }
    }
}
