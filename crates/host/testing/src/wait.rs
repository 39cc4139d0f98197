//! Polls for a condition with backoff, to limit the load on concurrent tests.

use std::time::{Duration, Instant};

/// Test timeout, long enough that only a hang reaches it even on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(120);
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// The poll interval is the elapsed time divided by this, which bounds the overshoot.
const LATENESS_DIVISOR: u32 = 6;

/// Backoff for one wait. The pauses grow, because each poll often starts a process.
pub struct Wait {
    begun: Instant,
    patience: Duration,
}

impl Wait {
    /// Starts a wait with timeout `patience`.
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
/// After [`PATIENCE`] elapses, with `condition` in the message.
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
