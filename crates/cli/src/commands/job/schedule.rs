//! `althing job schedule`.

use super::{
    one_of, show,
    work::{Files, Work},
};
use crate::{commands::word, prelude::*};
use althing_context::zone::Zone;
use althing_node::api::realm::{JOBS_SCHEDULES, Nothing};
use althing_operations::{
    api::{JOBS_SCHEDULE, JOBS_UNSCHEDULE},
    edit::{Edit, Patch},
    jobs::{
        JobSchedule, JobState, JobWork, Missed, NameInput, Overlap, ScheduleInput, ShownSchedule,
    },
};
use std::{collections::BTreeSet, time::Duration};

/// Submit a job at fixed times, as cron does
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing job schedule set nightly '30 2 * * *' backup --zone Europe/Berlin
  althing job schedule set meter '*/15 * * * *' read-meter --missed none
  althing job schedule set nightly --priority 5
  althing job schedule list
  althing job schedule rm nightly")]
pub(crate) enum Command {
    /// Create a schedule, or change the given options of one
    Set(Box<Set>),
    /// List the schedules
    #[command(visible_alias = "ls")]
    List,
    /// Describe a schedule, with its next firings
    Show {
        /// Name of the schedule
        name: String,
    },
    /// Remove a schedule. Its jobs stay
    #[command(visible_alias = "remove")]
    Rm {
        /// Name of the schedule
        name: String,
    },
}

#[derive(Debug, clap::Args)]
#[command(mut_args(|arg| if arg.get_id() == "job_type" { arg.required(false) } else { arg }))]
pub(crate) struct Set {
    /// Name of the schedule
    name: String,
    /// Minute, hour, day, month and weekday in quotes, like '30 2 * * mon-fri'; or @daily
    cron: Option<String>,
    #[command(flatten)]
    work: Work,
    #[command(flatten)]
    files: Files,
    /// A time zone like Europe/Berlin, or its POSIX rule [default: the zone of this machine]
    #[arg(long)]
    zone: Option<String>,
    /// Which jobs to submit for firings that were missed while the realm was down [default: one]
    #[arg(long, value_parser = one_of::<Missed>(["one", "all", "none"]))]
    missed: Option<Missed>,
    /// What to do with a firing while the previous job is still open [default: skip]
    #[arg(long, value_parser = one_of::<Overlap>(["skip", "queue", "allow"]))]
    overlap: Option<Overlap>,
    /// Start afresh: the options that you omit get their defaults
    #[arg(long)]
    replace: bool,
}

pub(super) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    match command {
        Command::Set(args) => set(&remote, *args).await,
        Command::List => {
            let all = remote.answer(JOBS_SCHEDULES, &Nothing {}).await?;
            context.out.show(&all, || listed(&all.schedules))
        }
        Command::Show { name } => {
            let schedule = find(&remote, &name).await?;
            context.out.show(&schedule, || described(&schedule))
        }
        Command::Rm { name } => {
            let done = remote.answer(JOBS_UNSCHEDULE, &NameInput { name: name.clone() }).await?;
            context.out.show(&done, || format!("removed schedule {}", printable(&name)))
        }
    }
}

async fn set(remote: &Remote, args: Set) -> Outcome {
    // Whoever may set a schedule need not be allowed to read it.
    let former = none_if(&[Kind::NotFound, Kind::Denied], find(remote, &args.name).await)?;
    let kept = former.as_ref().filter(|_| !args.replace);
    let zone = match (&args.zone, kept) {
        (Some(flag), _) => Some(Zone::of_flag(flag)?),
        (None, None) => Some(Zone::of_machine()?),
        (None, Some(_)) => None,
    };
    if let Some(Zone { is_irregular: true, rule, .. }) = &zone {
        remote.out.note(&format!(
            "this zone has clock changes that no POSIX rule can express; the schedule follows \
             {rule} only"
        ));
    }
    let mut work = args.work.read(&args.files)?;
    if let Some(kept) = kept {
        args.work.complete(&mut work, &kept.work);
    }
    if work.job_type.is_empty() {
        return Err(Error::invalid(format!(
            "schedule {:?}: is new or starts afresh, so it needs CRON and TYPE; `althing job schedule list` shows the \
             existing ones",
            args.name
        ))
        .into());
    }
    args.work.check(remote, &mut work).await?;
    args.work.wasi.add_inputs(remote, &mut work).await?;
    let patch = patch_of(work, kept.is_some())
        .with("cron", args.cron.as_ref())
        .with("zone", zone.as_ref().map(|zone| &zone.rule))
        .with("zone_name", zone.and_then(|zone| zone.name))
        .with("missed", args.missed)
        .with("overlap", args.overlap);
    // `complete` has copied from the schedule as it was.
    let revision = kept.map(|kept| kept.revision.clone());
    let edit = Edit { patch, replace: args.replace, revision };
    let set = remote.send(JOBS_SCHEDULE, &ScheduleInput { name: args.name, edit }).await?;
    // Only the query has the later firings.
    let schedule = find(remote, &set.name).await.unwrap_or(set);
    if let Some(former) = former
        .filter(|former| former.revision != schedule.revision || former.author != schedule.author)
    {
        remote.out.note(&changed(&former, &schedule));
    }
    remote.out.show(&schedule, || described(&schedule))
}

/// The fields that `work` gives a value. If it `is_complete`, no arguments or inputs mean none, and not the stored ones.
fn patch_of(work: JobWork, is_complete: bool) -> Patch<JobSchedule> {
    let given = |items: Vec<String>| Some(items).filter(|items| !items.is_empty());
    Patch::default()
        .with("type", Some(work.job_type))
        .with("arguments", Some(work.arguments).filter(|it| !it.is_empty() || is_complete))
        .with("inputs", Some(work.inputs).filter(|it| !it.is_empty() || is_complete))
        .with("places", given(work.places))
        .with("requires", given(work.requires))
        .with("attempts", work.attempts)
        .with("priority", work.priority)
        .with("backoff_us", work.backoff_us)
        .with("deadline_in_us", work.deadline_in_us)
}

fn changed(former: &ShownSchedule, new: &ShownSchedule) -> String {
    let (from, to) = (settings(former), settings(new));
    let names = BTreeSet::from_iter(from.iter().chain(&to).map(|(name, _)| *name));
    let changes = names.into_iter().filter_map(|name| {
        let [from, to] = [&from, &to].map(|all| {
            let values = Vec::from_iter(all.iter().filter(|it| it.0 == name).map(|it| &*it.1));
            if values.is_empty() { "none".to_owned() } else { values.join(", ") }
        });
        (from != to).then(|| format!("{name} from {from} to {to}"))
    });
    let taken_over = (former.author != new.author)
        .then(|| "somebody else had set it, and it now runs with your grants".to_owned());
    let all = Vec::from_iter(changes.chain(taken_over)).join("; ");
    format!("changed schedule {}: {}", former.name, printable(&all))
}

async fn find(remote: &Remote, name: &str) -> Result<ShownSchedule> {
    let all = remote.send(JOBS_SCHEDULES, &Nothing {}).await?;
    all.schedules.into_iter().find(|one| one.name == name).ok_or_else(|| {
        Error::not_found(format!("schedule {name:?}: not found; see `althing job schedule list`"))
    })
}

fn listed(schedules: &[ShownSchedule]) -> String {
    Columns::of(schedules.iter())
        .column("NAME", |it| &it.name)
        .column("CRON", |it| &it.cron)
        .column("ZONE", zone)
        .column("TYPE", |it| &it.work.job_type)
        .column("NEXT (UTC)", next)
        .column("LAST JOB", last_job)
        .column("NOTE", |it| {
            let obstacle = it.obstacle.as_ref().map(|waits| &waits.text);
            it.skipped.iter().chain(obstacle).cloned().collect::<Vec<_>>().join("; ")
        })
        .or("no schedules")
}

fn settings(schedule: &ShownSchedule) -> Vec<(&'static str, String)> {
    let JobWork { attempts, backoff_us, deadline_in_us, .. } = schedule.work;
    let length = |us| humantime::format_duration(Duration::from_micros(us));
    let mut pairs = vec![
        ("schedule", schedule.name.clone()),
        ("cron", schedule.cron.clone()),
        ("zone", or_blank(schedule.zone_name.as_ref())),
        ("zone rule", schedule.zone.clone()),
        ("missed", word(schedule.missed)),
        ("overlap", word(schedule.overlap)),
    ];
    pairs.extend(show::work(&schedule.work));
    pairs.extend([
        ("attempts", or_blank(attempts)),
        ("backoff", or_blank(backoff_us.map(length))),
        ("deadline", or_blank(deadline_in_us.map(length))),
    ]);
    pairs.retain(|(_, value)| !value.is_empty());
    pairs
}

fn described(schedule: &ShownSchedule) -> String {
    let mut pairs = settings(schedule);
    pairs.extend([
        ("last job", last_job(schedule)),
        ("skipped", or_blank(schedule.skipped.as_ref())),
        ("next (UTC)", next(schedule)),
    ]);
    pairs.extend(schedule.later_us.iter().map(|us| ("then", time(*us))));
    pairs.extend(schedule.obstacle.iter().map(|waits| ("cannot run", show::reason(waits))));
    pairs.retain(|(_, value)| !value.is_empty());
    fields(&pairs)
}

fn zone(schedule: &ShownSchedule) -> &str {
    schedule.zone_name.as_ref().unwrap_or(&schedule.zone)
}

fn last_job(schedule: &ShownSchedule) -> String {
    let state = schedule.last_state.map_or("no longer kept", JobState::word);
    or_blank(schedule.last_job.map(|id| format!("{id} ({state})")))
}

fn next(schedule: &ShownSchedule) -> String {
    schedule.next_us.map_or_else(|| "never".to_owned(), time)
}
