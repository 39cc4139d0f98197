//! Retry policy and backoff.

use althing_protocol::{Backoff, Error, Kind, Result};
use std::time::Duration;
use tokio::time::Instant;

/// Exponential backoff with jitter. The node can ask for a longer wait.
#[derive(Clone, Copy, Debug)]
pub struct RetryPolicy {
    /// Initial backoff delay.
    pub wait_first: Duration,
    /// Maximum backoff delay, unless the node requests a longer one.
    pub wait_max: Duration,
    /// Total time from the first attempt, after which the last error is returned.
    pub total: Duration,
}

impl RetryPolicy {
    pub(crate) fn backoff(self) -> Backoff {
        Backoff::new(self.wait_first, self.wait_max)
    }
}

impl Default for RetryPolicy {
    fn default() -> Self {
        Self {
            wait_first: Duration::from_millis(20),
            wait_max: Duration::from_secs(2),
            total: Duration::from_secs(30),
        }
    }
}

/// Whether the error is transient, so that resending the envelope or query may succeed.
pub(crate) fn is_transient(error: &Error) -> bool {
    error.kind == Kind::Unavailable || was_not_begun(error)
}

/// Whether the node reported that it did nothing and that a retry may succeed.
pub(crate) fn was_not_begun(error: &Error) -> bool {
    error.kind == Kind::Exhausted && error.retry_after_ms.is_some()
}

/// How long to wait after `error`. Jitter keeps clients that failed together from retrying together.
pub(crate) fn pause(backoff: &mut Backoff, error: &Error) -> Duration {
    let jittered = backoff.pause().mul_f64(rand::random_range(0.5..=1.0));
    jittered.max(Duration::from_millis(error.retry_after_ms.unwrap_or(0)))
}

/// Whether the node definitely rejected the request, so that it has not run and never will.
pub(crate) fn is_refusal(error: &Error) -> bool {
    !matches!(error.kind, Kind::Unavailable | Kind::Internal)
}

/// The result of the last attempt, with a summary of all attempts.
pub(crate) struct Tried<T> {
    pub(crate) answer: Result<T>,
    /// Whether every attempt was rejected.
    pub(crate) is_refused: bool,
}

/// Retries `attempt` until it succeeds, `again` returns false for its error, or the retry period expires.
pub(crate) async fn retry<T, F: Future<Output = Result<T>>>(
    policy: RetryPolicy,
    again: fn(&Error) -> bool,
    mut attempt: impl FnMut() -> F,
) -> Tried<T> {
    let deadline = Instant::now() + policy.total;
    let mut backoff = policy.backoff();
    let mut is_refused = true;
    loop {
        let error = match attempt().await {
            Ok(answer) => return Tried { answer: Ok(answer), is_refused: false },
            Err(error) => error,
        };
        is_refused &= is_refusal(&error);
        let until = Instant::now() + pause(&mut backoff, &error);
        if !again(&error) || until > deadline {
            return Tried { answer: Err(error), is_refused };
        }
        tokio::time::sleep_until(until).await;
    }
}
