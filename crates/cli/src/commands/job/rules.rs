//! `althing job rules`, `pause` and `resume`.

use super::{catalogue, duration_us, list};
use crate::prelude::*;
use althing_operations::{
    api::JOBS_CONFIGURE,
    jobs::{ConfigureInput, JobRules, JobType},
};
use std::time::Duration;

const SELECTORS: &str = "\
A selector is '*' for all jobs, type=NAME for the jobs of a type, and gpu or gpu=yes for the jobs
that require this label.";

/// Show or change the rules of the queue
#[derive(Debug, clap::Args)]
#[command(after_help = format!("{SELECTORS}

Examples:
  althing job rules --limit gpu=1 --limit type=transcode=2
  althing job rules --keep 30d"))]
pub(crate) struct Args {
    /// How long to keep finished jobs and their idempotency keys
    #[arg(long, value_name = "DURATION", value_parser = duration_us)]
    keep: Option<u64>,
    /// Keep at most this number of jobs in each of the states done, dead and cancelled
    #[arg(long, value_name = "NUMBER")]
    keep_jobs: Option<u64>,
    /// Maximum number of open jobs per author
    #[arg(long, value_name = "NUMBER")]
    queue_jobs: Option<u64>,
    /// Maximum number of such jobs running at once in the whole realm; may be repeated
    #[arg(long, value_name = "SELECTOR=NUMBER", value_parser = limit)]
    limit: Vec<(String, u32)>,
    /// Remove a limit; may be repeated
    #[arg(long, value_name = "SELECTOR")]
    unlimit: Vec<String>,
}

#[derive(Debug, clap::Args)]
#[command(after_help = SELECTORS)]
pub(crate) struct Selected {
    /// The jobs that the pause applies to [default: all jobs]
    selector: Option<String>,
}

fn limit(text: &str) -> Result<(String, u32), &'static str> {
    let parts = text.rsplit_once('=');
    let limit = parts.and_then(|(selector, jobs)| Some((selector.to_owned(), jobs.parse().ok()?)));
    limit.ok_or("expected SELECTOR=NUMBER, like gpu=1 or type=transcode=2")
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    let Args { keep: keep_us, keep_jobs, queue_jobs, limit, unlimit } = args;
    if keep_us.or(keep_jobs).or(queue_jobs).is_none() && limit.is_empty() && unlimit.is_empty() {
        let overview = list::overview(&context.remote().await?).await?;
        return context.out.show(&overview.json["rules"], || described(&overview.rules));
    }
    let limit = limit.into_iter().collect();
    let unchanged = ConfigureInput::default();
    let input = ConfigureInput { keep_us, keep_jobs, queue_jobs, limit, unlimit, ..unchanged };
    configure(&context.remote().await?, input, described).await
}

pub(super) async fn pause(context: &Context, Selected { selector }: Selected) -> Outcome {
    let pause = vec![selector.unwrap_or_else(|| "*".to_owned())];
    let input = ConfigureInput { pause, ..ConfigureInput::default() };
    configure(&context.remote().await?, input, pauses).await
}

pub(super) async fn resume(context: &Context, Selected { selector }: Selected) -> Outcome {
    let remote = context.remote().await?;
    let resume = match selector {
        Some(selector) => vec![selector],
        None => list::overview(&remote).await?.output.rules.paused,
    };
    let input = ConfigureInput { resume, ..ConfigureInput::default() };
    configure(&remote, input, pauses).await
}

async fn configure(
    remote: &Remote,
    input: ConfigureInput,
    words: fn(&JobRules) -> String,
) -> Outcome {
    let rules = remote.answer(JOBS_CONFIGURE, &input).await?;
    remote.out.show(&rules, || words(&rules))?;
    // Ignore read errors, since the rules were already updated.
    for JobType { name, .. } in catalogue::ask(remote).await.iter().flat_map(|all| &all.types) {
        if input.pause.contains(name) || input.limit.contains_key(name) {
            remote.out.note(&format!(
                "{name} is read as a label here; for the jobs of that type, write type={name}"
            ));
        }
    }
    Ok(())
}

fn pauses(rules: &JobRules) -> String {
    if rules.paused.is_empty() {
        return "no job is paused".to_owned();
    }
    let paused: Vec<_> = rules.paused.iter().map(|selector| meaning(selector)).collect();
    format!("paused: {}", printable(&paused.join("; ")))
}

fn described(rules: &JobRules) -> String {
    let keep = humantime::format_duration(Duration::from_micros(rules.keep_us));
    let mut pairs = vec![
        ("keep", format!("{keep}, and up to {} per final state", counted(rules.keep_jobs, "job"))),
        ("queue", format!("up to {} per author", counted(rules.queue_jobs, "open job"))),
    ];
    for (selector, jobs) in &rules.limits {
        pairs.push(("limit", format!("{jobs} at once of {}", meaning(selector))));
    }
    pairs.extend(rules.paused.iter().map(|selector| ("paused", meaning(selector))));
    fields(&pairs)
}

/// Describes a selector, so the user notices if a type name was read as a label.
fn meaning(selector: &str) -> String {
    match selector {
        "*" => "all jobs".to_owned(),
        _ if selector.starts_with("type=") => format!("the jobs with {selector}"),
        _ => format!("the jobs that require the label {selector}"),
    }
}
