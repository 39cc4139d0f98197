//! The stored state of an alarm on needs, and the changes that reports make to it. Knows no realm.

use crate::data::{Delivery, Fate, Notice, Rule};
use crate::evaluator::{Now, doubled_calm_ms};
use crate::store::Stored;
use althing_context::{NeedReport, ReportedNeed};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Alarms on needs in a realm.
pub(crate) const RECORDS_MAX: usize = 8;
/// A further need waits for room.
pub(super) const NEEDS_MAX: usize = 64;
/// All needs can come and end while a receiver is down.
pub(super) const EVENTS_MAX: usize = 2 * NEEDS_MAX;
/// Of so many newest events, the delivered ones stay too.
const HISTORY_MAX: usize = 20;
/// With this limit for each text of a need, a full record fits into one value.
const TEXT_BYTES_MAX: usize = 600;

/// The report of each member. None if the member gave none.
pub(crate) type Reports = BTreeMap<u64, Option<NeedReport>>;
/// Since when each need is gone, by the leader's own clock.
pub(super) type Absences = BTreeMap<String, u64>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Record {
    /// Its condition is empty.
    pub(crate) rule: Rule,
    /// A removed alarm stays only to send its last notices.
    pub(crate) removed: bool,
    pub(super) open: Vec<OpenNeed>,
    /// Oldest first.
    pub(crate) events: Vec<Event>,
    /// Counts the firings, for their ids.
    firings: u64,
    /// Events that made room before each receiver had them.
    pub(super) lost: u64,
}

/// A need that has not ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct OpenNeed {
    /// The words stay as the receivers got them.
    pub(super) need: ReportedNeed,
    pub(super) since_ms: u64,
    /// The members that have reported it. Another member may be unable to see it, and so cannot end it.
    seen_by: BTreeSet<u64>,
    /// None while the need has not lasted long enough.
    pub(super) firing: Option<String>,
    /// The receivers that got the beginning, and will get the end.
    told: Vec<String>,
}

/// The beginning or the end of a need.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Event {
    pub(crate) notice: Notice,
    pub(super) firing: String,
    pub(super) need: ReportedNeed,
    pub(super) since_ms: u64,
    pub(super) end: Option<End>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum End {
    Back,
    Removed,
}

impl Stored for Record {
    const NOUN: &str = "alarm";
    const FOLDER: &str = "/.althing/nodes/alarms/";

    fn is_set_as(&self, other: &Self) -> bool {
        (&self.rule, self.removed) == (&other.rule, other.removed)
    }

    fn is_finished(&self) -> bool {
        self.removed && self.owed().next().is_none()
    }
}

impl Record {
    /// Another rule keeps the needs that the receivers know.
    pub(crate) fn with_rule(old: Option<Self>, rule: Rule) -> Self {
        let Some(old) = old else {
            let (open, events) = (Vec::new(), Vec::new());
            return Self { rule, removed: false, open, events, firings: 0, lost: 0 };
        };
        Self { rule, removed: false, ..old }
    }

    pub(crate) fn remove(&mut self, at_ms: u64) {
        self.removed = true;
        for open in std::mem::take(&mut self.open) {
            self.tell(&open, &open.told, Some(End::Removed), at_ms);
        }
    }

    /// The deliveries that the alarm owes, oldest first.
    pub(crate) fn owed(&self) -> impl Iterator<Item = (&Event, &Delivery)> {
        self.events.iter().flat_map(|event| event.notice.owed().map(move |owed| (event, owed)))
    }

    pub(crate) fn tried(&mut self, id: &str, tried: &Delivery) {
        let events = self.events.iter_mut().filter(|event| event.notice.id == id);
        let mut deliveries = events.flat_map(|event| &mut event.notice.deliveries);
        if let Some(owed) = deliveries.find(|it| it.to == tried.to && it.fate == Fate::Owed) {
            owed.clone_from(tried);
        }
    }

    /// Begins and ends needs. While the same needs last, the record stays the same.
    pub(super) fn look(&mut self, reports: &Reports, absences: &mut Absences, now: Now) {
        if self.removed {
            return;
        }
        let (present, before) = (self.note(reports, now.log_ms), std::mem::take(absences));
        for mut open in std::mem::take(&mut self.open) {
            if let Some(need) = present.get(&open.need.id) {
                self.fire_if_due(&mut open, need, now.log_ms);
            } else if open.is_gone(reports) {
                let id = &open.need.id;
                let gone_ms = before.get(id).copied().unwrap_or(now.watched_ms);
                if open.firing.is_none() || now.watched_ms - gone_ms >= self.calm_ms(id, now) {
                    self.tell(&open, &open.told, Some(End::Back), now.log_ms);
                    continue;
                }
                absences.insert(id.clone(), gone_ms);
            }
            self.open.push(open);
        }
    }

    /// Opens the new needs. Gives all reported needs by their ids.
    fn note(&mut self, reports: &Reports, since_ms: u64) -> BTreeMap<String, ReportedNeed> {
        let mut present = BTreeMap::new();
        for (&member, report) in reports {
            for need in report.iter().flat_map(|report| &report.needs).map(shortened) {
                if let Some(open) = self.open.iter_mut().find(|open| open.need.id == need.id) {
                    open.seen_by.insert(member);
                } else if self.open.len() < NEEDS_MAX {
                    let (need, seen_by) = (need.clone(), [member].into());
                    let new = OpenNeed { need, since_ms, seen_by, firing: None, told: Vec::new() };
                    self.open.push(new);
                }
                present.entry(need.id.clone()).or_insert(need);
            }
        }
        present
    }

    fn fire_if_due(&mut self, open: &mut OpenNeed, need: &ReportedNeed, at_ms: u64) {
        let mut receivers = self.rule.receivers.clone();
        if open.firing.is_some() {
            // A need may last for months, so a receiver that the rule has gained hears of it too.
            receivers.retain(|to| !open.told.contains(to));
            if receivers.is_empty() {
                return;
            }
        } else if at_ms.saturating_sub(open.since_ms) >= self.rule.for_ms {
            self.firings += 1;
            open.firing = Some(format!("{}-{at_ms}-{}", self.rule.name, self.firings));
            open.need.clone_from(need);
        } else {
            return;
        }
        self.tell(open, &receivers, None, at_ms);
        // Former receivers make room, so that changes of the rule cannot grow the list.
        open.told.clone_from(&self.rule.receivers);
    }

    fn calm_ms(&self, id: &str, now: Now) -> u64 {
        let ends = self.events.iter().filter(|event| event.end.is_some() && event.need.id == id);
        doubled_calm_ms(ends.map(|event| &event.notice), &self.rule, now)
    }

    /// Adds an event, unless the need has only waited.
    fn tell(&mut self, open: &OpenNeed, receivers: &[String], end: Option<End>, at_ms: u64) {
        let OpenNeed { firing: Some(firing), need, since_ms, .. } = open.clone() else { return };
        let id = format!("{firing}-{}", if end.is_some() { "off" } else { "on" });
        let owed = |to: &String| Delivery { to: to.clone(), fate: Fate::Owed, reason: None };
        let notice = Notice { id, at_ms, deliveries: receivers.iter().map(owed).collect() };
        self.events.push(Event { notice, firing, need, since_ms, end });
        let older = ..self.events.len().saturating_sub(HISTORY_MAX);
        self.events.extract_if(older, |event| event.notice.owed().next().is_none()).for_each(drop);
        if self.events.len() > EVENTS_MAX {
            self.events.remove(0);
            self.lost += 1;
        }
    }
}

impl OpenNeed {
    /// For a need that no member lists: whether a member that saw it can tell, or all such members have left.
    fn is_gone(&self, reports: &Reports) -> bool {
        let mut reports = self.seen_by.iter().filter_map(|member| reports.get(member)).peekable();
        reports.peek().is_none() || reports.flatten().any(|report| report.covers(&self.need.id))
    }
}

fn shortened(need: &ReportedNeed) -> ReportedNeed {
    let short = |text: &String| {
        text[..text.floor_char_boundary(TEXT_BYTES_MAX)].replace(char::is_control, " ")
    };
    ReportedNeed {
        id: short(&need.id),
        title: short(&need.title),
        reason: short(&need.reason),
        remedy: short(&need.remedy),
        command: need.command.as_ref().map(short),
    }
}
