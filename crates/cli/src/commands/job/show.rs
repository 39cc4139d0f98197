//! `althing job show` and job formatting.

use crate::{commands::names::Names, prelude::*};
use althing_node::api::realm::JOBS_SHOW;
use althing_operations::jobs::{
    IdInput, JobProgress, JobState, JobStatus, JobWait, JobWork, ShownJob,
};

/// How far to follow `--after` dependencies. Each step costs a request.
const CHAIN_STEPS_MAX: usize = 8;

pub(super) async fn ask(remote: &Remote, id: u64) -> Result<Answer<ShownJob>> {
    remote.answer(JOBS_SHOW, &IdInput { id }).await
}

pub(super) async fn run(context: &Context, id: u64) -> Outcome {
    let remote = context.remote().await?;
    let job = ask(&remote, id).await?;
    let names = Names::of(&remote).await;
    context.out.show(&job, || described(&job, &names))
}

fn described(job: &ShownJob, names: &Names) -> String {
    let waits = job.waits.as_ref();
    let lost = if job.lost > 0 { format!(", {} lost the lease", job.lost) } else { String::new() };
    let mut pairs = vec![
        ("job", job.id.to_string()),
        ("state", format!("{} since {}", job.state.word(), time(job.changed_us))),
        ("waits", or_blank(waits.map(|waits| &waits.text))),
        ("remedy", or_blank(waits.and_then(|waits| waits.remedy.as_ref()))),
    ];
    pairs.extend(work(&job.work));
    pairs.extend([
        ("author", names.or_key(&job.author)),
        ("requested", format!("{}, entry {}", time(job.requested_us), job.requested)),
        ("group", or_blank(job.group.as_ref())),
        ("schedule", or_blank(job.schedule.as_ref())),
        ("starts", or_blank(job.start_us.map(time))),
        ("attempts", format!("{} of {}{lost}", job.attempt, or_blank(job.work.attempts))),
        ("worker", or_blank(job.worker.as_ref())),
        ("progress", or_blank(job.progress.as_ref().map(progress))),
    ]);
    for (name, text) in [("error", &job.error), ("answer", &job.value)] {
        pairs.extend(text.iter().flat_map(|text| text.lines()).map(|line| (name, line.into())));
    }
    pairs.extend(revival(job).map(|remedy| ("remedy", remedy)));
    pairs.extend(written(job).map(|path| ("wrote", path)));
    pairs.retain(|(_, value)| !value.is_empty());
    fields(&pairs)
}

/// Returns retry instructions for a dead job with dependencies, since retries do not cascade to dependants.
pub(super) fn revival(job: &ShownJob) -> Option<String> {
    (job.state == JobState::Dead && !job.after.is_empty()).then(|| {
        format!("first retry any dead or cancelled job that it waits for, then run `althing job retry {}`", job.id)
    })
}

/// Returns label and value pairs for displaying `work`. Unset fields have empty values.
pub(super) fn work(work: &JobWork) -> Vec<(&'static str, String)> {
    let arguments = (!work.arguments.is_empty()).then(|| json!(work.arguments));
    let mut pairs = vec![("type", work.job_type.clone()), ("arguments", or_blank(arguments))];
    pairs.extend(work.inputs.iter().map(|input| ("input", input.clone())));
    pairs.extend(work.places.iter().map(|place| ("to", place.clone())));
    pairs.extend([
        ("folder", or_blank(work.folder.as_ref())),
        ("requires", work.requires.join(", ")),
        ("priority", or_blank(work.priority.filter(|priority| *priority != 0))),
        ("deadline", or_blank(work.deadline_at_us.map(time))),
    ]);
    pairs
}

/// Lists the paths that the job wrote.
pub(super) fn written(job: &ShownJob) -> impl Iterator<Item = String> {
    let more = (job.written_count as usize).saturating_sub(job.written.len());
    job.written.iter().cloned().chain((more > 0).then(|| format!("{more} more")))
}

pub(super) fn status(status: &JobStatus) -> String {
    let existed = if status.existed { "exists already, and " } else { "" };
    format!("job {} {existed}is {}", status.id, status.state.word())
}

/// Explains why no worker is picking up `job` or the dependency that blocks it.
pub(super) async fn obstacle(remote: &Remote, job: &ShownJob) -> Option<String> {
    let mut job = job.clone();
    let mut lead = String::new();
    for _ in 0..CHAIN_STEPS_MAX {
        let (JobState::Blocked, Some(&id)) = (job.state, job.after.first()) else { break };
        job = ask(remote, id).await.ok()?.output;
        lead = format!("the earlier job {id} is waiting: ");
    }
    let waits = job.waits.filter(|it| it.is_stuck || matches!(&*it.reason, "silent" | "after"))?;
    Some(lead + &reason(&waits))
}

pub(crate) fn reason(waits: &JobWait) -> String {
    let remedy = waits.remedy.as_ref().map(|remedy| format!("; try: {remedy}"));
    waits.text.clone() + &or_blank(remedy)
}

/// Returns the most relevant detail for the job's current state.
pub(super) fn detail(job: &ShownJob) -> String {
    match job.state {
        JobState::Running => or_blank(job.progress.as_ref().map(progress)),
        JobState::Done => or_blank(job.written.first().or(job.value.as_ref())).trim_end().into(),
        JobState::Dead | JobState::Cancelled => {
            job.error.clone().into_iter().chain(revival(job)).collect::<Vec<_>>().join("; ")
        }
        _ => or_blank(job.waits.as_ref().map(|waits| &waits.text)),
    }
}

fn progress(JobProgress { done, total, note }: &JobProgress) -> String {
    let steps = match (*done, *total) {
        (0, 0) => String::new(),
        (done, 0) => number(done),
        (done, total) => format!("{} of {}", number(done), number(total)),
    };
    format!("{steps} {note}").trim().to_owned()
}
