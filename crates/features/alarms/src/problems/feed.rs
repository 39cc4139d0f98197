//! Broadcasts the leader's collected problem reports to other features.

use super::record::Reports;
use crate::series::Observation;
use tokio::sync::watch;

/// The latest reports of the members.
#[derive(Default)]
pub(crate) struct ProblemFeed {
    reports: watch::Sender<Reports>,
}

impl ProblemFeed {
    pub(crate) fn subscribe(&self) -> ProblemSubscription {
        ProblemSubscription { reports: self.reports.subscribe() }
    }

    pub(super) fn has_subscribers(&self) -> bool {
        self.reports.receiver_count() > 0
    }

    pub(super) fn publish(&self, reports: Reports) {
        self.reports.send_replace(reports);
    }
}

/// A subscription to members' problem reports, valid for one term as leader.
pub struct ProblemSubscription {
    reports: watch::Receiver<Reports>,
}

impl ProblemSubscription {
    /// Whether there is a problem whose id starts with `id_prefix`. Unknown if no member reports one or can rule it out.
    pub fn observe(&self, id_prefix: &str) -> Observation {
        let latest = self.reports.borrow();
        // Reports from before the subscription may date from an earlier term.
        if !latest.has_changed() {
            return Observation::Unknown;
        }
        let mut problems = latest.values().flatten().flat_map(|report| &report.needs);
        if problems.any(|problem| problem.id.starts_with(id_prefix)) {
            Observation::PRESENT
        } else if latest.values().flatten().any(|report| report.covers(id_prefix)) {
            Observation::ABSENT
        } else {
            Observation::Unknown
        }
    }
}
