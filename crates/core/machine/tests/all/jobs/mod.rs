//! Tests jobs, schedules and leases.

mod attempts;
mod leases;
mod order;
mod property;
mod requests;
mod schedules;

use crate::common::{World, failure, founder, grant, key, output};
use althing_machine::{Due, jobs::JobTables};
use althing_protocol::{SecretKey, jobs, v1};
use prost::Message;
use v1::{JobState, job_moment::Moment, job_requirement::Test};

const SECOND: u64 = 1_000_000;
const TTL: u64 = 30 * SECOND;
const DAY: u64 = 86_400 * SECOND;

fn desktop() -> SecretKey {
    key(10)
}

fn laptop() -> SecretKey {
    key(11)
}

fn phone() -> SecretKey {
    key(12)
}

/// Creates a world with an author and two workers that may write `/out`. Only the desktop worker has a GPU.
fn house() -> World {
    let mut world = World::new();
    for (worker, gpu) in [(desktop(), "yes"), (laptop(), "no")] {
        world.grant(grant(&worker, "sys", jobs::CLAIM, ""));
        world.grant(grant(&worker, "sys", "put", "/out"));
        output(&world.run(&worker, offer("w", gpu)));
    }
    world.grant(grant(&phone(), "sys", "jobs.request|jobs.cancel|jobs.retry", ""));
    world
}

fn offer(name: &str, gpu: &str) -> v1::Instruction {
    jobs::offer(&v1::JobOffer {
        name: name.into(),
        labels: vec![v1::Label { name: "gpu".into(), value: gpu.into() }],
        types: vec![v1::JobType { name: "work".into(), ..Default::default() }],
        runs_tasks: true,
        slots: 4,
    })
}

fn work() -> v1::JobSpec {
    to("/out")
}

fn to(place: &str) -> v1::JobSpec {
    v1::JobSpec { places: vec![place.into()], ..v1::JobSpec::of("work") }
}

fn on_gpu() -> v1::JobSpec {
    let gpu = v1::JobRequirement { label: "gpu".into(), test: Some(Test::Equals("yes".into())) };
    v1::JobSpec { requires: vec![gpu], ..work() }
}

fn asking(spec: v1::JobSpec) -> v1::JobRequest {
    v1::JobRequest { spec: Some(spec), ..Default::default() }
}

fn within(us: u64) -> Option<v1::JobMoment> {
    Some(v1::JobMoment { moment: Some(Moment::InUs(us)) })
}

fn claiming(jobs_max: u32) -> v1::JobClaim {
    v1::JobClaim { worker: "w".into(), jobs_max, ttl_us: TTL, ..Default::default() }
}

fn putting<K: AsRef<str>>(keys: impl IntoIterator<Item = K>) -> Option<v1::Txn> {
    let put = |key: K| v1::op::Op::Put(v1::Put { key: key.as_ref().into(), value: b"v".into() });
    let success = keys.into_iter().map(|key| v1::Op { op: Some(put(key)) }).collect();
    Some(v1::Txn { success, ..Default::default() })
}

fn result(held: v1::JobHeld, keys: &[&str]) -> v1::Instruction {
    jobs::complete(&v1::JobComplete { held: Some(held), txn: putting(keys), ..Default::default() })
}

fn failing(held: v1::JobHeld, cause: v1::job_fail::Cause) -> v1::Instruction {
    jobs::fail(&v1::JobFail { held: Some(held), cause: cause.into(), ..Default::default() })
}

fn ids(attempts: &[v1::JobHeld]) -> Vec<u64> {
    attempts.iter().map(|held| held.id).collect()
}

impl World {
    #[track_caller]
    fn answer<M: Message + Default>(&mut self, key: &SecretKey, instruction: v1::Instruction) -> M {
        M::decode(output(&self.run(key, instruction)).as_slice()).unwrap()
    }

    #[track_caller]
    fn refuses(&mut self, key: &SecretKey, instruction: v1::Instruction, words: &str) {
        let error = failure(&self.run(key, instruction)).to_string();
        assert!(error.contains(words), "{error}");
    }

    fn ask(&mut self, request: &v1::JobRequest) -> u64 {
        self.answer::<v1::JobStatus>(&phone(), jobs::request(request)).id
    }

    fn ask_many(&mut self, author: &SecretKey, request: &v1::JobRequest, count: usize) {
        for batch in vec![jobs::request(request); count].chunks(100) {
            let envelope = self.first_envelope(author, batch.to_vec());
            self.apply(&envelope).iter().for_each(|outcome| drop(output(outcome)));
        }
    }

    fn claim(&mut self, worker: &SecretKey, jobs_max: u32) -> Vec<v1::JobHeld> {
        self.claim_as(worker, &claiming(jobs_max))
    }

    fn claim_as(&mut self, worker: &SecretKey, claim: &v1::JobClaim) -> Vec<v1::JobHeld> {
        let claimed: v1::JobsClaimed = self.answer(worker, jobs::claim(claim));
        let held = |job: v1::Job| v1::JobHeld { id: job.id, fence: job.lease.unwrap().fence };
        claimed.jobs.into_iter().map(held).collect()
    }

    fn finish(&mut self, held: v1::JobHeld) {
        output(&self.run(&desktop(), result(held, &[])));
    }

    fn configure(&mut self, change: &v1::JobRulesChange) {
        output(&self.run(&founder(), jobs::configure(change)));
    }

    fn job(&self, id: u64) -> v1::Job {
        JobTables::of(&self.view()).job(id).unwrap().unwrap()
    }

    fn jobs_in(&self, state: JobState) -> u64 {
        JobTables::of(&self.view()).totals().unwrap().counts.unwrap_or_default().of(state)
    }

    /// Advances the clock, and ticks as a leader would. Returns the topics of the events.
    fn pass(&mut self, us: u64) -> Vec<String> {
        self.now_us += us;
        let mut topics = Vec::new();
        for _ in 0..50 {
            if self.machine.due(&self.view(), self.now_us).unwrap() != Due::Now {
                return topics;
            }
            for outcome in self.tick().result.outcomes {
                output(&outcome);
                topics.extend(outcome.events.into_iter().map(|event| event.topic));
            }
        }
        panic!("the ticks do not end");
    }
}
