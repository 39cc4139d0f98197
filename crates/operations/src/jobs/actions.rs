//! Job actions for authors and owners. Workers sign their instructions directly instead of using operations.

use super::{
    ConfigureInput, DispatchInput, DispatchManyInput, IdInput, IdsInput, JobRefusal, JobRules,
    JobStatus, JobsChanged, NameInput, ScheduleInput, ShownSchedule, requirements::check_selector,
};
use crate::{
    GrantTemplate, Op, Operation, api,
    sys::{done, only_output},
};
use althing_protocol::{Error, Kind, Result, SYS, jobs, v1};
use serde_json::json;

/// The actions of `jobs.*`.
pub fn actions() -> Vec<Operation> {
    let cancel = "Cancels an open job, or dismisses a dead letter.";
    let retry = "Gives a dead or cancelled job all its attempts again, or ends a job's delay.";
    let mut all = Vec::from(requests());
    all.extend(by_number(
        api::JOBS_CANCEL,
        api::JOBS_CANCEL_MANY,
        jobs::CANCEL,
        cancel,
        jobs::cancel,
    ));
    all.extend(by_number(api::JOBS_RETRY, api::JOBS_RETRY_MANY, jobs::RETRY, retry, jobs::retry));
    all.extend(settings());
    all
}

fn requests() -> [Operation; 2] {
    let grant = || GrantTemplate::new(SYS, jobs::REQUEST).at("type and places");
    let example = json!({
        "type": "photo-thumbnails", "arguments": {"size": 256}, "inputs": ["/photos/cat.jpg"],
        "places": ["/processed_photos"], "requires": ["gpu=yes"],
    });
    [
        Operation::action(
            api::JOBS_DISPATCH,
            "Requests a job. The caller also needs sys/get on each input.",
            grant(),
            |input: DispatchInput| Ok(vec![jobs::request(&input.request()?)]),
            status,
        )
        .example(example.clone()),
        Operation::action(
            api::JOBS_DISPATCH_MANY,
            "Requests up to 256 jobs in one entry, with an outcome for each.",
            grant(),
            dispatch_many,
            statuses,
        )
        .rendering_failures()
        .example(json!({"jobs": [example]})),
    ]
}

fn by_number(
    one: Op<IdInput, JobStatus>,
    many: Op<IdsInput, JobsChanged>,
    method: &str,
    summary: &str,
    build: fn(u64) -> v1::Instruction,
) -> [Operation; 2] {
    [
        Operation::action(
            one,
            summary,
            GrantTemplate::new(SYS, method),
            move |input: IdInput| Ok(vec![build(input.id)]),
            status,
        )
        .example(json!({"id": 7})),
        Operation::action(
            many,
            &format!("Runs {method} for up to 256 jobs in one entry, with an outcome for each."),
            GrantTemplate::new(SYS, method),
            move |input: IdsInput| Ok(input.ids.into_iter().map(build).collect()),
            statuses,
        )
        .rendering_failures()
        .example(json!({"ids": [7, 8]})),
    ]
}

fn settings() -> [Operation; 3] {
    [
        Operation::action(
            api::JOBS_CONFIGURE,
            "Changes the rules of the queue: pauses, limits, and how long finished jobs are kept.",
            GrantTemplate::new(SYS, jobs::MANAGE),
            |input: ConfigureInput| Ok(vec![configure(input)?]),
            |outcomes| Ok(JobRules::from(only_output::<v1::JobRules>(outcomes)?.1)),
        )
        .example(json!({"limit": {"gpu": 1}})),
        Operation::action(
            api::JOBS_SCHEDULE,
            "Creates a schedule, or changes the given fields. The caller also needs the grants to dispatch its jobs.",
            GrantTemplate::new(SYS, jobs::SCHEDULE).at("name"),
            |input: ScheduleInput| Ok(vec![input.instruction()?]),
            |outcomes| Ok(ShownSchedule::from(only_output::<v1::JobScheduled>(outcomes)?.1)),
        )
        .example(json!({"name": "nightly", "cron": "30 2 * * *", "type": "backup"})),
        Operation::action(
            api::JOBS_UNSCHEDULE,
            "Removes a schedule; its jobs are kept.",
            GrantTemplate::new(SYS, jobs::SCHEDULE).at("name"),
            |input: NameInput| Ok(vec![jobs::unschedule(input.name)]),
            done,
        )
        .example(json!({"name": "nightly"})),
    ]
}

fn dispatch_many(input: DispatchManyInput) -> Result<Vec<v1::Instruction>> {
    let plan = |(position, job): (usize, DispatchInput)| match job.request() {
        Ok(request) => Ok(jobs::request(&request)),
        Err(error) => Err(Error::invalid(format!("jobs[{position}]: {}", error.message))),
    };
    input.jobs.into_iter().enumerate().map(plan).collect()
}

fn configure(input: ConfigureInput) -> Result<v1::Instruction> {
    let ConfigureInput { keep_us, keep_jobs, queue_jobs, limit, unlimit, pause, resume } = input;
    limit.keys().chain(&pause).try_for_each(|selector| check_selector(selector))?;
    let limit = limit.into_iter().map(|(selector, jobs_max)| v1::JobLimit { selector, jobs_max });
    let limit = limit.collect();
    let change =
        v1::JobRulesChange { keep_us, keep_jobs, queue_jobs, limit, unlimit, pause, resume };
    Ok(jobs::configure(&change))
}

fn status(outcomes: &[v1::Outcome]) -> Result<JobStatus> {
    let (index, job) = only_output::<v1::JobStatus>(outcomes)?;
    Ok(JobStatus { id: job.id, state: job.state().into(), existed: job.existed, index })
}

fn statuses(outcomes: &[v1::Outcome]) -> Result<JobsChanged> {
    let mut changed = JobsChanged::default();
    for (position, outcome) in outcomes.iter().enumerate() {
        if let Some(v1::outcome::Result::Failure(failure)) = &outcome.result {
            let Error { kind, message, .. } = failure.into();
            changed.refused.push(JobRefusal { position, kind: kind.name().into(), message });
        } else {
            changed.jobs.push(status(std::slice::from_ref(outcome))?);
        }
    }
    Ok(changed)
}

impl JobRefusal {
    /// The error that the item would return if submitted alone.
    pub fn error(&self) -> Error {
        let kind = Kind::ALL.into_iter().find(|kind| kind.name() == self.kind);
        Error::new(kind.unwrap_or(Kind::Internal), &self.message)
    }
}
