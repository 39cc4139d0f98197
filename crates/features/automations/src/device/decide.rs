//! Resolves rule demands and overrides into a device's desired state.

use super::{Cause, Desired, Hold, Position, Span};
use std::fmt;

/// A requested position for a device.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Demand {
    pub(crate) source: Source,
    pub(crate) position: Position,
    pub(crate) ground: Ground,
    /// Whether the rule's schedule is active. `None` if it has no schedule.
    pub(crate) is_in_hours: Option<bool>,
    /// Whether the rule watches a sensor, and not only the clock or a button.
    pub(crate) is_measured: bool,
    /// The first series of its trigger.
    pub(crate) series: Option<String>,
    pub(crate) since_ms: u64,
}

impl Demand {
    /// The node's own demand for the `safe` state, which nobody can overrule.
    pub(crate) fn during_split(safe: Position) -> Self {
        Self {
            source: Source::Split,
            position: safe,
            ground: Ground::Caution,
            is_in_hours: None,
            is_measured: false,
            series: None,
            since_ms: 0,
        }
    }
}

/// Who makes a demand.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Source {
    Automation(String),
    Extension(String),
    Split,
}

impl fmt::Display for Source {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Automation(name) => write!(formatter, "the automation {name}"),
            Self::Extension(name) => write!(formatter, "the extension {name}"),
            Self::Split => formatter.write_str("a split of the realm"),
        }
    }
}

/// The reason for a demand, in ascending priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ground {
    /// An extension's demand has ended, so the device returns to its safe state unless anything else applies.
    Lapsed,
    /// The rule is about to switch or has yet to decide. It keeps the device outside its safe state, but may not take
    /// it there.
    Waiting,
    /// The same, because the rule has no fresh value.
    Unverified,
    /// The rule is off.
    Rest,
    /// The rule cannot operate, so it falls back to the safe state.
    Caution,
    /// The rule is on.
    Trigger,
}

/// Picks the desired state, or `None` if no demand or override applies.
pub(super) fn decide(
    safe: Option<Position>,
    demands: &[Demand],
    hold: Option<&Hold>,
) -> Option<Desired> {
    if let Some(hold) = hold.filter(|hold| veto(safe, demands, hold.span()).is_none()) {
        return Some(Desired { position: hold.position, cause: hold.cause.clone() });
    }
    let strongest =
        in_force(demands).max_by_key(|it| (Some(it.position) == safe, it.ground, it.since_ms));
    let lapsed = demands.iter().find(|it| it.ground == Ground::Lapsed);
    let winner = veto(safe, demands, Span::Unlimited).or(strongest).or(lapsed)?;
    let cause = match winner.source.clone() {
        Source::Automation(name) => Cause::Demand(name),
        Source::Extension(name) if winner.ground == Ground::Lapsed => Cause::Lapse(name),
        Source::Extension(name) => Cause::Extension(name),
        Source::Split => Cause::Split,
    };
    Some(Desired { position: winner.position, cause })
}

/// Returns a demand for the safe state that wins over an override of this `span`.
///
/// A schedule that is merely off never wins. A thermostat that is merely off yields only to a person, and for a limited
/// time. An extension does not say whether it has fired, so one that watches a sensor always wins.
pub(super) fn veto(safe: Option<Position>, demands: &[Demand], span: Span) -> Option<&Demand> {
    let wins_at_rest = |it: &Demand| {
        it.is_measured && (span == Span::Unlimited || matches!(it.source, Source::Extension(_)))
    };
    let is_veto =
        |it: &&Demand| Some(it.position) == safe && (it.ground != Ground::Rest || wins_at_rest(it));
    in_force(demands).filter(is_veto).max_by_key(|it| it.ground)
}

/// Finds two active rules with opposite demands. Ignores safety cut-outs on another sensor, where that is intended.
pub(super) fn contradiction(safe: Option<Position>, demands: &[Demand]) -> Option<[&Demand; 2]> {
    let wanting = |position| {
        demands.iter().filter(move |it| it.ground == Ground::Trigger && it.position == position)
    };
    let mut pairs =
        wanting(Position::On).flat_map(|on| wanting(Position::Off).map(move |off| [on, off]));
    pairs.find(|[on, off]| safe.is_none() || on.series == off.series)
}

/// Returns the demands that apply. Inactive schedules yield to active ones, or a morning schedule would keep the
/// heating off in the evening.
fn in_force(demands: &[Demand]) -> impl Iterator<Item = &Demand> {
    // While a thermostat has no fresh value, the clock alone must not start the heater.
    let unverified =
        demands.iter().find(|it| it.ground == Ground::Unverified).map(|it| it.position);
    let counts = move |it: &&Demand| {
        it.ground > Ground::Unverified && (it.is_measured || Some(it.position) != unverified)
    };
    let is_anothers_turn = demands.iter().filter(counts).any(|it| it.is_in_hours == Some(true));
    let yields = move |it: &Demand| {
        is_anothers_turn && it.is_in_hours == Some(false) && it.ground == Ground::Rest
    };
    demands.iter().filter(counts).filter(move |it| !yields(it))
}
