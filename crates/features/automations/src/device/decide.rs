//! Decides the state of one device from everything that has a say in it.

use super::{Cause, Desired, Hold, Position};

/// What one automation wants of one device.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Demand {
    pub(crate) automation: String,
    pub(crate) position: Position,
    pub(crate) ground: Ground,
    /// Whether it is the rule's time of day and week. None if the rule applies at all times.
    pub(crate) is_in_hours: Option<bool>,
    /// Whether the rule watches a sensor, and not only the clock or a button.
    pub(crate) is_measured: bool,
    /// The first series of its trigger.
    pub(crate) series: Option<String>,
    pub(crate) since_ms: u64,
}

/// The weakest comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ground {
    /// The rule has no fresh value, so it may not take the device out of its safe state.
    Unverified,
    /// The rule is off.
    Rest,
    /// The rule cannot do its work, and wants the safe state for that reason.
    Caution,
    /// The rule is on.
    Trigger,
}

/// None if nobody wants anything.
pub(super) fn decide(
    safe: Option<Position>,
    demands: &[Demand],
    hold: Option<&Hold>,
) -> Option<Desired> {
    let veto = veto(safe, demands);
    if let Some(hold) = hold.filter(|_| veto.is_none()) {
        return Some(Desired { position: hold.position, cause: hold.cause.clone() });
    }
    let strongest =
        in_force(demands).max_by_key(|it| (Some(it.position) == safe, it.ground, it.since_ms));
    let winner = veto.or(strongest)?;
    Some(Desired { position: winner.position, cause: Cause::Demand(winner.automation.clone()) })
}

/// A demand for the safe state that no change by hand can overrule. A schedule that is merely off is none.
pub(super) fn veto(safe: Option<Position>, demands: &[Demand]) -> Option<&Demand> {
    let is_veto =
        |it: &&Demand| Some(it.position) == safe && (it.is_measured || it.ground != Ground::Rest);
    in_force(demands).filter(is_veto).max_by_key(|it| it.ground)
}

/// Two rules that are both on, and want opposite states. A cut-out on another sensor is meant to do that.
pub(super) fn contradiction(safe: Option<Position>, demands: &[Demand]) -> Option<[&Demand; 2]> {
    let wanting = |position| {
        demands.iter().filter(move |it| it.ground == Ground::Trigger && it.position == position)
    };
    let mut pairs =
        wanting(Position::On).flat_map(|on| wanting(Position::Off).map(move |off| [on, off]));
    pairs.find(|[on, off]| safe.is_none() || on.series == off.series)
}

/// Rules with hours take turns. Otherwise the morning's schedule would keep the heating off in the evening.
fn in_force(demands: &[Demand]) -> impl Iterator<Item = &Demand> {
    // While a thermostat has no fresh value, the clock alone must not start the heater.
    let unverified =
        demands.iter().find(|it| it.ground == Ground::Unverified).map(|it| it.position);
    let counts = move |it: &&Demand| {
        it.ground != Ground::Unverified && (it.is_measured || Some(it.position) != unverified)
    };
    let is_anothers_turn = demands.iter().filter(counts).any(|it| it.is_in_hours == Some(true));
    let yields = move |it: &Demand| {
        is_anothers_turn && it.is_in_hours == Some(false) && it.ground == Ground::Rest
    };
    demands.iter().filter(counts).filter(move |it| !yields(it))
}
