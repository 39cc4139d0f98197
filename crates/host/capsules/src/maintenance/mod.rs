//! Background maintenance that keeps capsules intact.
//!
//! ```text
//!   all nodes    repair/   fetches the parts assigned to this node, and replaces damaged ones
//!                surplus   deletes parts that are assigned elsewhere
//!                collect/  deletes chunks that nothing needs; saved: the capsules in snapshots
//!                space     free space; reads: daily read counts
//!   the leader   fleet     records which members are offline
//!                review/   reruns placement programs, starts and completes moves; step: when to move
//!                balance/  rebalances the default placement; rooms: chooses members by free space
//!   on request   departure  whether a member can leave without data loss
//!   state        row       layout overrides; census, queue, known: the capsule index and work queues
//!   reports      judge     computes the realm's health from each member's repair backlog
//!                report    the status of this node's store
//!                redundancy  the effect of losing some members; capacity: how much more fits
//! ```

mod balance;
mod capacity;
mod census;
mod collect;
mod departure;
mod fleet;
mod health;
mod inventory;
mod judge;
mod known;
mod queue;
mod reads;
mod redundancy;
mod repair;
mod repair_backlog;
mod report;
mod review;
mod rooms;
mod row;
mod saved;
mod space;
mod step;
mod surplus;

pub use capacity::Capacity;
pub(crate) use census::{Census, Hint, Name, Place};
pub use collect::Collected;
pub(crate) use collect::passed_over;
pub use health::{Affected, Drained, Health, MemberHealth, Presence, State, Warning};
pub use inventory::{Inventory, inventory};
pub(crate) use known::{each_held, each_record};
pub use redundancy::{Exposure, Holding, Redundancy};
pub use repair::Checked;
pub(crate) use repair::doubt;
pub use report::Report;
pub(crate) use review::complete;
pub(crate) use rooms::Rooms;
pub(crate) use row::LayoutOverride;
pub use saved::incomplete;

use crate::{
    Capsules, Options, derive::Results, placement::Decisions, records::Records, trash::Trash,
};
use althing_chunks::{Store, tasks::Tasks};
use althing_context::{Runs, Wake, durable::write_whole};
use althing_protocol::Result;
use althing_realm::{Freshness, blocking};
use balance::Balancer;
use collect::Collector;
use fleet::Fleet;
use futures::{FutureExt as _, future::OptionFuture};
use parking_lot::Mutex;
use reads::ReadCounts;
use repair::Repair;
use review::Reviewer;
use space::DiskWatch;
use std::{path::PathBuf, sync::Arc, time::Duration};
use surplus::Surplus;
use tokio::time::{Instant, sleep_until};

/// Interval for polling for new work.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Poll interval for infrequent tasks.
const SLOW_POLL_INTERVAL: Duration = Duration::from_secs(5);
const SCHEDULE_POLL_INTERVAL: Duration = Duration::from_secs(60);

/// The maintenance components of one node, recreated at every start.
pub(crate) struct Maintenance {
    records: Arc<Records>,
    store: Arc<Store>,
    /// Repairs, moves and their checks share one rate limit.
    pace: Arc<Pace>,
    surplus: Arc<Surplus>,
    reviewer: Arc<Reviewer>,
    balancer: Arc<Balancer>,
    disk: Arc<DiskWatch>,
    pub(crate) reads: Arc<ReadCounts>,
    pub(crate) repair: Arc<Repair>,
    pub(crate) collector: Arc<Collector>,
}

impl Maintenance {
    pub(crate) fn new(
        records: Arc<Records>,
        store: Arc<Store>,
        trash: Arc<Trash>,
        results: Arc<Results>,
        decisions: Arc<Decisions>,
        options: &Options,
    ) -> Self {
        let pace = Arc::new(Pace::new(options.background_bytes_per_second));
        let reads = Arc::<ReadCounts>::default();
        let steady_for = options.steady_for;
        let surplus = Surplus::new(records.clone(), store.clone(), pace.clone());
        let repair = Repair::new(surplus.clone());
        let collector = Collector::new(surplus.clone(), trash, results, options);
        let balancer = Balancer::new(records.clone(), decisions.clone());
        let reviewer =
            Reviewer::new(records.clone(), store.clone(), decisions, reads.clone(), steady_for);
        let disk = DiskWatch::new(records.clone(), store.clone(), options.clone());
        Self { records, store, pace, surplus, reviewer, balancer, disk, reads, repair, collector }
    }
}

pub(crate) fn start(capsules: &Arc<Capsules>) {
    let Capsules { tasks, maintenance, trash, results, .. } = &**capsules;
    repeat(tasks, capsules, "sharing the realm keys", POLL_INTERVAL, |this| async move {
        this.uploads.expire();
        this.pending.expire();
        this.keyring.share().await?;
        this.keyring.rotate_after_removal(Freshness::Local).await
    });
    repeat(tasks, &maintenance.repair, "looking for chunks", POLL_INTERVAL, Repair::check_backlog);
    repeat(tasks, &maintenance.repair, "fetching chunks", POLL_INTERVAL, Repair::obtain_backlog);
    repeat(
        tasks,
        &maintenance.repair,
        "looking for lost chunks",
        SLOW_POLL_INTERVAL,
        Repair::look_for_lost,
    );
    repeat(
        tasks,
        &maintenance.surplus,
        "deleting the surplus",
        POLL_INTERVAL,
        Surplus::shed_backlog,
    );
    repeat(tasks, maintenance, "watching the disk", POLL_INTERVAL, |maintenance| {
        Arc::clone(&maintenance.disk).watch(maintenance.reviewer.has_programs())
    });
    repeat(tasks, capsules, "watching the members", POLL_INTERVAL, |this| async move {
        fleet::watch_members(&this.records, &this.store, this.options.gone_after).await
    });
    // A single task writes all layout overrides, so that their transactions never conflict.
    repeat(tasks, maintenance, "deciding on layouts", POLL_INTERVAL, |maintenance| async move {
        let reviewed = Arc::clone(&maintenance.reviewer).write_layouts().await;
        reviewed.and(maintenance.balancer.balance(&maintenance).await)
    });
    repeat(tasks, capsules, "filling the trash", POLL_INTERVAL, |this| async move {
        if this.realm.leads() { this.trash.fill(Freshness::Local).await } else { Ok(()) }
    });
    // A node forgets dropped records only as it fills the trash, so the others do that too, at a slower pace.
    repeat(
        tasks,
        capsules,
        "filling the trash for the leader",
        SLOW_POLL_INTERVAL,
        |this| async move { this.trash.fill(Freshness::Local).await },
    );
    repeat(
        tasks,
        &maintenance.collector,
        "clearing refused puts",
        SLOW_POLL_INTERVAL,
        Collector::clear_leftovers,
    );
    // Trash visibility starts at the entry that granted a role. Persist that, since the trash outlives the log.
    repeat(tasks, capsules, "recording when roles began", POLL_INTERVAL, |this| async move {
        althing_realm::access::record_joins(&this.realm, &this.tasks.0.key).await
    });
    repeat(
        tasks,
        trash,
        "taking snapshots of folders",
        SLOW_POLL_INTERVAL,
        Trash::take_due_snapshots,
    );
    repeat(tasks, capsules, "expiring the trash", SCHEDULE_POLL_INTERVAL, |this| async move {
        if this.realm.leads() { this.trash.expire().await } else { Ok(()) }
    });
    repeat(tasks, capsules, "binding guest tokens", POLL_INTERVAL, Capsules::adopt_mounted_guests);
    repeat(tasks, results, "measuring results", POLL_INTERVAL, Results::measure_backlog);
    repeat(
        tasks,
        capsules,
        "collecting unused chunks",
        SCHEDULE_POLL_INTERVAL,
        |this| async move {
            let Options { dir, collect_every, .. } = &this.options;
            if_due(
                &this.records,
                dir.join("collected"),
                *collect_every,
                this.maintenance.collector.collect(),
            )
            .await
        },
    );
    repeat(tasks, capsules, "scrubbing", SCHEDULE_POLL_INTERVAL, |this| async move {
        let scrub = this.maintenance.repair.verify("/", this.options.background_bytes_per_second);
        if_due(&this.records, this.options.dir.join("scrubbed"), this.options.scrub_every, scrub)
            .await
    });
}

/// Repeats `round` on every node. The first one waits for `pause` too, since a node that starts has enough to do.
fn repeat<P: Send + Sync + 'static, F: Future<Output = Result<()>> + Send + 'static>(
    tasks: &Tasks,
    part: &Arc<P>,
    work: &'static str,
    pause: Duration,
    round: impl Fn(Arc<P>) -> F + Send + Sync + 'static,
) {
    let first = Instant::now() + pause;
    tasks.0.repeat(work, Runs::Everywhere, part, move |part| {
        let round = (Instant::now() >= first).then(|| round(part));
        OptionFuture::from(round).map(move |done| done.transpose().map(|_| Wake::Poll(pause)))
    });
}

/// Runs `work` if the `stamp` file is older than `every`, so that the schedule survives daily restarts.
async fn if_due<T>(
    records: &Arc<Records>,
    stamp: PathBuf,
    every: Option<Duration>,
    work: impl Future<Output = Result<T>>,
) -> Result<()> {
    let has_keys = records
        .inspect(Freshness::Local, |records, view| Ok(records.keyring.get(view)?.is_some()))
        .await?;
    let Some(every) = every.filter(|_| has_keys) else { return Ok(()) };
    let done = tokio::fs::metadata(&stamp).await.and_then(|file| file.modified());
    match done.map(|done| done.elapsed()) {
        Ok(Ok(age)) if age < every => return Ok(()),
        Ok(Ok(_)) => drop(work.await?),
        // The stamp is missing or the clock went backwards, so restart the interval.
        _ => {}
    }
    blocking(move || write_whole(&stamp, b"")).await
}

/// Limits work to a number of bytes per second.
struct Pace {
    bytes_per_second: Option<u64>,
    free_at: Mutex<Instant>,
}

impl Pace {
    fn new(bytes_per_second: Option<u64>) -> Self {
        Self { bytes_per_second, free_at: Mutex::new(Instant::now()) }
    }

    /// Throttles after processing `bytes`. Time spent working counts towards the delay, so the full rate is achievable.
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
