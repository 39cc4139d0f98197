//! Waits for a condition, at little cost to the tests that run beside it.

use std::time::{Duration, Instant};

/// Nothing takes this long unless it hangs, even while other tests share the processor.
pub const PATIENCE: Duration = Duration::from_secs(120);
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A wait overshoots by at most this fraction of its length.
const LATENESS_DIVISOR: u32 = 6;

/// Backoff for one wait. The pauses grow, because each poll often starts a process.
pub struct Wait {
    begun: Instant,
    patience: Duration,
}

impl Wait {
    /// A wait that begins now, and may last for `patience`.
    pub fn begin(patience: Duration) -> Self {
        Self { begun: Instant::now(), patience }
    }

    /// The pause before the next poll. None after the timeout.
    pub fn pause(&self) -> Option<Duration> {
        let waited = self.begun.elapsed();
        (waited < self.patience).then(|| (waited / LATENESS_DIVISOR).clamp(PAUSE_MIN, PAUSE_MAX))
    }
}

/// Polls until `ask` returns `Some`.
///
/// # Panics
/// With `condition`, after [`PATIENCE`].
pub async fn until_some<T>(condition: &str, mut ask: impl AsyncFnMut() -> Option<T>) -> T {
    let wait = Wait::begin(PATIENCE);
    loop {
        if let Some(answer) = ask().await {
            return answer;
        }
        let pause = wait.pause().unwrap_or_else(|| panic!("{condition}: did not come to pass"));
        tokio::time::sleep(pause).await;
    }
}

/// As [`until_some`], for a condition without a value.
pub async fn until(condition: &str, mut holds: impl AsyncFnMut() -> bool) {
    until_some(condition, async || holds().await.then_some(())).await;
}
