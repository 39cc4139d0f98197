//! `query:jobs.poll.v1`: a worker waits for work without writing to the log.
//!
//! The response is only a hint. Claims are authoritative, and fencing rejects late results.

use super::{
    Queue, need_sys,
    pulse::{Pulse, QueueCounters, WorkerId},
};
use althing_machine::Fault;
use althing_operations::{
    Context, Freshness, Operation, Polls,
    jobs::{JobHeld, POLL, POLL_HELD_MAX, POLL_WAIT_MS_MAX, PollInput, Polled},
    text, with,
};
use althing_protocol::{Error, Result, jobs, limits, v1};
use althing_realm::Realm;
use serde_json::json;
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::Mutex,
    time::{Instant, timeout_at},
};

/// Interval for full rechecks, which catch what the queue counters miss: new grants, rules or tasks, and a lost leader.
const RECHECK: Duration = Duration::from_millis(500);

pub(super) fn operation(realm: &Arc<Realm>) -> Operation {
    let polls = Arc::new(Poller { realm: Arc::clone(realm), pulse: Mutex::default() });
    Operation::needing(
        POLL,
        "Waits until a worker's claim would get a job, or until an attempt of the worker is over.",
        need_sys(jobs::CLAIM),
        with(&polls, poll),
    )
    .polls(Polls::Jobs)
    .example(json!({"worker": "desktop", "jobs_max": 4}))
}

struct Poller {
    realm: Arc<Realm>,
    /// Locked for the duration of each check, so that all polls together use at most one thread.
    pulse: Mutex<Pulse>,
}

/// A worker's request.
struct PollRequest {
    worker: WorkerId,
    claim: v1::JobClaim,
    held: Vec<JobHeld>,
    job: Option<u64>,
    seen: u64,
    ends: Instant,
}

/// Queue counters at the last check that found no updates.
#[derive(Default)]
struct CheckedCounts {
    work: Option<QueueCounters>,
    interruptions: Option<u64>,
}

async fn poll(polls: Arc<Poller>, context: Context, input: PollInput) -> Result<Polled> {
    let asked = Arc::new(PollRequest::of(input, &polls.realm, &context)?);
    if asked.worker.0 != context.caller.key {
        context.allow(&need_sys(jobs::READ)).await?;
    }
    polls.realm.check_decides()?;
    Queue::open(&polls.realm, context.read).await?;
    let caught_up = polls.realm.view(Freshness::AtLeast(asked.seen));
    timeout_at(asked.ends, caught_up).await.map_err(|_| {
        let seen = asked.seen;
        Error::unavailable(format!("entry {seen}: this node has not applied it; try another node"))
    })??;
    let mut applied = polls.realm.applied();
    let mut known = CheckedCounts::default();
    let mut recheck = Instant::now() + RECHECK;
    loop {
        let is_last = Instant::now() >= asked.ends;
        let (polled, deferred) = polls.check(&asked, &mut known).await?;
        if polled.has_work || polled.needs_offer || !polled.over.is_empty() {
            return Ok(polled);
        }
        if is_last {
            return polls.check_in_touch().map(|()| polled);
        }
        let until = deferred.unwrap_or(recheck).min(asked.ends);
        // Check again after the next log entry or the timeout.
        let _ = timeout_at(until, applied.wait_for(|index| *index > polled.index)).await;
        if Instant::now() >= recheck {
            polls.check_in_touch()?;
            (known.work, recheck) = (None, Instant::now() + RECHECK);
        }
    }
}

impl Poller {
    /// Returns any updates and, if it is another worker's turn, when that turn ends.
    async fn check(
        &self,
        asked: &Arc<PollRequest>,
        known: &mut CheckedCounts,
    ) -> Result<(Polled, Option<Instant>)> {
        let mut pulse = self.pulse.lock().await;
        let queue = Queue::of(&self.realm, self.realm.view(Freshness::Local).await?)?;
        let beat = pulse.beat(&queue).await?;
        let may_find = asked.claim.jobs_max > 0 && beat.queued > 0 && known.work != Some(beat);
        let deferred = pulse.defers(&asked.worker).filter(|ends| may_find && *ends < asked.ends);
        let for_work = may_find && deferred.is_none();
        let for_held = known.interruptions != Some(beat.interruptions());
        if !for_work && !for_held {
            return Ok((Polled { index: queue.index(), ..Polled::default() }, deferred));
        }
        let question = Arc::clone(asked);
        let polled = queue.read(move |queue| question.answer(queue, for_work, for_held)).await?;
        *known = CheckedCounts {
            work: for_work.then_some(beat),
            interruptions: Some(beat.interruptions()),
        };
        if polled.has_work {
            pulse.woke(&asked.worker);
        }
        Ok((polled, deferred))
    }

    /// Fails if the leader is unreachable, so that a partition is not mistaken for an empty queue.
    fn check_in_touch(&self) -> Result<()> {
        let leader = self.realm.leader_in_reach()?;
        leader.map(drop).ok_or_else(|| {
            Error::unavailable(
                "jobs: this node cannot reach a leader; try another node, or try again",
            )
        })
    }
}

impl PollRequest {
    fn of(input: PollInput, realm: &Realm, context: &Context) -> Result<Self> {
        let PollInput { worker, key, jobs_max, room, has_suspect, held, seen, wait_ms, job } =
            input;
        for (field, size, most) in [
            ("bytes of worker", worker.len(), limits::NAME_BYTES_MAX),
            ("items of room", room.len(), limits::JOB_LIMITS_MAX),
            ("items of held", held.len(), POLL_HELD_MAX),
        ] {
            if size > most {
                return Err(Error::invalid(format!(
                    "{field}: expected at most {most}, got {size}"
                )));
            }
        }
        let key = key.map_or(Ok(context.caller.key), |key| text::public_key("key", &key))?;
        // The queue knows a worker by the person for whom its key signs.
        let key = realm.grants()?.0.person_of(&key);
        let room = room.into_iter().map(|(selector, jobs_max)| v1::JobLimit { selector, jobs_max });
        let claim = v1::JobClaim {
            worker: worker.clone(),
            // One match is enough to know that there is work.
            jobs_max: jobs_max.min(1),
            room: room.collect(),
            has_suspect,
            ..Default::default()
        };
        let ends = Instant::now() + Duration::from_millis(wait_ms.min(POLL_WAIT_MS_MAX));
        Ok(Self { worker: (key, worker), claim, held, job, seen, ends })
    }

    fn answer(&self, queue: &Queue, for_work: bool, for_held: bool) -> Result<Polled, Fault> {
        let (tables, (key, name)) = (queue.tables(), &self.worker);
        let mut polled = Polled { index: queue.index(), ..Polled::default() };
        match tables.worker(key, name)? {
            Some(worker) if for_work => {
                let chosen = tables.choose(&queue.grants, &worker, &self.claim, queue.now_us)?;
                polled.has_work = !chosen.is_empty();
            }
            worker => polled.needs_offer = worker.is_none(),
        }
        // Skip claims that this node has not applied yet, or they would appear lost.
        for held in self.held.iter().filter(|held| for_held && held.fence <= queue.index()) {
            let job = tables.job(held.id)?.filter(|job| job.state() == v1::JobState::Running);
            if job.and_then(|job| job.lease).is_none_or(|lease| lease.fence != held.fence) {
                polled.over.push(held.id);
            }
        }
        if let Some(spec) =
            self.job.map(|id| tables.job(id)).transpose()?.flatten().and_then(|job| job.spec)
        {
            polled.has_other_worker = self.has_other_worker(queue, &spec)?;
        }
        Ok(polled)
    }

    fn has_other_worker(&self, queue: &Queue, spec: &v1::JobSpec) -> Result<bool, Fault> {
        let (tables, (key, name)) = (queue.tables(), &self.worker);
        for worker in tables.workers()? {
            let Some(offer) = &worker.offer else { continue };
            let is_other = worker.key != key.0 || offer.name != *name;
            if is_other
                && !worker.is_away(queue.now_us)
                && !is_failing(offer)
                && tables.misfit(&queue.grants, &worker, spec, queue.now_us)?.is_none()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Whether the worker reports that it fails every job of some type.
pub(super) fn is_failing(offer: &v1::JobOffer) -> bool {
    offer.labels.iter().any(|label| label.name == jobs::FAILING)
}
