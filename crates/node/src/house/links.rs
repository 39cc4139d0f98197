//! Names the slow links between the machines. A problem is raised only if a link is too slow for its voter to lead well.

use super::{Facts, MemberFacts, Problem};

/// A home network answers much faster than this.
const ROUND_TRIP_MS_SLOW: u64 = 40;
/// At this round trip, people notice each write that waits for the link.
const ROUND_TRIP_MS_TROUBLING: u64 = 250;
const BYTES_PER_SECOND_SLOW: u64 = 500_000;

/// Describes the link between the leader and `member`, if it is slow.
pub(super) fn slowness(member: &MemberFacts) -> Option<String> {
    let live = member.shown.live.as_ref().filter(|_| member.silent_since_us.is_none())?;
    let round_trip = live.round_trip_ms.filter(|ms| *ms >= ROUND_TRIP_MS_SLOW);
    let rate = live.bytes_per_second.filter(|rate| *rate < BYTES_PER_SECOND_SLOW);
    let round_trip = round_trip.map(|ms| format!("round trip {} ms", ms / 10 * 10));
    let rate = rate.map(|rate| format!("{:.1} Mbit/s", rate as f64 * 8e-6));
    let parts = Vec::from_iter(round_trip.into_iter().chain(rate));
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// Reports the voters behind very slow links. They share one problem, because they may share the link.
pub(super) fn problem(facts: &Facts) -> Option<Problem> {
    let is_troubling = |member: &&MemberFacts| {
        let round_trip_ms = member.shown.live.as_ref().and_then(|live| live.round_trip_ms);
        member.votes() && round_trip_ms.is_some_and(|ms| ms >= ROUND_TRIP_MS_TROUBLING)
    };
    let slow = Vec::from_iter(facts.answering().filter(is_troubling).map(|it| it.name.as_str()));
    let title = match slow.as_slice() {
        [] => return None,
        [one] => format!("The link to {one} is slow"),
        several => format!("The links to {} are slow", several.join(", ")),
    };
    let reason = format!(
        "A round trip takes more than {ROUND_TRIP_MS_TROUBLING} ms. Writes that need such a link take as long, and a \
         failed leader is replaced later."
    );
    let remedy = "Use a cable, or move the machine closer to the router. A machine that has to stay far away can \
                  follow without a vote, after `althing demote`.";
    Some(Problem::new("links-slow", title, reason, remedy))
}
