//! Formats problem alarms for API responses and notices.

use super::record::{End, Event, ProblemAlarm};
use crate::shown::{AlarmDetails, AlarmNotice, AlarmShown, AlarmState, DeliveryShown};
use crate::words;
use althing_context::ReportedProblem;
use serde_json::{Value, json};

impl ProblemAlarm {
    pub(crate) fn shown(&self) -> AlarmShown {
        let (firing, waiting): (Vec<_>, Vec<_>) =
            self.open.iter().partition(|open| open.firing.is_some());
        let (state, problems) = if self.removed {
            (AlarmState::Removed, firing)
        } else if !firing.is_empty() {
            (AlarmState::On, firing)
        } else if !waiting.is_empty() {
            (AlarmState::Waiting, waiting)
        } else {
            (AlarmState::Quiet, Vec::new())
        };
        AlarmShown {
            state,
            trouble: problems.first().map(|first| match problems.len() - 1 {
                0 => first.problem.title.clone(),
                more => format!("{} (and {more} more)", first.problem.title),
            }),
            since_us: problems.first().map(|first| first.since_ms.saturating_mul(1_000)),
            failing: DeliveryShown::failing(self.pending()),
            ..AlarmShown::quiet(&self.rule)
        }
    }

    pub(crate) fn details(&self) -> AlarmDetails {
        let history =
            self.events.iter().rev().map(|event| AlarmNotice::of(&event.notice, event.text()));
        AlarmDetails { alarm: self.shown(), history: history.collect(), lost: self.lost }
    }
}

impl Event {
    fn text(&self) -> String {
        let ReportedProblem { title, reason, remedy, command, .. } = &self.problem;
        match (self.end, command) {
            (None, None) => format!("{title}. {reason} {remedy}"),
            (None, Some(command)) => format!("{title}. {reason} {remedy} `{command}`"),
            (Some(End::Back), _) => format!("Resolved: {title}."),
            (Some(End::Removed), _) => {
                format!("The alarm was removed, but this problem may continue: {title}.")
            }
        }
    }

    /// Builds the notice's JSON body. It depends only on the record, so it is identical on every leader.
    pub(crate) fn body(&self, alarm: &str) -> Value {
        json!({
            "id": self.notice.id, "alarm": alarm, "event": if self.end.is_some() { "off" } else { "on" },
            "text": self.text(), "time": words::time(self.notice.at_ms), "firing": self.firing,
            "cause": "need", "since": words::time(self.since_ms), "need": self.problem, "end": self.end,
        })
    }
}
