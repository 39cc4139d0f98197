//! The idempotency keys of requests.
//!
//! A release waits here for its caller's next request with a key, so it costs no entry of its own. If it is lost, the
//! realm merely keeps that key for its whole day.

use althing_protocol::{
    PublicKey, Result,
    idempotency::{IdempotencyKey, KEY_HEADER, Once, RELEASE_HEADER},
    limits::RELEASED_KEYS_MAX,
};
use axum::http::HeaderMap;
use parking_lot::Mutex;
use std::collections::HashMap;

/// Room for the releases of a caller's requests in flight.
const WAITING_KEYS_MAX: usize = 4 * RELEASED_KEYS_MAX;
const CALLERS_MAX: usize = 1_024;

/// What a request's headers, or its gRPC metadata, say about idempotency.
#[derive(Default)]
pub(crate) struct KeyHeaders {
    key: Option<IdempotencyKey>,
    released: Vec<IdempotencyKey>,
}

impl KeyHeaders {
    pub(crate) fn of(headers: &HeaderMap) -> Result<Self> {
        let key = headers.get(KEY_HEADER).map(|key| IdempotencyKey::parse(key.as_bytes()));
        let lists = headers.get_all(RELEASE_HEADER).iter();
        let released = lists.flat_map(|list| list.as_bytes().split(|byte| *byte == b','));
        let released = released.filter(|key| !key.is_empty()).map(IdempotencyKey::parse);
        Ok(Self { key: key.transpose()?, released: released.collect::<Result<_>>()? })
    }
}

/// The releases that the log does not have yet, by caller.
#[derive(Default)]
pub(crate) struct Releases(Mutex<HashMap<PublicKey, Vec<IdempotencyKey>>>);

impl Releases {
    /// Notes the releases in `headers`. If they have a key too, returns it with some waiting releases.
    pub(super) fn exchange(&self, caller: PublicKey, headers: KeyHeaders) -> Option<Once> {
        let KeyHeaders { key, released } = headers;
        if key.is_none() && released.is_empty() {
            return None;
        }
        let mut callers = self.0.lock();
        let mut waiting = callers.remove(&caller).unwrap_or_default();
        waiting.extend(released);
        waiting.truncate(WAITING_KEYS_MAX);
        let once = key.map(|key| {
            // The key is in use again, so a release that came before must not end it later.
            waiting.retain(|released| *released != key);
            Once::new(key, waiting.split_off(waiting.len().saturating_sub(RELEASED_KEYS_MAX)))
        });
        if !waiting.is_empty() && callers.len() < CALLERS_MAX {
            callers.insert(caller, waiting);
        }
        once
    }
}
