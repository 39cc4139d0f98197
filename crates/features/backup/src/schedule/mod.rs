//! Backups on a schedule. Each member with a schedule competes for one lease when a backup is due.

mod paused;
mod problems;
mod run;
mod status;
mod time_of_day;

pub use paused::Paused;
pub use problems::problems;
pub(crate) use status::record;
pub use status::{FLAW, Flaw, LastBackup, SCHEDULE, Scheduled, Status};
pub use time_of_day::TimeOfDay;

use crate::{
    Backups, api,
    archive::{Place, Retention},
    recovery,
};
use althing_context::{Duty, Feature, ProblemKinds, Problems, RunningNode, Urgency};
use althing_operations::{Nothing, Operation, RequiredGrant, with};
use althing_protocol::{Result, SYS};
use althing_realm::{Freshness, blocking_with};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::{
    sync::{Arc, Weak},
    time::Duration,
};
use tokio_util::sync::CancellationToken;

/// Duty id for scheduled backups.
pub const DUTY: &str = "backup";

/// The schedule of one node.
#[derive(Clone, Debug)]
pub struct Options {
    /// A folder or a bucket.
    pub place: Place,
    /// The time from the start of one backup to the start of the next.
    pub interval: Duration,
    /// Time of day to start. If `None`, the interval counts from the last backup's start.
    pub at: Option<TimeOfDay>,
    /// Whether to include capsule contents.
    pub capsules: bool,
    /// Which backups to keep.
    pub retention: Retention,
}

/// Runs this node's schedule, and reports the status of the realm's backups.
pub struct Schedule {
    /// Runs both scheduled and manual backups.
    pub backups: Arc<Backups>,
    /// The current options, and a token cancelled on reconfiguration or shutdown.
    options: Mutex<(Option<Options>, CancellationToken)>,
    /// State that could not be written to the realm. Without it, the node would back up continuously.
    unwritten: Mutex<Option<Scheduled>>,
    recovery_key: recovery::Cache,
}

impl Schedule {
    /// Creates the scheduler. Without `options`, it only clears this node's previous schedule.
    pub fn new(backups: Arc<Backups>, options: Option<Options>) -> Arc<Self> {
        let unwritten = Mutex::default();
        let recovery_key = recovery::Cache::default();
        let options = Mutex::new((options, backups.node.stopping().child_token()));
        Arc::new(Self { backups, options, unwritten, recovery_key })
    }

    /// Switches to new `options`, and cancels any running scheduled backup.
    pub fn change(&self, options: Option<Options>) {
        let next = (options, self.backups.node.stopping().child_token());
        std::mem::replace(&mut *self.options.lock(), next).1.cancel();
    }

    /// The last good backup and the state of the schedule, whichever node runs it.
    ///
    /// # Errors
    /// `unavailable` if the freshness `read` cannot be met.
    pub async fn status(&self, read: Freshness) -> Result<Status> {
        let mut status = self.backups.node.read(read, Status::noted).await?;
        status.recovery_key =
            self.recovery_key.get(&self.backups.capsules).await?.map(|key| key.to_string());
        let last_us = status.schedule.as_ref().and_then(|written| written.last_us);
        if let Some(mut own) = self.unwritten.lock().clone().filter(|own| own.last_us >= last_us) {
            if let (None, Err(failure)) = (&own.trouble, status::check_grants(&self.backups)) {
                own.command.clone_from(&failure.command);
                own.trouble = Some(althing_protocol::Error::from(failure).message);
                own.may_pass = false;
            }
            status.schedule = Some(own);
        }
        Ok(status)
    }
}

impl Feature for Schedule {
    fn name(&self) -> &'static str {
        "backups"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        vec![Operation::needing(
            api::BACKUP_STATUS,
            "Shows the last good backup of the realm, and the state of the schedule.",
            RequiredGrant::new(SYS, "status"),
            with(&self, |it, context, _: Nothing| async move { it.status(context.read).await }),
        )]
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        if !self.backups.node.realm.observes() {
            self.backups.node.spawn_graceful("the schedule", run::follow(Arc::clone(&self)));
        }
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds {
            ids: &["backup-*", "backup-paused@*"],
            urgency: Urgency::Data,
            are_found_late: false,
        }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move {
            let status = self.status(Freshness::Local).await?;
            let mut found = problems(&status, now_us);
            if status.schedule.is_none() {
                let paused = blocking_with(&self.backups, |it| Ok(Paused::load(&it.dir))).await?;
                found.present.extend(paused.as_ref().map(Paused::problem));
            }
            Ok(found)
        })
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        let has_schedule = self.options.lock().0.is_some();
        let duty = has_schedule.then(|| Duty::new(DUTY, "no backups are taken on schedule"));
        Box::pin(async { Ok(Vec::from_iter(duty)) })
    }
}
