//! Rate limit for warnings that outsiders can cause.

use parking_lot::Mutex;
use std::{
    fmt::Arguments,
    time::{Duration, Instant},
};

/// The shortest time between two warnings.
const INTERVAL: Duration = Duration::from_secs(1);

/// The time of the last warning, and the number suppressed since.
#[derive(Default)]
pub(crate) struct Notices(Mutex<(Option<Instant>, u64)>);

impl Notices {
    pub(crate) fn say(&self, what: Arguments<'_>) {
        let mut said = self.0.lock();
        if said.0.is_some_and(|at| at.elapsed() < INTERVAL) {
            said.1 += 1;
            return;
        }
        let unsaid = std::mem::replace(&mut *said, (Some(Instant::now()), 0)).1;
        tracing::warn!(unsaid, "{what}");
    }
}
