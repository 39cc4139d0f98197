//! `althing file health`: overall capsule health and repair progress.

use super::store::Machines;
use crate::{commands::word, prelude::*, values};
use althing_capsules::{Affected, Health, State, api::CAPSULE_HEALTH};
use indicatif::ProgressBar;
use std::time::Duration;
use tokio::time::{Instant, sleep};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// How long capsules must remain lost before `--wait` fails. Gives members time to start.
const LOST_WAIT: Duration = Duration::from_secs(10);
/// How long `--wait` tolerates an unresponsive node, e.g. during an election or restart.
const ANSWER_WAIT: Duration = Duration::from_secs(30);

/// Show whether all files are whole, degraded, being repaired or lost; exit code 1 if any is lost
#[derive(Debug, clap::Args)]
#[command(after_help = "\
whole           all copies and shards are present
being repaired  some are missing, and members are making new ones
degraded        some are missing, and no member can make new ones now; all bytes can be read
lost            the members that are responding hold too little to rebuild the file

Examples:
  althing file health
  althing file health --wait --within 10m")]
pub(crate) struct Args {
    /// Wait until all files are whole, and nothing is left to move or to delete
    #[arg(long)]
    wait: bool,
    /// Give up after this time, with exit code 1
    #[arg(long, value_name = "DURATION", requires = "wait", value_parser = values::duration)]
    within: Option<Duration>,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let health = if args.wait { wait(&remote, args.within).await? } else { ask(&remote).await? };
    let machines = Machines::of(&remote).await;
    context.out.show(&health, || text(&health, &machines))?;
    verdict(health.state != State::Lost && (!args.wait || health.is_settled))
}

async fn ask(remote: &Remote) -> Result<Health> {
    remote.send(CAPSULE_HEALTH, &Nothing {}).await
}

async fn wait(remote: &Remote, within: Option<Duration>) -> Result<Health> {
    let meter = Meter::new(remote.out);
    let began = Instant::now();
    let mut answered = began;
    let mut not_lost = began;
    loop {
        let is_late = within.is_some_and(|within| began.elapsed() >= within);
        match ask(remote).await {
            Ok(health) => {
                answered = Instant::now();
                if health.state != State::Lost {
                    not_lost = answered;
                }
                if health.is_settled || is_late || not_lost.elapsed() >= LOST_WAIT {
                    return Ok(health);
                }
                meter.show(&health);
            }
            Err(Error { kind: Kind::Unavailable, .. })
                if !is_late && answered.elapsed() < ANSWER_WAIT => {}
            Err(error) => return Err(error),
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Shows state and progress on a terminal.
pub(super) struct Meter(ProgressBar);

impl Meter {
    pub(super) fn new(out: Output) -> Self {
        Self(out.bar("{spinner} {msg}"))
    }

    pub(super) fn show(&self, health: &Health) {
        let parts =
            [Some(health.state.to_string()), work(health), progress(health), time_left(health)];
        self.0.set_message(parts.into_iter().flatten().collect::<Vec<_>>().join("; "));
        self.0.tick();
    }
}

fn work(health: &Health) -> Option<String> {
    let all = [
        (health.to_check, "capsule", "to check"),
        (health.to_decide, "capsule", "to decide on"),
        (health.moving, "capsule", "moving"),
        (health.surplus, "surplus file", "to delete"),
    ];
    let due = all.into_iter().filter(|(count, ..)| *count > 0);
    let texts: Vec<_> =
        due.map(|(count, noun, rest)| format!("{} {rest}", counted(count, noun))).collect();
    (!texts.is_empty()).then(|| texts.join(", "))
}

fn progress(health: &Health) -> Option<String> {
    let done = health.done_bytes;
    let all = health.done_bytes + health.left_bytes;
    (done < all).then(|| format!("{} of {} ({}%)", size(done), size(all), done * 100 / all))
}

fn time_left(health: &Health) -> Option<String> {
    Some(format!("about {} left", output::duration(health.seconds_left?)))
}

fn text(health: &Health, machines: &Machines) -> String {
    let limit = health.bytes_per_second_max.map(|rate| format!("{}/s on each machine", size(rate)));
    let waiting = format!(
        "{}, if the placement program gives the same answer again",
        counted(health.waiting, "capsule")
    );
    let all = [
        ("state", Some(health.state.to_string())),
        ("capsules", Some(format!("{}, {}", number(health.capsules), size(health.bytes)))),
        ("work", work(health)),
        ("progress", progress(health)),
        ("time", time_left(health)),
        ("rate limit", limit.or_else(|| Some("none".to_owned()))),
        ("to move later", (health.waiting > 0).then_some(waiting)),
    ];
    let facts: Vec<_> = all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
    let rows = health.members.iter().map(|member| {
        let obstacle = member.obstacle.clone().unwrap_or_default();
        vec![machines.name(member.member), word(member.state), size(member.left_bytes), obstacle]
    });
    let mut blocks =
        vec![fields(&facts), table(&["MACHINE", "STATE", "TO DO", "OBSTACLE"], rows, "")];
    blocks.extend(named(State::Lost, &health.lost));
    if health.lost.count > 0 {
        let remedy = "Start the machines that are not responding. If one is dead or removed, keep its disk: \
                      docs/operate/repair.md explains how to recover its files. Otherwise put these files again.";
        blocks.push(remedy.into());
    }
    blocks.extend(named(State::Degraded, &health.degraded));
    blocks.extend(named(State::BeingRepaired, &health.being_repaired));
    blocks.extend(health.warnings.iter().map(|it| {
        let count = counted(it.count, "capsule");
        let program = &it.program;
        let example =
            if it.path.is_empty() { String::new() } else { format!(", like {}", it.path) };
        let warning =
            it.warning.strip_prefix(&format!("program {program}: ")).unwrap_or(&it.warning);
        let line = format!("warning for {count}{example}: placement program {program}: {warning}");
        printable(&line).into()
    }));
    blocks.join("\n\n")
}

/// Lists affected paths: all of them for lost capsules, otherwise only the first few.
fn named(state: State, affected: &Affected) -> Option<String> {
    const OTHERS_MAX: usize = 10;
    let shown =
        affected.paths.iter().take(if state == State::Lost { usize::MAX } else { OTHERS_MAX });
    let mut lines: Vec<_> = shown.map(|path| format!("  {}", printable(path))).collect();
    let more = affected.count.saturating_sub(lines.len() as u64);
    lines.extend((more > 0).then(|| format!("  and {} more", number(more))));
    (affected.count > 0)
        .then(|| format!("{state}: {}\n{}", counted(affected.count, "capsule"), lines.join("\n")))
}
