//! Waits for the later work that a step has caused, and advances the realm's clock.

use althing_machine::jobs::{JobTables, Listed};
use althing_protocol::{Error, Result, v1::JobState};
use althing_realm::{Due, Realm, blocking};
use althing_state::Order;
use std::time::Duration;
use tokio::time::{sleep, timeout};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Generous, because the first job may have to wait for compilation.
const SETTLING_MAX: Duration = Duration::from_mins(2);
const JOBS_READ_MAX: usize = 1_000;

/// The time of a scenario's realm.
pub(crate) struct Time<'a> {
    pub(crate) realm: &'a Realm,
    /// The job types that somebody runs there.
    pub(crate) jobs: &'a [String],
}

impl Time<'_> {
    /// Waits until nothing is due, and no job is open, except those that wait for their next attempt.
    pub(crate) async fn settle(&self) -> Result<()> {
        let settled = async {
            loop {
                // Each of the two can cause the other, so nothing may have happened between the looks.
                let index = self.realm.local_view().applied().index;
                let is_busy =
                    self.realm.next_due().await? == Due::Now || self.has_open_job().await?;
                if !is_busy && self.realm.local_view().applied().index == index {
                    return Ok(());
                }
                sleep(POLL_INTERVAL).await;
            }
        };
        let endless =
            |_| Error::conflict("its later work has not ended in two minutes; see the log");
        timeout(SETTLING_MAX, settled).await.map_err(endless)?
    }

    /// Lets `span` pass. All that falls due meanwhile runs at its own time.
    pub(crate) async fn advance(&self, span: Duration) -> Result<()> {
        let end_us = self.realm.log_now_us().saturating_add(span.as_micros() as u64);
        loop {
            self.settle().await?;
            match self.realm.next_due().await? {
                Due::Now => {}
                Due::At(us) if us < end_us => self.realm.skip_time_to(us).await?,
                Due::At(_) | Due::Never => return self.realm.skip_time_to(end_us).await,
            }
        }
    }

    async fn has_open_job(&self) -> Result<bool> {
        let (view, types) = (self.realm.local_view(), self.jobs.to_vec());
        blocking(move || {
            let mut specs = Vec::new();
            for state in [JobState::Queued, JobState::Running] {
                let page = JobTables::of(&view).page(
                    Listed::State(state),
                    Order::Ascending,
                    None,
                    JOBS_READ_MAX,
                );
                let page = page.map_err(|halt| Error::internal(halt.to_string()))?;
                specs.extend(page.jobs.into_iter().filter_map(|(_, job)| job.spec));
            }
            Ok(specs.iter().any(|spec| types.contains(&spec.job_type)))
        })
        .await
    }
}
