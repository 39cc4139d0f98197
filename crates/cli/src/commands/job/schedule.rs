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
    jobs::{JobState, Missed, NameInput, Overlap, ScheduleInput, ShownSchedule},
};

/// Submit a job at fixed times, as cron does
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing job schedule set nightly '30 2 * * *' backup --zone Europe/Berlin
  althing job schedule set meter '*/15 * * * *' read-meter --missed none
  althing job schedule list
  althing job schedule rm nightly")]
pub(crate) enum Command {
    /// Create a schedule, or replace the schedule of the same name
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
pub(crate) struct Set {
    /// Name of the schedule
    name: String,
    /// Minute, hour, day, month and weekday in quotes, like '30 2 * * mon-fri'; or @daily
    cron: String,
    #[command(flatten)]
    work: Work,
    #[command(flatten)]
    files: Files,
    /// A time zone like Europe/Berlin, or its POSIX rule [default: the zone of this machine]
    #[arg(long)]
    zone: Option<String>,
    /// Which jobs to submit for firings that were missed while the realm was down
    #[arg(long, default_value = "one", value_parser = one_of::<Missed>(["one", "all", "none"]))]
    missed: Missed,
    /// What to do with a firing while the previous job is still open
    #[arg(long, default_value = "skip", value_parser = one_of::<Overlap>(["skip", "queue", "allow"]))]
    overlap: Overlap,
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
    let zone = args.zone.as_deref().map_or_else(Zone::of_machine, Zone::of_flag)?;
    if zone.is_irregular {
        remote.out.note(&format!(
            "this zone has clock changes that no POSIX rule can express; the schedule follows \
             {} only",
            zone.rule
        ));
    }
    let mut work = args.work.read(&args.files)?;
    args.work.check(remote, &mut work).await?;
    args.work.wasi.add_inputs(remote, &mut work).await?;
    let Set { name, cron, missed, overlap, .. } = args;
    let (zone, zone_name) = (Some(zone.rule), zone.name);
    let input = ScheduleInput { name, cron, zone, zone_name, missed, overlap, work };
    let former = find(remote, &input.name).await.ok();
    let set = remote.send(JOBS_SCHEDULE, &input).await?;
    // Query for the upcoming firings, which the `set` response omits. The caller may lack permission for this.
    let schedule = find(remote, &input.name).await.unwrap_or(set);
    if let Some(former) = former {
        remote.out.note(&replaced(&former, &schedule));
    }
    remote.out.show(&schedule, || described(&schedule))
}

fn replaced(former: &ShownSchedule, new: &ShownSchedule) -> String {
    let text = format!("replaced schedule {}, which had the times {}", former.name, former.cron);
    let from = zone(former);
    let to = zone(new);
    if from == to { text } else { format!("{text}; the zone changes from {from} to {to}") }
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

fn described(schedule: &ShownSchedule) -> String {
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
