//! Reports members whose histories have diverged.

use super::{Facts, MemberFacts, Problem, words};
use crate::Salvage;
use althing_realm::{Comparison, Fork, ForkSide};

/// With enough members online, a machine catches up within this time without help.
const CATCH_UP_US: u64 = 60_000_000;
const FOUNDER: u64 = 1;

pub(super) fn problems(facts: &Facts) -> impl Iterator<Item = Problem> {
    let name = |id| Some(facts.members.iter().find(|it| it.shown.id == id)?.name.clone());
    let forks = facts.forks.iter().map(move |fork| forked(fork, name, facts.now_us));
    let compared = facts.members.iter().filter_map(|member| match member.history() {
        Comparison::WentBack => went_back(facts, member),
        Comparison::OtherResults => Some(other_results(member)),
        _ => None,
    });
    let clones = facts.answering().filter(|it| facts.cloned.contains(&it.shown.id)).map(cloned);
    let replaced =
        facts.members.iter().filter(|it| facts.with_replaced_writes.contains(&it.shown.id));
    let is_passed_over = |it: &&MemberFacts| {
        facts.passed_over.contains(&it.shown.id) && it.silent_since_us.is_some()
    };
    forks
        .chain(facts.members.iter().filter(is_passed_over).map(passed_over))
        .chain(facts.unsalvaged.iter().copied().map(unsalvaged))
        .chain(replaced.map(replaced_writes))
        .chain(compared)
        .chain(clones)
}

/// Describes a fork as a problem. `name` may return `None`, because an old copy may predate the other member.
pub(crate) fn forked(fork: &Fork, name: impl Fn(u64) -> Option<String>, now_us: u64) -> Problem {
    let name = |id| name(id).unwrap_or_else(|| format!("member {id}"));
    let Fork { shared, ours, theirs } = *fork;
    let side = |ForkSide { member, last, last_us }| {
        let name = name(member);
        let until = words::time(last_us, now_us);
        format!("{name} has its own entries {} to {last}, written until {until}", shared + 1)
    };
    let title = format!("{} and {} have different writes", name(ours.member), name(theirs.member));
    let reason = format!(
        "A machine was started from an old copy of its data, and the realm split after entry {shared}. {}; {}. Both \
         keep what they have, and exchange nothing. Devices with a safe state are kept in it until the split is mended.",
        side(ours),
        side(theirs)
    );
    let remedy = "Keep both data directories. Let the machine that cannot write, or that is alone, join again, and bring its files and \
                  keys over. The command lists the steps.";
    Problem::new(format!("member-{}-forked", theirs.member), title, reason, remedy)
        .command("althing salvage --help")
}

/// Suggests opening the founder's peer port. The first invitation opens it, so a copy made before then appears offline
/// and cannot learn of other members.
pub(super) fn closed_port_remedy(member: &MemberFacts) -> Option<String> {
    let address = member.shown.address.as_deref().filter(|_| member.shown.id == FOUNDER)?;
    let (_, port) = address.rsplit_once(':')?;
    Some(format!(
        " If it is running but lists no other machine, it was started from an old copy: run `althing config set \
         peers.listen 0.0.0.0:{port}` there."
    ))
}

fn unsalvaged(member: u64) -> Problem {
    let title = format!("Some writes exist only in the old data directory of member {member}");
    let reason = "It was removed after a split, and its files, keys and revocations have not all been brought over yet.";
    let remedy = format!(
        "Keep that directory, and run `althing salvage` on it. If you have closed what that lists as open, or you need \
         nothing more, end this notice with `althing kv del {}`.",
        Salvage::reminder_key(member)
    );
    Problem::new(format!("salvage-{member}"), title, reason, remedy)
        .command("althing salvage --help")
}

fn replaced_writes(member: &MemberFacts) -> Problem {
    let title =
        format!("The realm lacks the last writes that {} got before it stopped", member.name);
    let reason = "Probably a power cut interrupted them, and their authors saw an error. But if another machine was \
                  started from an image, they may have been acknowledged. So they were set aside.";
    let remedy = "Run the command on that machine to copy their files and keys. It overwrites nothing. With --dry-run it \
                  only lists them, and with --discard it deletes them.";
    Problem::new(format!("member-{}-last-writes", member.shown.id), title, reason, remedy)
        .command("althing salvage --last-writes")
}

fn cloned(member: &MemberFacts) -> Problem {
    let title = format!("A copy of {} is running", member.name);
    let reason = "Two machines have its key, as after copying a card or a virtual machine. The one that came second is \
                  refused, but takes over whenever the first is off.";
    let remedy = "Stop the node on the copy. To use that machine too, let it join with a new data directory.";
    Problem::new(format!("member-{}-cloned", member.shown.id), title, reason, remedy)
}

fn went_back(facts: &Facts, member: &MemberFacts) -> Option<Problem> {
    // The split has its own remedy, and a recovery would discard the other side's writes.
    if !facts.forks.is_empty() {
        return None;
    }
    let since_us = member.unfit_since_us.unwrap_or(facts.now_us);
    let all_answer = facts.answering().count() == facts.members.len();
    if all_answer && facts.now_us.saturating_sub(since_us) < CATCH_UP_US {
        return None;
    }
    let title = format!("{} was started from an old copy of its data", member.name);
    let reason = "It has forgotten writes that it had acknowledged, so its vote does not count until it has caught up.";
    let remedy = "Start the other machines: one of them may have the only copy of those writes. It then catches up by \
                  itself. If they are gone for good, stop all nodes, and run `althing recover --alone` on the machine \
                  with the most entries.";
    let problem =
        Problem::new(format!("member-{}-went-back", member.shown.id), title, reason, remedy);
    Some(problem.since(since_us).command("althing members"))
}

/// Returns the members that may be old copies, and wait for those that are off.
pub(super) fn waiting_members(facts: &Facts) -> impl Iterator<Item = &MemberFacts> {
    facts.answering().filter(|member| member.history() == Comparison::Waiting)
}

/// Whether a member waits, and the realm cannot go on without it. An old copy of a leader believes that it still leads.
pub(super) fn is_held_up(facts: &Facts) -> bool {
    let leader = facts.members.iter().find(|it| facts.leader == Some(it.shown.id));
    waiting_members(facts).next().is_some() && leader.is_none_or(MemberFacts::is_held_back)
}

/// Explains why a majority that is running does not go on.
pub(super) fn waiting(facts: &Facts) -> Option<Problem> {
    let member = waiting_members(facts).next()?;
    let absent = facts.members.iter().filter(|it| it.silent_since_us.is_some());
    let absent = Vec::from_iter(absent.map(|it| it.name.as_str())).join(" and ");
    if absent.is_empty() {
        return waiting_for_leader(facts, member);
    }
    let title = format!("{} waits for {absent}", member.name);
    let reason = format!(
        "It may be an old image: {}. If so, only {absent} may have the later writes, such as a revocation. Meanwhile \
         nothing is written, no device is switched, and only the machines' own tokens work.",
        member.unfit().unwrap_or("its data may be old")
    );
    let remedy = format!(
        "Start {absent}, and the realm goes on by itself. If you cannot, or you know that no old image was put back, \
         run the command on this machine."
    );
    Some(Problem::new("members-awaited", title, reason, remedy).command("althing proceed"))
}

/// All members answer, so this lasts only while the one with the newest log cannot lead.
fn waiting_for_leader(facts: &Facts, member: &MemberFacts) -> Option<Problem> {
    let has_lasted = |since_us: &u64| facts.now_us.saturating_sub(*since_us) >= CATCH_UP_US;
    let since_us = facts.leaderless_since_us.filter(has_lasted)?;
    let title = format!("{} waits for the machine with the latest writes to lead", member.name);
    let reason = "It may be an old image, and it lacks entries that another machine has. Meanwhile nothing is written.";
    let remedy = "`althing members` says why that machine cannot lead. If you cannot mend that, and you know that no \
                  old image was put back, run the command on this machine.";
    let problem = Problem::new("members-awaited", title, reason, remedy);
    Some(problem.since(since_us).command("althing proceed"))
}

fn passed_over(member: &MemberFacts) -> Problem {
    let name = &member.name;
    let title = format!("The realm has proceeded without {name}");
    let reason = format!(
        "If a machine was started from an old image, only {name} has the later writes. People who were revoked since \
         then have access again, and hidden files are open."
    );
    let remedy = format!(
        "After an old image, repeat those revocations, and keep the disk of {name}. This notice ends when it answers \
         or is removed."
    );
    Problem::new(format!("member-{}-passed-over", member.shown.id), title, reason, remedy)
        .command("althing token list")
}

fn other_results(member: &MemberFacts) -> Problem {
    let title = format!("{} gets different results from the same entries", member.name);
    let reason = "Its state or the leader's is wrong, perhaps through faulty memory.";
    let remedy = "If only this machine differs, stop its node and run the command there. If all others differ from \
                  the leader, do that on the leader.";
    Problem::new(format!("member-{}-results", member.shown.id), title, reason, remedy)
        .command("althing repair")
}
