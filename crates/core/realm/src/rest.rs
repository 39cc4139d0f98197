//! Lets a lone machine sleep while nothing happens.
//!
//! Most periodic work only follows from new entries, or from other members. A realm of one machine whose log has long
//! been silent has neither, so it is *at rest*, and that work runs rarely until the next entry.

use crate::{Realm, realm::Core};
use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const REST_AFTER: Duration = Duration::from_secs(60);
/// The longest pause at rest.
const PAUSE_AT_REST: Duration = Duration::from_secs(30);

/// The newest applied index that anybody has asked about, and when it was first seen. Apply need not read a clock.
pub(crate) struct Silence(Mutex<(u64, Instant)>);

impl Default for Silence {
    fn default() -> Self {
        Self(Mutex::new((0, Instant::now())))
    }
}

impl Silence {
    fn lasts(&self, applied: u64) -> Duration {
        let mut seen = self.0.lock();
        if seen.0 != applied {
            *seen = (applied, Instant::now());
        }
        seen.1.elapsed()
    }
}

impl Core {
    /// See [`Realm::pause`].
    pub(crate) async fn pause(&self, period: Duration) {
        let mut applied = self.progress.watch();
        applied.mark_unchanged();
        if period < PAUSE_AT_REST && self.rests() {
            let _ = timeout(PAUSE_AT_REST, applied.changed()).await;
        } else {
            sleep(period).await;
        }
    }

    pub(crate) fn rests(&self) -> bool {
        self.silence.lasts(self.progress.applied()) >= REST_AFTER
            && !self.cluster.observes()
            && self.cluster.log().is_ok_and(|log| log.standing().members.all().len() == 1)
    }
}

impl Realm {
    /// Waits for `period` between two rounds of work. While the realm is at rest, it waits for the next entry instead,
    /// for up to 30 seconds.
    pub async fn pause(&self, period: Duration) {
        self.core.pause(period).await;
    }
}
