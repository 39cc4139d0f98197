//! Compares the readings of one series with a rule, and decides which changes are recorded.
//!
//! Each change adds to the log and may trigger a notice, so the evaluator suppresses flapping and gaps caused by a realm
//! restart. Its state is lost on a leader change, which may delay a change but never duplicates one.

use crate::notice::Notice;
use crate::rule::{Cause, Condition, Rule};
use crate::series::record::{Change, SeriesAlarm, Trouble};
use crate::series::{Assessment, Now, SeriesObserver};
use althing_operations::text::on_one_line;
use althing_readings::Reading;

const MINUTE_MS: u64 = 60_000;
/// A violation that recurs within this time of a cancelled wait is debounced before it is recorded.
const RELAPSE_MS: u64 = 10 * MINUTE_MS;
/// Each repeat firing within this window doubles the delay before the alarm clears.
const RECENT_MS: u64 = 6 * 60 * MINUTE_MS;
/// Upper limit for the doubled clearing delay.
const CALM_DOUBLED_MS_MAX: u64 = 60 * MINUTE_MS;
/// Maximum length of a reason: about one sentence.
pub(crate) const REASON_CHARS_MAX: usize = 160;

/// Evaluates one alarm's series. Timestamps use the [`Now::watched_ms`] clock.
#[derive(Debug, Default)]
pub(crate) struct RuleEvaluator {
    /// The condition at the last poll.
    condition: Option<Condition>,
    observer: SeriesObserver,
    streak: Option<Streak>,
    /// When the current violation began, regardless of cause.
    trouble_since_ms: Option<u64>,
    /// When a pending alarm was last cancelled before it fired.
    wait_cancelled_ms: Option<u64>,
}

/// An unbroken run of readings with the same result.
#[derive(Clone, Copy, Debug)]
struct Streak {
    /// None while the series is within its limits.
    cause: Option<Cause>,
    since_ms: u64,
}

impl RuleEvaluator {
    /// The change to make to `alarm` now, if there is one.
    pub(crate) fn evaluate(
        &mut self,
        alarm: &SeriesAlarm,
        reading: Option<&Reading>,
        now: Now,
    ) -> Option<Change> {
        if alarm.removed {
            return None;
        }
        // The firing has the time at which the wait ended, even if no node was running then.
        if let Some(at_ms) = alarm.due_by(now.log_ms) {
            return Some(Change::Due { at_ms });
        }
        let rule = &alarm.rule;
        if self.condition.as_ref() != Some(&rule.condition) {
            *self = Self { condition: Some(rule.condition.clone()), ..Self::default() };
        }
        let after = alarm.changes;
        let at_ms = now.log_ms;
        let (cause, value, reason) = match self.observer.assess(&rule.condition, reading, now)? {
            Assessment::Within(value) => {
                self.reportable_ms(alarm, None, now)?;
                return Some(Change::Back { value, after, at_ms });
            }
            Assessment::Beyond(cause, value) => (cause, Some(value), None),
            Assessment::Missing(reason) => (Cause::Silent, None, reason),
            Assessment::WrongUnit(reason) => (Cause::Silent, None, Some(reason)),
        };
        let lasted_ms = self.reportable_ms(alarm, Some(cause), now)?;
        let reason = reason.map(|reason| on_one_line(&reason, REASON_CHARS_MAX));
        let trouble = Trouble { cause, since_ms: at_ms.saturating_sub(lasted_ms), value, reason };
        Some(Change::Trouble { trouble, after, at_ms })
    }

    /// Returns how long `cause` has lasted, or `None` if it was already reported or is too recent to report.
    fn reportable_ms(
        &mut self,
        alarm: &SeriesAlarm,
        cause: Option<Cause>,
        now: Now,
    ) -> Option<u64> {
        let rule = &alarm.rule;
        let now_ms = now.watched_ms;
        let mut since_ms = match self.streak {
            Some(streak) if streak.cause == cause => streak.since_ms,
            _ => now_ms,
        };
        self.streak = Some(Streak { cause, since_ms });
        if cause.is_some() {
            self.trouble_since_ms.get_or_insert(now_ms);
        } else {
            self.trouble_since_ms = None;
        }

        let known = alarm.on().map(|firing| &firing.trouble).or(alarm.waiting.as_ref());
        if known.map(|trouble| trouble.cause) == cause {
            return None;
        }
        let required_ms = if alarm.on().is_some() {
            let calm_ms = calm_ms(alarm, now);
            if cause.is_some() { calm_ms.max(rule.for_ms) } else { calm_ms }
        } else if alarm.waiting.is_some() {
            // Record every change immediately, so the alarm cannot fire after the violation has cleared.
            if cause.is_none() {
                self.wait_cancelled_ms = Some(now_ms);
            }
            0
        } else {
            since_ms = self.trouble_since_ms?;
            self.relapse_delay_ms(rule, now_ms)
        };
        let lasted_ms = now_ms - since_ms;
        (lasted_ms >= required_ms).then_some(lasted_ms)
    }

    /// Returns the debounce delay for a new violation. The wait counts from the violation's start, so this does not
    /// delay firing.
    fn relapse_delay_ms(&self, rule: &Rule, now_ms: u64) -> u64 {
        match self.wait_cancelled_ms {
            Some(cancelled_ms) if now_ms - cancelled_ms < RELAPSE_MS.max(rule.for_ms) => {
                (rule.for_ms / 2).max(MINUTE_MS).min(rule.for_ms)
            }
            _ => 0,
        }
    }
}

/// How long the series must be back to normal before the alarm ends.
fn calm_ms(alarm: &SeriesAlarm, now: Now) -> u64 {
    let ended = alarm.firings.iter().filter_map(|firing| firing.off.as_ref());
    doubled_calm_ms(ended.map(|off| &off.notice), &alarm.rule, now)
}

/// Returns the rule's clearing delay, doubled for each recent notice in `ends`.
pub(crate) fn doubled_calm_ms<'a>(
    ends: impl Iterator<Item = &'a Notice>,
    rule: &Rule,
    now: Now,
) -> u64 {
    let mut calm_ms = rule.calm_ms;
    for end in ends {
        if now.log_ms.saturating_sub(end.at_ms) < RECENT_MS {
            calm_ms = calm_ms.saturating_mul(2);
        }
    }
    calm_ms.min(CALM_DOUBLED_MS_MAX).max(rule.calm_ms)
}

#[cfg(test)]
mod tests;
