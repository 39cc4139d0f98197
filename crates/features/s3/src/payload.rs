//! Verifies the length and the checksums that a client declares for a body.

use crate::{
    body::Backlog,
    functions::Call,
    refusal::{Answer, Refusal},
    screen::text,
};
use althing_capsules::Body;
use data_encoding::{BASE64, HEXLOWER};
use futures::{StreamExt, TryStreamExt, future::ready, stream};
use hyper::HeaderMap;
use parking_lot::Mutex;
use s3s::{
    S3ErrorCode as Code, TrailingHeaders,
    checksum::ChecksumHasher,
    crypto::{Checksum as _, Md5},
    dto::{Checksum, StreamingBlob},
    stream::aws_chunked_stream::AwsChunkedStreamError,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const HEADER_PREFIX: &str = "x-amz-checksum-";

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Algorithm {
    Crc32,
    Crc32c,
    Crc64Nvme,
    Sha1,
    Sha256,
}

impl Algorithm {
    pub(crate) const ALL: [Self; 5] =
        [Self::Crc32, Self::Crc32c, Self::Crc64Nvme, Self::Sha1, Self::Sha256];

    pub(crate) fn name(self) -> String {
        format!("{self:?}").to_ascii_uppercase()
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|algorithm| algorithm.name().eq_ignore_ascii_case(name))
    }

    pub(crate) fn of_header(name: &str) -> Option<Self> {
        Self::named(name.strip_prefix(HEADER_PREFIX)?)
    }

    pub(crate) fn enable(self, hasher: &mut ChecksumHasher) {
        match self {
            Self::Crc32 => hasher.crc32 = Some(Default::default()),
            Self::Crc32c => hasher.crc32c = Some(Default::default()),
            Self::Crc64Nvme => hasher.crc64nvme = Some(Default::default()),
            Self::Sha1 => hasher.sha1 = Some(Default::default()),
            Self::Sha256 => hasher.sha256 = Some(Default::default()),
        }
    }

    /// The checksum in base64, if it was computed.
    pub(crate) fn value(self, checksum: &Checksum) -> Option<&str> {
        match self {
            Self::Crc32 => checksum.checksum_crc32.as_deref(),
            Self::Crc32c => checksum.checksum_crc32c.as_deref(),
            Self::Crc64Nvme => checksum.checksum_crc64nvme.as_deref(),
            Self::Sha1 => checksum.checksum_sha1.as_deref(),
            Self::Sha256 => checksum.checksum_sha256.as_deref(),
        }
    }
}

/// Copies all checksum fields between s3s types, which have no common trait.
macro_rules! with_checksum {
    ($checksum:expr => $built:expr) => {{
        let mut built = $built;
        built.checksum_crc32.clone_from(&$checksum.checksum_crc32);
        built.checksum_crc32c.clone_from(&$checksum.checksum_crc32c);
        built.checksum_crc64nvme.clone_from(&$checksum.checksum_crc64nvme);
        built.checksum_sha1.clone_from(&$checksum.checksum_sha1);
        built.checksum_sha256.clone_from(&$checksum.checksum_sha256);
        built
    }};
}
pub(crate) use with_checksum;

/// The digests of a whole body.
pub(crate) struct Digests {
    pub(crate) md5: [u8; 16],
    pub(crate) checksum: Checksum,
}

impl Digests {
    pub(crate) fn etag(&self) -> String {
        HEXLOWER.encode(&self.md5)
    }
}

/// Hashes a body as it streams. The default value verifies nothing.
#[derive(Clone, Default)]
pub(crate) struct Payload(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    claimed_length: Option<u64>,
    claimed_md5: Option<Vec<u8>>,
    claimed_checksums: Vec<ClaimedChecksum>,
    trailers: Option<TrailingHeaders>,
    length: u64,
    md5: Md5,
    hasher: ChecksumHasher,
}

struct ClaimedChecksum {
    algorithm: Algorithm,
    /// The name of the header or trailer.
    name: String,
    /// None if the value comes in a trailer.
    value: Option<String>,
}

impl Payload {
    pub(crate) fn new(headers: &HeaderMap, trailers: Option<TrailingHeaders>) -> Answer<Self> {
        let mut state = State { trailers, ..State::default() };
        let length =
            text(headers, "x-amz-decoded-content-length").or(text(headers, "content-length"));
        state.claimed_length = length.and_then(|length| length.parse().ok());
        if let Some(md5) = headers.get("content-md5") {
            let md5 = BASE64.decode(md5.as_bytes()).ok().filter(|md5| md5.len() == 16);
            let refused = || {
                Refusal::new(Code::InvalidDigest, "header content-md5: expected 16 bytes in base64")
            };
            state.claimed_md5 = Some(md5.ok_or_else(refused)?);
        }
        for name in headers.keys().map(|name| name.as_str()) {
            if let Some(algorithm) = Algorithm::of_header(name) {
                state.claim(algorithm, name, text(headers, name));
            }
        }
        for name in text(headers, "x-amz-trailer").into_iter().flat_map(|names| names.split(',')) {
            let name = name.trim().to_ascii_lowercase();
            let refused = || Refusal::unsupported(format!("trailer {name}"));
            state.claim(Algorithm::of_header(&name).ok_or_else(refused)?, &name, None);
        }
        Ok(Self(Arc::new(Mutex::new(state))))
    }

    /// Returns a verifier for the request's declared length and checksums, along with its body.
    pub(crate) fn of(call: &Call, decoded: Option<StreamingBlob>) -> Answer<(Self, Body)> {
        let backlog = call.extensions.get::<Backlog>().cloned().unwrap_or_default();
        let payload = Self::new(&call.headers, call.trailers.clone())?;
        let seen = payload.clone();
        // A body that breaks off early just ends, so that `verify` gives the code by which clients know to retry.
        let pieces = stream::iter(decoded).flatten().take_while(move |piece| {
            let cause = piece.as_ref().err().and_then(|error| error.downcast_ref());
            ready(!(matches!(cause, Some(AwsChunkedStreamError::Incomplete)) && seen.is_short()))
        });
        Ok((payload, backlog.drain(pieces)))
    }

    fn is_short(&self) -> bool {
        let state = self.0.lock();
        state.claimed_length.is_some_and(|claimed| state.length < claimed)
    }

    pub(crate) fn claimed_length(&self) -> Option<u64> {
        self.0.lock().claimed_length
    }

    /// Enables an additional checksum algorithm.
    pub(crate) fn compute(&self, algorithm: Option<Algorithm>) {
        if let Some(algorithm) = algorithm {
            algorithm.enable(&mut self.0.lock().hasher);
        }
    }

    /// Wraps `body` so that it is hashed as it streams.
    pub(crate) fn watch(&self, body: Body) -> Body {
        let payload = self.clone();
        let watched = body.inspect_ok(move |piece| {
            let mut state = payload.0.lock();
            state.length += piece.len() as u64;
            state.md5.update(piece);
            state.hasher.update(piece);
        });
        watched.boxed()
    }

    /// Verifies the declared length and checksums. Call this after the body is fully read.
    pub(crate) fn verify(self) -> Answer<Digests> {
        let state = std::mem::take(&mut *self.0.lock());
        if let Some(claimed) = state.claimed_length.filter(|claimed| *claimed != state.length) {
            let message =
                format!("body: expected {claimed} bytes, got {}; send it again", state.length);
            return Err(Refusal::new(Code::IncompleteBody, message));
        }
        let digests = Digests { md5: state.md5.finalize(), checksum: state.hasher.finalize() };
        if state.claimed_md5.is_some_and(|claimed| claimed != digests.md5) {
            return Err(mismatch("content-md5"));
        }
        let trailers = state.trailers.and_then(|trailers| trailers.take()).unwrap_or_default();
        for ClaimedChecksum { algorithm, name, value } in &state.claimed_checksums {
            let claimed = value.as_deref().or(text(&trailers, name));
            if claimed != algorithm.value(&digests.checksum) {
                return Err(mismatch(name));
            }
        }
        Ok(digests)
    }
}

impl State {
    fn claim(&mut self, algorithm: Algorithm, name: &str, value: Option<&str>) {
        algorithm.enable(&mut self.hasher);
        self.claimed_checksums.push(ClaimedChecksum {
            algorithm,
            name: name.to_owned(),
            value: value.map(str::to_owned),
        });
    }
}

pub(crate) fn mismatch(name: &str) -> Refusal {
    let message = format!("{name}: does not match the bytes that arrived; send them again");
    Refusal::new(Code::BadDigest, message)
}
