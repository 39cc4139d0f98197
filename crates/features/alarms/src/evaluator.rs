//! Compares the readings of one series with a rule, and decides which changes the actor hears of.
//!
//! Each message is a step of the actor's history, and may become a notice. So an evaluator holds back a value that
//! flutters, and a silence that a start of the realm explains. It forgets everything when another node leads. That
//! delays news a little, and never repeats news.

use crate::data::{Cause, Condition, Message, Notice, Rule, State, Trouble};
use althing_operations::text::on_one_line;
use althing_readings::{QualityShown, Reading};

const MINUTE_MS: u64 = 60_000;
/// After a power cut, machines boot and plugins load within this time.
const START_MS: u64 = 2 * MINUTE_MS;
/// A silence counts after two intervals, so one failed read or a step of the clock is none. This bounds the delay.
const DOUBT_MS_MAX: u64 = MINUTE_MS;
/// Trouble that returns within this time after a wait has ended must last before the actor hears of it.
const RELAPSE_MS: u64 = 10 * MINUTE_MS;
/// Each further firing within this time doubles the calm.
const RECENT_MS: u64 = 6 * 60 * MINUTE_MS;
/// The doubling ends here.
const CALM_DOUBLED_MS_MAX: u64 = 60 * MINUTE_MS;
/// A reason is a sentence.
pub(crate) const REASON_CHARS_MAX: usize = 160;

/// The time, by two clocks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Now {
    /// Since this node began to watch. Durations use this clock, which never jumps.
    pub(crate) watched_ms: u64,
    /// By the log's clock.
    pub(crate) log_ms: u64,
}

/// The verdict on one reading.
#[derive(Clone, Debug, PartialEq)]
enum Sight {
    Within(f64),
    Beyond(Cause, f64),
    /// There is no value, perhaps for a known reason.
    Blank(Option<String>),
    /// The value has a unit that the limits cannot be compared with.
    Foreign(String),
}

impl Sight {
    fn of(reading: Option<&Reading>, condition: &Condition) -> Self {
        let Some(reading) = reading else {
            return Self::Blank(Some("its reading was deleted".into()));
        };
        if reading.stale {
            return Self::Blank(None);
        }
        let Some(measured) = reading.value.filter(|_| reading.quality != QualityShown::Bad) else {
            return Self::Blank(reading.reason.clone());
        };
        let Condition { above, below, unit, .. } = condition;
        match reading.value_in(unit).filter(|value| value.is_finite()) {
            Some(value) if above.is_some_and(|limit| value > limit) => {
                Self::Beyond(Cause::Above, value)
            }
            Some(value) if below.is_some_and(|limit| value < limit) => {
                Self::Beyond(Cause::Below, value)
            }
            Some(value) => Self::Within(value),
            None if above.is_none() && below.is_none() => Self::Within(measured),
            None => Self::Foreign(format!(
                "its unit is \"{}\" now, and the limits are in \"{unit}\"; set the alarm again",
                on_one_line(&reading.unit, 16)
            )),
        }
    }
}

/// Whether `reading` has a value beyond a limit of `condition`.
pub(crate) fn is_beyond(reading: &Reading, condition: &Condition) -> bool {
    matches!(Sight::of(Some(reading), condition), Sight::Beyond(..))
}

/// A series, as an automation sees it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Seen {
    Value(f64),
    Silent,
    /// There is no value, but a start or one failed read may explain that.
    Unsure,
}

/// Watches for one alarm, or one series of an automation.
#[derive(Debug, Default)]
pub(crate) struct RuleEvaluator {
    /// The condition at the last look.
    condition: Option<Condition>,
    /// The time of the reading that lay there at the first look.
    found_us: Option<u64>,
    /// Whether a new value has come since. Until then, the start may explain a silence.
    has_heard: bool,
    /// Since when there is no value to compare.
    blank_ms: Option<u64>,
    /// The last cause (none: within the limits), and since when.
    seen: Option<(Option<Cause>, u64)>,
    /// Since when there is trouble of any cause.
    troubled_ms: Option<u64>,
    /// When the last wait ended without a firing.
    relieved_ms: Option<u64>,
}

impl RuleEvaluator {
    /// The message that the actor in `state` has to get now, if there is one.
    pub(crate) fn look(
        &mut self,
        state: &State,
        reading: Option<&Reading>,
        now: Now,
    ) -> Option<Message> {
        let rule = state.rule.as_ref().filter(|_| !state.removed)?;
        if self.condition.as_ref() != Some(&rule.condition) {
            *self = Self { condition: Some(rule.condition.clone()), ..Self::default() };
        }
        let (cause, value, reason) = match self.trusted(&rule.condition, reading, now)? {
            Sight::Within(value) => (None, Some(value), None),
            Sight::Beyond(cause, value) => (Some(cause), Some(value), None),
            Sight::Blank(reason) => (Some(Cause::Silent), None, reason),
            Sight::Foreign(reason) => (Some(Cause::Silent), None, Some(reason)),
        };
        let lasted_ms = self.lasted_ms(state, cause, now)?;
        let (after, at_ms) = (state.changes, now.log_ms);
        let Some(cause) = cause else {
            return Some(Message::Back { value: value?, after, at_ms });
        };
        let reason = reason.map(|reason| on_one_line(&reason, REASON_CHARS_MAX));
        let trouble = Trouble { cause, since_ms: at_ms.saturating_sub(lasted_ms), value, reason };
        Some(Message::Trouble { trouble, after, at_ms })
    }

    /// The value in `unit`. A value that cannot be converted counts as silence.
    pub(crate) fn see(&mut self, unit: &str, reading: Option<&Reading>, now: Now) -> Seen {
        let (series, unit, above) = (String::new(), unit.into(), Some(f64::INFINITY));
        let any_value = Condition { series, unit, above, below: None, silent: true };
        match self.trusted(&any_value, reading, now) {
            Some(Sight::Within(value)) => Seen::Value(value),
            Some(_) => Seen::Silent,
            None => Seen::Unsure,
        }
    }

    /// None while the lack of a value says nothing about the series.
    fn trusted(&mut self, rule: &Condition, reading: Option<&Reading>, now: Now) -> Option<Sight> {
        let sight = Sight::of(reading, rule);
        let (time_us, interval_ms) =
            reading.map_or((0, 0), |it| (it.time_us, it.interval_us / 1_000));
        let is_new = *self.found_us.get_or_insert(time_us) != time_us;
        self.has_heard |= is_new && !matches!(sight, Sight::Blank(_));
        let is_trouble = match sight {
            Sight::Within(_) | Sight::Beyond(..) => {
                self.blank_ms = None;
                return Some(sight);
            }
            Sight::Blank(_) => {
                let has_started = self.has_heard || now.watched_ms >= START_MS + interval_ms;
                rule.silent && has_started
            }
            // Otherwise the alarm would never come, and nobody would know.
            Sight::Foreign(_) => true,
        };
        let blank_ms = now.watched_ms - *self.blank_ms.get_or_insert(now.watched_ms);
        (is_trouble && blank_ms >= (2 * interval_ms).min(DOUBT_MS_MAX)).then_some(sight)
    }

    /// For how long `cause` has lasted. None if the actor knows it, or need not hear of it yet.
    fn lasted_ms(&mut self, state: &State, cause: Option<Cause>, now: Now) -> Option<u64> {
        let (rule, here_ms) = (state.rule.as_ref()?, now.watched_ms);
        let since_ms = self.seen.filter(|(seen, _)| *seen == cause).map_or(here_ms, |(_, ms)| ms);
        self.seen = Some((cause, since_ms));
        self.troubled_ms = cause.map(|_| self.troubled_ms.unwrap_or(here_ms));
        let trouble = state.on().map(|on| &on.trouble).or(state.waiting.as_ref());
        if trouble.map(|trouble| trouble.cause) == cause {
            return None;
        }
        let (since_ms, wanted_ms) = match (state.on(), &state.waiting, cause) {
            (Some(_), _, None) => (since_ms, calm_ms(state, rule, now)),
            (Some(_), _, Some(_)) => (since_ms, calm_ms(state, rule, now).max(rule.for_ms)),
            // The timer must not fire for trouble that is over.
            (None, Some(_), None) => {
                self.relieved_ms = Some(here_ms);
                (since_ms, 0)
            }
            (None, Some(_), Some(_)) => (since_ms, 0),
            (None, None, _) => (self.troubled_ms?, self.relapse_ms(rule, here_ms)),
        };
        Some(here_ms - since_ms).filter(|lasted_ms| *lasted_ms >= wanted_ms)
    }

    /// For how long new trouble is held back. The wait counts from its beginning, so the alarm comes no later.
    fn relapse_ms(&self, rule: &Rule, here_ms: u64) -> u64 {
        match self.relieved_ms {
            Some(relieved_ms) if here_ms - relieved_ms < RELAPSE_MS.max(rule.for_ms) => {
                (rule.for_ms / 2).max(MINUTE_MS).min(rule.for_ms)
            }
            _ => 0,
        }
    }
}

/// For how long the series must be back before the alarm ends.
fn calm_ms(state: &State, rule: &Rule, now: Now) -> u64 {
    let ended = state.firings.iter().filter_map(|firing| firing.off.as_ref());
    doubled_calm_ms(ended.map(|off| &off.notice), rule, now)
}

/// The calm of `rule`, doubled for each recent one of `ends`.
pub(crate) fn doubled_calm_ms<'a>(
    ends: impl Iterator<Item = &'a Notice>,
    rule: &Rule,
    now: Now,
) -> u64 {
    let recent = ends.filter(|end| now.log_ms.saturating_sub(end.at_ms) < RECENT_MS);
    let doubled_ms = recent.fold(rule.calm_ms, |calm_ms, _| calm_ms.saturating_mul(2));
    doubled_ms.min(CALM_DOUBLED_MS_MAX).max(rule.calm_ms)
}

#[cfg(test)]
mod tests;
