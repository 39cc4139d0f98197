//! The stored state of an automation, and the judging that changes it. Knows no realm and no clock.

use super::rule::{AutomationRule, Proviso, Silent, When, Window, daily, limits, span};
use super::shown::AutomationEvent;
use crate::{evaluator::Seen, store::Stored, words::amount};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub(super) const HISTORY_MAX: usize = 60;
/// A value that flutters at its limit must not push the switchings out of the history.
const HELD_MAX: usize = 20;
/// An action within this time after another one may be its echo.
const ECHO_MS: u64 = 5_000;
/// After so many echoes in a row, the next action waits for [`PROBE_MS`].
const ECHOES_MAX: u32 = 10;
/// A fluttering sensor moves on meanwhile. A loop rests, and goes on afterwards.
const PROBE_MS: u64 = 20_000;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) rule: AutomationRule,
    /// The author's public key and name.
    pub(super) author: String,
    pub(super) by: String,
    /// A POSIX rule, because the tables of two machines may differ.
    pub(super) zone: String,
    /// The units of the rule's two series.
    pub(super) units: [String; 2],
    /// The paths at which its key has grants. Empty if no action needs an instruction.
    pub(super) paths: Vec<String>,
    pub(super) is_paused: bool,
    pub(super) state: State,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) is_on: bool,
    pub(super) why: String,
    /// The last switching that has an action.
    pub(super) newest: Option<Switching>,
    pub(super) is_owed: bool,
    pub(super) failure: Option<String>,
    pub(super) is_stopped: bool,
    /// The automations that have acted between each two of its actions, for `echoes` rounds.
    pub(super) partners: Vec<String>,
    pub(super) history: Vec<AutomationEvent>,
    echoes: u32,
    /// The beginning of the wait.
    met_ms: Option<u64>,
    /// Whether a switching waits for the end of the gap.
    is_put_off: bool,
    /// The last value of a series that may change.
    value: Option<f64>,
    /// The next time of day.
    due_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Switching {
    /// Names the switching. A later one has a greater time.
    pub(super) at_ms: u64,
    pub(super) is_on: bool,
    /// Grows when an older switching may have overtaken this one. Then a try that is under way does not count.
    round: u32,
}

/// All that an automation is judged by.
pub(super) struct Sight<'a> {
    /// Of the trigger and of the proviso. A need is the value 1, and its absence 0.
    pub(super) seen: [Seen; 2],
    /// The time of the last action of each automation.
    pub(super) acted_ms: &'a BTreeMap<String, u64>,
}

impl Stored for Record {
    const NOUN: &str = "automation";
    const FOLDER: &str = althing_mqtt::AUTOMATIONS;

    fn is_set_as(&self, other: &Self) -> bool {
        (&self.rule, &self.author, self.is_paused) == (&other.rule, &other.author, other.is_paused)
    }
}

impl Record {
    /// Whether the automation is at work, and goes by a sensor of the machine `node`.
    pub(crate) fn reads_from(&self, node: &str) -> bool {
        let mut series = self.rule.series().into_iter().flatten();
        !self.is_paused && series.any(|series| series.split('/').next() == Some(node))
    }

    pub(super) fn runs(&self) -> bool {
        !self.is_paused && !self.state.is_stopped
    }

    /// The state with which `rule` begins in place of this one. A state tells of one device and of one series.
    pub(super) fn state_for(self, rule: &AutomationRule, now_ms: u64) -> State {
        let has_device =
            self.rule.on == rule.on || (rule.off.is_some() && self.rule.off == rule.off);
        if has_device && self.rule.series() == rule.series() {
            return self.state;
        }
        let mut state = State::default();
        if self.state.is_on && self.rule.off.is_some() {
            let text = "The earlier rule was on, and its device stays so. Switch it off yourself.";
            state.note("note", text.into(), now_ms);
        }
        state
    }

    /// Keeps the state of the device and the history, and forgets all that the judging has seen.
    pub(super) fn restart(&mut self) {
        let State { is_on, newest, is_owed, history, .. } = std::mem::take(&mut self.state);
        let is_on = is_on && !self.rule.is_momentary();
        self.state = State { is_on, newest, is_owed, history, ..State::default() };
    }

    /// Judges. While the verdict stays the same, the record stays the same.
    pub(super) fn look(&mut self, Sight { seen: [seen, other], acted_ms }: Sight<'_>, now_ms: u64) {
        let Some((is_met, mut why)) = self.trigger(seen, now_ms) else { return };
        let is_timed = is_met && seen != Seen::Silent && self.rule.for_seconds > 0;
        let has_waited = self.state.met_ms.is_some() && !self.state.is_on;
        self.state.met_ms = is_timed.then(|| self.state.met_ms.unwrap_or(now_ms));
        let mut hindrance = self.hindrance(other, now_ms).filter(|_| is_met);
        let is_on = is_met && hindrance.is_none();
        let (state, gap_ms) = (&mut self.state, self.rule.gap_seconds * 1_000);
        let acts = is_on != state.is_on && self.rule.action(is_on).is_some();
        let gap_ms = if state.echoes == ECHOES_MAX { gap_ms.max(PROBE_MS) } else { gap_ms };
        let is_early = acts && state.newest.is_some_and(|it| now_ms < it.at_ms + gap_ms);
        let was_put_off = std::mem::replace(&mut state.is_put_off, is_early);
        if was_put_off && !acts {
            // The trigger has moved without an action, so no loop drives it.
            state.echoes = 0;
        }
        if is_early {
            hindrance = Some(format!("its last action is less than {} ago", span(gap_ms / 1_000)));
        }
        why.extend(hindrance.iter().map(|hindrance| format!(", but {hindrance}")));
        if is_on != state.is_on && !is_early {
            if acts && state.is_loop(acted_ms, was_put_off, now_ms) {
                let partners = state.partners.join(", ");
                return state.stop(&partners, now_ms);
            }
            let value = match (seen, self.rule.series()) {
                (Seen::Value(it), [Some(_), _]) => format!(" (now {})", amount(it, &self.units[0])),
                _ => String::new(),
            };
            let kind = if is_on { "on" } else { "off" };
            state.note(kind, format!("Switched {kind}, because {why}{value}."), now_ms);
            state.is_on = is_on && !self.rule.is_momentary();
            if acts {
                state.owe(is_on, now_ms);
            }
        } else if why != state.why && (hindrance.is_some() || has_waited) {
            state.note("held", format!("Did not switch, because {why}."), now_ms);
        }
        state.why = why;
    }

    /// Whether the trigger's series would cause a switching at once if it had this `value`.
    pub(super) fn is_news(&self, value: f64) -> bool {
        let is_other = |(is_met, _): (bool, String)| is_met != self.state.is_on;
        let is_changed = self.state.value.is_some_and(|last| last != value);
        is_changed || (self.rule.for_seconds == 0 && self.limit(value).is_some_and(is_other))
    }

    /// Whether the trigger holds, and the reason. None if there is nothing to judge.
    fn trigger(&mut self, seen: Seen, now_ms: u64) -> Option<(bool, String)> {
        let State { is_on, is_put_off, due_ms, .. } = self.state;
        let either =
            |is_met: bool, yes: String, no: String| (is_met, if is_met { yes } else { no });
        Some(match (&self.rule.when, seen) {
            _ if !self.runs() => return None,
            (When::Time { at, until: Some(until) }, _) => self.between(at, until, now_ms),
            (When::Time { at, until: None }, _) => {
                self.state.due_ms = self.next_ms(at, now_ms).max(due_ms);
                let is_met = is_put_off || due_ms.is_some_and(|ms| ms <= now_ms);
                either(is_met, format!("{at} has come"), format!("it waits for {at}"))
            }
            (_, Seen::Unsure) => return None,
            (When::Need { .. }, seen) => {
                let is_met = seen == Seen::Value(1.0);
                either(is_met, "the house has such a need".into(), "no such need lasts".into())
            }
            (When::Change { series }, Seen::Silent) => (is_put_off, format!("{series} is silent")),
            (When::Change { series }, Seen::Value(value)) => {
                let has_changed = self.state.value.replace(value).is_some_and(|it| it != value);
                if has_changed && is_put_off {
                    self.state.echoes = 0;
                }
                let is_met = has_changed || is_put_off;
                either(is_met, format!("{series} has changed"), format!("{series} is unchanged"))
            }
            (When::Limit { series, .. }, Seen::Silent) => {
                let silent = self.rule.silent();
                let is_met = silent == Silent::On || (silent == Silent::Keep && is_on);
                (is_met, format!("{series} is silent"))
            }
            (When::Limit { .. }, Seen::Value(value)) => self.limit(value)?,
        })
    }

    fn limit(&self, value: f64) -> Option<(bool, String)> {
        let When::Limit { series, above, below, release } = &self.rule.when else { return None };
        if self.state.is_on && release.is_some() {
            let back = [below.and(*release), above.and(*release)];
            let (is_back, why) = compare(series, value, back, &self.units[0]);
            return Some((!is_back, why));
        }
        Some(compare(series, value, [*above, *below], &self.units[0]))
    }

    /// The reason for which a trigger that holds does not count.
    fn hindrance(&self, other: Seen, now_ms: u64) -> Option<String> {
        let (rule, state) = (&self.rule, &self.state);
        let for_ms = rule.for_seconds * 1_000;
        let wait = state.met_ms.filter(|met_ms| !state.is_on && now_ms < met_ms + for_ms);
        let wait = wait.map(|_| (false, format!("not yet for {}", span(rule.for_seconds))));
        let window =
            rule.only_between.iter().map(|Window { from, to }| self.between(from, to, now_ms));
        let proviso = rule.only_if.iter().map(|Proviso { series, above, below }| match other {
            Seen::Value(value) => compare(series, value, [*above, *below], &self.units[1]),
            _ => (other == Seen::Unsure && state.is_on, format!("{series} is silent")),
        });
        window.chain(proviso).chain(wait).find(|(holds, _)| !holds).map(|(_, why)| why)
    }

    /// Within a window, its end comes before its next beginning. That holds over midnight and in summer time.
    fn between(&self, from: &str, to: &str, now_ms: u64) -> (bool, String) {
        let holds = self.next_ms(to, now_ms) < self.next_ms(from, now_ms);
        (holds, format!("it is {}between {from} and {to}", if holds { "" } else { "not " }))
    }

    fn next_ms(&self, time: &str, now_ms: u64) -> Option<u64> {
        Some(daily(time, &self.zone).ok()?.next_after(now_ms * 1_000)? / 1_000)
    }
}

impl State {
    pub(super) fn note(&mut self, kind: &str, text: String, time_ms: u64) {
        self.history.push(AutomationEvent { time_ms, kind: kind.into(), text });
        let held =
            Vec::from_iter((0..self.history.len()).filter(|at| self.history[*at].kind == "held"));
        if held.len() > HELD_MAX {
            self.history.remove(held[0]);
        } else if self.history.len() > HISTORY_MAX {
            self.history.remove(0);
        }
    }

    fn owe(&mut self, is_on: bool, now_ms: u64) {
        if std::mem::replace(&mut self.is_owed, true) {
            self.note("note", "This replaces a switching that was not confirmed.".into(), now_ms);
        }
        let at_ms = now_ms.max(self.newest.map_or(0, |it| it.at_ms + 1));
        self.newest = Some(Switching { at_ms, is_on, round: 0 });
    }

    /// Records a try. Even a failed try may have reached the device.
    pub(super) fn tried(&mut self, tried: Switching, has_succeeded: bool, now_ms: u64) {
        let Some(newest) = &mut self.newest else { return };
        if newest.is_on != tried.is_on {
            (newest.round, self.is_owed) = (newest.round.wrapping_add(1), true);
        } else if *newest == tried && has_succeeded {
            self.is_owed = false;
            if self.failure.take().is_some() {
                self.note("note", "The action has succeeded now.".into(), now_ms);
            }
        }
    }

    pub(super) fn stop(&mut self, partners: &str, now_ms: u64) {
        (self.is_stopped, self.why) = (true, format!("it and {partners} set each other off"));
        self.note("failed", format!("Stopped, because {}.", self.why), now_ms);
    }

    /// Counts the action that is due. True if the echoes go on after the probe.
    fn is_loop(
        &mut self,
        acted_ms: &BTreeMap<String, u64>,
        was_put_off: bool,
        now_ms: u64,
    ) -> bool {
        if self.echoes != ECHOES_MAX || !was_put_off {
            let own_ms = self.newest.map_or(0, |it| it.at_ms);
            let is_echo = |ms: u64| own_ms < ms && ms <= own_ms + ECHO_MS && now_ms <= ms + ECHO_MS;
            let echoing = acted_ms.iter().filter(|(_, ms)| is_echo(**ms)).map(|it| it.0.clone());
            let steady = echoing.filter(|name| self.echoes == 0 || self.partners.contains(name));
            self.partners = steady.collect();
        }
        self.echoes = if self.partners.is_empty() { 0 } else { self.echoes + 1 };
        self.echoes > ECHOES_MAX + 1
    }
}

/// `range` is the value to stay above, and the value to stay below.
fn compare(series: &str, value: f64, range: [Option<f64>; 2], unit: &str) -> (bool, String) {
    let holds = range[0].is_none_or(|it| value > it) && range[1].is_none_or(|it| value < it);
    let not = if holds { "" } else { "not " };
    (holds, format!("{series} is {not}{}", limits(range[0], range[1], unit)))
}
