//! The worker's main loop. Each iteration sends pending reports and one claim in a single signed envelope.
//!
//! Only one envelope is in flight at a time, so batches grow with load. A result frees its slot for the claim in the
//! same envelope.

use crate::{
    Labels, Worker, WorkerState,
    attempt::{Attempt, Report},
    polls::{self, Running},
    signer::{Signer, Verdict},
};
use althing_operations::{jobs::Polled, task::spawn, uptime};
use althing_protocol::{Error, Kind, Result, jobs, limits, v1};
use futures::future::OptionFuture;
use prost::Message as _;
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::{mpsc, watch},
    task::{JoinSet, yield_now},
    time::{Instant, sleep, sleep_until},
};
use tokio_util::{sync::CancellationToken, task::AbortOnDropHandle};

/// How long a stopping worker waits for the realm. After that, lease expiry releases its jobs.
const STOP_WAIT: Duration = Duration::from_secs(8);
const REFUSAL_WAIT: Duration = Duration::from_secs(1);
const OFFER_EVERY: Duration = Duration::from_micros(limits::WORKER_OFFER_EVERY_US);

struct WorkerLoop {
    worker: Arc<Worker>,
    stop: CancellationToken,
    signer: Signer,
    /// Effectively bounded by the slot count, because each attempt waits for the response to its reports.
    inbox: mpsc::UnboundedReceiver<Report>,
    post: mpsc::UnboundedSender<Report>,
    attempts: JoinSet<()>,
    running: watch::Sender<Running>,
    machine: watch::Receiver<Labels>,
    next_offer: Instant,
    is_accepted: bool,
    /// The value of the label `failing` in the last offer.
    failing_type: Option<String>,
    /// Whether the next iteration should claim jobs without polling first.
    expects_work: bool,
    poll: Option<(v1::JobClaim, AbortOnDropHandle<Result<Polled>>)>,
    /// Number of consecutive claims that returned no job.
    misses: u32,
    /// Number of rejections since the last successful claim. Counts only those that may have used a log entry.
    refusals: u32,
}

pub(crate) async fn run(
    worker: Arc<Worker>,
    machine: watch::Receiver<Labels>,
    stop: CancellationToken,
) {
    let ((post, inbox), (running, watched)) =
        (mpsc::unbounded_channel(), watch::channel(Running::new()));
    let _watch = AbortOnDropHandle::new(spawn(polls::watch(Arc::clone(&worker), watched)));
    let worker_loop = WorkerLoop {
        worker,
        machine,
        stop: stop.clone(),
        signer: Signer::default(),
        inbox,
        post,
        attempts: JoinSet::new(),
        running,
        next_offer: Instant::now(),
        is_accepted: false,
        failing_type: None,
        expects_work: false,
        poll: None,
        misses: 0,
        refusals: 0,
    };
    let overdue = async {
        stop.cancelled().await;
        sleep(STOP_WAIT).await;
    };
    tokio::select! {
        () = worker_loop.work() => {}
        () = overdue => tracing::warn!("stopping without reaching the realm; jobs return when their leases end"),
    }
}

impl WorkerLoop {
    async fn work(mut self) {
        while !(self.stop.is_cancelled() && self.attempts.is_empty()) {
            let first = self.wait().await;
            let failing_type = self.worker.failures.lock().failing_type();
            if failing_type != self.failing_type {
                if let Some(job_type) = &failing_type {
                    tracing::warn!(
                        job_type,
                        "every job of this type fails here, so the worker claims fewer of them"
                    );
                }
                (self.failing_type, self.next_offer) = (failing_type, Instant::now());
            }
            if self.next_offer <= Instant::now() && !self.stop.is_cancelled() {
                match self.offer().await {
                    Ok(()) => self.next_offer = Instant::now() + OFFER_EVERY,
                    Err(error) => self.pause(&error).await,
                }
            }
            self.turn(first).await;
        }
        self.withdraw().await;
    }

    /// Withdraws the offer, so that `althing job show` immediately reports this worker as offline.
    async fn withdraw(&mut self) {
        if std::mem::take(&mut self.is_accepted) {
            self.send_offer(0).await;
        }
    }

    async fn send_offer(&mut self, slots: u32) -> Vec<Verdict> {
        let Worker { settings, commands, link, .. } = &*self.worker;
        let mut labels = self.machine.borrow().clone();
        labels.extend(settings.labels.clone());
        let failing = self
            .failing_type
            .clone()
            .filter(|job_type| job_type.len() <= limits::LABEL_VALUE_BYTES_MAX);
        labels.extend(failing.map(|job_type| (jobs::FAILING.to_owned(), job_type)));
        let offer = v1::JobOffer {
            name: settings.name.clone(),
            labels: v1::Label::list(labels),
            types: commands.types().collect(),
            runs_tasks: settings.tasks,
            slots,
        };
        self.signer.submit(link, &[jobs::offer(&offer)]).await
    }

    /// Waits until there may be something to send.
    async fn wait(&mut self) -> Option<Report> {
        while self.attempts.try_join_next().is_some() {}
        let is_stopping = self.stop.is_cancelled();
        match self.claim() {
            Some(_) if self.expects_work => return None,
            Some(claim) => self.poll_for(claim),
            None if is_stopping && self.attempts.is_empty() => return None,
            None => self.poll = None,
        }
        let rest = OptionFuture::from(self.worker.failures.lock().next_change().map(sleep_until));
        let poll = OptionFuture::from(self.poll.as_mut().map(|(_, poll)| poll));
        tokio::select! {
            biased;
            Some(polled) = poll => {
                self.poll = None;
                match polled.unwrap_or_else(|error| Err(Error::internal(error.to_string()))) {
                    Ok(polled) if polled.needs_offer => self.next_offer = Instant::now(),
                    Ok(_) => self.expects_work = true,
                    Err(error) => self.pause(&error).await,
                }
            }
            report = self.inbox.recv() => return report,
            Ok(()) = self.machine.changed() => self.next_offer = Instant::now(),
            () = sleep_until(self.next_offer), if !is_stopping => {}
            Some(()) = rest => {}
            () = self.stop.cancelled(), if !is_stopping => {}
            _ = self.attempts.join_next(), if is_stopping => {}
        }
        None
    }

    fn poll_for(&mut self, claim: v1::JobClaim) {
        let is_same = |c: &v1::JobClaim| c.room == claim.room && c.has_suspect == claim.has_suspect;
        if self.poll.as_ref().is_some_and(|(asked, _)| is_same(asked)) {
            return;
        }
        let worker = Arc::clone(&self.worker);
        let asked = claim.clone();
        let seen = self.signer.seen;
        let misses = self.misses;
        let poll = spawn(async move {
            // Back off, so that a worker that keeps losing races for jobs does not flood the log with claims.
            if misses > 1 {
                sleep(Duration::from_millis(1 << misses.min(9))).await;
            }
            polls::work(&worker, asked, seen).await
        });
        self.poll = Some((claim, AbortOnDropHandle::new(poll)));
    }

    async fn offer(&mut self) -> Result<()> {
        self.worker.workspace.check_room()?;
        if !self.is_accepted {
            let checked = self.stop.run_until_cancelled(polls::check_access(&self.worker)).await;
            let Some(()) = checked.transpose()? else { return Ok(()) };
        }
        for verdict in self.send_offer(self.worker.settings.slots).await {
            verdict.inspect_err(|error| self.refusals += u32::from(error.kind != Kind::Denied))?;
        }
        self.is_accepted = true;
        self.worker.stand(WorkerState::Works);
        Ok(())
    }

    /// Stops claiming until the realm accepts the next offer.
    async fn pause(&mut self, error: &Error) {
        // Suggest the role only for a missing grant. Other denials concern the token, and the role would reinstate a
        // revoked one.
        self.worker.stand(match error.cause {
            Some(cause) if cause.is_lack_of_grant() => {
                WorkerState::without_role(&self.worker.link.key.public())
            }
            _ => WorkerState::Waits(error.clone()),
        });
        self.withdraw().await;
        self.expects_work = false;
        self.next_offer = Instant::now() + REFUSAL_WAIT * (1 << self.refusals.min(6));
        // The node may be partitioned, and unaware of new grants.
        self.worker.link.move_on().await;
    }

    /// Builds a claim for the free slots, or returns `None` if the worker cannot claim now.
    fn claim(&self) -> Option<v1::JobClaim> {
        let (settings, running) = (&self.worker.settings, self.running.borrow());
        let free = settings.slots.saturating_sub(running.len() as u32);
        let room = |(selector, limit): (String, u32)| {
            let specs = running.values().map(|attempt| &attempt.spec);
            let used =
                specs.filter(|spec| jobs::selects(&selector, &spec.job_type, &spec.requires));
            v1::JobLimit { jobs_max: limit.saturating_sub(used.count() as u32), selector }
        };
        let mut all_limits = settings.all_limits();
        for (job_type, jobs_max) in self.worker.failures.lock().limits() {
            if all_limits.len() < limits::JOB_LIMITS_MAX {
                let limit = all_limits.entry(format!("type={job_type}")).or_insert(jobs_max);
                *limit = jobs_max.min(*limit);
            }
        }
        (free > 0 && self.is_accepted && !self.stop.is_cancelled()).then(|| v1::JobClaim {
            worker: settings.name.clone(),
            jobs_max: free.min(limits::CLAIM_JOBS_MAX),
            ttl_us: settings.lease_seconds * 1_000_000,
            room: all_limits.into_iter().map(room).collect(),
            has_suspect: running.values().any(|attempt| attempt.job.is_suspect()),
        })
    }

    async fn turn(&mut self, first: Option<Report>) {
        // Yield so that reports that are almost ready can be batched into this envelope.
        yield_now().await;
        let mut instructions = Vec::new();
        let mut askers = Vec::new();
        for report in first.into_iter().chain(std::iter::from_fn(|| self.inbox.try_recv().ok())) {
            if let Some(held) = report.ends {
                self.running.send_if_modified(|running| {
                    running.get(&held.id).is_some_and(|attempt| attempt.held == held)
                        && running.remove(&held.id).is_some()
                });
            }
            instructions.push(report.instruction);
            askers.push(report.verdict);
        }
        if self.expects_work
            && let Err(full) = self.worker.workspace.check_room()
        {
            self.pause(&full).await;
        }
        let claim = self.claim().filter(|_| self.expects_work);
        instructions.extend(claim.iter().map(jobs::claim));
        let sent = uptime::now();
        let mut verdicts = self.signer.submit(&self.worker.link, &instructions).await.into_iter();
        for (asker, verdict) in askers.into_iter().zip(&mut verdicts) {
            // The receiver is dropped if the attempt finished while its renewal was in flight.
            let _ = asker.send(verdict);
        }
        if let Some((claim, verdict)) = claim.zip(verdicts.next())
            && let Err(error) = self.begin(&claim, verdict, sent)
        {
            self.refusals += 1;
            self.pause(&error).await;
        }
    }

    /// Starts the claimed jobs. `sent` is a lower bound on when their leases began.
    fn begin(&mut self, claim: &v1::JobClaim, verdict: Verdict, sent: Duration) -> Result<()> {
        let v1::JobsClaimed { jobs } = v1::JobsClaimed::decode(verdict?.as_slice())
            .map_err(|error| Error::internal(format!("output of a claim: {error}")))?;
        self.expects_work = jobs.len() as u32 >= claim.jobs_max.min(2);
        self.misses = if jobs.is_empty() { self.misses.saturating_add(1) } else { 0 };
        self.refusals = 0;
        for job in jobs {
            let attempt = Attempt::new(&self.worker, job, sent, self.post.clone());
            self.running.send_modify(|running| {
                if let Some(earlier) = running.insert(attempt.held.id, Arc::clone(&attempt)) {
                    earlier.over.cancel();
                }
            });
            self.attempts.spawn(attempt.run(self.stop.clone()));
        }
        Ok(())
    }
}
