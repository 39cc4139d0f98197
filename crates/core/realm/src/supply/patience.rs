//! Retry policy for fetching data from other nodes. The apply thread retries until shutdown, and other threads try
//! once.

use crate::halt::{internal, stopped};
use althing_protocol::{Backoff, Error, Kind, Result};
use parking_lot::Mutex;
use std::{
    pin::pin,
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio::{
    runtime::Handle,
    sync::watch,
    time::{sleep, timeout},
};

/// If a fetch blocks the apply thread for longer than this, the node reports it and gives up leadership.
const SLOW: Duration = Duration::from_secs(2);
/// Initial delay for the apply thread's exponential backoff, which doubles on each retry.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Waits {
    runtime: Option<Handle>,
    wait_max: Duration,
    is_closed: watch::Sender<bool>,
    /// Why the apply thread is blocked.
    awaited: Mutex<Option<String>>,
    /// The rejection that made the apply thread stop retrying.
    refusal: OnceLock<Error>,
}

impl Waits {
    pub(super) fn new(wait_max: Duration) -> Self {
        Self { runtime: Handle::try_current().ok(), wait_max, ..Self::default() }
    }

    /// Cancels all current and future waits.
    pub(crate) fn close(&self) {
        self.is_closed.send_replace(true);
    }

    /// Why apply is blocked, if it is.
    pub(crate) fn waits_for(&self) -> Option<String> {
        self.awaited.lock().clone()
    }

    pub(crate) fn refusal(&self) -> Option<&Error> {
        self.refusal.get()
    }

    fn say(&self, words: Option<String>) {
        let mut awaited = self.awaited.lock();
        if let Some(why) = words.as_ref().filter(|_| *awaited != words) {
            tracing::warn!(why, "apply is stalled");
        }
        *awaited = words;
    }

    async fn insist<T, F: Future<Output = Result<T>>>(
        &self,
        thing: &str,
        mut attempt: impl FnMut() -> F,
    ) -> Result<T> {
        let mut backoff = Backoff::new(PAUSE_MIN, PAUSE_MAX);
        loop {
            let mut tried = pin!(attempt());
            let outcome = match timeout(SLOW, &mut tried).await {
                Ok(outcome) => outcome,
                Err(_) => {
                    self.say(self.waits_for().or_else(|| Some(format!("it waits for {thing}"))));
                    tried.await
                }
            };
            match outcome {
                Ok(found) => return Ok(found),
                Err(error) if error.kind == Kind::Denied => {
                    return Err(self.refusal.get_or_init(|| error).clone());
                }
                Err(error) => self.say(Some(format!("it waits for {thing}: {}", error.message))),
            }
            sleep(backoff.pause()).await;
        }
    }

    async fn try_once<T>(
        &self,
        thing: &str,
        attempt: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        timeout(self.wait_max, attempt).await.map_err(|_| {
            let ms = self.wait_max.as_millis();
            Error::unavailable(format!("{thing}: did not come within {ms} ms; try again"))
        })?
    }
}

/// Lets the thread of a contract wait for asynchronous work.
#[derive(Clone, Debug)]
pub struct Patience {
    waits: Arc<Waits>,
    is_apply: bool,
}

impl Patience {
    pub(super) fn new(waits: Arc<Waits>, is_apply: bool) -> Self {
        Self { waits, is_apply }
    }

    /// Blocks until an `attempt` to get `thing` succeeds.
    ///
    /// # Errors
    /// On the apply thread, fails only on `denied` or shutdown. Other threads return the first attempt's error.
    pub fn wait<T, F: Future<Output = Result<T>>>(
        &self,
        thing: &str,
        mut attempt: impl FnMut() -> F,
    ) -> Result<T> {
        let waits = &self.waits;
        let runtime = waits.runtime.as_ref().ok_or_else(|| internal("the realm has no runtime"))?;
        let mut is_closed = waits.is_closed.subscribe();
        let tries = async {
            match self.is_apply {
                true => waits.insist(thing, attempt).await,
                false => waits.try_once(thing, attempt()).await,
            }
        };
        let outcome = runtime.block_on(async {
            tokio::select! {
                biased;
                outcome = tries => outcome,
                // Allow a grace period on shutdown, so that entries whose data is local are still applied.
                () = async { drop(is_closed.wait_for(|is_closed| *is_closed).await); sleep(SLOW).await } => {
                    Err(stopped("it is shutting down"))
                }
            }
        });
        if self.is_apply {
            waits.say(None);
        }
        outcome
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::{pending, ready};

    #[test]
    fn apply_retries_until_shutdown_but_queries_do_not_retry() {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let waits = runtime.block_on(async { Arc::new(Waits::new(Duration::from_millis(10))) });
        let [apply, query] = [true, false].map(|it| Patience::new(Arc::clone(&waits), it));
        let lost = || ready(Err::<(), _>(Error::internal("lost")));
        assert_eq!(query.wait("a chunk", lost), Err(Error::internal("lost")));
        assert_eq!(
            query.wait("a chunk", pending::<Result<()>>).unwrap_err().kind,
            Kind::Unavailable
        );

        let said = || ready(waits.waits_for().ok_or_else(|| Error::internal("lost")));
        assert_eq!(apply.wait("a chunk", said).unwrap(), "it waits for a chunk: lost");
        assert_eq!(waits.waits_for(), None);

        waits.close();
        assert_eq!(apply.wait("a chunk", || ready(Ok(7))), Ok(7));
        assert!(apply.wait("a chunk", lost).unwrap_err().message.contains("shutting down"));
    }
}
