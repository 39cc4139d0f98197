//! `althing job watch`.

use super::{
    bar::{Bar, Tally},
    follow::{self, Follower, PAUSE_MAX},
    list,
};
use crate::prelude::*;
use althing_protocol::{SYS, v1};
use futures::TryStreamExt as _;
use serde::{Deserialize, Serialize};

/// Follow one job or a group to its end, or print each transition of all jobs until Ctrl-C
#[derive(Debug, clap::Args)]
#[command(after_help = "\
For a job or a group, the exit code is 0 for done, 8 for dead, and 1 for cancelled. If the node
stops, the command waits until it is back. A group also counts the jobs that the realm no longer
keeps, so `job list` may show fewer dead jobs.")]
pub(crate) struct Args {
    /// Number of the job
    id: Option<u64>,
    /// Show a bar for the jobs of this group
    #[arg(long, value_name = "NAME", conflicts_with = "id")]
    group: Option<String>,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.remote().await?;
    match (args.id, args.group) {
        (Some(id), _) => follow::job(context.out, &remote, id).await,
        (None, Some(name)) => group(context.out, &remote, &name).await,
        (None, None) => all(context.out, &remote).await,
    }
}

async fn group(out: Output, remote: &Remote, name: &str) -> Outcome {
    let mut follower = Follower::new(remote, Bar::new(out));
    let tally = loop {
        let counts = follower.group(name).await?;
        if counts.open() == 0 {
            break Tally::from(counts);
        }
        follower.bar.show(counts.into(), counts);
        follower.pause().await;
    };
    drop(follower);
    out.show(&tally, || tally.to_string())?;
    tally.verdict(out, name)
}

async fn all(out: Output, remote: &Remote) -> Outcome {
    let overview = list::overview(remote).await?;
    out.say(format!("{}; watching until Ctrl-C", counted(overview.counts.open(), "open job")))?;
    let notes = Bar::hidden(out);
    let mut next = (overview.index + 1, 0);
    loop {
        match print_from(out, remote, &mut next).await {
            Err(Stop::Failed(error)) if error.kind == Kind::Unavailable => {
                notes.note(format!("waiting for the node: {}", error.message));
            }
            ended => ended?,
        }
        tokio::time::sleep(PAUSE_MAX).await;
    }
}

/// Prints job transitions until the connection closes. `next` is the cursor: entry index and event position.
async fn print_from(out: Output, remote: &Remote, next: &mut (u64, u32)) -> Outcome {
    let mut events = remote.client.events(next.0, SYS, "").await?;
    while let Some(at) = events.try_next().await? {
        if (at.index, at.position) < *next {
            continue;
        }
        if let Some(transition) = at.event.and_then(|event| Transition::of(at.index, &event)) {
            out.item(&transition, || transition.line())?;
        }
        *next = (at.index, at.position + 1);
    }
    Ok(())
}

/// A job state change, decoded from a `jobs.STATE` event.
#[derive(Deserialize, Serialize)]
struct Transition {
    #[serde(default)]
    index: u64,
    #[serde(default)]
    state: String,
    id: u64,
    #[serde(rename = "type")]
    job_type: String,
    attempt: u32,
}

impl Transition {
    fn of(index: u64, event: &v1::Event) -> Option<Self> {
        let state = event.topic.strip_prefix("jobs.")?.to_owned();
        Some(Self { index, state, ..serde_json::from_slice(&event.data).ok()? })
    }

    fn line(&self) -> String {
        let Self { index, state, id, job_type, attempt } = self;
        let attempt = if *attempt > 1 { format!(", attempt {attempt}") } else { String::new() };
        printable(&format!("{index:>8}  job {id} is {state}  ({job_type}{attempt})")).into_owned()
    }
}
