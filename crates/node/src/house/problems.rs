//! Problems that need attention. Faults that resolve on their own are not reported.

use super::{
    Facts, MemberFacts, Problem, Quorum, capsules, counted, history, jobs, links, outlook, room,
    safety, words,
};
use althing_capsules::Report;
use althing_context::Urgency;
use althing_protocol::UnfitCause;
use althing_readings::Silence;
use std::collections::BTreeSet;

/// Grace period for elections, which take a second or two and need no user action.
const ELECTION_US_MAX: u64 = 5_000_000;
/// Grace period for other reasons why a member cannot lead. A starting one may have such a reason for a poll or two.
const PASSING_US_MAX: u64 = 5_000_000;
/// Fetching an image for longer than this is reported as a problem.
const IMAGE_WAIT_US_MAX: u64 = 60_000_000;
/// Grace period for compilation. A small board takes minutes, and a restart would lose the progress.
const COMPILING_US_MAX: u64 = 3_600_000_000;
/// Grace period for missing sensor readings, long enough for a node restart.
const SENSOR_SILENCE_US_MAX: u64 = 120_000_000;
/// How long a dead letter is reported. Dead letters are kept until evicted by newer ones, so a single one would
/// otherwise be reported forever.
const LETTERS_NOTICE_US: u64 = 86_400_000_000;

/// All problems, the most urgent first.
pub(super) fn all(facts: &Facts, quorum: Quorum) -> Vec<Problem> {
    if let Some(reason) = &facts.stopped {
        // Any other problem would be a consequence of the stop, or stale.
        return vec![stopped(facts, reason)];
    }
    if let Some(words) = &facts.refusal {
        // The other members appear offline only because they reject this node.
        return vec![refused(words)];
    }
    let of_features = |wanted| {
        let features = facts.of_features.iter().filter(move |(urgency, _)| *urgency == wanted);
        features.flat_map(|(_, problems)| problems.present.iter().cloned())
    };
    let mut problems = Vec::new();
    problems.extend(facts.histories.iter().map(super::recover::problem));
    problems.extend(history::problems(facts));
    problems.extend(no_leader(facts, quorum));
    problems.extend(of_features(Urgency::Requested));
    problems.extend(facts.members.iter().filter_map(|member| away(facts, quorum, member)));
    problems.extend(facts.members.iter().filter_map(|member| unfit(facts, member)));
    // The roster takes minutes to mark an offline member as gone, but its files are already unreadable.
    let now = outlook::exposure(facts, &BTreeSet::new());
    let lost = facts.capsules.lost.max(now.unreadable - now.damaged);
    problems.extend(capsules::problems(&Report { lost, ..facts.capsules.clone() }));
    problems.extend(room::problem(facts));
    problems.extend(of_other_machines(facts));
    // Report this only as a last resort: a problem above is usually the cause and has a better remedy.
    problems.extend((now.refuses_puts && problems.is_empty()).then(no_room));
    problems.extend(safety::problems(facts));
    problems.extend(links::problem(facts));
    problems.extend(of_features(Urgency::Data));
    problems.extend(letters(facts));
    problems.extend(jobs::problems(facts.jobs, facts.now_us));
    problems.extend(of_features(Urgency::Connection));
    let by_node = facts.silences.chunk_by(|a, b| a.node == b.node);
    problems.extend(by_node.filter_map(|silences| silent(facts, silences)));
    problems.extend(facts.silences.iter().filter_map(|silence| failing(facts, silence)));
    problems.extend(super::private::problem(facts, SENSOR_SILENCE_US_MAX));
    // Without the realm keys many facts are unknown, but the missing-keys problem already covers that.
    problems.extend(facts.unknown.problem().filter(|_| !facts.capsules.needs_import));
    problems
}

fn stopped(facts: &Facts, reason: &str) -> Problem {
    let here = name(facts, facts.me);
    let problem = |title, remedy| Problem::new("stopped", title, words::said(reason), remedy);
    if facts.has_diverged {
        let remedy = "Stop its node, then copy the state from another machine.";
        return problem(format!("{here} differs from the others"), remedy)
            .command("althing repair");
    }
    // Do not suggest a command: with a non-default data directory, `althing up` would create a new realm.
    problem(format!("{here} has stopped"), "Fix the cause, then start its node as before.")
}

fn no_room() -> Problem {
    let reason = "Too few of the machines that keep files are running and have room.";
    let remedy = "Start those that are off, add a machine, or make room.";
    Problem::new("capsules-refused", "No file can be stored", reason, remedy)
        .command("althing file status")
}

fn refused(words: &str) -> Problem {
    let reason = format!("One of them says: {}.", words.trim_end_matches('.'));
    let remedy = "Stop this node, and keep this disk: it may have the only copy of some files. \
                  docs/operate/repair.md says how to bring them back.";
    Problem::new("refused", "The other machines refuse this one", reason, remedy)
}

/// Returns the local problems reported by other machines, labelled with the machine's name.
fn of_other_machines(facts: &Facts) -> impl Iterator<Item = Problem> {
    let others = facts.reports.iter().filter(|(id, _)| **id != facts.me);
    others.flat_map(move |(member, report)| {
        let name = name(facts, *member);
        report.needs.iter().map(move |problem| Problem {
            id: format!("{}@{member}", problem.id),
            title: format!("At {name}: {}", problem.title),
            ..problem.clone()
        })
    })
}

fn no_leader(facts: &Facts, quorum: Quorum) -> Option<Problem> {
    if quorum.is_there() && history::is_held_up(facts) {
        return history::waiting(facts);
    }
    // Do not suggest the usual recovery during a fork, because it would discard the other side's writes.
    if !facts.forks.is_empty() {
        return None;
    }
    let since_us = facts.leaderless_since_us;
    let lasts = since_us.is_some_and(|us| facts.now_us.saturating_sub(us) >= ELECTION_US_MAX);
    let since = since_us.map(|us| words::time(us, facts.now_us));
    let (reason, remedy) = if !quorum.is_there() {
        let Quorum { voters, answering, needed } = quorum;
        let verb = if answering == 1 { "is" } else { "are" };
        let reason = format!(
            "Of {voters} voting machines, {} {verb} responding. Writes need {needed}.",
            words::count(answering)
        );
        let remedy = "Start the machines that are offline. If they are running, all addresses may have changed: \
                      start this node with `--meet`, as `althing up --help` shows. If they are gone for good, stop \
                      this node, and see what `althing recover --alone --dry-run` would lose.";
        (reason, remedy)
    } else if lasts {
        let since = since.map(|since| format!(" since {since}")).unwrap_or_default();
        let waits = facts.waits_for.as_deref().unwrap_or("a leader");
        let reason =
            format!("There has been no leader{since}. This machine is waiting for {waits}.");
        (reason, "Check that all machines are running, and can reach each other.")
    } else {
        return None;
    };
    let problem = Problem::new("no-leader", "Nothing can be written", reason, remedy);
    Some(problem.since(since_us).command("althing members"))
}

/// Reports an offline member.
fn away(facts: &Facts, quorum: Quorum, member: &MemberFacts) -> Option<Problem> {
    let since_us =
        member.silent_since_us.filter(|_| !member.is_often_off() && member.fork().is_none())?;
    let mut reason = format!("It has not responded since {}.", words::time(since_us, facts.now_us));
    let can_write = !facts.answering().any(|it| it.votes() && it.is_held_back());
    if can_write && member.votes() && quorum.answering == quorum.needed {
        reason.push_str(" If one more machine fails, nothing can be written.");
    }
    let mut remedy = rejoined_remedy(facts, member).unwrap_or_else(|| start_remedy(quorum, member));
    if member.is_owner && !facts.answering().any(|other| other.is_owner) {
        remedy.push_str(" No other machine is an owner: `althing own` makes this one an owner, with the 24 words.");
    }
    let id = member.shown.id;
    let title = format!("{} is offline", member.name);
    let problem = Problem::new(format!("member-{id}-away"), title, reason, remedy).since(since_us);
    Some(problem.command(format!("althing status --without {id}")))
}

/// Does not suggest removal, because a dead machine is indistinguishable from one that is switched off.
fn start_remedy(quorum: Quorum, member: &MemberFacts) -> String {
    let mut remedy =
        "Start the machine. If it is gone for good, first check what depends on it.".to_owned();
    if !member.is_voter() {
        remedy.push_str(" If it is often off, set node.often_off there.");
    } else if quorum.voters == 4 {
        // Four voters tolerate no more failures than three.
        remedy.push_str(&format!(" If it is often off, run `althing demote {}`.", member.shown.id));
    }
    remedy.extend(history::closed_port_remedy(member));
    remedy
}

/// A machine that joins again with an empty disk leaves its old member behind, whose vote still counts.
fn rejoined_remedy(facts: &Facts, member: &MemberFacts) -> Option<String> {
    let id = member.shown.id;
    let address = member.shown.address.as_ref()?;
    let successor = facts
        .answering()
        .find(|it| it.shown.id > id && it.shown.address.as_ref() == Some(address))?;
    Some(format!(
        "{} now has its address. If that is the same machine with a new disk, check what depends on the old one, and \
         then run `althing member remove {id}`. Otherwise start the machine.",
        successor.name
    ))
}

fn unfit(facts: &Facts, member: &MemberFacts) -> Option<Problem> {
    if member.silent_since_us.is_some() || (member.is_held_back() && !member.has_stopped()) {
        return None;
    }
    let id = member.shown.id;
    let name = &member.name;
    let is_here = id == facts.me;
    let is_own_disk_low = is_here && facts.is_disk_low;
    let cause = member.unfit_cause().or(is_own_disk_low.then_some(UnfitCause::DiskLow))?;
    let since_us = member.unfit_since_us;
    let lasts_us = since_us.map_or(0, |us| facts.now_us.saturating_sub(us));
    let mut reason = words::said(member.unfit().unwrap_or_default());
    let mut command = None;
    let (kind, title, remedy) = match cause {
        UnfitCause::Stopped => ("stopped", format!("{name} has stopped"), "Check the machine."),
        UnfitCause::DiskLow => {
            let free = facts.disk_free_bytes.filter(|_| is_here).map(words::size);
            let free = free.map(|free| format!("Only {free} are free. ")).unwrap_or_default();
            reason = format!("{free}It refuses writes until there is more room.");
            let title = format!("The disk of {name} is nearly full");
            ("disk", title, "Delete or move what is not needed there.")
        }
        UnfitCause::WrongClock => {
            command = Some("timedatectl set-ntp true".to_owned());
            let title = format!("The clock of {name} is wrong");
            ("clock", title, "Turn on network time on that machine.")
        }
        UnfitCause::SlowLink => return None,
        UnfitCause::AwaitsImage if lasts_us < IMAGE_WAIT_US_MAX => return None,
        UnfitCause::Compiling if lasts_us < COMPILING_US_MAX => return None,
        UnfitCause::Other if since_us.is_some() && lasts_us < PASSING_US_MAX => return None,
        UnfitCause::AwaitsImage | UnfitCause::Compiling | UnfitCause::Other => {
            ("unfit", format!("{name} cannot lead"), "Check its node's messages, then restart it.")
        }
    };
    let id = format!("member-{id}-{kind}");
    Some(Problem { id, title, reason, since_us, remedy: remedy.into(), command })
}

fn letters(facts: &Facts) -> Option<Problem> {
    if facts.now_us.saturating_sub(facts.newest_letter_us?) >= LETTERS_NOTICE_US {
        return None;
    }
    let some = counted(facts.letters, "message was", "messages were")?;
    let title = format!("{some} not delivered");
    let reason = "An actor refused it, failed, or is gone. The realm keeps such messages.";
    let remedy =
        "See why, then send them again or leave them. This notice ends a day after the newest one.";
    Some(Problem::new("dead-letters", title, reason, remedy).command("althing actor letters"))
}

/// Reports one node's plugins that stopped producing readings, unless the cause is that the machine is offline.
fn silent(facts: &Facts, silences: &[Silence]) -> Option<Problem> {
    let is_away = |silence: &Silence| {
        let mut away = facts.members.iter().filter(|member| member.silent_since_us.is_some());
        away.any(|member| silence.machine.as_ref() == Some(&member.shown.key))
    };
    let is_silent = |it: &&Silence| it.reason.is_none() && has_lasted(facts, it) && !is_away(it);
    let silences: Vec<_> = silences.iter().filter(is_silent).collect();
    let first = silences.first()?;
    let spoke = facts.spokes.iter().find(|spoke| spoke.name == first.node);
    if let Some(problem) = spoke.and_then(|spoke| althing_spokes::away(spoke, facts.now_us)) {
        return Some(problem);
    }
    let node = &first.node;
    let since_us = silences.iter().map(|silence| silence.since_us).max()?;
    let (title, below) = match &silences[..] {
        [only] => {
            (format!("{} at {node} is silent", only.plugin), format!("{node}/{}", only.plugin))
        }
        all => {
            let count = words::capital(&words::count(all.len() as u64));
            (format!("{count} sensors at {node} are silent"), node.clone())
        }
    };
    let plugins: Vec<_> = silences.iter().map(|silence| silence.plugin.as_str()).collect();
    let since = words::time(since_us, facts.now_us);
    let reason = format!("No reading of {} has arrived since {since}.", plugins.join(", "));
    let remedy =
        "Check the sensor. If it is gone for good, delete its readings; their history stays.";
    let problem = Problem::new(format!("silent-{below}"), title, reason, remedy).since(since_us);
    // Delete per plugin, because the machine's folder may also hold readings from working sensors.
    let delete = |plugin| format!("althing kv del --prefix /readings/{node}/{plugin}/");
    Some(problem.command(plugins.iter().map(delete).collect::<Vec<_>>().join("; ")))
}

/// Reports a plugin that persistently fails to produce a value.
fn failing(facts: &Facts, silence: &Silence) -> Option<Problem> {
    let Silence { node, plugin, since_us, reason, .. } = silence;
    let reason = reason.as_ref().filter(|_| has_lasted(facts, silence))?;
    let since = words::time(*since_us, facts.now_us);
    let (remedy, command) = match node == althing_mqtt::NODE {
        true => (
            "Check the device's power and connection. If it is online, compare its messages with the input.",
            "althing mqtt".into(),
        ),
        false => (
            "Check the sensor and its wires. The log of the plugin may say more.",
            format!("althing plugins log {plugin}"),
        ),
    };
    let id = format!("failing-{node}/{plugin}");
    let title = format!("{plugin} at {node} has no values");
    let problem =
        Problem::new(id, title, format!("Since {since}, it has been reporting: {reason}."), remedy);
    Some(problem.since(*since_us).command(command))
}

fn has_lasted(facts: &Facts, silence: &Silence) -> bool {
    facts.now_us.saturating_sub(silence.since_us) >= SENSOR_SILENCE_US_MAX
}

pub(super) fn name(facts: &Facts, id: u64) -> &str {
    let member = facts.members.iter().find(|member| member.shown.id == id);
    member.map_or("This machine", |member| member.name.as_str())
}
