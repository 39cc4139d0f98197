//! `althing job submit`.

use super::{
    duration_us, follow, show,
    work::{Files, Work, note_no_place},
};
use crate::{commands::capsule::select, prelude::*, values};
use althing_node::api::realm::JOBS_LIST;
use althing_operations::{
    api::JOBS_DISPATCH,
    jobs::{DispatchInput, ListInput},
};

/// Submit one job
#[derive(Debug, clap::Args)]
#[command(after_help = "\
With --wait, the exit code is 0 if the job is done, 8 if it is dead, and 1 if it was cancelled.
Ctrl-C ends only the wait.

Examples:
  althing job submit photo-thumbnails '{\"size\": 128}' --input /photos/a.jpg --to /small --wait
  althing job submit transcode --input /films/a.mov --to /small --require gpu=yes
  althing job submit report --after 7 --after 8
  althing --key phone --later job submit backup")]
pub(crate) struct Args {
    #[command(flatten)]
    work: Work,
    #[command(flatten)]
    files: Files,
    /// Start only when this job is done; may be repeated
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    after: Vec<u64>,
    /// Start no sooner than this long after the request: 90s, 12h, 30d
    #[arg(long = "in", value_name = "DURATION", value_parser = duration_us, conflicts_with = "at")]
    delay: Option<u64>,
    /// Start no sooner than at this time in UTC, like 2030-12-24T18:00:00Z
    #[arg(long, value_name = "TIME", value_parser = time_us)]
    at: Option<u64>,
    /// Do not create a job if you already have one with this key
    #[arg(long, value_name = "TEXT")]
    idempotency_key: Option<String>,
    /// Put the job into this group, for list, watch, cancel and retry
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
    /// Wait for the job to finish, and print its answer
    #[arg(long)]
    wait: bool,
}

/// Parses an RFC 3339 time into microseconds. The zone is required, because the user might mean local time.
fn time_us(text: &str) -> Result<u64, &'static str> {
    let us = humantime::parse_rfc3339(text).ok().and_then(values::time_us);
    us.ok_or("is not a time in UTC; write it like 2030-12-24T18:00:00Z, or use --in")
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    let out = context.out;
    let mut input = DispatchInput {
        work: args.work.read(&args.files)?,
        idempotency_key: args.idempotency_key,
        after: args.after,
        start_at_us: args.at,
        start_in_us: args.delay,
        group: args.group,
    };
    if args.wait {
        context.refuse_later("--wait")?;
    }
    if args.work.wasi.has_fixed_inputs() {
        context.refuse_later("--with")?;
    }
    if context.globals.later {
        note_no_place(out, &input.work);
        if !input.after.is_empty() {
            out.note(
                "--after takes the number of a job, not of a command in the outbox; a job gets its \
                 number at the flush",
            );
        }
    }
    context.defer(JOBS_DISPATCH, &input)?;
    let remote = context.remote().await?;
    if args.wait {
        // Fail before creating a job if the caller may not see jobs.
        remote.send(JOBS_LIST, &ListInput { limit: Some(1), ..Default::default() }).await?;
    }
    args.work.check(&remote, &mut input.work).await?;
    note_missing_inputs(out, &remote, &input).await;
    args.work.wasi.add_inputs(&remote, &mut input.work).await?;
    let mut status = remote.answer(JOBS_DISPATCH, &input).await?;
    if args.wait {
        out.note(&show::status(&status));
        return follow::job(out, &remote, status.id).await;
    }
    // Ignore read errors, since the job was already created.
    let job = show::ask(&remote, status.id).await.ok();
    status.json["waits"] = json!(job.as_ref().and_then(|job| job.waits.as_ref()));
    out.show(&status, || show::status(&status))?;
    if let Some(job) = job
        && let Some(obstacle) = show::obstacle(&remote, &job).await
    {
        out.note(&obstacle);
    }
    Ok(())
}

/// Warns about missing inputs. They are not an error, because they may be uploaded before the job starts.
async fn note_missing_inputs(out: Output, remote: &Remote, input: &DispatchInput) {
    if out.json() || !input.after.is_empty() {
        return;
    }
    for path in &input.work.inputs {
        if select::stat(remote, path).await.is_err_and(|error| error.kind == Kind::NotFound) {
            let fault = match select::is_folder(remote, path.trim_end_matches('/')).await {
                Some(true) => "is a folder; `althing job map --over` makes a job for each file",
                _ => "is not in the realm; `althing file put` adds a file",
            };
            out.note(&format!("input {path} {fault}"));
        }
    }
}
