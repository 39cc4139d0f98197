//! Stored state and transitions of a series alarm, independent of the realm.
//!
//! ```text
//!           trouble             due
//!   quiet ──────────> waiting ───────> on      notice ID-on
//!     ^                  │ back         │
//!     └──────────────────┴──────────────┘ back: notice ID-off
//! ```
//!
//! The serialized names are version 1 of the stored format. Times are milliseconds since the Unix epoch, by the log's
//! clock.

use crate::notice::{self, Delivery, Fate, Notice};
use crate::rule::{Cause, Condition, Rule};
use althing_context::records::Record;
use serde::{Deserialize, Serialize};
use std::iter::once;

/// Each alarm is stored at this prefix followed by its name.
pub(crate) const PREFIX: &str = "/.althing/nodes/series-alarms/";
/// Maximum number of series alarms per realm, including removed ones with a pending notice.
pub(crate) const RECORDS_MAX: usize = 256;
/// The number of firings kept. The oldest is dropped first.
pub(crate) const FIRINGS_MAX: usize = 10;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SeriesAlarm {
    pub(crate) rule: Rule,
    /// Whether the alarm was removed and is only kept to deliver pending notices.
    pub(crate) removed: bool,
    /// Counts changes to the rule and to the status of the series.
    pub(crate) changes: u64,
    /// A violation that has not yet lasted long enough to fire the alarm.
    pub(crate) waiting: Option<Trouble>,
    /// Recent firings, oldest first. The alarm is on if the last one has not ended.
    pub(crate) firings: Vec<Firing>,
    /// The number of notices evicted by newer ones before they were delivered.
    pub(crate) lost: u64,
}

/// A violation: the series is outside its limits or has stopped reporting.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Trouble {
    pub(crate) cause: Cause,
    pub(crate) since_ms: u64,
    /// The out-of-range value.
    pub(crate) value: Option<f64>,
    /// Why the series stopped reporting, if known.
    pub(crate) reason: Option<String>,
}

/// One period during which the alarm was on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Firing {
    pub(crate) id: String,
    /// The condition at the time. The rule may have changed since.
    pub(crate) condition: Condition,
    pub(crate) trouble: Trouble,
    pub(crate) on: Notice,
    pub(crate) off: Option<Off>,
}

/// The end of a firing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Off {
    pub(crate) why: End,
    pub(crate) notice: Notice,
}

/// Why a firing ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum End {
    /// The series is within its limits again.
    Back { value: f64 },
    /// The cause changed, which started a new firing.
    Superseded,
    /// A person changed the condition.
    Changed { by: String },
    /// A person removed the alarm.
    Removed { by: String },
}

/// A change to an alarm.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Change {
    /// Sets or replaces the rule.
    Set { rule: Rule, at_ms: u64 },
    /// Removes the alarm. A second removal drops its pending notices.
    Remove { by: String, at_ms: u64 },
    /// The series is beyond its limits, or has stopped reporting. `after` must equal [`SeriesAlarm::changes`].
    Trouble { trouble: Trouble, after: u64, at_ms: u64 },
    /// The series is within its limits again.
    Back { value: f64, after: u64, at_ms: u64 },
    /// The wait that ends at `at_ms` is over.
    Due { at_ms: u64 },
    /// The leader has tried to deliver the notice `id` to a receiver.
    Tried { id: String, delivery: Delivery },
}

// Unlike a problem alarm, this record does not go on in memory while the disk is full. Readings cannot be stored
// then, so every series would seem silent.
impl Record for SeriesAlarm {
    const NOUN: &str = "alarm";
    const VERSION: u32 = 1;

    fn is_finished(&self) -> bool {
        self.removed && self.pending().next().is_none()
    }
}

impl SeriesAlarm {
    pub(crate) fn new(rule: Rule) -> Self {
        Self { rule, removed: false, changes: 1, waiting: None, firings: Vec::new(), lost: 0 }
    }

    /// The alarm after `change`. None if it does not exist then.
    pub(crate) fn after(old: Option<Self>, change: Change) -> Option<Self> {
        match (old, change) {
            (None, Change::Set { rule, .. }) => Some(Self::new(rule)),
            (None, _) => None,
            (Some(alarm), Change::Remove { .. }) if alarm.removed => None,
            (Some(mut alarm), change) => {
                alarm.apply(change);
                Some(alarm)
            }
        }
    }

    pub(crate) fn apply(&mut self, change: Change) {
        match change {
            Change::Set { rule, at_ms } => {
                if !self.rule.condition.means(&rule.condition) {
                    self.end(End::Changed { by: rule.by.clone() }, at_ms);
                }
                self.rule = rule;
                self.removed = false;
                self.changes += 1;
            }
            Change::Remove { by, at_ms } => {
                self.end(End::Removed { by }, at_ms);
                self.removed = true;
            }
            // Such news comes from a deposed leader, or is about the previous rule.
            Change::Trouble { after, .. } | Change::Back { after, .. }
                if self.removed || after != self.changes => {}
            Change::Trouble { trouble, at_ms, .. } => {
                self.changes += 1;
                self.take_trouble(trouble, at_ms);
            }
            Change::Back { value, at_ms, .. } => {
                self.changes += 1;
                self.end(End::Back { value }, at_ms);
            }
            Change::Due { at_ms } => self.fire_if_due(at_ms),
            Change::Tried { id, delivery } => {
                let notices = self.firings.iter_mut().flat_map(Firing::notices_mut);
                notice::record_attempt(notices, &id, &delivery);
            }
        }
    }

    /// Returns the active firing, if any.
    pub(crate) fn on(&self) -> Option<&Firing> {
        self.firings.last().filter(|firing| firing.off.is_none())
    }

    /// Returns when the wait ended, if the alarm is waiting and must fire by `now_ms`.
    pub(crate) fn due_by(&self, now_ms: u64) -> Option<u64> {
        let due_ms = self.waiting.as_ref()?.since_ms.saturating_add(self.rule.for_ms);
        (due_ms <= now_ms).then_some(due_ms)
    }

    /// All notices with their firings, oldest first.
    pub(crate) fn notices(&self) -> impl Iterator<Item = (&Firing, &Notice)> {
        self.firings.iter().flat_map(|firing| firing.notices().map(move |notice| (firing, notice)))
    }

    /// The pending deliveries, oldest first.
    pub(crate) fn pending(&self) -> impl Iterator<Item = &Delivery> {
        self.notices().flat_map(|(_, notice)| notice.owed())
    }

    fn take_trouble(&mut self, mut trouble: Trouble, at_ms: u64) {
        if let Some(on) = self.on() {
            if on.trouble.cause != trouble.cause {
                self.end(End::Superseded, at_ms);
                self.fire(trouble, at_ms);
            }
            return;
        }
        // Keep the original start time, so that an intermittent sensor cannot keep restarting the delay.
        if let Some(waiting) = &self.waiting {
            trouble.since_ms = waiting.since_ms;
        }
        self.waiting = Some(trouble);
        self.fire_if_due(at_ms);
    }

    fn fire_if_due(&mut self, at_ms: u64) {
        if self.due_by(at_ms).is_some()
            && let Some(trouble) = self.waiting.take()
        {
            self.fire(trouble, at_ms);
        }
    }

    fn fire(&mut self, trouble: Trouble, at_ms: u64) {
        // The timestamp distinguishes this alarm from a removed one with the same name.
        let id = format!("{}-{at_ms}-{}", self.rule.name, self.changes);
        let on = Notice::new(format!("{id}-on"), at_ms, &self.rule.receivers);
        let condition = self.rule.condition.clone();
        self.firings.push(Firing { id, condition, trouble, on, off: None });
        if self.firings.len() > FIRINGS_MAX {
            let oldest = self.firings.remove(0);
            self.lost += oldest.notices().filter(|notice| notice.is_pending()).count() as u64;
        }
    }

    /// Clears the pending violation or ends the active firing, if any.
    fn end(&mut self, why: End, at_ms: u64) {
        self.waiting = None;
        let Some(firing) = self.firings.last_mut().filter(|firing| firing.off.is_none()) else {
            return;
        };
        // The end notice goes to the receivers of the start notice, even if the rule has changed.
        let told = firing.on.deliveries.iter().filter(|delivery| delivery.fate != Fate::Dropped);
        let receivers = told.map(|delivery| &delivery.to);
        let notice = Notice::new(format!("{}-off", firing.id), at_ms, receivers);
        firing.off = Some(Off { why, notice });
    }
}

impl Firing {
    /// The start notice, then the end notice.
    fn notices(&self) -> impl Iterator<Item = &Notice> {
        once(&self.on).chain(self.off.as_ref().map(|off| &off.notice))
    }

    fn notices_mut(&mut self) -> impl Iterator<Item = &mut Notice> {
        once(&mut self.on).chain(self.off.as_mut().map(|off| &mut off.notice))
    }
}

#[cfg(test)]
mod tests;
