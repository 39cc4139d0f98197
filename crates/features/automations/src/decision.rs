//! Pure logic that decides whether an automation switches. Text formatting lives elsewhere.

use crate::automation::Automation;
use crate::echoes::Echoes;
use crate::evidence::{Evidence, Sample, Samples, Trust};
use crate::rule::{Limits, Silent, When, Window};
use crate::times::Schedule;
use althing_alarms::series::Observation;
use std::collections::BTreeMap;

/// The time of the last action of each automation, by name.
pub(crate) type LastActions = BTreeMap<String, u64>;

#[derive(Debug)]
pub(crate) enum Decision {
    /// Turn on or off, and run the action for that if the rule has one.
    Switch { turns_on: bool, reason: Reason },
    /// Keep the current state.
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

/// The result of evaluating a trigger.
#[derive(Debug)]
pub(crate) enum Finding {
    Compared(Comparison),
    Silent { series: String },
    Undated { series: String },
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

/// Why an automation's state does not match its trigger.
#[derive(Debug)]
pub(crate) enum Blocker {
    OutsideWindow(Window),
    OtherDay,
    /// The value has not been on the other side of the limit since the rule was set.
    NotCrossed,
    /// The trigger ended less than this long ago.
    Staying {
        seconds: u64,
    },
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

/// State carried from one evaluation to the next.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Memory {
    /// When the trigger became true, for rules with a delay.
    pub(crate) met_since_ms: Option<u64>,
    /// For a trigger on changes: the last value.
    pub(crate) last_value: Option<f64>,
    /// Last processed timestamp for each trigger series. A new leader resumes from here.
    pub(crate) seen_us: BTreeMap<String, u64>,
    /// Kept only if the rule has several series, or a device with a safe state.
    pub(crate) evidence: Evidence,
    /// When the trigger cleared, for rules with `stay_seconds`.
    pub(crate) ended_ms: Option<u64>,
    /// For `crossing` rules, whether the value has been on the non-triggering side of the limit.
    pub(crate) is_armed: bool,
    /// For a trigger on a time of day: its next occurrence.
    pub(crate) next_due_ms: Option<u64>,
    /// Whether a transition is deferred by the minimum interval between actions.
    pub(crate) is_deferred: bool,
    pub(crate) echoes: Echoes,
}

/// A decision and the automation's updated [`Memory`].
pub(crate) struct Step {
    pub(crate) decision: Decision,
    pub(crate) memory: Memory,
    /// The trigger observation behind the decision.
    pub(crate) observed: Observation,
}

/// External inputs to a decision, besides the automation and its series.
#[derive(Clone, Copy)]
pub(crate) struct Situation<'a> {
    pub(crate) last_actions: &'a LastActions,
    /// Whether the rule's "on" puts its device in the safe state. `None` if there is no safe state.
    pub(crate) is_safe_when_on: Option<bool>,
    pub(crate) now_ms: u64,
}

impl Automation {
    /// Decides the next step, or returns `None` if the automation is inactive or its trigger is unknown. `evidence`
    /// must already include `samples`.
    pub(crate) fn decide(
        &self,
        samples: &Samples,
        evidence: &Evidence,
        situation: Situation<'_>,
    ) -> Option<Step> {
        if !self.is_active() {
            return None;
        }
        let Situation { last_actions, is_safe_when_on, now_ms } = situation;
        let mut memory = self.state.memory.clone();
        let is_new = |series: &&String| memory.evidence.is_met(series) != Some(true);
        let newcomer = evidence
            .met()
            .find(is_new)
            .filter(|_| !self.rule.also_series.is_empty() && !self.rule.all);
        let (series, observed) = self.decisive(&samples.trigger, evidence, newcomer);
        let Verdict { is_met, finding } =
            self.check_trigger(series, observed, &mut memory, now_ms)?;
        // Skip the delay for a silent sensor, so the rule's fallback applies immediately.
        let is_silent = observed == Observation::Silent;
        if is_met && self.rule.for_seconds > 0 && !is_silent {
            memory.met_since_ms.get_or_insert(now_ms);
        } else {
            memory.met_since_ms = None;
        }
        if let Observation::Value(value) = observed {
            memory.is_armed |=
                self.rule.crossing && self.rule.is_met_by(value, true) == Some(false);
        }
        let blocker = if is_met { self.blocker(&samples.condition, &memory, now_ms) } else { None };
        let mut should_be_on = is_met && blocker.is_none();
        let mut reason = Reason { finding, blocker };
        if let Some(seconds) = self.stay(!should_be_on && !is_silent, &mut memory, now_ms) {
            should_be_on = true;
            reason.blocker = Some(Blocker::Staying { seconds });
        }
        if let Some(is_safe_when_on) = is_safe_when_on.filter(|_| !self.rule.is_momentary())
            && let Some(finding) = doubt(evidence)
            && !(is_safe_when_on && should_be_on)
        {
            // Do not turn on: the device enters its safe state anyway, and it would send a false alarm.
            should_be_on = is_safe_when_on && self.state.is_on;
            reason = Reason { finding, blocker: None };
        }
        let decision =
            if newcomer.is_some() && self.state.is_on && should_be_on && self.may_repeat(now_ms) {
                // Fire again when another series triggers, such as a second flat battery.
                Decision::Switch { turns_on: true, reason }
            } else {
                self.reach(should_be_on, reason, &mut memory, last_actions, now_ms)
            };
        Some(Step { decision, memory, observed })
    }

    /// Returns the series that determines an any/all trigger's result, with its observation.
    fn decisive(
        &self,
        samples: &[Sample],
        evidence: &Evidence,
        newcomer: Option<&String>,
    ) -> (&str, Observation) {
        let names = self.rule.trigger_series().into_iter().map(String::as_str).chain([""]);
        let rank = |&(series, observed): &(&str, Observation)| {
            let settles = evidence.is_met(series).unwrap_or(false) != self.rule.all;
            match observed {
                _ if newcomer.is_some_and(|newcomer| newcomer == series) => 0,
                Observation::Value(_) if settles => 1,
                Observation::Silent => 2,
                Observation::Unknown if settles => 3,
                Observation::Unknown => 5,
                _ => 4,
            }
        };
        let observed = names.zip(samples.iter().map(|sample| sample.observation));
        observed.min_by_key(rank).unwrap_or(("", Observation::Unknown))
    }

    /// Returns `stay_seconds` while the off delay is running.
    fn stay(&self, has_ended: bool, memory: &mut Memory, now_ms: u64) -> Option<u64> {
        let ended_ms = memory.ended_ms.take().unwrap_or(now_ms);
        let seconds = self.rule.stay_seconds.filter(|_| has_ended && self.state.is_on)?;
        memory.ended_ms = Some(ended_ms);
        (now_ms.abs_diff(ended_ms) < seconds * 1_000).then_some(seconds)
    }

    fn may_repeat(&self, now_ms: u64) -> bool {
        let has_rested = self
            .state
            .last_switch
            .is_none_or(|last| now_ms >= last.at_ms + self.rule.gap_seconds * 1_000);
        has_rested && self.rule.actions_for(true).iter().any(|action| action.is_notice())
    }

    /// Decides how to reach the desired state. Rate limiting and loop detection only apply to transitions with an
    /// action.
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
        let has_action = is_change && !self.rule.actions_for(should_be_on).is_empty();
        if was_deferred && !has_action {
            // The trigger changed without an action, so this is not a feedback loop.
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

    /// Whether a past `value` of `series` would have caused an immediate transition.
    pub(crate) fn would_react_to(
        &self,
        series: &str,
        value: f64,
        is_safe_when_on: Option<bool>,
    ) -> bool {
        if self.state.memory.last_value.is_some_and(|last| last != value) {
            return true;
        }
        let was_met = self.state.memory.evidence.is_met(series).unwrap_or(self.state.is_on);
        // A transient value must not take a device out of its safe state.
        self.rule.for_seconds == 0
            && self.rule.is_met_by(value, was_met) == Some(!was_met)
            && is_safe_when_on != Some(was_met)
    }

    /// Evaluates the trigger. A momentary trigger stays latched while deferred, so rate limiting cannot drop it.
    fn check_trigger(
        &self,
        series: &str,
        observed: Observation,
        memory: &mut Memory,
        now_ms: u64,
    ) -> Option<Verdict> {
        match (&self.rule.when, observed) {
            (When::Time { at, until: Some(until) }, _) => {
                let window = Window { from: at.clone(), to: until.clone() };
                let is_inside = self.schedule().is_inside(&window, now_ms);
                Some(Verdict { is_met: is_inside, finding: Finding::Window { window, is_inside } })
            }
            (When::Time { at, until: None }, _) => {
                let is_due = memory.next_due_ms.is_some_and(|due_ms| due_ms <= now_ms);
                // Keep the due time monotonic even if the clock steps back.
                memory.next_due_ms =
                    self.schedule().next_due_ms(at, now_ms).max(memory.next_due_ms);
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
                    // The button was pressed without an action, so this is not a feedback loop.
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
                    // The value changed without an action, so this is not a feedback loop.
                    memory.echoes.reset();
                }
                let is_met = is_new || memory.is_deferred;
                let finding = Finding::Change { series: series.clone(), has_changed: is_met };
                Some(Verdict { is_met, finding })
            }
            (When::Limit { .. }, Observation::Silent) => {
                let is_met = match self.rule.when_silent() {
                    Silent::On => true,
                    Silent::Off => false,
                    Silent::Keep => self.state.is_on,
                };
                Some(Verdict { is_met, finding: Finding::Silent { series: series.to_owned() } })
            }
            (When::Limit { .. }, Observation::Value(value) | Observation::Pressed(value)) => {
                self.check_limit(series, value)
            }
        }
    }

    /// Compares `value` with the trigger's limit. Returns `None` for other trigger kinds.
    fn check_limit(&self, series: &str, value: f64) -> Option<Verdict> {
        let When::Limit { above, below, release, .. } = &self.rule.when else { return None };
        let limits = Limits { above: *above, below: *below };
        // Once on, the automation stays on until the value passes the release value.
        let was_met = self.rule.also_series.is_empty()
            || self.state.memory.evidence.is_met(series) == Some(true);
        if self.state.is_on
            && was_met
            && let Some(release) = *release
        {
            let released = Comparison::new(series, limits.opposite_at(release), value);
            return Some(Verdict { is_met: !released.holds, finding: Finding::Compared(released) });
        }
        let comparison = Comparison::new(series, limits, value);
        Some(Verdict { is_met: comparison.holds, finding: Finding::Compared(comparison) })
    }

    /// The first reason why the automation must be off although its trigger is met.
    fn blocker(&self, conditions: &[Sample], memory: &Memory, now_ms: u64) -> Option<Blocker> {
        if let Some(blocker) = self.time_blocker(now_ms) {
            return Some(blocker);
        }
        if self.rule.crossing && !memory.is_armed && !self.state.is_on {
            return Some(Blocker::NotCrossed);
        }
        for (condition, sample) in self.rule.conditions().zip(conditions) {
            match sample.observation {
                Observation::Value(value) | Observation::Pressed(value) => {
                    let comparison = Comparison::new(&condition.series, condition.limits(), value);
                    if !comparison.holds {
                        return Some(Blocker::ConditionFails(comparison));
                    }
                }
                // A brief gap in readings preserves the current state.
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

    fn time_blocker(&self, now_ms: u64) -> Option<Blocker> {
        let schedule = self.schedule();
        let all_days = Schedule { days: &[], ..schedule };
        match &self.rule.only_between {
            Some(window) if !all_days.is_inside(window, now_ms) => {
                Some(Blocker::OutsideWindow(window.clone()))
            }
            // Time triggers already check the weekday.
            _ if matches!(self.rule.when, When::Time { .. }) => None,
            Some(window) => (!schedule.is_inside(window, now_ms)).then_some(Blocker::OtherDay),
            None => (!schedule.is_on_a_day(now_ms)).then_some(Blocker::OtherDay),
        }
    }

    /// Whether `now_ms` is within the rule's schedule. `None` if it has no schedule.
    pub(crate) fn is_in_hours(&self, now_ms: u64) -> Option<bool> {
        let is_inside = match &self.rule.when {
            When::Time { at, until: Some(until) } => {
                self.schedule().is_inside(&Window { from: at.clone(), to: until.clone() }, now_ms)
            }
            _ if self.rule.only_between.is_none() && self.rule.days.is_empty() => return None,
            _ => true,
        };
        Some(is_inside && self.time_blocker(now_ms).is_none())
    }

    fn schedule(&self) -> Schedule<'_> {
        Schedule { zone: &self.zone, place: self.rule.place, days: &self.rule.days }
    }
}

/// Returns why one of the rule's sensors is unreliable, if any is.
pub(crate) fn doubt(evidence: &Evidence) -> Option<Finding> {
    let silent =
        evidence.with(Trust::Silent).map(|series| Finding::Silent { series: series.clone() });
    silent.or_else(|| {
        evidence.with(Trust::Doubted).map(|series| Finding::Undated { series: series.clone() })
    })
}

impl Comparison {
    fn new(series: &str, limits: Limits, value: f64) -> Self {
        Self { series: series.to_owned(), limits, holds: limits.are_met_by(value) }
    }
}
