//! `althing job cancel` and `retry`.

use super::{
    list::{Filter, PAGE_JOBS},
    show,
};
use crate::prelude::*;
use althing_node::api::realm::JOBS_GROUP;
use althing_operations::{
    Op,
    api::{JOBS_CANCEL, JOBS_CANCEL_MANY, JOBS_RETRY, JOBS_RETRY_MANY},
    jobs::{IdInput, IdsInput, JobRefusal, JobState, JobStatus, JobsChanged, NameInput},
};
use althing_protocol::limits::BATCH_PAYLOADS_MAX;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Numbers of the jobs. Instead, --group, --type and --state select jobs. Without --state,
    /// cancel selects the open jobs, and retry selects the dead jobs
    #[arg(value_name = "ID", required_unless_present = "filter", conflicts_with = "filter")]
    ids: Vec<u64>,
    #[command(flatten)]
    filter: Filter,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Cancel,
    Retry,
}

impl Change {
    /// Returns the single-job operation, the bulk operation and the verb for the success message.
    fn names(self) -> (Op<IdInput, JobStatus>, Op<IdsInput, JobsChanged>, &'static str) {
        match self {
            Self::Cancel => (JOBS_CANCEL, JOBS_CANCEL_MANY, "cancelled"),
            Self::Retry => (JOBS_RETRY, JOBS_RETRY_MANY, "retried"),
        }
    }

    /// Whether this change applies to a job in `state`. Some states require an explicit `--state`.
    fn suits(self, state: JobState, filter: &Filter) -> bool {
        match (self, state) {
            (Self::Cancel, JobState::Dead) => filter.state.is_some(),
            (Self::Cancel, state) => state.is_open(),
            // Retrying a group must not implicitly start delayed or cancelled jobs.
            (Self::Retry, JobState::Delayed | JobState::Cancelled) => filter.state.is_some(),
            (Self::Retry, state) => state == JobState::Dead,
        }
    }
}

pub(super) async fn run(context: &Context, args: Args, change: Change) -> Outcome {
    let (for_one, for_many, done) = change.names();
    if let [id] = args.ids[..] {
        let status = context.perform(for_one, &IdInput { id }).await?;
        return context.out.show(&status, || show::status(&status));
    }
    context.refuse_later("a change of several jobs")?;
    let remote = context.remote().await?;
    let is_named = !args.ids.is_empty();
    let ids = if is_named { args.ids } else { select(&remote, &args.filter, change).await? };
    let mut all = JobsChanged::default();
    for (call, ids) in ids.chunks(BATCH_PAYLOADS_MAX).enumerate() {
        let JobsChanged { jobs, refused } =
            remote.send(for_many, &IdsInput { ids: ids.into() }).await?;
        all.jobs.extend(jobs);
        all.refused.extend(refused.into_iter().map(|refusal| JobRefusal {
            position: call * BATCH_PAYLOADS_MAX + refusal.position,
            ..refusal
        }));
    }
    if change == Change::Cancel && !is_named {
        // Ignore jobs that finished after they were listed.
        all.refused.retain(|one| !matches!(one.error().kind, Kind::Conflict | Kind::NotFound));
    }
    context.out.show(&all, || format!("{done} {}", counted(all.jobs.len() as u64, "job")))?;
    let Some(first) = all.refused.first().map(JobRefusal::error) else { return Ok(()) };
    let jobs = counted(all.refused.len() as u64, "job");
    let message = format!("{jobs}: not {done}; the first reason: {}", printable(&first.message));
    Err(first.reworded(message).into())
}

async fn select(remote: &Remote, filter: &Filter, change: Change) -> Result<Vec<u64>> {
    if let Some(name) = &filter.group {
        // Fail on an unknown group, so that a typo does not look like an empty result.
        remote.send(JOBS_GROUP, &NameInput { name: name.clone() }).await?;
    }
    let mut ids = Vec::new();
    let mut next = None;
    loop {
        let page = filter.page(remote, next, PAGE_JOBS).await?;
        let suited = page.jobs.iter().filter(|job| change.suits(job.state, filter));
        ids.extend(suited.map(|job| job.id));
        let Some(more) = page.next else { break };
        next = Some(more);
    }
    // Order matters: a job depends only on older jobs, and fails if one of those is dead or cancelled.
    ids.sort_unstable();
    ids.dedup();
    if change == Change::Cancel {
        ids.reverse();
    }
    Ok(ids)
}
