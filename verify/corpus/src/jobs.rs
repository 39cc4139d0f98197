//! Scenario syntax for the `sys/jobs.*` and `sys/leases.*` instructions.

use crate::making::with_names;
use althing_protocol::{jobs, leases, v1};
use anyhow::{Context, Result};
use serde::Deserialize;
use std::collections::BTreeMap;
use v1::job_schedule::{Missed, Overlap};

const SECOND_US: u64 = 1_000_000;
/// The name of each author's only worker.
const WORKER: &str = "worker";

/// The entry index of each named step. A scenario refers to a fence by the name of the step that granted it.
pub(crate) type Fences = BTreeMap<String, u64>;
type Pairs = BTreeMap<String, String>;

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Jobs {
    Request(Request),
    Offer { types: Vec<String>, labels: Pairs },
    Claim { jobs: u32, ttl_s: u64 },
    Renew { id: u64, fence: String },
    Progress { id: u64, fence: String, text: String },
    Complete { id: u64, fence: String, put: Pairs },
    Fail { id: u64, fence: String, cause: String },
    Cancel(u64),
    Retry(u64),
    Configure(Rules),
    Schedule(Schedule),
    Reschedule { schedule: Schedule, keep: Vec<String> },
    Unschedule(String),
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Leases {
    Acquire { name: String, ttl_s: u64 },
    Renew { name: String, fence: String },
    Release { name: String, fence: String },
    Txn { name: String, fence: String, put: Pairs, bind: bool },
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Request {
    #[serde(rename = "type")]
    job_type: String,
    arguments: String,
    places: Vec<String>,
    requires: Pairs,
    attempts: Option<u32>,
    priority: i32,
    start_s: Option<u64>,
    deadline_s: Option<u64>,
    key: String,
    after: Vec<u64>,
    group: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Rules {
    keep_jobs: Option<u64>,
    queue_jobs: Option<u64>,
    limit: BTreeMap<String, u32>,
    pause: Vec<String>,
    resume: Vec<String>,
}

/// A schedule, whose name is also its job type.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Schedule {
    name: String,
    cron: String,
    zone: Option<String>,
    missed: Option<String>,
    overlap: Option<String>,
}

impl Jobs {
    pub(crate) fn get(&self, fences: &Fences) -> Result<v1::Instruction> {
        let held = |id, step: String| index(fences, &step).map(|fence| v1::JobHeld { id, fence });
        Ok(match self.clone() {
            Self::Request(request) => request.get(),
            Self::Offer { types, labels } => {
                let named = |name| v1::JobType { name, schema: "{}".into(), ..Default::default() };
                let types = types.into_iter().map(named).collect();
                let labels = with_names(&labels);
                let name = WORKER.into();
                jobs::offer(&v1::JobOffer { name, labels, types, runs_tasks: false, slots: 16 })
            }
            Self::Claim { jobs: jobs_max, ttl_s } => {
                let worker = WORKER.into();
                let ttl_us = ttl_s * SECOND_US;
                jobs::claim(&v1::JobClaim { worker, jobs_max, ttl_us, ..Default::default() })
            }
            Self::Renew { id, fence } => jobs::renew(&held(id, fence)?),
            Self::Progress { id, fence, text } => jobs::progress(&v1::JobProgress {
                held: Some(held(id, fence)?),
                advance: Some(v1::JobAdvance { done: 1, total: 2, note: text.clone() }),
                checkpoint: Some(text.clone().into()),
                log: text,
            }),
            Self::Complete { id, fence, put } => {
                let held = Some(held(id, fence)?);
                let txn = Some(puts(put));
                jobs::complete(&v1::JobComplete { held, txn, ..Default::default() })
            }
            Self::Fail { id, fence, cause } => jobs::fail(&v1::JobFail {
                held: Some(held(id, fence)?),
                cause: variant(&cause, v1::job_fail::Cause::from_str_name)?,
                error: cause,
                log: String::new(),
            }),
            Self::Cancel(id) => jobs::cancel(id),
            Self::Retry(id) => jobs::retry(id),
            Self::Configure(rules) => rules.get(),
            Self::Schedule(schedule) => jobs::schedule(&schedule.get()?),
            Self::Reschedule { schedule, keep } => {
                let schedule = Some(schedule.get()?);
                jobs::reschedule(&v1::JobScheduleChange { schedule, keep, revision: None })
            }
            Self::Unschedule(name) => jobs::unschedule(name),
        })
    }
}

impl Leases {
    pub(crate) fn get(&self, fences: &Fences) -> Result<v1::Instruction> {
        let held =
            |name, step: &str| index(fences, step).map(|fence| v1::LeaseHeld { name, fence });
        Ok(match self.clone() {
            Self::Acquire { name, ttl_s } => {
                let ttl_us = ttl_s * SECOND_US;
                leases::acquire(&v1::LeaseAcquire { name, ttl_us, note: String::new() })
            }
            Self::Renew { name, fence } => leases::renew(&held(name, &fence)?),
            Self::Release { name, fence } => leases::release(&held(name, &fence)?),
            Self::Txn { name, fence, put, bind } => {
                let fence = Some(index(fences, &fence)?);
                leases::txn(&v1::LeaseTxn { name, fence, txn: Some(puts(put)), bind })
            }
        })
    }
}

impl Request {
    fn get(self) -> v1::Instruction {
        use v1::{job_moment::Moment, job_requirement::Test};
        let moment = |seconds| v1::JobMoment { moment: Some(Moment::InUs(seconds * SECOND_US)) };
        let equals = |(label, value)| v1::JobRequirement { label, test: Some(Test::Equals(value)) };
        let usual = spec(self.job_type);
        jobs::request(&v1::JobRequest {
            spec: Some(v1::JobSpec {
                arguments: self.arguments,
                places: self.places,
                requires: self.requires.into_iter().map(equals).collect(),
                attempts: self.attempts.unwrap_or(usual.attempts),
                priority: self.priority,
                deadline: self.deadline_s.map(moment),
                ..usual
            }),
            idempotency_key: self.key,
            after: self.after,
            start: self.start_s.map(moment),
            group: self.group,
        })
    }
}

impl Rules {
    fn get(self) -> v1::Instruction {
        let limit = |(selector, jobs_max)| v1::JobLimit { selector, jobs_max };
        jobs::configure(&v1::JobRulesChange {
            keep_jobs: self.keep_jobs,
            queue_jobs: self.queue_jobs,
            limit: self.limit.into_iter().map(limit).collect(),
            pause: self.pause,
            resume: self.resume,
            ..Default::default()
        })
    }
}

impl Schedule {
    fn get(self) -> Result<v1::JobSchedule> {
        Ok(v1::JobSchedule {
            spec: Some(spec(self.name.clone())),
            name: self.name,
            cron: self.cron,
            zone: self.zone.unwrap_or_else(|| "UTC0".into()),
            zone_name: String::new(),
            missed: variant(self.missed.as_deref().unwrap_or("one"), Missed::from_str_name)?,
            overlap: variant(self.overlap.as_deref().unwrap_or("skip"), Overlap::from_str_name)?,
        })
    }
}

/// Avoids `JobSpec::of`, because client defaults may change and a recorded log must not.
fn spec(job_type: String) -> v1::JobSpec {
    v1::JobSpec { job_type, attempts: 3, backoff_us: 10 * SECOND_US, ..Default::default() }
}

fn index(fences: &Fences, step: &str) -> Result<u64> {
    fences.get(step).copied().with_context(|| format!("no step is named {step}"))
}

pub(crate) fn variant<T: Into<i32>>(word: &str, named: fn(&str) -> Option<T>) -> Result<i32> {
    named(&word.to_uppercase())
        .map(Into::into)
        .with_context(|| format!("the protocol has no choice {word}"))
}

fn puts(pairs: Pairs) -> v1::Txn {
    let put = |(key, value): (String, String)| v1::Op {
        op: Some(v1::op::Op::Put(v1::Put { key: key.into(), value: value.into() })),
    };
    v1::Txn { success: pairs.into_iter().map(put).collect(), ..Default::default() }
}
