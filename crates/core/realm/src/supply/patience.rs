//! How a thread waits for bytes of other nodes. Apply tries until the node stops. All other threads try once.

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

/// If a try of apply takes longer, the node says that it waits, and hands over the leadership.
const SLOW: Duration = Duration::from_secs(2);
/// The initial delay between apply's attempts. It doubles each time.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Waits {
    runtime: Option<Handle>,
    wait_max: Duration,
    is_closed: watch::Sender<bool>,
    /// The reason why apply waits.
    awaited: Mutex<Option<String>>,
    /// The refusal that ended a wait of apply.
    refusal: OnceLock<Error>,
}

impl Waits {
    pub(super) fn new(wait_max: Duration) -> Self {
        Self { runtime: Handle::try_current().ok(), wait_max, ..Self::default() }
    }

    /// Ends all waits, also later ones.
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
    /// For apply only `denied`, or that the node stops. For other threads, any failure of the first attempt.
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
                // A node that stops still applies the entries whose bytes it has.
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
    fn apply_tries_until_the_node_stops_and_a_query_tries_once() {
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
