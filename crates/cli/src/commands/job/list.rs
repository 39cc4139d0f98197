//! `althing job list` and `workers`.

use super::{one_of, roughly, show};
use crate::{commands::names::Names, prelude::*};
use althing_node::api::realm::{JOBS_LIST, JOBS_OVERVIEW, Nothing};
use althing_operations::jobs::{JobPage, JobState, JobsOverview, ListInput, ShownWorker};
use althing_protocol::v1;
use clap::builder::NonEmptyStringValueParser;
use std::time::Duration;

/// Maximum page size supported by the node.
pub(super) const PAGE_JOBS: u64 = 1_000;

/// List jobs, newest first
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    filter: Filter,
    /// Maximum number of jobs to list
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u64).range(1..))]
    limit: u64,
}

#[derive(Debug, clap::Args)]
#[group(id = "filter")]
pub(super) struct Filter {
    /// The jobs in this state
    #[arg(long, value_parser = one_of::<JobState>(states()))]
    pub state: Option<JobState>,
    /// The jobs of this group
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub group: Option<String>,
    /// The jobs of this type
    #[arg(long = "type", value_name = "TYPE", value_parser = NonEmptyStringValueParser::new())]
    job_type: Option<String>,
}

fn states() -> impl Iterator<Item = &'static str> {
    v1::JobState::OPEN.into_iter().chain(v1::JobState::ENDS).map(v1::JobState::word)
}

impl Filter {
    pub(super) async fn page(
        &self,
        remote: &Remote,
        next: Option<String>,
        limit: u64,
    ) -> Result<JobPage> {
        let state = self.state;
        let group = self.group.clone();
        let job_type = self.job_type.clone();
        let input = ListInput { state, group, job_type, next, limit: Some(limit.min(PAGE_JOBS)) };
        remote.send(JOBS_LIST, &input).await
    }
}

pub(super) async fn run(context: &Context, Args { filter, limit }: Args) -> Outcome {
    let remote = context.remote().await?;
    let mut all = filter.page(&remote, None, limit).await?;
    while all.next.is_some() && (all.jobs.len() as u64) < limit {
        let page = filter.page(&remote, all.next, limit - all.jobs.len() as u64).await?;
        all.jobs.extend(page.jobs);
        all.next = page.next;
    }
    context.out.show(&all, || {
        let more = if all.next.is_some() { "\n(there may be more: --limit)" } else { "" };
        let table = Columns::of(all.jobs.iter())
            .column("ID", |job| job.id)
            .column("TYPE", |job| &job.work.job_type)
            .column("STATE", |job| job.state.word())
            .column("FOR", |job| {
                roughly(Duration::from_micros(all.now_us.saturating_sub(job.changed_us)))
            })
            .column("WORKER", |job| or_blank(job.worker.as_ref()))
            .column("INPUT", |job| or_blank(job.work.inputs.first()))
            .column("DETAIL", |job| preview(show::detail(job).as_bytes(), 80));
        table.or("no jobs") + more
    })
}

pub(super) async fn overview(remote: &Remote) -> Result<Answer<JobsOverview>> {
    remote.answer(JOBS_OVERVIEW, &Nothing {}).await
}

pub(super) async fn workers(context: &Context) -> Outcome {
    let remote = context.remote().await?;
    let overview = overview(&remote).await?;
    let names = Names::of(&remote).await;
    let jobs = |it: &ShownWorker| format!("{} of {}", it.running.len(), it.slots);
    context.out.show(&json!({ "workers": overview.json["workers"] }), || {
        Columns::of(overview.workers.iter())
            .column("WORKER", |it| &it.name)
            .column("KEY", |it| names.or_short(&it.key))
            .column("JOBS", |it| if it.is_away { "away".to_owned() } else { jobs(it) })
            .column("RUNS", |it| {
                let types = it.types.iter().map(String::as_str);
                types.chain(it.runs_tasks.then_some("all tasks")).collect::<Vec<_>>().join(", ")
            })
            .column("LABELS", |it| output::labels(&it.labels))
            .or("no workers; `althing worker` runs one")
    })
}
