//! Proposes ticks, the entries that run the state machine's background work. The leader proposes one at a time whenever
//! work is due.
//!
//! Pending work is recorded in the state, so this module is stateless. A new leader simply continues, and lost or
//! duplicate ticks are harmless.

use crate::{
    blocking_with,
    halt::{internal, stopped},
    realm::Core,
};
use althing_machine::Due;
use althing_protocol::{Error, Result, v1};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

/// Timeout for a tick to be applied. The tick may be lost, so another one is proposed.
const APPLY_WAIT: Duration = Duration::from_secs(10);
/// Retry delay after a failure, such as low disk space, clock skew or a rejected proposal.
const PAUSE: Duration = Duration::from_millis(500);
/// Minimum interval between checks under load. Checking after every entry would slow down writes.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// Maximum sleep before rechecking a timer, in case the clock was changed.
const SLEEP_MAX: Duration = Duration::from_secs(5);

/// Runs the tick loop until aborted or the log shuts down.
pub(crate) async fn run(core: Arc<Core>) {
    let Ok(log) = core.cluster.log() else { return };
    let mut standing = log.watch();
    let mut applied = core.progress.watch();
    loop {
        // Marked first, so that an entry applied during the check causes another check.
        applied.mark_unchanged();
        let wait = match standing.now().leads {
            true => propose_due_ticks(&core).await,
            false => None,
        };
        let waited = async {
            match wait {
                Some(wait) => sleep(wait).await,
                None => std::future::pending().await,
            }
        };
        let entry_came = async {
            sleep(CHECK_INTERVAL).await;
            applied.changed().await
        };
        tokio::select! {
            () = waited => {}
            changed = entry_came => if changed.is_err() { return },
            changed = standing.changed() => if changed.is_none() { return },
        }
    }
}

/// Proposes ticks while work is due. Returns the delay until the next check, if a timer is pending.
async fn propose_due_ticks(core: &Arc<Core>) -> Option<Duration> {
    loop {
        let failed = match due(core).await {
            Ok(Due::Now) => tick(core).await,
            Ok(Due::At(due_us)) => {
                let now_us = core.cluster.leading_time_us(&core.clock);
                let ahead = Duration::from_micros(due_us.saturating_sub(now_us));
                return Some(ahead.min(SLEEP_MAX));
            }
            Ok(Due::Never) => return None,
            Err(error) => Err(error),
        };
        if let Err(error) = failed {
            tracing::debug!(%error, "a tick is postponed");
            return Some(PAUSE);
        }
    }
}

/// Runs on a blocking thread, because the machine may read the disk.
async fn due(core: &Arc<Core>) -> Result<Due> {
    let read = |core: &Core| {
        let now_us = core.cluster.leading_time_us(&core.clock);
        core.machine.due(&core.store.view(), now_us).map_err(internal)
    };
    blocking_with(core, read).await
}

/// Proposes a tick and waits until it is applied locally.
async fn tick(core: &Arc<Core>) -> Result<()> {
    core.stop.check()?;
    core.disk.check(&core.cluster)?;
    core.cluster.prepare_to_lead(&core.progress).await?;
    let (answer, applied) = oneshot::channel();
    core.intake.propose(core.entry(v1::entry::Kind::Tick(v1::Tick {})), Some(answer)).await?;
    let lost = || Error::unavailable("tick: proposed, but the log reported no result");
    let applied = timeout(APPLY_WAIT, applied).await.map_err(|_| lost())?;
    applied.map_err(|_| stopped("it is shutting down"))?.map(drop)
}

impl crate::Realm {
    /// When the state next has work to do by itself.
    pub async fn next_due(&self) -> Result<Due> {
        due(&self.core).await
    }

    /// Sets the log's clock forward to `us`, for good. Only for the throwaway realm of a test, on its leader.
    pub async fn skip_time_to(&self, us: u64) -> Result<()> {
        self.core.clock.saw(us);
        tick(&self.core).await
    }
}

#[cfg(test)]
mod tests;
