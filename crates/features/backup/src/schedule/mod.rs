//! Backups on a schedule. Each member with a schedule competes for one lease when a backup is due.

mod run;
mod status;
mod time_of_day;

pub use status::{FLAW, Flaw, LastBackup, SCHEDULE, Scheduled, Status, record};
pub use time_of_day::TimeOfDay;

use crate::{
    Backups, api,
    archive::{Place, Retention},
    recovery,
};
use althing_neighbours::Site;
use althing_operations::{Context, GrantNeeded, Need, Nothing, Operation, with};
use althing_protocol::{Result, SYS};
use althing_realm::Freshness;
use parking_lot::{Mutex, MutexGuard};
use std::{sync::Arc, time::Duration};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// The schedule of one node.
#[derive(Clone, Debug)]
pub struct Options {
    /// A folder or a bucket.
    pub place: Place,
    /// The time from the start of one backup to the start of the next.
    pub interval: Duration,
    /// Without it, the interval counts from the start of the last backup.
    pub at: Option<TimeOfDay>,
    /// Whether the backups hold the bytes of capsules.
    pub capsules: bool,
    /// The backups that stay.
    pub retention: Retention,
}

/// Runs the schedule of this node, and tells the status of the realm's backups.
pub struct Schedule {
    site: Arc<Site>,
    backups: Arc<Backups>,
    /// The state that the realm has not taken. Without it, the node would take one backup after the other.
    unwritten: Mutex<Option<Scheduled>>,
    recovery_key: recovery::Cache,
    task: TaskTracker,
    stopping: CancellationToken,
}

impl Schedule {
    /// Without `options`, the node only ends the schedule that it had before.
    pub fn start(site: &Arc<Site>, backups: &Arc<Backups>, options: Option<Options>) -> Arc<Self> {
        let schedule = Arc::new(Self {
            site: Arc::clone(site),
            backups: Arc::clone(backups),
            unwritten: Mutex::default(),
            recovery_key: recovery::Cache::default(),
            task: TaskTracker::new(),
            stopping: CancellationToken::new(),
        });
        if !site.realm.observes() {
            schedule.task.spawn(run::run(Arc::clone(&schedule), options));
        }
        schedule.task.close();
        schedule
    }

    /// Tells the work to end, at once. The future waits until the node has given up the lease.
    pub fn stop(&self) -> impl Future<Output = ()> {
        self.stopping.cancel();
        self.task.wait()
    }

    /// The last good backup and the state of the schedule, whichever node runs it.
    ///
    /// # Errors
    /// `unavailable` when the state cannot be as fresh as `read`.
    pub async fn status(&self, read: Freshness) -> Result<Status> {
        let mut status = self.site.capsules.look(read, |_, view| Status::noted(view)).await?;
        status.recovery_key = self.recovery_key.get(&self.site).await?.map(|key| key.to_string());
        let last_us = status.schedule.as_ref().and_then(|written| written.last_us);
        if let Some(mut own) = self.unwritten().clone().filter(|own| own.last_us >= last_us) {
            if let (None, Err(error)) = (&own.trouble, status::check_grants(&self.site)) {
                (own.trouble, own.may_pass) = (Some(error.message), false);
            }
            status.schedule = Some(own);
        }
        Ok(status)
    }

    /// The query of the status.
    pub fn operation(self: &Arc<Self>) -> Operation {
        Operation::query(
            api::BACKUP_STATUS,
            "Shows the last good backup of the realm, and the state of the schedule.",
            GrantNeeded::new(SYS, "status"),
            |_: &Nothing| Ok(Need::new(SYS, "status")),
            with(self, show),
        )
    }

    fn unwritten(&self) -> MutexGuard<'_, Option<Scheduled>> {
        self.unwritten.lock()
    }
}

async fn show(schedule: Arc<Schedule>, context: Context, _: Nothing) -> Result<Status> {
    schedule.status(context.read).await
}
