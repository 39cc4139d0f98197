//! A node's pending repair work. Overall health is computed from all members' backlogs.

use super::{Maintenance, census::Job, queue::Mark};
use althing_protocol::Result;
use althing_realm::{Freshness, blocking_with};
use serde::{Deserialize, Serialize};
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

/// Maximum capsules of each kind that a backlog lists by id.
const NAMED_MAX: usize = 1_000;
/// Timeout and poll interval for a report that waits for pending checks and decisions.
const CHECK_WAIT: Duration = Duration::from_secs(1);
const CHECK_POLL_INTERVAL: Duration = Duration::from_millis(25);

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct RepairBacklog {
    pub(super) leads: bool,
    pub(super) to_check: u64,
    pub(super) to_obtain: u64,
    pub(super) to_decide: u64,
    pub(super) moving: u64,
    pub(super) surplus: u64,
    pub(super) done_bytes: u64,
    pub(super) left_bytes: u64,
    pub(super) seconds_left: Option<u64>,
    pub(super) obstacle: Option<String>,
    /// Capsules that this node is repairing, excluding moves.
    pub(super) repairing: Sample,
    /// Capsules whose last repair attempt failed.
    pub(super) stuck: Sample,
    /// Capsules with a chunk that the responding members could not rebuild.
    pub(super) unreadable: Sample,
    /// Capsules with a chunk that no member has.
    pub(super) damaged: Sample,
    /// Capsules that this node cannot fetch, because its disk is full or missing.
    #[serde(default)]
    pub(super) blocked: Sample,
    /// The portion of `left_bytes` for capsules that are not `blocked`.
    #[serde(default)]
    pub(super) unblocked_bytes: u64,
    /// Number of `to_obtain` capsules that are fully stored and only await verification.
    #[serde(default)]
    pub(super) to_read_back: u64,
}

/// Some capsule ids, and the number of capsules omitted.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Sample {
    pub(super) ids: Vec<Uuid>,
    pub(super) more: u64,
}

impl Sample {
    pub(super) fn count(&self) -> u64 {
        self.ids.len() as u64 + self.more
    }
}

impl FromIterator<Uuid> for Sample {
    fn from_iter<T: IntoIterator<Item = Uuid>>(ids: T) -> Self {
        let mut ids = ids.into_iter().fuse();
        Self { ids: ids.by_ref().take(NAMED_MAX).collect(), more: ids.count() as u64 }
    }
}

impl Maintenance {
    /// The backlog once this node has indexed the capsules up to entry `index`.
    pub(crate) async fn repair_backlog(self: &Arc<Self>, index: u64) -> Result<RepairBacklog> {
        self.records.catch_up(Freshness::AtLeast(index)).await?;
        self.reviewer.queue_decisions().await?;
        let look = |this: &Self| {
            this.disk.notice_new_disk();
            Ok(())
        };
        blocking_with(self, look).await?;
        let mark = Mark::now();
        let until = Instant::now() + CHECK_WAIT;
        while self.has_due(mark) && Instant::now() < until {
            sleep(CHECK_POLL_INTERVAL).await;
        }
        // Count undecided capsules first, so that one decided in between is still counted as moving.
        let undecided = self.balancer.undecided().await?;
        let backlog = blocking_with(self, move |this| Ok(this.backlog_at(mark))).await?;
        Ok(RepairBacklog { to_decide: backlog.to_decide + undecided, ..backlog })
    }

    fn has_due(&self, mark: Mark) -> bool {
        let census = &self.records.index().census;
        census.to_check.before(mark).chain(census.to_decide.before(mark)).next().is_some()
    }

    fn backlog_at(&self, mark: Mark) -> RepairBacklog {
        let is_full = self.store.local_chunks.offered_bytes() == 0;
        let census = &self.records.index().census;
        let leads = self.records.realm.leads();
        let jobs = |test: fn(&Job) -> bool| -> Sample {
            census.to_obtain.iter().filter(|(_, job)| test(job)).map(|(id, _)| id).collect()
        };
        let left_bytes = census.to_obtain.iter().map(|(_, job)| job.left_bytes).sum();
        let is_stuck = census.to_obtain.iter().any(|(_, job)| job.is_stuck);
        let unblocked = census.to_obtain.iter().filter(|(_, job)| !(is_full && job.is_stuck));
        let progress = self.repair.progress.lock().clone();
        let seen = progress.done_bytes as f64 / progress.began.elapsed().as_secs_f64();
        let limit = self.pace.bytes_per_second.map(|limit| limit as f64);
        let rate = if progress.done_bytes > 0 { Some(seen) } else { limit }.filter(|_| !is_stuck);
        RepairBacklog {
            leads,
            to_check: census.to_check.before(mark).count() as u64,
            to_obtain: census.to_obtain.len(),
            to_decide: census.to_decide.before(mark).count() as u64,
            moving: census.moving.len(),
            surplus: self.surplus.count(),
            done_bytes: progress.done_bytes,
            left_bytes,
            seconds_left: rate.map(|rate| (left_bytes as f64 / rate).ceil() as u64),
            obstacle: progress.obstacle.filter(|_| is_stuck),
            repairing: jobs(|job| !job.is_move && !job.is_stuck),
            stuck: jobs(|job| !job.is_move && job.is_stuck),
            unreadable: jobs(|job| job.is_unreadable),
            damaged: census.damaged.keys().copied().collect(),
            blocked: if is_full { jobs(|job| job.is_stuck) } else { Sample::default() },
            unblocked_bytes: unblocked.map(|(_, job)| job.left_bytes).sum(),
            to_read_back: jobs(|job| job.has_all && !job.is_stuck).count(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sample_count_includes_omitted_capsules() {
        let sample: Sample = (0..NAMED_MAX as u128 + 5).map(Uuid::from_u128).collect();
        assert_eq!((sample.ids.len(), sample.more), (NAMED_MAX, 5));
    }
}
