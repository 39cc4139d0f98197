//! An alarm on needs as people and receivers see it.

use super::record::{End, Event, Record};
use crate::shown::{AlarmDetails, AlarmNotice, AlarmShown, AlarmState};
use crate::words;
use althing_context::ReportedNeed;
use serde_json::{Value, json};

impl Record {
    pub(crate) fn shown(&self) -> AlarmShown {
        let (on, waiting): (Vec<_>, Vec<_>) = self.open.iter().partition(|it| it.firing.is_some());
        let (state, needs) = match (on.is_empty(), waiting.is_empty()) {
            _ if self.removed => (AlarmState::Removed, on),
            (false, _) => (AlarmState::On, on),
            (true, false) => (AlarmState::Waiting, waiting),
            (true, true) => (AlarmState::Quiet, waiting),
        };
        let failing = self.owed().filter(|(_, owed)| owed.reason.is_some());
        AlarmShown {
            state,
            trouble: needs.first().map(|first| match needs.len() - 1 {
                0 => first.need.title.clone(),
                more => format!("{} (and {more} more)", first.need.title),
            }),
            since_us: needs.first().map(|first| first.since_ms.saturating_mul(1_000)),
            failing: failing.map(|(_, owed)| owed.into()).collect(),
            ..AlarmShown::quiet(&self.rule)
        }
    }

    pub(crate) fn details(&self) -> AlarmDetails {
        let history = self.events.iter().rev().map(|it| AlarmNotice::of(&it.notice, it.text()));
        AlarmDetails { alarm: self.shown(), history: history.collect(), lost: self.lost }
    }
}

impl Event {
    fn text(&self) -> String {
        let ReportedNeed { title, reason, remedy, command, .. } = &self.need;
        match (self.end, command) {
            (None, None) => format!("{title}. {reason} {remedy}"),
            (None, Some(command)) => format!("{title}. {reason} {remedy} `{command}`"),
            (Some(End::Back), _) => format!("This is over: {title}."),
            (Some(End::Removed), _) => {
                format!("The alarm was removed, and this may go on: {title}.")
            }
        }
    }

    /// The notice for a receiver. It depends on the record alone, so each leader sends the same.
    pub(crate) fn body(&self, alarm: &str) -> Value {
        json!({
            "id": self.notice.id, "alarm": alarm, "event": if self.end.is_some() { "off" } else { "on" },
            "text": self.text(), "time": words::time(self.notice.at_ms), "firing": self.firing,
            "cause": "need", "since": words::time(self.since_ms), "need": self.need, "end": self.end,
        })
    }
}
