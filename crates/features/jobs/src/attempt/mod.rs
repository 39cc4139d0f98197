//! Runs one job attempt, from the claim until the realm accepts or rejects its result.
//!
//! `invalid` and `not-found` errors are permanent. Other errors cause a retry.

mod lease;
mod news;
mod transfer;

pub(crate) use news::Tail;

use crate::{Worker, blocking, failures::Failed, polls, signer::Verdict, workspace};
use althing_operations::task::confined;
use althing_protocol::{Error, Result, jobs, v1};
use althing_tasks::Failure;
use futures::{FutureExt as _, TryFutureExt as _, future::ready};
use news::News;
use parking_lot::Mutex;
use std::{collections::BTreeMap, fs::File, path::PathBuf, sync::Arc, time::Duration};
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use transfer::Ticket;
use v1::job_fail::Cause;

/// How long to wait for cancelled work, so a hung system call cannot hold a slot forever.
const HALT_WAIT: Duration = Duration::from_secs(4);
const DISK_CHECK_EVERY: Duration = Duration::from_millis(250);

/// An instruction for the next envelope.
pub(crate) struct Report {
    pub(crate) instruction: v1::Instruction,
    /// The attempt that this report finishes, freeing its slot.
    pub(crate) ends: Option<v1::JobHeld>,
    pub(crate) verdict: oneshot::Sender<Verdict>,
}

/// A command's or task's output before upload. The maps are keyed by realm path.
pub(crate) struct Product {
    pub(crate) value: String,
    pub(crate) keys: BTreeMap<String, Vec<u8>>,
    pub(crate) files: BTreeMap<String, File>,
}

pub(crate) struct Attempt {
    pub(crate) worker: Arc<Worker>,
    pub(crate) job: v1::Job,
    pub(crate) spec: v1::JobSpec,
    pub(crate) held: v1::JobHeld,
    /// The attempt's private directory, created on demand.
    pub(crate) dir: PathBuf,
    pub(crate) news: Mutex<News>,
    /// The uptime after which the lease may have expired.
    pub(crate) safe_until: watch::Sender<Duration>,
    /// Cancelled when the realm ends the attempt.
    pub(crate) over: CancellationToken,
    /// Cancels the running work.
    pub(crate) halt: CancellationToken,
    tickets: Mutex<Vec<Ticket>>,
    post: mpsc::UnboundedSender<Report>,
}

impl Attempt {
    pub(crate) fn new(
        worker: &Arc<Worker>,
        job: v1::Job,
        claimed: Duration,
        post: mpsc::UnboundedSender<Report>,
    ) -> Arc<Self> {
        let fence = job.lease.as_ref().map_or(0, |lease| lease.fence);
        let held = v1::JobHeld { id: job.id, fence };
        Arc::new(Self {
            worker: Arc::clone(worker),
            spec: job.spec.clone().unwrap_or_default(),
            job,
            held,
            dir: worker.workspace.dir.join(workspace::name_of(held)),
            news: Mutex::default(),
            safe_until: watch::Sender::new(claimed + worker.settings.lease()),
            over: CancellationToken::new(),
            halt: CancellationToken::new(),
            tickets: Mutex::default(),
            post,
        })
    }

    pub(crate) async fn run(self: Arc<Self>, stop: CancellationToken) {
        // If the worker is dropped, the thread of a task must end too.
        let _halt = self.halt.clone().drop_guard();
        if self.is_for_another_worker().boxed().await {
            return self.hand_back().await;
        }
        let result = self.supervise(&stop).await;
        self.note(&result).boxed().await;
        let conclude = async {
            let verdict = ready(result).and_then(|result| self.complete(result)).await;
            let is_done = verdict.is_ok();
            if let Err(failure) = verdict {
                self.fail(failure).await;
            }
            self.confirm(is_done).boxed().await;
        };
        tokio::join!(conclude, self.clean());
    }

    /// Whether the job's last attempt has failed here, and another worker could do better.
    async fn is_for_another_worker(&self) -> bool {
        let last = Failed { job: self.held.id, attempt: self.job.attempt.saturating_sub(1) };
        let has_failed = self.worker.failures.lock().has_failed(last);
        let is_for_another = has_failed && polls::has_other_worker(&self.worker, self.held).await;
        if is_for_another {
            self.worker.failures.lock().handed_back(&self.spec.job_type, last);
        }
        is_for_another
    }

    /// Releases the job without counting this attempt, preserving the previous error.
    async fn hand_back(&self) {
        let held = Some(self.held);
        let error = self.job.error.clone();
        let fail =
            v1::JobFail { held, error, log: String::new(), cause: Cause::WorkerStops.into() };
        // Ignore rejection: the attempt is already over, or will be when its lease expires.
        let _ = self.report(jobs::fail(&fail), held).await;
    }

    /// Updates failure tracking. Must run before reporting, so a claim in the same envelope respects any backoff.
    async fn note(&self, result: &Result<v1::JobComplete, Failure>) {
        let worker = &self.worker;
        let job_type = &self.spec.job_type;
        match result {
            Ok(_) => worker.failures.lock().succeeded(job_type),
            // Cancelled jobs do not count against this worker.
            Err(Failure::Passing(_)) if !self.halt.is_cancelled() => {
                if polls::has_other_worker(worker, self.held).await {
                    let attempt = Failed { job: self.held.id, attempt: self.job.attempt };
                    worker.failures.lock().failed(job_type, attempt);
                }
            }
            Err(_) => {}
        }
    }

    async fn supervise(
        self: &Arc<Self>,
        stop: &CancellationToken,
    ) -> Result<v1::JobComplete, Failure> {
        // The claim's response may have been delayed, for example by an election.
        self.refresh_lease().await?;
        if stop.is_cancelled() {
            return Err(Failure::Stopped);
        }
        let mut work = confined("worker", self.work().boxed()).map(|ended| ended?).boxed();
        let failure = tokio::select! {
            biased;
            () = stop.cancelled() => Failure::Stopped,
            result = &mut work => return result.map_err(|failure| self.root_cause(failure)),
            error = self.hold_lease() => error.into(),
            error = self.watch_disk() => error.into(),
        };
        self.halt.cancel();
        // Report the reason for the halt, whatever the work returns.
        let _ = timeout(HALT_WAIT, work).await;
        Err(failure)
    }

    /// Attributes `failure` to an expired lease or full disk if either applies, since both look like ordinary program
    /// errors.
    fn root_cause(&self, failure: Failure) -> Failure {
        self.check_lease().and(self.worker.workspace.check_room()).err().map_or(failure, Into::into)
    }

    async fn work(self: &Arc<Self>) -> Result<v1::JobComplete, Failure> {
        let worker = &self.worker;
        let name = &self.spec.job_type;
        if self.job.attempt > 1 {
            self.news.lock().log.push(format!("\n[attempt {}]\n", self.job.attempt).as_bytes());
        }
        let product = match worker.commands.offered.get(name) {
            Some(command) => command.run(self).boxed().await?,
            None => worker.tasks.run(self).boxed().await?,
        };
        Ok(self.unless_halted(self.seal(product).boxed()).await?)
    }

    pub(crate) async fn unless_halted<T>(
        &self,
        step: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        self.halt.run_until_cancelled(step).await.unwrap_or_else(|| Err(halted()))
    }

    async fn watch_disk(self: &Arc<Self>) -> Error {
        loop {
            sleep(DISK_CHECK_EVERY).await;
            if let Err(error) = self.measure_output().await.and(self.worker.workspace.check_room())
            {
                return error;
            }
        }
    }

    pub(crate) async fn measure_output(&self) -> Result<()> {
        let out = self.dir.join(workspace::OUT);
        self.check_output(blocking(move || Ok(workspace::size_of(&out))).await?)
    }

    pub(crate) fn check_output(&self, bytes: u64) -> Result<()> {
        let limit = self.worker.settings.output_bytes_max;
        if bytes <= limit {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "result: has more than {limit} bytes; write less, or raise worker.output_bytes_max"
        )))
    }

    async fn complete(&self, result: v1::JobComplete) -> Result<(), Failure> {
        // Keep a copy of the log for the failure report, in case the result is rejected.
        let log = self.news.lock().log.clone().take();
        let complete = jobs::complete(&v1::JobComplete { held: Some(self.held), log, ..result });
        let verdict = self.report(complete, Some(self.held)).await;
        verdict.map_err(|error| error.at("the result was refused"))?;
        tracing::debug!(job = self.held.id, "done");
        Ok(())
    }

    async fn fail(&self, failure: Failure) {
        let (cause, error) = match failure {
            Failure::Passing(reason) => (Cause::Passing, reason),
            Failure::Permanent(reason) => (Cause::Permanent, reason),
            Failure::Stopped => (Cause::WorkerStops, "the worker stopped".into()),
        };
        tracing::info!(job = self.held.id, attempt = self.job.attempt, reason = ?error, "no result");
        let held = Some(self.held);
        let News { mut log, checkpoint, advance, .. } = std::mem::take(&mut *self.news.lock());
        // Ignore rejection: the attempt is already over, or will be when its lease expires.
        if checkpoint.is_some() {
            let last = v1::JobProgress { held, advance, log: String::new(), checkpoint };
            let _ = self.report(jobs::progress(&last), None).await;
        }
        let fail = v1::JobFail { held, error, log: log.take(), cause: cause.into() };
        let _ = self.report(jobs::fail(&fail), held).await;
    }

    async fn report(&self, instruction: v1::Instruction, ends: Option<v1::JobHeld>) -> Verdict {
        let (verdict, answer) = oneshot::channel();
        self.post.send(Report { instruction, ends, verdict }).map_err(|_| halted())?;
        answer.await.map_err(|_| halted())?
    }

    async fn clean(&self) {
        let dir = self.dir.clone();
        if dir.exists()
            && let Err(error) = blocking(move || workspace::remove(&dir)).await
        {
            tracing::warn!(%error, "cannot remove a job's directory until the worker restarts");
        }
    }
}

pub(crate) fn halted() -> Error {
    Error::conflict("attempt: was stopped")
}
