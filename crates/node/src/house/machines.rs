//! The condition of each machine, and its part in the realm.

use super::{Facts, Machine, MemberFacts, State};

/// Entries that a follower may lack without anybody calling that catching up: under load there are
/// always some on their way.
const BEHIND_MAX: u64 = 1_000;

impl Machine {
    pub(super) fn of(facts: &Facts, member: &MemberFacts) -> Self {
        let (shown, live) = (&member.shown, member.shown.live.as_ref());
        let leads = facts.leader == Some(shown.id);
        let here = facts.me == shown.id;
        let (state, says) = condition(facts, member, leads, here);
        let heard_ms_ago = live.and_then(|live| live.heard_ms_ago);
        let heard_us = heard_ms_ago.map(|ms| facts.now_us.saturating_sub(ms.saturating_mul(1_000)));
        Self {
            id: shown.id,
            name: member.name.clone(),
            key: shown.key.clone(),
            role: shown.role.clone(),
            leads,
            here,
            state,
            says,
            // One time for one silence, or the same house would look like another one each second.
            heard_us: member.silent_since_us.or(heard_us),
            behind: live.and_then(|live| live.behind),
            address: shown.address.clone(),
            version: live.and_then(|live| live.version.clone()),
        }
    }
}

fn condition(facts: &Facts, member: &MemberFacts, leads: bool, here: bool) -> (State, String) {
    let live = member.shown.live.as_ref();
    let is = live.map_or("", |live| live.is.as_str());
    let is_behind = live.and_then(|live| live.behind).is_some_and(|behind| behind > BEHIND_MAX);
    if member.silent_since_us.is_some() {
        // For how long, the time says: words about that would be old a second later.
        return (State::Away, "away".to_owned());
    }
    if here && facts.stopped.is_some() {
        return (State::Unfit, "has stopped".to_owned());
    }
    if let Some(why) = member.unfit() {
        return (State::Unfit, why.to_owned());
    }
    let is_new = is == "none" || (is == "learner" && member.is_voter());
    match () {
        () if is_new || is_behind => (State::CatchingUp, "catches up".to_owned()),
        () if leads => (State::Well, "leads".to_owned()),
        () if member.is_voter() => (State::Well, "votes".to_owned()),
        () => (State::Well, "follows".to_owned()),
    }
}
