//! Builders and grants for the `sys/jobs.*` instructions, and logic shared by the state machine and workers.

use crate::{Hash, RequiredGrant, SYS, limits, sys::instruction, v1};
use data_encoding::HEXLOWER;
use prost::Message;
use std::{borrow::Cow, fmt};
use v1::{JobState, job_requirement::Test};

/// The grant to request jobs. It is checked against the job type and each output path.
pub const REQUEST: &str = "jobs.request";
/// The grant to have workers compile and run a package that no owner has installed. Its path is the package.
pub const PACKAGE: &str = "jobs.package";
/// The grant that covers all worker methods.
pub const CLAIM: &str = "jobs.claim";
/// The grant to cancel one's own jobs.
pub const CANCEL: &str = "jobs.cancel";
/// The grant to retry one's own jobs.
pub const RETRY: &str = "jobs.retry";
/// The grant to set and remove one's own schedules. Its path is the name of the schedule.
pub const SCHEDULE: &str = "jobs.schedule";
/// The grant to configure the queue and to manage other authors' jobs and schedules.
pub const MANAGE: &str = "jobs.manage";
/// The grant for all queries.
pub const READ: &str = "jobs.read";

/// Folder of installed tasks. The task NAME is installed if the key `TASKS/NAME` exists.
pub const TASKS: &str = "/.althing/tasks";

/// Submits a job.
pub fn request(args: &v1::JobRequest) -> v1::Instruction {
    instruction(REQUEST, args)
}

/// Registers or refreshes one of the author's workers.
pub fn offer(args: &v1::JobOffer) -> v1::Instruction {
    instruction("jobs.offer", args)
}

/// Claims the next jobs that a worker can run.
pub fn claim(args: &v1::JobClaim) -> v1::Instruction {
    instruction(CLAIM, args)
}

/// Extends a job's lease.
pub fn renew(args: &v1::JobHeld) -> v1::Instruction {
    instruction("jobs.renew", args)
}

/// Reports an attempt's progress and renews its lease.
pub fn progress(args: &v1::JobProgress) -> v1::Instruction {
    instruction("jobs.progress", args)
}

/// Atomically writes a job's result and completes the job.
pub fn complete(args: &v1::JobComplete) -> v1::Instruction {
    instruction("jobs.complete", args)
}

/// Ends an attempt without a result.
pub fn fail(args: &v1::JobFail) -> v1::Instruction {
    instruction("jobs.fail", args)
}

/// Cancels an open job.
pub fn cancel(id: u64) -> v1::Instruction {
    instruction(CANCEL, &v1::JobId { id })
}

/// Requeues a dead or cancelled job with its attempts reset, or skips a delayed job's wait.
pub fn retry(id: u64) -> v1::Instruction {
    instruction(RETRY, &v1::JobId { id })
}

/// Changes the rules of the queue.
pub fn configure(args: &v1::JobRulesChange) -> v1::Instruction {
    instruction("jobs.configure", args)
}

/// Sets a schedule, or replaces the schedule of that name.
pub fn schedule(args: &v1::JobSchedule) -> v1::Instruction {
    instruction(SCHEDULE, args)
}

/// Creates a schedule, or changes some of its fields.
pub fn reschedule(args: &v1::JobScheduleChange) -> v1::Instruction {
    instruction("jobs.reschedule", args)
}

impl v1::JobSchedule {
    /// Identifies the values of the schedule, so that a later change can tell whether somebody else has changed them.
    pub fn revision(&self) -> String {
        format!("{:.16}", Hash::of(&self.encode_to_vec()).to_string())
    }
}

/// Removes a schedule, keeping the jobs it created.
pub fn unschedule(name: impl Into<String>) -> v1::Instruction {
    instruction("jobs.unschedule", &v1::JobScheduleName { name: name.into() })
}

/// The path of the package that a worker runs if `job_type` is not one of its host commands.
pub fn package_path(job_type: &str) -> String {
    if job_type.starts_with('/') { job_type.to_owned() } else { format!("{TASKS}/{job_type}") }
}

/// Label that a worker sets while all its jobs of one type are failing. The value is the job type.
pub const FAILING: &str = "failing";

/// Whether the selector of a limit or pause matches jobs with this type and these requirements.
pub fn selects(selector: &str, job_type: &str, requires: &[v1::JobRequirement]) -> bool {
    match selector.split_once('=') {
        Some(("type", name)) => name == job_type,
        Some((label, value)) => requires.iter().any(|one| {
            one.label == label && matches!(&one.test, Some(Test::Equals(own)) if own == value)
        }),
        None => selector == "*" || requires.iter().any(|one| one.label == selector),
    }
}

impl v1::JobSpec {
    /// Creates a job spec with the default attempts and backoff.
    pub fn of(job_type: impl Into<String>) -> Self {
        Self { job_type: job_type.into(), attempts: 3, backoff_us: 10_000_000, ..Self::default() }
    }

    /// The grants that the author needs. A worker must not read data on behalf of an author who lacks access to it.
    pub fn needs(&self) -> Vec<RequiredGrant> {
        let at = |method, path: &String| RequiredGrant::new(SYS, method).at(path.as_str());
        let mut needs = vec![at(REQUEST, &self.job_type)];
        needs.extend(self.places.iter().map(|place| at(REQUEST, place)));
        needs.extend(self.inputs.iter().map(|input| at("get", input)));
        // The package was not installed by an owner, so the author fully controls the result.
        if self.job_type.starts_with('/') {
            needs.extend([at(PACKAGE, &self.job_type), at("get", &self.job_type)]);
            needs.extend(self.places.iter().map(|place| at("put", place)));
        }
        needs
    }
}

impl v1::Job {
    /// Returns whether the job is suspected of crashing its workers.
    pub fn is_suspect(&self) -> bool {
        self.lost >= 2
    }
}

impl v1::JobWorker {
    /// The value of a label. The labels `worker` and `key` are the name and the key of the worker.
    pub fn label(&self, name: &str) -> Option<Cow<'_, str>> {
        let offer = self.offer.as_ref()?;
        Some(match name {
            "key" => HEXLOWER.encode(&self.key).into(),
            "worker" => offer.name.as_str().into(),
            _ => offer.labels.iter().find(|label| label.name == name)?.value.as_str().into(),
        })
    }

    /// Whether the labels of the worker meet `requirement`.
    pub fn meets(&self, requirement: &v1::JobRequirement) -> bool {
        match (self.label(&requirement.label), &requirement.test) {
            (Some(value), Some(Test::Equals(wanted))) => value == *wanted,
            (Some(value), Some(Test::AtLeast(least))) => {
                value.parse().is_ok_and(|number: u64| number >= *least)
            }
            _ => false,
        }
    }

    /// Returns whether the worker has stopped, or has missed two of its periodic offers.
    pub fn is_away(&self, now_us: u64) -> bool {
        self.offer.as_ref().is_none_or(|offer| offer.slots == 0)
            || now_us.saturating_sub(self.offered_us) > limits::WORKER_OFFER_EVERY_US * 5 / 2
    }
}

impl fmt::Display for v1::JobRequirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.test {
            Some(Test::Equals(value)) => write!(f, "{}={value}", self.label),
            Some(Test::AtLeast(least)) => write!(f, "{}>={least}", self.label),
            None => f.write_str(&self.label),
        }
    }
}

impl JobState {
    /// The non-terminal states.
    pub const OPEN: [Self; 4] = [Self::Queued, Self::Delayed, Self::Blocked, Self::Running];
    /// The three terminal states.
    pub const ENDS: [Self; 3] = [Self::Done, Self::Dead, Self::Cancelled];

    /// Returns whether a job in this state is unfinished.
    pub fn is_open(self) -> bool {
        Self::OPEN.contains(&self)
    }

    /// The state's name. When a job enters the state, `sys` emits the event `jobs.NAME`.
    pub fn word(self) -> &'static str {
        match self {
            Self::Queued => "queued",
            Self::Delayed => "delayed",
            Self::Blocked => "blocked",
            Self::Running => "running",
            Self::Done => "done",
            Self::Dead => "dead",
            Self::Cancelled => "cancelled",
        }
    }
}

impl v1::JobCounts {
    /// Returns the count for `state`.
    pub fn of(&self, state: JobState) -> u64 {
        self.by_state.get(state as usize).copied().unwrap_or(0)
    }
}
