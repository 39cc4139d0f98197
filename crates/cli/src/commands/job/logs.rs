//! `althing job logs`.

use super::{bar::Bar, follow::Follower, plain, show};
use crate::prelude::*;
use althing_node::api::realm::JOBS_LOGS;
use althing_operations::jobs::{JobLogs, JobState, LogsInput};

/// Print the end of a job's output
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of the job
    id: u64,
    /// Keep printing output until the job ends
    #[arg(short, long)]
    follow: bool,
}

pub(super) async fn run(context: &Context, Args { id, follow }: Args) -> Outcome {
    let remote = context.remote().await?;
    let follower = Follower::new(&remote, Bar::hidden(context.out));
    let mut logs = remote.answer(JOBS_LOGS, &LogsInput { id, from: 0 }).await?;
    while follow && logs.state.is_open() {
        if !logs.text.is_empty() {
            print(context.out, &logs, false)?;
        }
        follower.pause().await;
        logs = follower.ask(JOBS_LOGS, &LogsInput { id, from: logs.next }).await?;
    }
    if logs.next == 0 {
        context.out.note(&format!("job {id} is {}, and has printed nothing", logs.state.word()));
    }
    print(context.out, &logs, true)?;
    if logs.state != JobState::Done
        && let Some(error) = show::ask(&remote, id).await.ok().and_then(|job| job.output.error)
    {
        context.out.note(&format!("the last error: {error}"));
    }
    Ok(())
}

fn print(out: Output, logs: &Answer<JobLogs>, is_last: bool) -> Outcome {
    if out.json() {
        return out.item(logs, String::new);
    }
    if logs.dropped > 0 {
        out.note(&format!("the realm no longer keeps {} before this text", size(logs.dropped)));
    }
    let mut text = plain(&logs.text);
    // A log chunk may end mid-line.
    if !is_last && !logs.text.ends_with('\n') {
        text.pop();
    }
    output::print(text.as_bytes())
}
