//! Formats series alarms for API responses.

use super::record::SeriesAlarm;
use crate::shown::{AlarmDetails, AlarmNotice, AlarmShown, AlarmState, DeliveryShown};
use crate::words;

impl SeriesAlarm {
    pub(crate) fn shown(&self) -> AlarmShown {
        let (state, trouble) = match (self.on(), &self.waiting) {
            _ if self.removed => (AlarmState::Removed, None),
            (Some(on), _) => (AlarmState::On, Some(&on.trouble)),
            (None, Some(trouble)) => (AlarmState::Waiting, Some(trouble)),
            (None, None) => (AlarmState::Quiet, None),
        };
        AlarmShown {
            state,
            trouble: trouble.map(|trouble| words::cause(&self.rule.condition, trouble.cause)),
            since_us: trouble.map(|trouble| trouble.since_ms.saturating_mul(1_000)),
            failing: DeliveryShown::failing(self.pending()),
            ..AlarmShown::quiet(&self.rule)
        }
    }

    /// Checks `may_read` for each firing, since an earlier rule may have watched a different series.
    pub(crate) fn details(&self, may_read: impl Fn(&str) -> bool) -> AlarmDetails {
        let mut history = Vec::new();
        for (firing, notice) in self.notices() {
            if may_read(&firing.condition.series) {
                history.push(AlarmNotice::of(notice, words::text(&self.rule.name, firing, notice)));
            }
        }
        history.reverse();
        AlarmDetails { alarm: self.shown(), history, lost: self.lost }
    }
}
