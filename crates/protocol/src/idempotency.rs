//! Idempotency keys, with which a caller that cannot sign may send an action again.

use crate::{Error, Hash, Result, limits, v1};
use prost::Message;
use std::mem;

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

/// What makes one call safe to repeat.
#[derive(Clone, Debug)]
pub struct Once {
    key: IdempotencyKey,
    released: Vec<IdempotencyKey>,
    part: Option<Part>,
}

/// The place of a call in a request that has several.
#[derive(Clone, Copy, Debug)]
struct Part {
    request: Digest,
    call: u32,
}

impl Once {
    /// For a request with `key`. The realm may forget the caller's `released` keys.
    pub fn new(key: IdempotencyKey, released: Vec<IdempotencyKey>) -> Self {
        Self { key, released, part: None }
    }

    /// One for each call of a request that has several, in order. A repeat must have the same `operation` and `body`.
    pub fn for_calls(mut self, operation: &str, body: &[u8]) -> impl Iterator<Item = Self> + use<> {
        let request = digest(&[operation.as_bytes(), &digest(body)].concat());
        (0..).map(move |call| Self {
            key: self.key,
            released: mem::take(&mut self.released),
            part: Some(Part { request, call }),
        })
    }

    /// Marks the `instructions` of the call.
    pub fn mark(self, instructions: &mut [v1::Instruction]) {
        let Part { request, call } = self.part.unwrap_or_else(|| {
            let encoded = instructions.iter().map(Message::encode_length_delimited_to_vec);
            Part { request: digest(&Vec::from_iter(encoded).concat()), call: 0 }
        });
        let first = call * limits::BATCH_PAYLOADS_MAX as u32;
        let mut released = Vec::from_iter(self.released.iter().map(|key| key.0.to_vec()));
        for (position, instruction) in (first..).zip(instructions) {
            instruction.idempotency = Some(v1::Idempotency {
                key: self.key.0.to_vec(),
                request: request.to_vec(),
                position,
                released: mem::take(&mut released),
            });
        }
    }
}
