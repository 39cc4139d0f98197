//! Waits for jobs to finish, tolerating node outages.

use super::{bar::Bar, list::PAGE_JOBS, plain, show};
use crate::prelude::*;
use althing_node::api::realm::{JOBS_GROUP, JOBS_LIST, JOBS_SHOW};
use althing_operations::{
    Op,
    jobs::{IdInput, JobCounts, JobState, ListInput, NameInput, ShownJob},
};
use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use std::time::{Duration, Instant};

const PAUSE_MIN: Duration = Duration::from_millis(10);
/// The longest poll interval.
pub(super) const PAUSE_MAX: Duration = Duration::from_millis(500);

/// Polls a node for job status.
pub(super) struct Follower<'a> {
    remote: &'a Remote,
    pub bar: Bar,
    begun: Instant,
}

impl<'a> Follower<'a> {
    pub(super) fn new(remote: &'a Remote, bar: Bar) -> Self {
        Self { remote, bar, begun: Instant::now() }
    }

    /// Retries an idempotent operation until the node responds.
    pub(super) async fn ask<I: Serialize + JsonSchema, O: DeserializeOwned>(
        &self,
        op: Op<I, O>,
        input: &I,
    ) -> Result<Answer<O>> {
        loop {
            match self.remote.answer(op, input).await {
                Err(error) if error.kind == Kind::Unavailable || error.retry_after_ms.is_some() => {
                    self.bar.note(format!("waiting for the node: {}", error.message));
                    tokio::time::sleep(PAUSE_MAX).await;
                }
                answer => return answer,
            }
        }
    }

    /// Sleeps between polls, backing off over time so that short jobs return quickly and long ones need few requests.
    pub(super) async fn pause(&self) {
        tokio::time::sleep((self.begun.elapsed() / 10).clamp(PAUSE_MIN, PAUSE_MAX)).await;
    }

    /// Fetches a group's job counts, and prints a note if the jobs need manual intervention.
    pub(super) async fn group(&self, name: &str) -> Result<JobCounts> {
        let counts = self.ask(JOBS_GROUP, &NameInput { name: name.into() }).await?.counts;
        if counts.running == 0 && counts.queued + counts.blocked > 0 {
            let state = if counts.queued > 0 { JobState::Queued } else { JobState::Blocked };
            let group = Some(name.into());
            let state = Some(state);
            let input = ListInput { group, state, limit: Some(1), ..Default::default() };
            let page = self.ask(JOBS_LIST, &input).await?;
            if let Some(job) = page.jobs.first() {
                self.note_obstacle(job).await;
            }
        }
        Ok(counts)
    }

    /// Visits each job in `group`, optionally filtered by `state`.
    pub(super) async fn each(
        &self,
        group: &str,
        state: Option<JobState>,
        mut visit: impl FnMut(ShownJob),
    ) -> Result<()> {
        let group = Some(group.into());
        let limit = Some(PAGE_JOBS);
        let mut input = ListInput { group, state, limit, ..Default::default() };
        loop {
            let page = self.ask(JOBS_LIST, &input).await?.output;
            page.jobs.into_iter().for_each(&mut visit);
            let Some(next) = page.next else { return Ok(()) };
            input.next = Some(next);
        }
    }

    pub(super) async fn is_open(&self, id: u64) -> Result<bool> {
        let job = none_if(&[Kind::NotFound], self.ask(JOBS_SHOW, &IdInput { id }).await)?;
        Ok(job.is_some_and(|job| job.state.is_open()))
    }

    async fn note_obstacle(&self, job: &ShownJob) {
        if let Some(obstacle) = show::obstacle(self.remote, job).await {
            self.bar.note(obstacle);
        }
    }
}

/// Waits for a job to finish. Only its result goes to stdout, and the exit code reflects its final state.
pub(super) async fn job(out: Output, remote: &Remote, id: u64) -> Outcome {
    let follower = Follower::new(remote, Bar::spinner(out));
    let job = loop {
        let job = follower.ask(JOBS_SHOW, &IdInput { id }).await?;
        if !job.state.is_open() {
            break job;
        }
        if let (JobState::Delayed, Some(error)) = (job.state, &job.error) {
            follower.bar.note(format!("attempt {} failed: {error}", job.attempt));
        }
        follower.note_obstacle(&job).await;
        follower.bar.say(&format!("job {id} is {}  {}", job.state.word(), show::detail(&job)));
        follower.pause().await;
    };
    drop(follower);
    out.show(&job, || plain(job.value.as_deref().unwrap_or_default()))?;
    if job.state == JobState::Dead {
        let why = or_blank(job.error.as_deref().map(printable));
        let remedy = show::revival(&job).unwrap_or_else(|| format!("see `althing job logs {id}`"));
        let message = format!("job {id}: is dead: {why}; {remedy}");
        return Err(Error::new(Kind::GuestFailed, message).into());
    }
    out.note(&format!("job {id} is {}", job.state.word()));
    show::written(&job).for_each(|path| out.note(&format!("wrote {path}")));
    verdict(job.state == JobState::Done)
}
