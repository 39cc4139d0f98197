//! Job queue summary for the web UI, cluster status, metrics and the job catalogue.

use super::{
    Queue,
    poll::is_failing,
    survey::{Survey, Worker},
};
use crate::operations::Nothing;
use althing_machine::{Calendar, Fault, Halt};
use althing_operations::{
    Freshness,
    jobs::{
        JobGroup, JobSchedules, JobsOverview, JobsWaiting, NameInput, ShownSchedule, ShownWorker,
    },
    text::on_one_line,
};
use althing_protocol::{Error, Result, limits::NAME_BYTES_MAX, v1};
use althing_realm::Realm;
use data_encoding::HEXLOWER;
use std::{cmp::Reverse, collections::BTreeMap, iter};

/// Maximum groups in an overview, chosen from the first [`GROUPS_READ_MAX`] by name.
const GROUPS_SHOWN_MAX: usize = 50;
const GROUPS_READ_MAX: usize = 10_000;
/// Grace period before a job is reported as stuck, long enough for a worker to restart.
const STUCK_US_MIN: u64 = 60_000_000;

pub(super) fn overview(queue: &Queue, _: Nothing) -> Result<JobsOverview, Fault> {
    let tables = queue.tables();
    let survey = Survey::of(queue)?;
    let totals = tables.totals()?;
    let groups = tables.groups(GROUPS_READ_MAX)?.into_iter();
    let mut groups: Vec<_> = groups.map(|(name, group)| JobGroup::new(name, group)).collect();
    groups.sort_by_key(|group| (group.counts.open() == 0, Reverse(group.begun_us)));
    groups.truncate(GROUPS_SHOWN_MAX);
    Ok(JobsOverview {
        counts: totals.counts.unwrap_or_default().into(),
        entered: totals.entered.unwrap_or_default().into(),
        lost: totals.lost,
        waiting: waiting(&survey)?,
        workers: survey.workers.into_values().map(shown_worker).collect(),
        groups,
        rules: tables.rules()?.into(),
        now_us: queue.now_us,
        index: queue.index(),
    })
}

fn waiting(survey: &Survey<'_>) -> Result<Vec<JobsWaiting>, Halt> {
    let mut alike = BTreeMap::new();
    for (first, jobs) in survey.fronts()? {
        let waits = survey.why(&first)?;
        let job_type = first.spec.unwrap_or_default().job_type;
        let key = (!waits.is_stuck, job_type.clone(), waits.text.clone());
        alike.entry(key).or_insert(JobsWaiting { job_type, jobs: 0, waits }).jobs += jobs;
    }
    Ok(alike.into_values().collect())
}

fn shown_worker(Worker { row, name, slots, is_away, running }: Worker) -> ShownWorker {
    let offer = row.offer.unwrap_or_default();
    ShownWorker {
        name,
        key: HEXLOWER.encode(&row.key),
        labels: offer.labels.into_iter().map(|label| (label.name, label.value)).collect(),
        types: offer.types.into_iter().map(|command| command.name).collect(),
        runs_tasks: offer.runs_tasks,
        slots,
        is_away,
        offered_us: row.offered_us,
        running,
    }
}

pub(super) fn group(queue: &Queue, NameInput { name }: NameInput) -> Result<JobGroup, Fault> {
    let group = queue.tables().group(&name)?.ok_or_else(|| {
        let name = on_one_line(&name, NAME_BYTES_MAX);
        Error::not_found(format!(
            "group {name}: the realm has no jobs in this group; see `althing job list`"
        ))
    })?;
    Ok(JobGroup::new(name, group))
}

pub(super) fn schedules(queue: &Queue, _: Nothing) -> Result<JobSchedules, Fault> {
    let survey = Survey::of(queue)?;
    let mut schedules = Vec::new();
    for row in queue.tables().schedules()? {
        let spec = row.schedule.as_ref().and_then(|schedule| schedule.spec.clone());
        let obstacle = survey.fitting(spec)?.err();
        let last_state = queue.tables().job(row.last_job)?.map(|job| job.state().into());
        let shown = ShownSchedule::from(row);
        let calendar = Calendar::parse(&shown.cron, &shown.zone)?;
        let firings = iter::successors(shown.next_us, |us| calendar.next_after(*us));
        let later_us = firings.skip(1).take(2).collect();
        schedules.push(ShownSchedule { later_us, last_state, obstacle, ..shown });
    }
    Ok(JobSchedules { schedules })
}

/// Job problems that need manual attention.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JobTroubles {
    /// Number of dead jobs.
    pub dead: u64,
    /// Id and last change time of the oldest job at the head of a lane that no worker can run.
    pub stuck: Option<(u64, u64)>,
    /// Number of schedules whose last firing was rejected.
    pub refused_schedules: u64,
    /// Number of workers that fail every job of some type.
    pub failing_workers: u64,
}

pub(super) fn troubles(queue: &Queue) -> Result<JobTroubles, Fault> {
    let counts = queue.tables().totals()?.counts.unwrap_or_default();
    let refused = queue.tables().schedules()?.into_iter().filter(|schedule| schedule.is_refused);
    let mut workers = queue.tables().workers()?;
    workers.retain(|it| !it.is_away(queue.now_us) && it.offer.as_ref().is_some_and(is_failing));
    Ok(JobTroubles {
        failing_workers: workers.len() as u64,
        dead: counts.of(v1::JobState::Dead),
        stuck: if counts.of(v1::JobState::Queued) > 0 { oldest_stuck(queue)? } else { None },
        refused_schedules: refused.count() as u64,
    })
}

fn oldest_stuck(queue: &Queue) -> Result<Option<(u64, u64)>, Halt> {
    let survey = Survey::of(queue)?;
    let mut fronts = survey.fronts()?;
    fronts.retain(|(job, _)| queue.now_us.saturating_sub(job.changed_us) >= STUCK_US_MIN);
    fronts.sort_by_key(|(job, _)| job.changed_us);
    for (job, _) in fronts {
        let waits = survey.why(&job)?;
        // Pauses and limits are deliberate, so do not report them.
        if waits.is_stuck && !matches!(waits.reason.as_str(), "paused" | "limit") {
            return Ok(Some((job.id, job.changed_us)));
        }
    }
    Ok(None)
}

/// Returns job problems that need manual attention, based on local state. Does not check grants.
pub async fn job_troubles(realm: &Realm) -> Result<JobTroubles> {
    Queue::of(realm, realm.view(Freshness::Local).await?)?.read(troubles).await
}

/// Runs `query:jobs.overview.v1` on local state. Does not check grants.
pub async fn jobs_overview(realm: &Realm) -> Result<JobsOverview> {
    let queue = Queue::of(realm, realm.view(Freshness::Local).await?)?;
    queue.read(|queue| overview(queue, Nothing {})).await
}
