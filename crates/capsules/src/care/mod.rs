//! The work that keeps capsules whole while nobody asks.
//!
//! ```text
//!   backlog   fetches the chunks that this node lacks, and measures results
//!   verify    reads all chunks, and replaces damaged ones
//!   collect   deletes chunks that nothing needs
//!   saved     the capsules in snapshots
//!   report    says how the store is
//! ```

mod backlog;
mod collect;
mod report;
mod saved;
mod verify;

pub use collect::Collected;
pub use report::Report;
pub use saved::incomplete;
pub use verify::Checked;

use crate::{Capsules, store::write_whole};
use althing_protocol::Result;
use althing_realm::{Freshness, blocking};
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, sleep, sleep_until};

/// Between two looks for new work.
const LOOK: Duration = Duration::from_millis(500);
/// After a failure, the pause doubles up to this many times its usual length.
const BACKOFF_MAX: u32 = 60;
/// Between two looks at the schedules.
const SCHEDULE_LOOK: Duration = Duration::from_secs(60);

pub(crate) fn start(capsules: &Arc<Capsules>) {
    repeat(capsules, "sharing the realm keys", LOOK, |this| async move {
        this.uploads.expire();
        this.pending.expire();
        this.keyring.share().await
    });
    repeat(capsules, "fetching chunks", LOOK, Capsules::fill);
    repeat(capsules, "measuring results", LOOK, Capsules::measure_backlog);
    repeat(capsules, "collecting unused chunks", SCHEDULE_LOOK, |this| async move {
        this.if_due("collected", this.options.collect_every, this.collect()).await
    });
    repeat(capsules, "scrubbing", SCHEDULE_LOOK, |this| async move {
        let scrub = this.verify("/", this.options.background_bytes_per_second);
        this.if_due("scrubbed", this.options.scrub_every, scrub).await
    });
}

fn repeat<F: Future<Output = Result<()>> + Send>(
    capsules: &Arc<Capsules>,
    work: &'static str,
    pause: Duration,
    round: impl Fn(Arc<Capsules>) -> F + Send + 'static,
) {
    let this = Arc::clone(capsules);
    capsules.tasks.detach(async move {
        let mut backoff = 1;
        loop {
            sleep(pause * backoff).await;
            let Err(error) = round(Arc::clone(&this)).await else {
                backoff = 1;
                continue;
            };
            // An election fails a round or two. A fault that lasts is told once.
            if backoff == 8 {
                tracing::warn!(
                    reason = error.message,
                    "capsules: {work} fails; the node keeps trying"
                );
            }
            backoff = BACKOFF_MAX.min(backoff * 2);
        }
    });
}

impl Capsules {
    /// Does `work` if the file `stamp` is older than `every`. So a machine that starts each morning keeps its schedule.
    async fn if_due<T>(
        self: &Arc<Self>,
        stamp: &str,
        every: Option<Duration>,
        work: impl Future<Output = Result<T>>,
    ) -> Result<()> {
        let has_keys =
            self.look(Freshness::Local, |this, view| Ok(this.keyring.get(view)?.is_some())).await?;
        let Some(every) = every.filter(|_| has_keys) else { return Ok(()) };
        let (stamp, disk) = (self.options.dir.join(stamp), self.store.shelf.disk.clone());
        match tokio::fs::metadata(&stamp)
            .await
            .and_then(|file| file.modified())
            .map(|done| done.elapsed())
        {
            Ok(Ok(age)) if age < every => return Ok(()),
            Ok(Ok(_)) => drop(work.await?),
            // There is no stamp yet, or the clock went back. The interval begins now.
            _ => {}
        }
        blocking(move || write_whole(&stamp, b"").map_err(|error| disk.failed(&error))).await
    }
}

/// Holds work to a number of bytes per second.
struct Pace {
    bytes_per_second: Option<u64>,
    free_at: Instant,
}

impl Pace {
    fn new(bytes_per_second: Option<u64>) -> Self {
        Self { bytes_per_second, free_at: Instant::now() }
    }

    async fn spend(&mut self, bytes: u64) {
        let Some(rate) = self.bytes_per_second else { return };
        self.free_at =
            Instant::now().max(self.free_at + Duration::from_secs_f64(bytes as f64 / rate as f64));
        sleep_until(self.free_at).await;
    }
}
