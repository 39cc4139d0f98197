//! Idempotency keys, with which a caller that cannot sign may send an action again.

use crate::{Error, Hash, Result, limits, v1};
use prost::Message;

/// The first semantics version that keeps these keys.
pub const SINCE: u32 = 4;
/// The HTTP header, or gRPC metadata, with the key of a request.
pub const KEY_HEADER: &str = "idempotency-key";
/// The same for earlier keys that will not be sent again, with commas between them.
pub const RELEASE_HEADER: &str = "idempotency-release";
/// The size of a hashed key, and of the digest of a request.
pub const DIGEST_BYTES: usize = 16;

/// A caller's key, as the log has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdempotencyKey(Digest);

type Digest = [u8; DIGEST_BYTES];

fn digest(bytes: &[u8]) -> Digest {
    let hash = Hash::of(bytes);
    std::array::from_fn(|at| hash.0[at])
}

impl IdempotencyKey {
    /// Reads a key from a header.
    ///
    /// # Errors
    /// `invalid`, naming the form of a key.
    pub fn parse(text: &[u8]) -> Result<Self> {
        let text = text.trim_ascii();
        let is_allowed = |byte: &u8| byte.is_ascii_graphic() && *byte != b',';
        if (1..=limits::NAME_BYTES_MAX).contains(&text.len()) && text.iter().all(is_allowed) {
            return Ok(Self(digest(text)));
        }
        Err(Error::invalid(format!(
            "idempotency key: is malformed; use 1 to {} printable ASCII characters without spaces and \
             commas, such as a UUID",
            limits::NAME_BYTES_MAX
        )))
    }
}

/// What makes one request safe to repeat.
#[derive(Clone, Debug)]
pub struct Once {
    /// The key of this request.
    pub key: IdempotencyKey,
    /// Earlier keys of the caller that the realm may forget.
    pub released: Vec<IdempotencyKey>,
}

impl Once {
    /// Marks the `instructions` of the request.
    pub fn mark(self, instructions: &mut [v1::Instruction]) {
        let mut encoded = Vec::new();
        for instruction in &*instructions {
            encoded.extend(instruction.encode_length_delimited_to_vec());
        }
        let request = digest(&encoded);
        let mut released = Vec::from_iter(self.released.iter().map(|key| key.0.to_vec()));
        for (position, instruction) in (0..).zip(instructions) {
            instruction.idempotency = Some(v1::Idempotency {
                key: self.key.0.to_vec(),
                request: request.to_vec(),
                position,
                released: std::mem::take(&mut released),
            });
        }
    }
}
