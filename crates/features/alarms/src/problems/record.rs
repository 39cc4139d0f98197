//! Stored state and transitions of a problem alarm, independent of the realm.
//!
//! The serialized names are version 1 of the stored format.

use crate::evaluator::doubled_calm_ms;
use crate::notice::{self, Delivery, Notice};
use crate::rule::Rule;
use crate::series::Now;
use althing_context::records::Record;
use althing_context::{ProblemReport, ReportedProblem};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Each alarm is stored at this prefix followed by its name.
pub(crate) const PREFIX: &str = "/.althing/nodes/alarms/";
/// Maximum number of problem alarms per realm.
pub(crate) const RECORDS_MAX: usize = 8;
/// Maximum open problems per alarm. Further problems wait for a free slot.
pub(super) const PROBLEMS_MAX: usize = 64;
/// Event queue capacity: a start and an end for every problem while a receiver is down.
pub(super) const EVENTS_MAX: usize = 2 * PROBLEMS_MAX;
/// This many of the newest events are kept even after they are delivered.
const HISTORY_MAX: usize = 20;
/// Limit on each problem text, so that a full record stays within the value size limit.
const TEXT_BYTES_MAX: usize = 600;

/// The report of each member. None if the member did not answer.
pub(crate) type Reports = BTreeMap<u64, Option<ProblemReport>>;
/// When each problem stopped being reported, on the leader's local clock.
pub(super) type Absences = BTreeMap<String, u64>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ProblemAlarm {
    /// The alarm's rule, with an empty series condition.
    pub(crate) rule: Rule,
    /// Whether the alarm was removed and is only kept to deliver pending notices.
    pub(crate) removed: bool,
    pub(super) open: Vec<OpenProblem>,
    /// Oldest first.
    pub(crate) events: Vec<Event>,
    /// Counter used to generate firing ids.
    firings: u64,
    /// Number of events evicted before they were fully delivered.
    pub(super) lost: u64,
}

/// An unresolved problem.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct OpenProblem {
    /// The problem as originally worded in the notice.
    #[serde(rename = "need")]
    pub(super) problem: ReportedProblem,
    pub(super) since_ms: u64,
    /// Members that reported the problem. Only they can resolve it, since others may be unable to detect it.
    seen_by: BTreeSet<u64>,
    /// The firing id, or `None` until the firing delay has elapsed.
    pub(super) firing: Option<String>,
    /// The receivers that were notified of the start, and will be notified of the end.
    #[serde(rename = "told")]
    notified: Vec<String>,
}

/// The start or the end of a problem.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Event {
    pub(crate) notice: Notice,
    pub(super) firing: String,
    #[serde(rename = "need")]
    pub(super) problem: ReportedProblem,
    pub(super) since_ms: u64,
    /// How the problem ended, or `None` for a start event.
    pub(super) end: Option<End>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum End {
    Back,
    Removed,
}

impl Record for ProblemAlarm {
    const NOUN: &str = "alarm";
    const VERSION: u32 = 1;

    fn has_same_settings(&self, other: &Self) -> bool {
        self.rule == other.rule && self.removed == other.removed
    }

    fn is_finished(&self) -> bool {
        self.removed && self.pending().next().is_none()
    }
}

impl ProblemAlarm {
    /// Creates an alarm or replaces its rule, preserving open problems.
    pub(crate) fn with_rule(old: Option<Self>, rule: Rule) -> Self {
        match old {
            Some(old) => Self { rule, removed: false, ..old },
            None => Self {
                rule,
                removed: false,
                open: Vec::new(),
                events: Vec::new(),
                firings: 0,
                lost: 0,
            },
        }
    }

    pub(crate) fn remove(&mut self, at_ms: u64) {
        self.removed = true;
        for open in std::mem::take(&mut self.open) {
            self.add_event(&open, &open.notified, Some(End::Removed), at_ms);
        }
    }

    /// The pending deliveries, oldest first.
    pub(crate) fn pending(&self) -> impl Iterator<Item = &Delivery> {
        self.events.iter().flat_map(|event| event.notice.owed())
    }

    /// Records the result of sending the notice `id` to one receiver.
    pub(crate) fn record_attempt(&mut self, id: &str, result: &Delivery) {
        notice::record_attempt(self.events.iter_mut().map(|event| &mut event.notice), id, result);
    }

    /// Opens and resolves problems from `reports`. Leaves the record unchanged if the set of problems is the same.
    pub(super) fn evaluate(&mut self, reports: &Reports, absences: &mut Absences, now: Now) {
        if self.removed {
            return;
        }
        let reported = self.open_new_problems(reports, now.log_ms);
        let earlier_absences = std::mem::take(absences);
        for mut open in std::mem::take(&mut self.open) {
            if let Some(problem) = reported.get(&open.problem.id) {
                self.fire_if_due(&mut open, problem, now.log_ms);
            } else if open.is_gone(reports) {
                let id = &open.problem.id;
                let gone_since_ms = earlier_absences.get(id).copied().unwrap_or(now.watched_ms);
                let is_calm = now.watched_ms - gone_since_ms >= self.calm_ms(id, now);
                if open.firing.is_none() || is_calm {
                    self.add_event(&open, &open.notified, Some(End::Back), now.log_ms);
                    continue;
                }
                absences.insert(id.clone(), gone_since_ms);
            }
            self.open.push(open);
        }
    }

    /// Opens newly reported problems. Returns all reported problems by id.
    fn open_new_problems(
        &mut self,
        reports: &Reports,
        now_ms: u64,
    ) -> BTreeMap<String, ReportedProblem> {
        let mut reported = BTreeMap::new();
        for (&member, report) in reports {
            let Some(report) = report else { continue };
            for problem in report.needs.iter().map(shortened) {
                if let Some(open) = self.open.iter_mut().find(|open| open.problem.id == problem.id)
                {
                    open.seen_by.insert(member);
                } else if self.open.len() < PROBLEMS_MAX {
                    self.open.push(OpenProblem {
                        problem: problem.clone(),
                        since_ms: now_ms,
                        seen_by: [member].into(),
                        firing: None,
                        notified: Vec::new(),
                    });
                }
                reported.entry(problem.id.clone()).or_insert(problem);
            }
        }
        reported
    }

    fn fire_if_due(&mut self, open: &mut OpenProblem, problem: &ReportedProblem, at_ms: u64) {
        let mut receivers = self.rule.receivers.clone();
        if open.firing.is_some() {
            // A problem may last for months, so a receiver that was added to the rule is notified too.
            receivers.retain(|to| !open.notified.contains(to));
            if receivers.is_empty() {
                return;
            }
        } else if at_ms.saturating_sub(open.since_ms) >= self.rule.for_ms {
            self.firings += 1;
            open.firing = Some(format!("{}-{at_ms}-{}", self.rule.name, self.firings));
            open.problem.clone_from(problem);
        } else {
            return;
        }
        self.add_event(open, &receivers, None, at_ms);
        // This drops former receivers, so that changes to the rule cannot grow the list.
        open.notified.clone_from(&self.rule.receivers);
    }

    fn calm_ms(&self, id: &str, now: Now) -> u64 {
        let ends = self.events.iter().filter(|event| event.end.is_some() && event.problem.id == id);
        doubled_calm_ms(ends.map(|event| &event.notice), &self.rule, now)
    }

    /// Queues a start or end notice, unless the problem never fired.
    fn add_event(
        &mut self,
        open: &OpenProblem,
        receivers: &[String],
        end: Option<End>,
        at_ms: u64,
    ) {
        let OpenProblem { firing: Some(firing), problem, since_ms, .. } = open.clone() else {
            return;
        };
        let id = format!("{firing}-{}", if end.is_some() { "off" } else { "on" });
        let notice = Notice::new(id, at_ms, receivers);
        self.events.push(Event { notice, firing, problem, since_ms, end });
        self.drop_old_events();
    }

    fn drop_old_events(&mut self) {
        let older = ..self.events.len().saturating_sub(HISTORY_MAX);
        let is_delivered = |event: &mut Event| !event.notice.is_pending();
        self.events.extract_if(older, is_delivered).for_each(drop);
        if self.events.len() > EVENTS_MAX {
            self.events.remove(0);
            self.lost += 1;
        }
    }
}

impl OpenProblem {
    /// Whether an unreported problem is resolved: one of its reporters rules it out, or all have left the realm.
    fn is_gone(&self, reports: &Reports) -> bool {
        let witnesses: Vec<_> =
            self.seen_by.iter().filter_map(|member| reports.get(member)).collect();
        witnesses.is_empty()
            || witnesses.into_iter().flatten().any(|report| report.covers(&self.problem.id))
    }
}

fn shortened(problem: &ReportedProblem) -> ReportedProblem {
    let short = |text: &String| {
        text[..text.floor_char_boundary(TEXT_BYTES_MAX)].replace(char::is_control, " ")
    };
    ReportedProblem {
        id: short(&problem.id),
        title: short(&problem.title),
        reason: short(&problem.reason),
        remedy: short(&problem.remedy),
        command: problem.command.as_ref().map(short),
    }
}
