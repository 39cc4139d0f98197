//! Ticks: entries in which the machine does due work without an instruction. The leader proposes a tick when work is
//! due, and the next one after that tick is applied.
//!
//! The state lists the due work, so this module remembers nothing. The next leader goes on, and a lost or repeated tick
//! does no harm.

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
/// Pause after a failure, such as a low disk, a wrong clock or a refusal by the log.
const PAUSE: Duration = Duration::from_millis(500);
/// Under load, one check covers all entries of this interval. A check for each entry would slow each write.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// The longest sleep before a timer is checked again, because the clock may have been set.
const SLEEP_MAX: Duration = Duration::from_secs(5);

/// Runs until it is aborted, or the log ends.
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

/// Proposes ticks while work is due. Returns when to check again, if work can become due by time alone.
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

/// Returns when a tick is applied here.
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

#[cfg(test)]
mod tests;
