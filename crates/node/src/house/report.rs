//! Builds this node's problem report for the leader, which notifies users. The report distinguishes resolved problems
//! from those that this node cannot currently check.

use super::{Facts, Problem, Quorum, Room, problems};
use althing_address::PeerPort;
use althing_context::{ProblemReport, ReportedProblem};

/// Per-machine problems whose text does not identify the machine.
pub(super) const OF_ONE_MACHINE: [&str; 8] = [
    "address-unreachable",
    "board",
    "capsules-disk",
    "capsules-full",
    "hub",
    crate::replaced::PROBLEM,
    PeerPort::PROBLEM,
    super::tasks::ID,
];
/// Problems tracked only in memory, which take a while to be rediscovered after a restart.
pub(super) const FOUND_AFTER_START: [&str; 2] = ["capsules-*", "history-*"];

pub(super) fn of(facts: &Facts) -> ProblemReport {
    let problems = problems::all(facts, Quorum::of(facts));
    let problems = problems.into_iter().map(|problem| reported(facts, problem)).collect();
    ProblemReport { needs: problems, unknown: unknown(facts) }
}

fn reported(facts: &Facts, problem: Problem) -> ReportedProblem {
    let Problem { mut id, mut title, reason, remedy, command, .. } = problem;
    if OF_ONE_MACHINE.contains(&id.as_str()) {
        id = format!("{id}@{}", facts.me);
        title = format!("{title} ({})", problems::name(facts, facts.me));
    } else if id.starts_with("silent-") {
        // Strip the plugin from the id, because it is only present while a single plugin on the node is silent.
        id.truncate(id.find('/').unwrap_or(id.len()));
    }
    ReportedProblem { id, title, reason, remedy, command }
}

/// Returns the ids of problems whose state is unknown because their data could not be read, another problem masks them,
/// or their grace period may have restarted.
fn unknown(facts: &Facts) -> Vec<String> {
    let mut ids: Vec<String> = facts.unknown.problem_ids.iter().map(|&id| id.into()).collect();
    for member in &facts.members {
        let id = member.shown.id;
        let is_heard = member.shown.live.as_ref().is_some_and(|live| live.heard_ms_ago.is_some());
        if member.silent_since_us.is_some() || !(is_heard || id == facts.me) {
            ids.extend([
                format!("member-{id}-*"),
                "capsules-lost".into(),
                "capsules-degraded".into(),
                "capsules-room".into(),
                "members-apart".into(),
                "clocks-differ".into(),
            ]);
        } else if member.unfit().is_some() {
            // A member reports only one fault at a time, so the others are unknown.
            ids.extend(
                ["disk", "clock", "unfit", "went-back"].map(|fault| format!("member-{id}-{fault}")),
            );
        }
    }
    for silence in &facts.silences {
        ids.push(format!("failing-{}/{}", silence.node, silence.plugin));
        ids.extend(silence.reason.is_none().then(|| format!("silent-{}", silence.node)));
    }
    ids.extend(facts.of_features.iter().flat_map(|(_, problems)| problems.pending.iter().cloned()));
    let is_unreported = facts.capsules.paths > 0 && Room::of(facts).is_none();
    ids.extend((is_unreported || facts.capsules.moving > 0).then(|| "capsules-room".into()));
    ids.extend((facts.capsules.to_fill > 0).then(|| "capsules-damaged".into()));
    ids
}
