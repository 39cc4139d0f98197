//! Limits and paces the retries of a compare-and-swap that another writer overtook.

use althing_protocol::{Error, Result};
use std::{fmt::Display, time::Duration};
use tokio::time::sleep;

const RETRIES_MAX: u32 = 32;
/// The longest pause grows by this much with each retry.
const PAUSE_STEP: Duration = Duration::from_millis(10);

/// The retries of one change. Each attempt must read the state again.
#[derive(Debug, Default)]
pub struct Retries {
    used: u32,
}

impl Retries {
    /// Waits for the next attempt. Returns `false` at once if none is left.
    #[must_use = "without an attempt left, the caller must give up"]
    pub async fn wait(&mut self) -> bool {
        if self.used == RETRIES_MAX {
            return false;
        }
        self.used += 1;
        // Without jitter, the writers would collide again.
        sleep(rand::random_range(Duration::ZERO..PAUSE_STEP * self.used)).await;
        true
    }

    /// Waits for the next attempt to change `subject`.
    ///
    /// # Errors
    /// `unavailable` if none is left.
    pub async fn wait_or_give_up(&mut self, subject: impl Display) -> Result<()> {
        if self.wait().await {
            return Ok(());
        }
        Err(Error::unavailable(format!("{subject}: other changes keep coming first; try again")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;
    use tokio::time::Instant;

    #[tokio::test(start_paused = true)]
    async fn a_change_that_always_loses_gives_up_within_seconds() {
        let started = Instant::now();
        let mut retries = Retries::default();
        for _ in 0..RETRIES_MAX {
            retries.wait_or_give_up("locks").await.unwrap();
        }
        let waited = started.elapsed();
        assert!(!waited.is_zero() && waited < Duration::from_secs(6), "{waited:?}");

        let error = retries.wait_or_give_up("locks").await.unwrap_err();
        assert_eq!(error.kind, Kind::Unavailable);
        assert_eq!(error.message, "locks: other changes keep coming first; try again");
        assert!(!retries.wait().await);
        assert_eq!(started.elapsed(), waited);
    }
}
