//! The clock by which a holder counts its lease.
//!
//! A lease runs out while a laptop sleeps, but `Instant` stands still then. This clock goes on. Nobody can
//! set it, and all processes of a machine share it.

use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;

/// Timers stand still during a suspend too, so a sleeper reads the clock this often.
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
