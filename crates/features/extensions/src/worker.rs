//! Runs the jobs of the types that an extension's manifest lists.
//!
//! Each attempt has an instance to itself, so a slow or failing job holds up neither the others nor the events. The
//! node signs with the extension's key. The fence stays closed for the guest, which could otherwise offer any type.

use crate::{
    Extensions,
    code::Code,
    host_calls::Purpose,
    instance::Instance,
    letter::Letter,
    limits::PAUSE_MAX,
    record::{Record, Version},
    shared_state::SharedState,
    signer::Signer,
};
use althing_machine::jobs::JobTables;
use althing_plugins::Level;
use althing_protocol::{Backoff, Error, Kind, Result, SecretKey, jobs, limits, v1};
use althing_realm::Freshness;
use futures::{FutureExt, StreamExt, stream::FuturesUnordered};
use prost::Message;
use std::{future::pending, sync::Arc, time::Duration};
use tokio::{
    select,
    time::{Instant, sleep, sleep_until},
};

const SLOTS: u32 = 4;
/// After this time, another member takes over the jobs of one that has died.
const LEASE: Duration = Duration::from_secs(15);
const RENEW_EVERY: Duration = Duration::from_secs(5);
const OFFER_EVERY: Duration = Duration::from_micros(limits::WORKER_OFFER_EVERY_US);
/// The least time between two looks at an empty queue, which would otherwise follow every entry.
const LOOK_PAUSE: Duration = Duration::from_millis(20);
const PAUSE_FIRST: Duration = Duration::from_millis(250);

/// Works for whichever version is running. Never returns.
pub(crate) async fn run(extensions: &Arc<Extensions>, shared_state: &Arc<SharedState>) {
    loop {
        let record = shared_state.record();
        select! {
            () = shared_state.replaced(record.run) => {}
            () = keep_working(extensions, shared_state, &record) => {}
        }
        if with_jobs(&record).is_some() && with_jobs(&shared_state.record()).is_none() {
            // If this fails, the worker is merely shown as offline.
            let _ = withdraw(extensions, &shared_state.name).boxed().await;
        }
    }
}

fn with_jobs(record: &Record) -> Option<&Version> {
    record.running().filter(|version| !version.manifest.jobs.is_empty())
}

fn worker_name(extensions: &Extensions, extension: &str) -> String {
    format!("extension-{extension}-{}", extensions.realm().me())
}

/// Offers no type any more, so that nobody is told that a job waits for this extension.
async fn withdraw(extensions: &Extensions, extension: &str) -> Result<()> {
    let signer = extensions.inspect(Freshness::Local, extension, Signer::of).await?;
    let offer = v1::JobOffer { name: worker_name(extensions, extension), ..Default::default() };
    extensions.realm().submit_as(signer.key(), vec![jobs::offer(&offer)]).await.map(drop)
}

async fn keep_working(
    extensions: &Arc<Extensions>,
    shared_state: &Arc<SharedState>,
    record: &Record,
) {
    let Some(version) = with_jobs(record) else {
        return pending().await;
    };
    let mut backoff = Backoff::new(PAUSE_FIRST, PAUSE_MAX);
    let mut last_error = None;
    loop {
        let mut mended = extensions.mended.subscribe();
        let work =
            async { Worker::start(extensions, shared_state, record, version).await?.work().await };
        let Err(error) = work.boxed().await else { return };
        if last_error.as_ref() != Some(&error) {
            shared_state.note(Level::Warn, &format!("it takes no jobs for now: {}", error.message));
            backoff.reset();
        }
        last_error = Some(error);
        select! {
            _ = mended.changed() => {}
            () = sleep(backoff.pause()) => {}
        }
    }
}

struct Worker<'a> {
    extensions: &'a Arc<Extensions>,
    shared_state: &'a Arc<SharedState>,
    code: Arc<Code>,
    key: SecretKey,
    offer: v1::JobOffer,
}

impl<'a> Worker<'a> {
    async fn start(
        extensions: &'a Arc<Extensions>,
        shared_state: &'a Arc<SharedState>,
        record: &Record,
        version: &Version,
    ) -> Result<Self> {
        let loading = shared_state.loading.lock().await;
        let code = Code::load(extensions, record, version).await?;
        drop(loading);
        let signer = extensions.inspect(Freshness::Local, &shared_state.name, Signer::of).await?;
        let offered = |name: &String| v1::JobType {
            name: name.clone(),
            description: format!("Run by the extension {}.", shared_state.name),
            schema: String::new(),
        };
        let offer = v1::JobOffer {
            name: worker_name(extensions, &shared_state.name),
            types: version.manifest.jobs.iter().map(offered).collect(),
            slots: SLOTS,
            ..v1::JobOffer::default()
        };
        Ok(Self { extensions, shared_state, code, key: signer.key().clone(), offer })
    }

    /// Claims and runs jobs until the realm refuses. The attempts that have begun are then run to their end.
    async fn work(self) -> Result<()> {
        let mut attempts = FuturesUnordered::new();
        // One instance stays between jobs, since starting an interpreter takes a while.
        let mut spare = None;
        let mut offered = None;
        let error = loop {
            let mut next = self.next_jobs(SLOTS - attempts.len() as u32, &mut offered).boxed();
            // A claim is not dropped halfway, or its jobs would wait for their lease to end.
            let claimed = loop {
                let is_full = attempts.len() as u32 == SLOTS;
                select! {
                    claimed = &mut next => break claimed,
                    Some(instance) = attempts.next() => {
                        spare = spare.or(instance);
                        if is_full {
                            break Ok(Vec::new());
                        }
                    }
                }
            };
            match claimed {
                Ok(jobs) => {
                    attempts.extend(jobs.into_iter().map(|job| self.attempt(job, spare.take())))
                }
                Err(error) => break error,
            }
        };
        attempts.count().await;
        Err(error)
    }

    /// Waits until it has claimed up to `room` jobs, and renews the offer meanwhile.
    async fn next_jobs(&self, room: u32, offered: &mut Option<Instant>) -> Result<Vec<v1::Job>> {
        let mut applied = self.extensions.realm().applied();
        let claim = v1::JobClaim {
            worker: self.offer.name.clone(),
            jobs_max: room,
            ttl_us: LEASE.as_micros() as u64,
            ..v1::JobClaim::default()
        };
        loop {
            if offered.is_none_or(|at| at.elapsed() >= OFFER_EVERY) {
                self.submit(jobs::offer(&self.offer)).await?;
                *offered = Some(Instant::now());
            }
            applied.mark_unchanged();
            if room > 0 && self.would_get_jobs(claim.clone()).await? {
                let claimed = v1::JobsClaimed::decode(&*self.submit(jobs::claim(&claim)).await?);
                return Ok(claimed
                    .map_err(|error| Error::internal(format!("claim: {error}")))?
                    .jobs);
            }
            sleep(LOOK_PAUSE).await;
            select! {
                _ = applied.changed(), if room > 0 => {}
                () = sleep_until(offered.unwrap_or_else(Instant::now) + OFFER_EVERY) => {}
            }
        }
    }

    /// An empty claim would still be an entry.
    async fn would_get_jobs(&self, claim: v1::JobClaim) -> Result<bool> {
        let key = self.key.public().0.to_vec();
        let worker = v1::JobWorker { key, offer: Some(self.offer.clone()), offered_us: 0 };
        let chosen = self.extensions.capsules.inspect(Freshness::Local, move |capsules, view| {
            let (grants, now_us) = capsules.realm().grants()?;
            let chosen = JobTables::of(view).choose(&grants, &worker, &claim, now_us);
            chosen.map_err(|halt| Error::internal(halt.to_string()))
        });
        Ok(!chosen.await?.is_empty())
    }

    /// Runs `job`, and reports its end. Returns the instance, if that is still good.
    async fn attempt(&self, job: v1::Job, mut instance: Option<Instance>) -> Option<Instance> {
        let held =
            v1::JobHeld { id: job.id, fence: job.lease.as_ref().map_or(0, |lease| lease.fence) };
        let ended = select! {
            ended = self.run_guest(&job, &mut instance) => ended,
            () = self.hold(held) => return None,
        };
        let report = match ended {
            Ok(value) => {
                jobs::complete(&v1::JobComplete { held: Some(held), value, ..Default::default() })
            }
            Err((cause, error)) => {
                self.shared_state.note(Level::Warn, &format!("job {}: {error}", job.id));
                jobs::fail(&v1::JobFail {
                    held: Some(held),
                    error,
                    cause: cause.into(),
                    log: String::new(),
                })
            }
        };
        // If the report is lost for good, the lease ends, and the job runs again.
        while self.submit(report.clone()).await.is_err_and(|error| error.kind == Kind::Unavailable)
        {
            sleep(PAUSE_FIRST).await;
        }
        instance
    }

    async fn run_guest(
        &self,
        job: &v1::Job,
        slot: &mut Option<Instance>,
    ) -> Result<String, (v1::job_fail::Cause, String)> {
        use v1::job_fail::Cause::{Passing, Permanent};
        let passing = |error: Error| (Passing, error.message);
        let instance = match slot.take() {
            Some(instance) => instance,
            None => {
                let code = Arc::clone(&self.code);
                Instance::start(self.extensions, self.shared_state, code, Purpose::Jobs)
                    .await
                    .map_err(passing)?
            }
        };
        let answer = instance.on_job(Letter::job(job)).await.map_err(passing)?;
        *slot = Some(instance);
        let value = answer.map_err(|reason| (Passing, reason))?;
        if value.len() > limits::JOB_VALUE_BYTES_MAX {
            let max = limits::JOB_VALUE_BYTES_MAX;
            return Err((
                Permanent,
                format!("result: has {} bytes; return at most {max}", value.len()),
            ));
        }
        Ok(value)
    }

    /// Renews the lease, and returns once it is lost or the job is cancelled.
    async fn hold(&self, held: v1::JobHeld) {
        let mut renewed = Instant::now();
        while renewed.elapsed() < LEASE {
            sleep(RENEW_EVERY).await;
            match self.submit(jobs::renew(&held)).await {
                Ok(_) => renewed = Instant::now(),
                Err(error) if error.kind == Kind::Unavailable => {}
                Err(_) => return,
            }
        }
    }

    async fn submit(&self, instruction: v1::Instruction) -> Result<Vec<u8>> {
        let outcomes = self.extensions.realm().submit_as(&self.key, vec![instruction]).await?;
        outcomes.into_iter().next().unwrap_or_default().into_output()
    }
}
