//! Problems that leave a working cluster vulnerable to the next failure.

use super::{Facts, MemberFacts, Problem, Quorum, problems::name, votes, words};
use althing_backup::schedule::DUTY;
use althing_protocol::UnfitCause;
use althing_realm::{CLOCK_US_MIN, Elections};

/// Election count that indicates instability. A healthy realm rarely holds one unless its leader stops.
const ELECTIONS_MAX: u64 = 20;
/// Clock skew threshold. Less skew does not make tokens or timers expire noticeably early, though `althing doctor`
/// still reports it.
const CLOCKS_APART_US_MAX: u64 = 60_000_000;
/// Grace period for stalled replication, long enough to transfer a small realm's snapshot.
const STALL_MS_MAX: u64 = 30_000;

pub(super) fn problems(facts: &Facts) -> impl Iterator<Item = Problem> {
    let single = [single_copy(facts), elections(facts), clocks(facts), schedule(facts)];
    apart(facts)
        .into_iter()
        .chain(stalled(facts))
        .chain(unset_clocks(facts))
        .chain(single.into_iter().flatten())
}

/// Reports members that cannot reach each other. All pairs share one problem, because they usually share a cause.
fn apart(facts: &Facts) -> Option<Problem> {
    let answering = Vec::from_iter(facts.answering());
    let [one, other] = votes::apart(&answering).next()?;
    let title = format!("{} and {} cannot reach each other", one.name, other.name);
    let reason = "They communicate only through the leader, so one cannot follow the other.";
    let remedy = "Run the command on both machines, and restart the node if it asks you to. \
                  Open the port in the firewall.";
    let problem = Problem::new("members-apart", title, reason, remedy);
    Some(problem.command("althing config set peers.listen 0.0.0.0:3001"))
}

/// Reports members whose replication has stalled. Members that give a reason are covered by another problem.
fn stalled(facts: &Facts) -> impl Iterator<Item = Problem> {
    // Without a leader, nobody sends entries.
    let could_catch_up = |member: &&MemberFacts| facts.leader.is_some() && member.unfit().is_none();
    facts.answering().filter(could_catch_up).filter_map(|member| {
        member.shown.live.as_ref()?.stalled_ms.filter(|ms| *ms >= STALL_MS_MAX)?;
        let id = member.shown.id;
        let title = format!("{} is not accepting log entries", member.name);
        let reason = "It responds, but is not catching up, so it cannot stand in for another machine.";
        let remedy = "If its node is receiving a snapshot, wait. Otherwise restart that node, and then the leader.";
        Some(Problem::new(format!("member-{id}-stalled"), title, reason, remedy).command("althing members"))
    })
}

fn single_copy(facts: &Facts) -> Option<Problem> {
    let keeper = facts.redundancy.sole_keeper()?;
    let mut others = facts.members.iter().filter(|it| it.shown.id != keeper && !it.is_often_off());
    let title = format!("Only {} keeps files", name(facts, keeper));
    let reason = "No other machine keeps a copy, so one dead disk would destroy them.";
    let remedy = "On another machine with enough room, run `althing config set capsules.keep true`, and start \
                  its node again. Or add such a machine.";
    let problem = Problem::new("capsules-single", title, reason, remedy);
    others.next().map(|_| problem.command(format!("althing status --without {keeper}")))
}

fn elections(facts: &Facts) -> Option<Problem> {
    let Elections { count, timeout, slowest } = facts.elections;
    let minutes = Elections::WINDOW.as_secs() / 60;
    let timeout_ms = timeout.as_millis();
    let mut reason = format!(
        "There were over {ELECTIONS_MAX} elections in {minutes} minutes, and each holds up the writes. The \
         election timeout is {timeout_ms} ms."
    );
    if let Some((member, took)) = slowest {
        let member = name(facts, member);
        let ms = took.as_millis();
        reason += &format!(" The slowest response, from {member}, took {ms} ms.");
    }
    let remedy = "Take load off the slow machine. Or run the command on each voter, and start its node again.";
    let command = format!("althing config set timings.election_ms {}", (4 * timeout_ms).min(5_000));
    let problem = Problem::new("elections", "The leader keeps changing", reason, remedy);
    (count > ELECTIONS_MAX).then(|| problem.command(command))
}

fn is_clock_unset(facts: &Facts, member: &MemberFacts) -> bool {
    let offset_us = |member: &MemberFacts| member.shown.live.as_ref()?.clock_us;
    let me = facts.members.iter().find(|it| it.shown.id == facts.me);
    offset_us(member).zip(me.and_then(offset_us)).is_some_and(|(its_us, own_us)| {
        facts.now_us.saturating_add_signed(its_us.saturating_sub(own_us)) < CLOCK_US_MIN
    })
}

/// Reports the clocks that were never set. They are wrong however many agree. A single machine's is left to the doctor.
fn unset_clocks(facts: &Facts) -> impl Iterator<Item = Problem> {
    let unreported =
        facts.answering().filter(|it| it.unfit_cause() != Some(UnfitCause::WrongClock));
    unreported.filter(|it| facts.members.len() > 1 && is_clock_unset(facts, it)).map(|member| {
        Problem::new(
            format!("member-{}-clock", member.shown.id),
            format!("The clock of {} is not set", member.name),
            "It shows a year before 2026.",
            "Turn on network time on that machine.",
        )
        .command("timedatectl set-ntp true")
    })
}

/// Reports clock skew between voters. Only the leader checks its own clock, which is reported as a separate problem.
fn clocks(facts: &Facts) -> Option<Problem> {
    let voters = || facts.answering().filter(|member| member.is_voter());
    if voters().any(|voter| voter.unfit().is_some()) {
        return None;
    }
    let set = || voters().filter(|voter| !is_clock_unset(facts, voter));
    let clocks = || set().filter_map(|it| Some((it.shown.live.as_ref()?.clock_us?, it)));
    let (early_us, early) = clocks().min_by_key(|(us, _)| *us)?;
    let (late_us, late) = clocks().max_by_key(|(us, _)| *us)?;
    if late_us.abs_diff(early_us) <= CLOCKS_APART_US_MAX {
        return None;
    }
    let has_majority = |own_us: i64| {
        let sharing = clocks().filter(|(us, _)| us.abs_diff(own_us) <= CLOCKS_APART_US_MAX);
        sharing.count() as u64 >= Quorum::of(facts).needed
    };
    let problem = match (has_majority(early_us), has_majority(late_us)) {
        (true, _) => wrong_clock(late, "ahead of"),
        (_, true) => wrong_clock(early, "behind"),
        _ => Problem::new(
            "clocks-differ",
            format!("The clock of {} is ahead of that of {}", late.name, early.name),
            "No majority of the voters shows the same time, so the realm cannot tell which one is right.",
            "Turn on network time on both machines.",
        ),
    };
    Some(problem.command("timedatectl set-ntp true"))
}

fn wrong_clock(member: &MemberFacts, direction: &str) -> Problem {
    Problem::new(
        format!("member-{}-clock", member.shown.id),
        format!("The clock of {} is wrong", member.name),
        format!(
            "It is more than a minute {direction} that of the majority, so this machine cannot lead."
        ),
        "Turn on network time on that machine.",
    )
}

/// Reports a backup schedule that is still recorded although the member that ran it has left.
fn schedule(facts: &Facts) -> Option<Problem> {
    let schedule = facts.schedule.as_ref()?;
    let may_run_it = |id| {
        let duties = facts.reports.get(&id).map(|report| &report.duties);
        duties.is_none_or(|duties| duties.iter().any(|it| it.id == DUTY))
    };
    let is_still_member = facts.members.iter().any(|member| member.shown.id == schedule.member);
    // Count only online members, because an offline one cannot take backups even if configured to.
    if is_still_member || facts.answering().any(|member| may_run_it(member.shown.id)) {
        return None;
    }
    let reason = format!(
        "Member {} wrote the backups to {}, and is no longer a member",
        schedule.member, schedule.to
    );
    let remedy = "Set backup.to on one of the machines. If you want no schedule, run `althing config unset backup.to`.";
    Some(Problem::new("backup-orphaned", "No machine takes backups", words::said(&reason), remedy))
}
