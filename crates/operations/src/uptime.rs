//! The clock that lease holders use to track expiry.
//!
//! A lease can expire while a laptop is suspended, but `Instant` stops during suspend. This clock keeps running, cannot
//! be set, and is shared by all processes on a machine.

use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;

/// Poll interval while sleeping, because timers also stop during suspend.
pub const LOOK: Duration = Duration::from_millis(100);

/// The time since the machine started.
pub fn now() -> Duration {
    let time = clock_gettime(ClockId::Boottime);
    Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32)
}

/// Returns once [`now`] has passed `time`.
pub async fn sleep_until(time: Duration) {
    while let Some(left) = time.checked_sub(now()) {
        tokio::time::sleep(left.min(LOOK)).await;
    }
}
