//! `althing status`.

mod watch;
pub(super) mod without;

use crate::prelude::*;
use althing_node::{
    api::{HOUSE_SHOW, realm::REALM_STATUS},
    outputs::{
        admin::Status,
        doctor::Finding,
        house::{House, Machine, Reads, State},
    },
};

/// Show any problems, and the state of the realm and its node
#[derive(Debug, clap::Args)]
#[command(after_help = "\
`althing doctor` checks more, and also works while the node is stopped.

Examples:
  althing status
  althing status --without nas")]
pub(crate) struct Args {
    /// Keep the view current until Ctrl-C. Without a terminal, print each change
    #[arg(long)]
    watch: bool,
    /// Say what would stop, and what would be lost, without this machine: a name or a number; may be
    /// repeated
    #[arg(long, value_name = "MACHINE", conflicts_with = "watch")]
    without: Vec<String>,
}

/// A point-in-time status report from a node.
struct Report {
    status: Answer<Status>,
    /// Cluster overview, or `None` if the node does not provide it to this caller.
    house: Option<Result<House>>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    if args.watch {
        return watch::run(context).await;
    }
    if !args.without.is_empty() {
        return without::run(context, args.without).await;
    }
    let remote = context.remote().await?;
    let Report { status, house: answer } = fetch(&remote).await?;
    let house = answer.and_then(|answer| answer.inspect_err(|e| context.out.note(&e.message)).ok());
    let mail = super::mail::status_lines(&remote).await;
    context.out.show(&status, || {
        format!("{}\n\n{}", overview(&status, house.as_ref(), mail), hashes(&status))
    })
}

async fn fetch(remote: &Remote) -> Result<Report> {
    let mut status = remote.answer(REALM_STATUS, &Nothing {}).await?;
    let house = remote.send_undecoded(HOUSE_SHOW, &Nothing {}).await.ok().map(|json| {
        status.json["house"] = json.clone();
        HOUSE_SHOW.decode(&json)
    });
    Ok(Report { status, house })
}

/// Formats the overall health, problems, machines and this node's details, in that order.
fn overview(status: &Status, whole: Option<&House>, mail: Vec<(&str, String)>) -> String {
    let Some(whole) = whole else { return shown(status, None, mail) };
    [house(whole), machines(whole), shown(status, whole.reads.as_ref(), mail)].join("\n\n")
}

/// Describes any problems, and how to fix them.
fn house(house: &House) -> String {
    let said = format!("{} {}", house.sentence, house.rest);
    let mut lines = vec![output::printable(said.trim()).into_owned()];
    for problem in &house.needs {
        let command =
            problem.command.as_ref().map_or_else(String::new, |command| format!(" Try: {command}"));
        let title = &problem.title;
        let reason = &problem.reason;
        let text = format!("{title}. {reason} {}{command}", problem.remedy);
        lines.push(format!("- {}", output::printable(&text)));
    }
    for Finding { finding, remedy, command, .. } in &house.warnings {
        let command = or_blank(command.as_ref().map(|command| format!(" Try: {command}")));
        lines.push(format!("- Warning: {}", printable(&format!("{finding} {remedy}{command}"))));
    }
    lines.extend(house.room.iter().map(|room| printable(&room.text).into_owned()));
    lines.join("\n")
}

fn machines(house: &House) -> String {
    let row = |machine: &Machine| {
        let state = match machine.state {
            State::Well => "healthy",
            State::CatchingUp => "catching up",
            State::Away => "OFFLINE",
            State::Unfit => "UNFIT",
        };
        let name = format!("{}{}", machine.name, if machine.here { " (here)" } else { "" });
        let behind = or_blank(machine.behind.map(number));
        vec![machine.id.to_string(), name, state.to_owned(), behind, machine.says.clone()]
    };
    table(&["ID", "MACHINE", "STATE", "BEHIND", "PART"], house.machines.iter().map(row), "")
}

fn shown(status: &Status, reads: Option<&Reads>, mail: Vec<(&str, String)>) -> String {
    let disk = status.disk_free_bytes.map_or("unknown".into(), |it| format!("{} free", size(it)));
    let instructions = number(status.instructions);
    let failures = number(status.failures);
    let too_little = if status.is_disk_low { ": too little, writes are refused" } else { "" };
    let mut pairs = vec![
        ("realm", status.name.clone()),
        ("member", member(status, reads)),
        ("applied", format!("entry {}", status.index)),
        ("on disk", format!("state up to entry {}, and the whole log", status.durable_index)),
        ("log", format!("kept from entry {}", status.first_kept)),
        ("clock", clock(status)),
        ("waiting", number(status.queued)),
        ("instructions", format!("{instructions} since the start, {failures} failed")),
        ("disk", disk + too_little),
    ];
    if status.semantics > 1 {
        pairs.push(("semantics", status.semantics.to_string()));
    }
    if let Some(actors) = status.actors.as_ref().filter(|actors| actors.total > 0) {
        let total = number(actors.total);
        let waiting = counted(actors.waiting, "message");
        let letters = counted(actors.letters, "dead letter");
        let timers = counted(actors.timers, "timer");
        let text = format!("{total}; {waiting} waiting, {letters}, {timers}");
        pairs.push(("actors", text));
    }
    pairs.extend(mail);
    pairs.extend(status.went_light.clone().map(|reason| ("LIGHT", reason)));
    let alerts = [("STOPPED", &status.stopped), ("WAITS FOR", &status.waits_for)].into_iter();
    let alerts = alerts.filter_map(|(title, reason)| Some((title, reason.clone()?)));
    fields(&alerts.chain(pairs).collect::<Vec<_>>())
}

fn hashes(status: &Status) -> String {
    fields(&[
        ("id", status.realm.clone()),
        ("founder", status.founder.clone()),
        ("entry chain", status.entry_chain.clone()),
        ("result chain", status.result_chain.clone()),
        ("state hash", format!("{} at entry {}", status.state_hash, status.durable_index)),
    ])
}

/// Formats the log's clock, which drives timers and the expiry of grants and invitations.
fn clock(status: &Status) -> String {
    let now = time(status.clock_us);
    if status.clock_ahead_us == 0 {
        return now;
    }
    let ahead = output::duration(status.clock_ahead_us / 1_000_000);
    format!(
        "{now}, {ahead} ahead of this machine's clock: a machine had a wrong clock once. Timers, grants and \
         invitations follow the log's clock"
    )
}

/// Describes this node's role and the current leader.
fn member(status: &Status, reads: Option<&Reads>) -> String {
    if status.role == "observer" {
        return format!(
            "none: it is an observer, has read up to entry {}, and voters vouch up to entry {}",
            reads.map_or(0, |reads| reads.read_to).max(status.index),
            reads.map_or(0, |reads| reads.vouched_to)
        );
    }
    let role = match status.role.as_str() {
        "none" => "not yet in the log".to_owned(),
        role => format!("a {role}"),
    };
    let leader = match status.leader {
        Some(id) if id == status.member => "leads".to_owned(),
        Some(id) => format!("member {id} leads"),
        None => "nobody leads".to_owned(),
    };
    let voters = counted(status.voters, "voter");
    let learners = counted(status.learners, "learner");
    format!("{}, {role}; {leader}, term {}; of {voters} and {learners}", status.member, status.term)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_problem_is_shown_with_the_command_that_fixes_it() {
        let problem = json!({
            "title": "at\u{202e}tic is away", "reason": "It has not answered since 16:58 UTC.",
            "remedy": "Start the machine.", "command": "althing member remove 3", "id": "away-3",
        });
        let overview = json!({
            "sentence": "One thing needs you.", "rest": "2 of 3 machines agree.", "needs": [problem],
            "name": "home", "realm": "ab", "member": 1, "index": 9, "voters": 3, "answering": 2,
            "spare": 0, "machines": [], "field_of_a_newer_node": 1,
        });
        assert_eq!(
            house(&serde_json::from_value(overview).unwrap()),
            "One thing needs you. 2 of 3 machines agree.\n\
             - at\\u{202e}tic is away. It has not answered since 16:58 UTC. Start the machine. \
             Try: althing member remove 3"
        );
    }
}
