//! Decides whether an automation switches. Changes nothing, and produces no words.

use crate::automation::Automation;
use crate::echoes::Echoes;
use crate::rule::{Inputs, Limits, Silent, When, Window, daily, minute_of_day};
use althing_alarms::series::Observation;
use std::collections::BTreeMap;

const DAY_MINUTES: u32 = 1_440;

/// The time of the last action of each automation, by name.
pub(crate) type LastActions = BTreeMap<String, u64>;

#[derive(Debug)]
pub(crate) enum Decision {
    /// Turn on or off, and run the action for that if the rule has one.
    Switch { turns_on: bool, reason: Reason },
    /// Stay as it is.
    Hold(Reason),
    /// The automation is part of a loop, and stays stopped until a person resumes it.
    Stop,
}

#[derive(Debug)]
pub(crate) struct Reason {
    pub(crate) finding: Finding,
    pub(crate) blocker: Option<Blocker>,
}

/// Whether the trigger is met, and why.
struct Verdict {
    is_met: bool,
    finding: Finding,
}

/// A fact about the trigger.
#[derive(Debug)]
pub(crate) enum Finding {
    Compared(Comparison),
    Silent { series: String },
    Change { series: String, has_changed: bool },
    Press { series: String, is_pressed: bool },
    Time { at: String, is_reached: bool },
    Window { window: Window, is_inside: bool },
    Problem { is_present: bool },
}

#[derive(Debug)]
pub(crate) struct Comparison {
    pub(crate) series: String,
    pub(crate) limits: Limits,
    pub(crate) holds: bool,
}

/// What keeps an automation from following its trigger.
#[derive(Debug)]
pub(crate) enum Blocker {
    OutsideWindow(Window),
    ConditionFails(Comparison),
    ConditionSilent {
        series: String,
    },
    /// The trigger has not been met for this long yet.
    Waiting {
        seconds: u64,
    },
    /// The last action was less than this long ago.
    TooSoon {
        gap_seconds: u64,
    },
}

/// What one decision has to remember for the next.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Memory {
    /// Since when the trigger has been met, if the rule has a wait.
    pub(crate) met_since_ms: Option<u64>,
    /// For a trigger on changes: the last value.
    pub(crate) last_value: Option<f64>,
    /// The values of the trigger's series up to this time have been dealt with. A new leader looks at the later ones.
    pub(crate) seen_us: Option<u64>,
    /// For a trigger on a time of day: its next occurrence.
    pub(crate) next_due_ms: Option<u64>,
    /// Whether a switch is waiting for the gap to end.
    pub(crate) is_deferred: bool,
    pub(crate) echoes: Echoes,
}

/// A decision, and the memory that replaces the automation's.
pub(crate) struct Step {
    pub(crate) decision: Decision,
    pub(crate) memory: Memory,
}

impl Automation {
    /// None if the automation is not active, or nothing is known about its trigger.
    pub(crate) fn decide(
        &self,
        inputs: Inputs<Observation>,
        last_actions: &LastActions,
        now_ms: u64,
    ) -> Option<Step> {
        if !self.is_active() {
            return None;
        }
        let mut memory = self.state.memory.clone();
        let Verdict { is_met, finding } =
            self.check_trigger(inputs.trigger, &mut memory, now_ms)?;

        // The wait does not apply to silence: the rule's choice for a silent sensor takes effect at once.
        let has_wait = self.rule.for_seconds > 0 && inputs.trigger != Observation::Silent;
        if is_met && has_wait {
            memory.met_since_ms.get_or_insert(now_ms);
        } else {
            memory.met_since_ms = None;
        }

        let blocker = if is_met { self.blocker(inputs.condition, &memory, now_ms) } else { None };
        let should_be_on = is_met && blocker.is_none();
        let reason = Reason { finding, blocker };
        let decision = self.reach(should_be_on, reason, &mut memory, last_actions, now_ms);
        Some(Step { decision, memory })
    }

    /// Decides how to get to the desired state. Only a switch with an action is subject to the gap and to loop detection.
    fn reach(
        &self,
        should_be_on: bool,
        reason: Reason,
        memory: &mut Memory,
        last_actions: &LastActions,
        now_ms: u64,
    ) -> Decision {
        let was_deferred = std::mem::take(&mut memory.is_deferred);
        let is_change = should_be_on != self.state.is_on;
        let has_action = is_change && self.rule.action(should_be_on).is_some();
        if was_deferred && !has_action {
            // The trigger has moved without any action, so no loop is driving it.
            memory.echoes.reset();
        }
        if !is_change {
            return Decision::Hold(reason);
        }
        if !has_action {
            return Decision::Switch { turns_on: should_be_on, reason };
        }

        let last_action_ms = self.state.last_switch.map(|switch| switch.at_ms);
        let gap_ms = memory.echoes.extend_gap(self.rule.gap_seconds * 1_000);
        if last_action_ms.is_some_and(|last_ms| now_ms < last_ms + gap_ms) {
            memory.is_deferred = true;
            let blocker = Some(Blocker::TooSoon { gap_seconds: gap_ms / 1_000 });
            return Decision::Hold(Reason { blocker, ..reason });
        }

        memory.echoes.count_action(last_action_ms.unwrap_or(0), last_actions, was_deferred, now_ms);
        if memory.echoes.is_loop() {
            return Decision::Stop;
        }
        Decision::Switch { turns_on: should_be_on, reason }
    }

    /// Whether the automation would switch at once if the series of its trigger had this value.
    pub(crate) fn would_react_to(&self, value: f64) -> bool {
        if self.state.memory.last_value.is_some_and(|last| last != value) {
            return true;
        }
        self.rule.for_seconds == 0
            && self.check_limit(value).is_some_and(|verdict| verdict.is_met != self.state.is_on)
    }

    /// A momentary trigger stays met while its switch is deferred, so the gap never swallows it.
    fn check_trigger(
        &self,
        observed: Observation,
        memory: &mut Memory,
        now_ms: u64,
    ) -> Option<Verdict> {
        match (&self.rule.when, observed) {
            (When::Time { at, until: Some(until) }, _) => {
                let window = Window { from: at.clone(), to: until.clone() };
                let is_inside = self.is_inside(&window, now_ms);
                Some(Verdict { is_met: is_inside, finding: Finding::Window { window, is_inside } })
            }
            (When::Time { at, until: None }, _) => {
                let is_due = memory.next_due_ms.is_some_and(|due_ms| due_ms <= now_ms);
                // The next time never moves back, even if the clock does.
                memory.next_due_ms = self.next_occurrence_ms(at, now_ms).max(memory.next_due_ms);
                let is_met = is_due || memory.is_deferred;
                Some(Verdict {
                    is_met,
                    finding: Finding::Time { at: at.clone(), is_reached: is_met },
                })
            }
            (_, Observation::Unknown) => None,
            (When::Problem { .. }, _) => {
                let is_present = observed == Observation::PRESENT;
                Some(Verdict { is_met: is_present, finding: Finding::Problem { is_present } })
            }
            (When::Change { series }, Observation::Pressed(_)) => {
                if memory.is_deferred {
                    // The button was pressed without any action, so no loop is driving it.
                    memory.echoes.reset();
                }
                let finding = Finding::Press { series: series.clone(), is_pressed: true };
                Some(Verdict { is_met: true, finding })
            }
            (When::Change { series } | When::Limit { series, .. }, Observation::Released) => {
                let is_met = memory.is_deferred && !self.state.is_on;
                let finding = Finding::Press { series: series.clone(), is_pressed: is_met };
                Some(Verdict { is_met, finding })
            }
            (When::Change { series }, Observation::Silent) => {
                let finding = Finding::Silent { series: series.clone() };
                Some(Verdict { is_met: memory.is_deferred, finding })
            }
            (When::Change { series }, Observation::Value(value)) => {
                let is_new = memory.last_value.replace(value).is_some_and(|last| last != value);
                if is_new && memory.is_deferred {
                    // The value has moved without any action, so no loop is driving it.
                    memory.echoes.reset();
                }
                let is_met = is_new || memory.is_deferred;
                let finding = Finding::Change { series: series.clone(), has_changed: is_met };
                Some(Verdict { is_met, finding })
            }
            (When::Limit { series, .. }, Observation::Silent) => {
                let is_met = match self.rule.when_silent() {
                    Silent::On => true,
                    Silent::Off => false,
                    Silent::Keep => self.state.is_on,
                };
                Some(Verdict { is_met, finding: Finding::Silent { series: series.clone() } })
            }
            (When::Limit { .. }, Observation::Value(value) | Observation::Pressed(value)) => {
                self.check_limit(value)
            }
        }
    }

    /// None if the trigger is not a limit.
    fn check_limit(&self, value: f64) -> Option<Verdict> {
        let When::Limit { series, above, below, release } = &self.rule.when else { return None };
        let limits = Limits { above: *above, below: *below };
        // Once on, the automation stays on until the value passes the release value.
        if self.state.is_on
            && let Some(release) = *release
        {
            let released = Comparison::new(series, limits.opposite_at(release), value);
            return Some(Verdict { is_met: !released.holds, finding: Finding::Compared(released) });
        }
        let comparison = Comparison::new(series, limits, value);
        Some(Verdict { is_met: comparison.holds, finding: Finding::Compared(comparison) })
    }

    /// The first reason why the automation must be off although its trigger is met.
    fn blocker(&self, observed: Observation, memory: &Memory, now_ms: u64) -> Option<Blocker> {
        if let Some(window) = &self.rule.only_between
            && !self.is_inside(window, now_ms)
        {
            return Some(Blocker::OutsideWindow(window.clone()));
        }
        if let Some(condition) = &self.rule.only_if {
            match observed {
                Observation::Value(value) | Observation::Pressed(value) => {
                    let comparison = Comparison::new(&condition.series, condition.limits(), value);
                    if !comparison.holds {
                        return Some(Blocker::ConditionFails(comparison));
                    }
                }
                // A brief lack of values turns nothing off, but turns nothing on either.
                Observation::Unknown if self.state.is_on => {}
                Observation::Unknown | Observation::Silent | Observation::Released => {
                    return Some(Blocker::ConditionSilent { series: condition.series.clone() });
                }
            }
        }
        let seconds = self.rule.for_seconds;
        if !self.state.is_on
            && memory.met_since_ms.is_some_and(|since_ms| now_ms < since_ms + seconds * 1_000)
        {
            return Some(Blocker::Waiting { seconds });
        }
        None
    }

    /// Inside a window, its end comes before its next start. That also holds across midnight and changes of summer time.
    fn is_inside(&self, window: &Window, now_ms: u64) -> bool {
        let [start, end] =
            [&window.from, &window.to].map(|time| self.next_occurrence_ms(time, now_ms));
        if start != end {
            return end < start;
        }
        // The clock will skip both times, and both then count right after the gap. They keep their order.
        let [start, end] = [&window.from, &window.to].map(|time| minute_of_day(time).unwrap_or(0));
        (1..DAY_MINUTES / 2).contains(&((start + DAY_MINUTES - end) % DAY_MINUTES))
    }

    fn next_occurrence_ms(&self, time_of_day: &str, now_ms: u64) -> Option<u64> {
        let calendar = daily(time_of_day, &self.zone).ok()?;
        Some(calendar.next_after(now_ms * 1_000)? / 1_000)
    }
}

impl Comparison {
    fn new(series: &str, limits: Limits, value: f64) -> Self {
        Self { series: series.to_owned(), limits, holds: limits.are_met_by(value) }
    }
}
