//! Renews an attempt's lease. Renewals also carry progress and logs.
//!
//! The worker times a lease from just before its request, and the realm from the later log entry. The worker therefore
//! sees it expire first, unless the log's clock jumps ahead.

use super::Attempt;
use althing_operations::uptime;
use althing_protocol::{Error, Kind, Result, jobs, v1};
use std::time::Duration;
use tokio::time::sleep;

const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

impl Attempt {
    /// Renews the lease if a third of it has passed.
    pub(super) async fn refresh_lease(&self) -> Result<()> {
        let left = self.safe_until.borrow().saturating_sub(uptime::now());
        let is_due = left <= self.worker.settings.lease() * 2 / 3;
        if is_due { self.renew(jobs::renew(&self.held)).await } else { Ok(()) }
    }

    pub(super) fn check_lease(&self) -> Result<()> {
        if uptime::now() < *self.safe_until.borrow() {
            return Ok(());
        }
        Err(Error::unavailable(format!(
            "lease: the worker could not renew it within {} s, and ended the attempt; if this \
             repeats, raise worker.lease_seconds",
            self.worker.settings.lease_seconds
        )))
    }

    /// Keeps renewing the lease. Returns once the attempt has ended or the lease may have expired.
    pub(super) async fn hold_lease(&self) -> Error {
        let lapse = async {
            loop {
                let until = *self.safe_until.borrow();
                uptime::sleep_until(until).await;
                if let Err(error) = self.check_lease() {
                    return error;
                }
            }
        };
        tokio::select! {
            biased;
            () = self.over.cancelled() => {
                Error::conflict("attempt: has ended, because it was cancelled, passed its deadline or lost its lease")
            }
            error = self.keep_renewing() => error,
            error = lapse => error,
        }
    }

    async fn keep_renewing(&self) -> Error {
        loop {
            sleep(PROGRESS_INTERVAL.min(self.worker.settings.lease() / 6)).await;
            let progress = self.news.lock().take(self.held, uptime::now());
            if let Some(progress) = progress {
                // A realm with a full disk rejects progress, but accepts a plain renewal.
                let _ = self.renew(jobs::progress(&progress)).await;
            }
            match self.refresh_lease().await {
                Ok(()) => {}
                Err(error) if error.kind == Kind::Conflict => return error,
                Err(error) => {
                    tracing::debug!(job = self.held.id, %error, "could not renew the lease")
                }
            }
        }
    }

    async fn renew(&self, instruction: v1::Instruction) -> Result<()> {
        let sent = uptime::now();
        self.report(instruction, None).await?;
        self.safe_until.send_replace(sent + self.worker.settings.lease());
        Ok(())
    }
}
