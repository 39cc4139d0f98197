//! Tests the events generated from problem reports.

use super::record::{Absences, EVENTS_MAX, PROBLEMS_MAX, ProblemAlarm};
use crate::{rule::Rule, series::Now, tests::rule};
use althing_context::{ProblemReport, ReportedProblem};

/// A simulated leader that polls once a minute, matching the clearing delay.
struct Leader {
    record: ProblemAlarm,
    absences: Absences,
    ms: u64,
}

impl Leader {
    fn new(for_ms: u64) -> Self {
        Self {
            record: ProblemAlarm::with_rule(None, rule(for_ms)),
            absences: Absences::new(),
            ms: 0,
        }
    }

    /// Runs one poll and returns the new events. Each member's string lists problem ids, `?ID` for unknown status, or
    /// `-` for no report.
    fn poll(&mut self, members: &[&str]) -> String {
        self.ms += 60_000;
        let ms = self.ms;
        let problem = |id: &str| {
            let text = format!("{ms} {}", "€".repeat(999));
            let title = text.clone();
            let reason = text.clone();
            let remedy = text.clone();
            ReportedProblem { id: id.into(), title, reason, remedy, command: Some(text) }
        };
        let report = |ids: &&str| {
            let words = ids.split_whitespace();
            (*ids != "-").then(|| ProblemReport {
                needs: words.clone().filter(|id| !id.starts_with('?')).map(problem).collect(),
                unknown: words.filter_map(|id| id.strip_prefix('?')).map(Into::into).collect(),
            })
        };
        let reports = (1..).zip(members.iter().map(report)).collect();
        self.record.evaluate(&reports, &mut self.absences, Now { watched_ms: ms, log_ms: ms });
        let new = self.record.events.iter().filter(|event| event.notice.at_ms == ms);
        new.map(|it| [if it.end.is_some() { "-" } else { "+" }, &it.problem.id].concat()).collect()
    }
}

#[test]
fn a_reworded_problem_causes_no_write() {
    let mut leader = Leader::new(0);
    assert_eq!(leader.poll(&["a b", "a"]), "+a+b");
    let before = leader.record.clone();
    leader.poll(&["b a", "a"]);
    assert_eq!(leader.record, before);
}

#[test]
fn a_problem_with_unknown_status_stays_open() {
    let mut leader = Leader::new(0);
    let events = ["ab", "", "?a*", "?ab", "-", "-", "?a", ""].map(|ids| leader.poll(&[ids]));
    assert_eq!(events, ["+ab", "", "", "", "", "", "", "-ab"]);
}

#[test]
fn only_reporters_can_resolve_a_problem_unless_they_have_left() {
    let mut leader = Leader::new(0);
    assert_eq!(leader.poll(&["shared", "shared own"]), "+shared+own");
    assert_eq!([(); 3].map(|()| leader.poll(&["", "-"])), ["", "-shared", ""]);
    assert_eq!([(); 2].map(|()| leader.poll(&[""])), ["", "-own"]);
}

#[test]
fn brief_problems_are_ignored_and_recurring_ones_clear_slower() {
    let mut leader = Leader::new(60_000);
    let events = ["a", "", "a", "a", "", "", "a", "a", "", "", ""].map(|ids| leader.poll(&[ids]));
    assert_eq!(events, ["", "", "", "+a", "", "-a", "", "+a", "", "", "-a"]);
}

#[test]
fn a_changed_rule_notifies_only_its_new_receiver() {
    let mut leader = Leader::new(0);
    leader.poll(&["a"]);
    let rule = Rule { receivers: vec!["mqtt".into(), "webhook:new".into()], ..rule(0) };
    leader.record = ProblemAlarm::with_rule(Some(leader.record), rule);
    assert_eq!([(); 2].map(|()| leader.poll(&["a"])), ["+a", ""]);
    leader.record.remove(0);
    let owed: Vec<_> = leader.record.pending().map(|owed| &owed.to).collect();
    assert_eq!(owed, ["mqtt", "webhook:new", "mqtt", "webhook:new"]);
}

#[test]
fn full_record_is_within_the_value_size_limit() {
    let mut leader = Leader::new(0);
    let all = (0..=PROBLEMS_MAX).map(|n| n.to_string()).collect::<Vec<_>>().join(" ");
    for ids in [&all, "", "", &all] {
        leader.poll(&[ids]);
    }
    let ProblemAlarm { open, events, lost, .. } = &leader.record;
    assert_eq!((open.len(), events.len(), *lost), (PROBLEMS_MAX, EVENTS_MAX, PROBLEMS_MAX as u64));
    assert!(
        althing_context::records::encode(&leader.record).unwrap().len()
            < althing_protocol::limits::VALUE_BYTES_MAX
    );
}
