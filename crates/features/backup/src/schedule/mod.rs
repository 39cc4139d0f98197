//! Backups on a schedule. The house has one, and names the member that runs it. A lease lets a deputy step in.

mod change;
mod problems;
mod run;
mod section;
mod settings;
mod status;
mod time_of_day;

pub use change::{ScheduleInput, check_is_outside};
pub use problems::problems;
pub use section::Section;
pub(crate) use settings::Stored;
pub use settings::{BucketKeys, ScheduleSettings};
pub(crate) use status::record;
pub use status::{FLAW, Flaw, LastBackup, SCHEDULE, ScheduleShown, Scheduled, Status};
pub use time_of_day::TimeOfDay;

use crate::{
    Backups, api,
    archive::{Place, Retention},
    clear, operation, recovery,
};
use althing_context::{
    Duty, Feature, ProblemKinds, Problems, RunningNode, Runs, Transaction, Urgency, Wake,
};
use althing_operations::{Nothing, Operation, RequiredGrant, with};
use althing_protocol::{PublicKey, Result, SYS};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::{
    sync::{Arc, Weak},
    time::Duration,
};
use tokio_util::sync::CancellationToken;

/// Duty id for scheduled backups.
pub const DUTY: &str = "backup";
/// How soon a member follows a change of the schedule.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(500);

/// What this member has to do for the schedule.
#[derive(Clone, Debug)]
struct Options {
    /// A folder or a bucket.
    place: Place,
    /// The time from the start of one backup to the start of the next.
    interval: Duration,
    /// Time of day to start. If `None`, the interval counts from the last backup's start.
    at: Option<TimeOfDay>,
    capsules: bool,
    unencrypted: bool,
    retention: Retention,
    /// Whether the schedule names another member, which goes first.
    is_deputy: bool,
    /// A backup is due if the last one began before this time.
    requested_us: u64,
}

/// Runs this member's part of the schedule, and reports the status of the realm's backups.
pub struct Schedule {
    /// Runs both scheduled and manual backups.
    pub(crate) backups: Arc<Backups>,
    /// The name of the caller that runs on this machine.
    pub(crate) operator: &'static str,
    pub(crate) section: Mutex<Section>,
    /// The section as it was last carried into the realm.
    carried: tokio::sync::Mutex<Option<Section>>,
    /// The current options, and a token cancelled on reconfiguration or shutdown.
    options: Mutex<(Option<Options>, CancellationToken)>,
    /// The schedule that the options come from, and the recovery key. A new key makes a backup due at once.
    followed: Mutex<(Option<Stored>, Option<PublicKey>)>,
    /// State that could not be written to the realm. Without it, the node would back up continuously.
    unwritten: Mutex<Option<Scheduled>>,
    recovery_key: recovery::Cache,
}

impl Schedule {
    /// Creates the scheduler. `operator` is the name of the caller that runs on this machine.
    pub fn new(backups: Arc<Backups>, section: Section, operator: &'static str) -> Arc<Self> {
        let (carried, followed, unwritten, recovery_key) = Default::default();
        let options = Mutex::new((None, backups.node.stopping().child_token()));
        let section = Mutex::new(section);
        Arc::new(Self {
            backups,
            operator,
            section,
            carried,
            options,
            followed,
            unwritten,
            recovery_key,
        })
    }

    /// Whether this member can reach the place of the schedule. Another machine's folder counts if this one has been
    /// given the same, as for a share that both have mounted.
    pub(crate) fn reaches(&self, settings: &ScheduleSettings) -> bool {
        settings.member == self.backups.node.realm.me()
            || settings.is_for_bucket()
            || self.section.lock().settings.to == settings.to
    }

    /// Starts, changes or ends this member's part. A change cancels a running scheduled backup.
    async fn follow_settings(self: Arc<Self>) -> Result<Wake> {
        // The stored schedule goes on, even if this machine's section cannot be carried over.
        let carried = self.carry_over(None).await;
        let node = &self.backups.node;
        let (stored, _) = node.read(Freshness::Local, Stored::read).await?;
        if stored.is_none() {
            self.withdraw().await?;
        }
        let own = stored.filter(|it| self.reaches(&it.settings));
        let own = (own, self.recovery_key.get(&self.backups.capsules).await?);
        if *self.followed.lock() != own {
            let (stored, me) = (own.0.clone(), node.realm.me());
            let options = self.backups.capsules.inspect(Freshness::Local, move |capsules, view| {
                stored.map(|it| it.options(&it.keys(capsules, view)?, me)).transpose()
            });
            let next = (options.await?, node.stopping().child_token());
            std::mem::replace(&mut *self.options.lock(), next).1.cancel();
            *self.unwritten.lock() = None;
            *self.followed.lock() = own;
        }
        carried.map(|()| Wake::OnChange(FOLLOW_INTERVAL))
    }

    /// Deletes the state of a schedule that has ended, if this member wrote it.
    async fn withdraw(&self) -> Result<()> {
        let node = &self.backups.node;
        let is_own = |status: Status| {
            status.settings.is_none()
                && status.schedule.is_some_and(|state| state.member == node.realm.me())
        };
        if is_own(node.read(Freshness::Local, Status::noted).await?)
            && is_own(node.read(Freshness::Linearizable, Status::noted).await?)
        {
            node.commit(Transaction::default().delete(SCHEDULE)).await?;
        }
        Ok(())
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
        if let Some(own) = self.unwritten.lock().clone().filter(|own| own.last_us >= last_us) {
            status.schedule = Some(own);
        }
        let last_us = status.schedule.as_ref().and_then(|state| state.last_us);
        if let Some(shown) = &mut status.settings {
            shown.is_reached_here = self.reaches(&shown.settings);
            shown.next_us = run::next_us(&shown.settings, last_us);
        }
        Ok(status)
    }
}

impl Feature for Schedule {
    fn name(&self) -> &'static str {
        "backups"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        let status = Operation::needing(
            api::BACKUP_STATUS,
            "Shows the last good backup of the realm, and its schedule.",
            RequiredGrant::new(SYS, "status"),
            with(&self, |it, context, _: Nothing| async move { it.status(context.read).await }),
        );
        let mut all = vec![status, operation::take(&self)];
        all.extend(change::operations(&self));
        all.extend(recovery::operations::all(&self.backups));
        all
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        let node = &self.backups.node;
        if !node.realm.observes() {
            node.spawn_graceful("the schedule", &self, run::follow);
        }
        node.repeat("following its settings", Runs::OnMembers, &self, Self::follow_settings);
        node.repeat("watching unencrypted backups", Runs::OnMembers, &self.backups, clear::update);
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["backup-*"], urgency: Urgency::Data, are_found_late: false }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move { Ok(problems(&self.status(Freshness::Local).await?, now_us)) })
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        let has_schedule = self.options.lock().0.is_some();
        let duty = has_schedule.then(|| Duty::new(DUTY, "no backups are taken on schedule"));
        Box::pin(async { Ok(Vec::from_iter(duty)) })
    }
}
