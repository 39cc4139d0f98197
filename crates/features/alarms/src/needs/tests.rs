//! Reports, and the events that they cause.
#![allow(clippy::unwrap_used)]

use super::record::{Absences, EVENTS_MAX, NEEDS_MAX, Record};
use crate::{data::Rule, evaluator::Now, tests::rule};
use althing_context::{NeedReport, ReportedNeed};

/// Looks once a minute, which is the calm.
struct Leader {
    record: Record,
    absences: Absences,
    ms: u64,
}

impl Leader {
    fn new(for_ms: u64) -> Self {
        Self { record: Record::with_rule(None, rule(for_ms)), absences: Absences::new(), ms: 0 }
    }

    /// Each member lists ids, `?ID` for unknown ones, or `-` for no report. Gives the new events.
    fn look(&mut self, members: &[&str]) -> String {
        self.ms += 60_000;
        let ms = self.ms;
        let need = |id: &str| {
            let text = format!("{ms} {}", "€".repeat(999));
            let (title, reason, remedy) = (text.clone(), text.clone(), text.clone());
            ReportedNeed { id: id.into(), title, reason, remedy, command: Some(text) }
        };
        let report = |ids: &&str| {
            let words = ids.split_whitespace();
            (*ids != "-").then(|| NeedReport {
                needs: words.clone().filter(|id| !id.starts_with('?')).map(need).collect(),
                unknown: words.filter_map(|id| id.strip_prefix('?')).map(Into::into).collect(),
            })
        };
        let reports = (1..).zip(members.iter().map(report)).collect();
        self.record.look(&reports, &mut self.absences, Now { watched_ms: ms, log_ms: ms });
        let new = self.record.events.iter().filter(|event| event.notice.at_ms == ms);
        new.map(|it| [if it.end.is_some() { "-" } else { "+" }, &it.need.id].concat()).collect()
    }
}

#[test]
fn other_words_are_the_same_need_and_write_nothing() {
    let mut leader = Leader::new(0);
    assert_eq!(leader.look(&["a b", "a"]), "+a+b");
    let before = leader.record.clone();
    leader.look(&["b a", "a"]);
    assert_eq!(leader.record, before);
}

#[test]
fn an_unknown_need_has_not_ended() {
    let mut leader = Leader::new(0);
    let events = ["ab", "", "?a*", "?ab", "-", "-", "?a", ""].map(|ids| leader.look(&[ids]));
    assert_eq!(events, ["+ab", "", "", "", "", "", "", "-ab"]);
}

#[test]
fn only_a_member_that_saw_a_need_ends_it_unless_that_member_has_left() {
    let mut leader = Leader::new(0);
    assert_eq!(leader.look(&["shared", "shared own"]), "+shared+own");
    assert_eq!([(); 3].map(|()| leader.look(&["", "-"])), ["", "-shared", ""]);
    assert_eq!([(); 2].map(|()| leader.look(&[""])), ["", "-own"]);
}

#[test]
fn a_short_need_is_not_sent_and_a_returning_need_doubles_the_calm() {
    let mut leader = Leader::new(60_000);
    let events = ["a", "", "a", "a", "", "", "a", "a", "", "", ""].map(|ids| leader.look(&[ids]));
    assert_eq!(events, ["", "", "", "+a", "", "-a", "", "+a", "", "", "-a"]);
}

#[test]
fn another_rule_tells_only_its_new_receiver() {
    let mut leader = Leader::new(0);
    leader.look(&["a"]);
    let rule = Rule { receivers: vec!["mqtt".into(), "webhook:new".into()], ..rule(0) };
    leader.record = Record::with_rule(Some(leader.record), rule);
    assert_eq!([(); 2].map(|()| leader.look(&["a"])), ["+a", ""]);
    leader.record.remove(0);
    let owed: Vec<_> = leader.record.owed().map(|(_, owed)| &owed.to).collect();
    assert_eq!(owed, ["mqtt", "webhook:new", "mqtt", "webhook:new"]);
}

#[test]
fn a_full_record_fits_into_a_value() {
    let mut leader = Leader::new(0);
    let all = (0..=NEEDS_MAX).map(|n| n.to_string()).collect::<Vec<_>>().join(" ");
    for ids in [&all, "", "", &all] {
        leader.look(&[ids]);
    }
    let Record { open, events, lost, .. } = &leader.record;
    assert_eq!((open.len(), events.len(), *lost), (NEEDS_MAX, EVENTS_MAX, NEEDS_MAX as u64));
    assert!(
        serde_json::to_vec(&leader.record).unwrap().len()
            < althing_protocol::limits::VALUE_BYTES_MAX
    );
}
