//! The state of each machine, and its role in the realm.

use super::{Facts, Machine, MemberFacts, State, links, outlook};
use althing_realm::Comparison;

/// Maximum lag, in entries, before a member is shown as catching up. Under load, some entries are always in flight.
pub(super) const BEHIND_MAX: u64 = 1_000;

impl Machine {
    pub(super) fn of(facts: &Facts, member: &MemberFacts) -> Self {
        let shown = &member.shown;
        let live = member.shown.live.as_ref();
        let leads = facts.leader == Some(shown.id);
        let (state, says) = condition(facts, member, leads);
        let heard_ms_ago = live.and_then(|live| live.heard_ms_ago);
        let heard_us = heard_ms_ago.map(|ms| facts.now_us.saturating_sub(ms.saturating_mul(1_000)));
        Self {
            id: shown.id,
            name: member.name.clone(),
            key: shown.key.clone(),
            role: shown.role.clone(),
            leads,
            here: facts.me == shown.id,
            state,
            says: match links::slowness(member) {
                Some(slowness) => format!("{says}, over a slow link ({slowness})"),
                None => says.to_owned(),
            },
            // Keep the timestamp fixed while the member is offline, or the status would change every second.
            heard_us: member.silent_since_us.or(heard_us),
            // A leader that has never heard from a member takes its log to be empty.
            behind: heard_ms_ago.and(live).and_then(|live| live.behind),
            address: shown.address.clone(),
            version: live.and_then(|live| live.version.clone()),
            without: facts.is_in_touch().then(|| outlook::without(facts, &[shown.id].into())),
        }
    }
}

fn condition<'a>(facts: &Facts, member: &'a MemberFacts, leads: bool) -> (State, &'a str) {
    let live = member.shown.live.as_ref();
    let is = live.map_or("", |live| live.is.as_str());
    let is_behind = live.and_then(|live| live.behind).is_some_and(|behind| behind > BEHIND_MAX);
    let is_stalled = live.is_some_and(|live| live.stalled_ms.is_some());
    let is_unheard = live.is_some_and(|live| live.heard_ms_ago.is_none());
    let is_new = is == "none" || (is == "learner" && member.is_voter());
    match member.unfit() {
        _ if member.fork().is_some() => (State::Unfit, "has different writes"),
        // Omit the duration from the text, where it would be stale within a second. The timestamp provides it.
        _ if member.silent_since_us.is_some() && member.is_often_off() => (State::Away, "off"),
        _ if member.silent_since_us.is_some() => (State::Away, "away"),
        _ if facts.me == member.shown.id && facts.stopped.is_some() => {
            (State::Unfit, "has stopped")
        }
        _ if member.history() == Comparison::OtherResults => {
            (State::Unfit, "gets different results")
        }
        _ if member.history() == Comparison::WentBack && !member.has_stopped() => {
            (State::CatchingUp, "started from an old copy")
        }
        _ if member.history() == Comparison::Waiting && !member.has_stopped() => {
            (State::CatchingUp, "waits for the others")
        }
        Some(why) => (State::Unfit, why),
        // After a start or an election, a member has a few seconds to answer before it counts as away.
        None if is_unheard => (State::CatchingUp, "has not answered yet"),
        None if is_new || is_behind || is_stalled => (State::CatchingUp, "catching up"),
        None if leads => (State::Well, "leads"),
        None if member.is_voter() => (State::Well, "votes"),
        None => (State::Well, "follows"),
    }
}
