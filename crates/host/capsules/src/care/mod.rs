//! The work that keeps capsules whole while nobody asks.
//!
//! ```text
//!   all nodes    fill      obtains the parts that the layouts give this node
//!                surplus   deletes the parts that they give other members
//!                collect   deletes chunks that nothing needs; saved: the capsules in snapshots
//!                witness   the holds of all members, before either of them deletes
//!                verify    reads all parts, and replaces damaged ones
//!                space     free space; reads: the reads of a day
//!   the leader   fleet     writes down the members that are gone
//!                review    decides again, and begins moves; step: whether data moves now
//!                settle    records the end of moves
//!   state        row       the layout in force; census, queue, known: all capsules, and their work
//!   reports      judge     makes the health of the realm out of each member's repair backlog
//!                report    says how this node's store is
//! ```

mod ask;
mod census;
mod collect;
mod fill;
mod fleet;
mod health;
mod inventory;
mod judge;
mod known;
mod queue;
mod reads;
mod repair_backlog;
mod report;
mod review;
mod room;
mod row;
mod saved;
mod settle;
mod space;
mod step;
mod surplus;
mod verify;
mod witness;

pub(crate) use ask::Question;
pub(crate) use census::{Census, Name, Place};
pub use collect::Collected;
use fleet::Fleet;
pub use health::{Affected, Drained, Health, MemberHealth, Presence, State, Warning};
pub use inventory::{Inventory, inventory};
pub(crate) use known::{each_held, each_record};
use parking_lot::Mutex;
pub use report::Report;
pub(crate) use row::Row;
pub use saved::incomplete;
pub use verify::Checked;

use crate::{Capsules, Options, store::write_whole};
use althing_protocol::Result;
use althing_realm::{Freshness, blocking};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep, sleep_until},
};
use uuid::Uuid;

/// Between two looks for new work.
const LOOK: Duration = Duration::from_millis(500);
/// After a failure, the pause doubles up to this many times its usual length.
const BACKOFF_MAX: u32 = 16;
/// Between two looks for work that is seldom there.
const SLOW_LOOK: Duration = Duration::from_secs(5);
/// Between two looks at the schedules.
const SCHEDULE_LOOK: Duration = Duration::from_secs(60);

/// The state of the work on one node. A start makes all of it anew.
pub(crate) struct Care {
    obtains: Semaphore,
    /// Repairs, moves and their checks share one rate limit.
    pace: Pace,
    progress: Mutex<fill::Progress>,
    surplus: surplus::Surplus,
    reviews: Mutex<review::Reviews>,
    /// The last move that the leader has looked at.
    settled_up_to: Mutex<Option<Uuid>>,
    reads: Mutex<reads::Reads>,
    births: Mutex<space::Births>,
}

impl Care {
    pub(crate) fn new(options: &Options) -> Self {
        Self {
            obtains: Semaphore::new(fill::OBTAINS_MAX),
            pace: Pace::new(options.background_bytes_per_second),
            progress: Mutex::default(),
            surplus: surplus::Surplus::default(),
            reviews: Mutex::default(),
            settled_up_to: Mutex::default(),
            reads: Mutex::default(),
            births: Mutex::default(),
        }
    }

    fn basis(&self) -> Arc<review::Basis> {
        Arc::clone(&self.reviews.lock().basis)
    }
}

pub(crate) fn start(capsules: &Arc<Capsules>) {
    repeat(capsules, "sharing the realm keys", LOOK, |this| async move {
        this.uploads.expire();
        this.pending.expire();
        this.keyring.share().await
    });
    repeat(capsules, "looking for chunks", LOOK, Capsules::check_backlog);
    repeat(capsules, "fetching chunks", LOOK, Capsules::obtain_backlog);
    repeat(capsules, "looking for lost chunks", SLOW_LOOK, Capsules::look_for_lost);
    repeat(capsules, "deleting the surplus", LOOK, Capsules::shed_backlog);
    repeat(capsules, "watching the disk", LOOK, Capsules::watch_disk);
    repeat(capsules, "watching the members", LOOK, Capsules::watch_members);
    // One task writes all rows, so no two of its transactions get in each other's way.
    repeat(capsules, "deciding on layouts", LOOK, |this| async move {
        Arc::clone(&this).review().await.and(this.settle().await)
    });
    repeat(capsules, "filling the trash", LOOK, |this| async move {
        if this.realm.leads() { this.trash.fill(Freshness::Local).await } else { Ok(()) }
    });
    // The leader may have an older binary, so the other nodes fill the trash too, at a slower pace.
    repeat(capsules, "making room in the trash", SLOW_LOOK, |this| async move {
        this.trash.fill(Freshness::Local).await?;
        this.keep_room().await
    });
    repeat(capsules, "taking snapshots of folders", SLOW_LOOK, |this| {
        Arc::clone(&this.trash).take_due_snapshots()
    });
    repeat(capsules, "ending the time in the trash", SCHEDULE_LOOK, |this| async move {
        if this.realm.leads() { this.trash.expire().await } else { Ok(()) }
    });
    repeat(capsules, "measuring results", LOOK, |this| Arc::clone(&this.results).measure_backlog());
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
                let reason = error.message;
                tracing::warn!(reason, "capsules: {work} fails; the node keeps trying");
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
        let stamp = self.options.dir.join(stamp);
        let done = tokio::fs::metadata(&stamp).await.and_then(|file| file.modified());
        match done.map(|done| done.elapsed()) {
            Ok(Ok(age)) if age < every => return Ok(()),
            Ok(Ok(_)) => drop(work.await?),
            // There is no stamp yet, or the clock went back. The interval begins now.
            _ => {}
        }
        blocking(move || write_whole(&stamp, b"")).await
    }
}

/// Holds work to a number of bytes per second.
struct Pace {
    bytes_per_second: Option<u64>,
    free_at: Mutex<Instant>,
}

impl Pace {
    fn new(bytes_per_second: Option<u64>) -> Self {
        Self { bytes_per_second, free_at: Mutex::new(Instant::now()) }
    }

    /// The time that the work took counts towards the pause, so the work reaches the rate.
    async fn spend(&self, bytes: u64) {
        let Some(rate) = self.bytes_per_second else { return };
        let until = {
            let mut free_at = self.free_at.lock();
            *free_at =
                Instant::now().max(*free_at + Duration::from_secs_f64(bytes as f64 / rate as f64));
            *free_at
        };
        sleep_until(until).await;
    }
}
