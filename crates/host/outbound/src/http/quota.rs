//! How many requests a caller may send from this node.

use super::{
    exchange::Deadline,
    limits::{OPEN_PER_CALLER_MAX, REQUESTS_PER_MINUTE},
};
use althing_operations::RateLimit;
use althing_protocol::{Error, PublicKey, Result};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

pub(crate) struct Quota {
    rate: RateLimit,
    /// Each caller has its own permits, so a stalled server does not delay other callers.
    turns: Mutex<HashMap<PublicKey, Weak<Semaphore>>>,
}

impl Default for Quota {
    fn default() -> Self {
        Self { rate: RateLimit::per_minute(REQUESTS_PER_MINUTE), turns: Mutex::default() }
    }
}

impl Quota {
    /// Counts one request against the caller's rate.
    pub(super) fn count(&self, caller: &PublicKey) -> Result<()> {
        self.rate.check(caller, 1).map_err(|error| Error {
            message: format!(
                "the caller has sent {REQUESTS_PER_MINUTE} requests in a minute; wait a moment"
            ),
            ..error
        })
    }

    /// Waits until the caller may open another request.
    pub(super) async fn turn(
        &self,
        caller: PublicKey,
        deadline: Deadline,
    ) -> Result<OwnedSemaphorePermit> {
        let turn = deadline.within(self.turns_of(caller).acquire_owned()).await;
        turn.and_then(Result::ok).ok_or_else(|| {
            Error::exhausted(format!(
                "the caller has {OPEN_PER_CALLER_MAX} open requests; wait until one ends"
            ))
        })
    }

    fn turns_of(&self, caller: PublicKey) -> Arc<Semaphore> {
        let mut all = self.turns.lock();
        all.get(&caller).and_then(Weak::upgrade).unwrap_or_else(|| {
            let turns = Arc::new(Semaphore::new(OPEN_PER_CALLER_MAX));
            all.retain(|_, turns| turns.strong_count() > 0);
            all.insert(caller, Arc::downgrade(&turns));
            turns
        })
    }
}
