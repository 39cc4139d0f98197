//! Stateless validation of job arguments.

use crate::{
    Calendar,
    family::{check_name, check_note, check_size},
};
use althing_protocol::{Error, Result, check_labels, is_prefix, json, leases, limits, v1};
use prost::Message;
use std::ops::RangeInclusive;
use v1::{job_moment::Moment, job_requirement::Test};

/// The path of the realm's rules. Jobs may not write here, or a worker with an owner's key would give every author that
/// access.
pub(super) const RESERVED: &str = "/.althing";

pub(super) fn request(args: &v1::JobRequest) -> Result<()> {
    spec(args.spec.as_ref())?;
    check_note("idempotency key of the job", &args.idempotency_key)?;
    check_note("group of the job", &args.group)?;
    check_size("jobs to wait for", args.after.len(), "jobs", limits::JOB_INPUTS_MAX)
}

fn spec(spec: Option<&v1::JobSpec>) -> Result<()> {
    let spec = spec.ok_or_else(|| Error::invalid("job: has no spec; name its type"))?;
    let bytes = spec.encoded_len();
    check_size("arguments and paths of the job", bytes, "bytes", limits::JOB_SPEC_BYTES_MAX)?;
    check_size("inputs of the job", spec.inputs.len(), "paths", limits::JOB_INPUTS_MAX)?;
    check_size("places of the job", spec.places.len(), "paths", limits::JOB_PLACES_MAX)?;
    check_size("requirements of the job", spec.requires.len(), "labels", limits::JOB_PLACES_MAX)?;
    within("attempts of the job", spec.attempts.into(), 1..=limits::JOB_ATTEMPTS_MAX.into())?;
    let backoff_s = spec.backoff_us.div_ceil(1_000_000);
    let backoff_s_max = limits::JOB_BACKOFF_US_MAX / 1_000_000;
    within("back-off of the job in seconds", backoff_s, 0..=backoff_s_max)?;
    if spec.job_type.starts_with('/') {
        check_name("package of the job", &spec.job_type)?;
        path("package", &spec.job_type)?;
    } else {
        type_name(&spec.job_type)?;
    }
    object("arguments of the job", &spec.arguments)?;
    spec.inputs.iter().try_for_each(|input| path("input", input))?;
    spec.places.iter().try_for_each(|one| place(one))?;
    path("folder", &format!("/{}", spec.folder))?;
    spec.requires.iter().try_for_each(requirement)
}

fn type_name(name: &str) -> Result<()> {
    check_name("job type", name)?;
    let is_inner = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if name.starts_with(|c: char| c.is_ascii_alphanumeric()) && name.chars().all(is_inner) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "job type {name}: is no name; use a-z A-Z 0-9 - _ and dots, a letter or a digit first"
    )))
}

/// Checks that `text` is a JSON object. An empty string means `{}`.
fn object(what: &str, text: &str) -> Result<()> {
    if text.is_empty() || json::parse(what, text.as_bytes())?.is_object() {
        return Ok(());
    }
    Err(Error::invalid(format!("{what}: wants a JSON object")))
}

fn path(what: &str, path: &str) -> Result<()> {
    check_size(&format!("{what} of the job"), path.len(), "bytes", limits::KEY_BYTES_MAX)?;
    let fault = if !path.starts_with('/') {
        "is no path; begin it with a slash"
    } else if path.contains(char::is_control) {
        "has a control character; leave it out"
    } else if path.split('/').any(|part| matches!(part, "." | "..")) {
        "has a part . or ..; write the path out"
    } else {
        return Ok(());
    };
    Err(Error::invalid(format!("{what} {} of the job: {fault}", path.as_bytes().escape_ascii())))
}

fn place(place: &str) -> Result<()> {
    path("place", place)?;
    if is_prefix(RESERVED.as_bytes(), place.as_bytes()) {
        return Err(Error::invalid(format!(
            "place {place} of the job: no result may lie below {RESERVED}; choose another place"
        )));
    }
    Ok(())
}

fn requirement(requirement: &v1::JobRequirement) -> Result<()> {
    let value = match &requirement.test {
        Some(Test::Equals(value)) => value.clone(),
        Some(Test::AtLeast(_)) => String::new(),
        None => return Err(Error::invalid("requirement of the job: has no test; give a value")),
    };
    check_labels(&[v1::Label { name: requirement.label.clone(), value }])
}

pub(super) fn offer(args: &v1::JobOffer) -> Result<()> {
    check_size("offer of the worker", args.encoded_len(), "bytes", limits::WORKER_OFFER_BYTES_MAX)?;
    check_name("name of the worker", &args.name)?;
    // A worker has the labels of its node and its own, so it may have more labels than a member.
    check_size("labels of the worker", args.labels.len(), "labels", 4 * limits::LABELS_MAX)?;
    args.labels.windows(args.labels.len().clamp(1, 2)).try_for_each(check_labels)?;
    args.types.iter().try_for_each(|one| {
        type_name(&one.name)?;
        object("schema of a job type", &one.schema)
    })
}

pub(super) fn claim(args: &v1::JobClaim) -> Result<()> {
    check_name("name of the worker", &args.worker)?;
    within("jobs of the claim", args.jobs_max.into(), 1..=limits::CLAIM_JOBS_MAX.into())?;
    check_size("limits of the claim", args.room.len(), "limits", limits::JOB_LIMITS_MAX)?;
    args.room.iter().try_for_each(|limit| check_name("selector of jobs", &limit.selector))?;
    leases::check_ttl(args.ttl_us)
}

pub(super) fn rules(args: &v1::JobRulesChange) -> Result<()> {
    within("jobs to keep", args.keep_jobs(), 0..=limits::JOBS_KEPT_MAX)?;
    within("open jobs of an author", args.queue_jobs(), 0..=limits::JOBS_OPEN_MAX / 2)?;
    let limited = args.limit.iter().map(|limit| &limit.selector);
    let mut selectors = limited.chain(&args.unlimit).chain(&args.pause).chain(&args.resume);
    let count = selectors.clone().count();
    check_size("change of the rules", count, "selectors", 4 * limits::JOB_LIMITS_MAX)?;
    selectors.try_for_each(|selector| check_name("selector of jobs", selector))
}

pub(super) fn schedule(args: &v1::JobSchedule) -> Result<()> {
    check_name("name of the schedule", &args.name)?;
    check_note("name of the time zone", &args.zone_name)?;
    Calendar::parse(&args.cron, &args.zone)?;
    choice::<v1::job_schedule::Missed>("missed", args.missed)?;
    choice::<v1::job_schedule::Overlap>("overlap", args.overlap)?;
    if let Some(Moment::AtUs(_)) = args.spec.as_ref().and_then(|spec| spec.deadline?.moment) {
        return Err(Error::invalid("deadline of the schedule: is a fixed time; give a duration"));
    }
    spec(args.spec.as_ref())
}

pub(super) fn choice<E: TryFrom<i32>>(field: &str, number: i32) -> Result<()> {
    let unknown =
        |_| Error::invalid(format!("field {field}: has no choice {number}; see job.proto"));
    E::try_from(number).map(drop).map_err(unknown)
}

fn within(what: &str, number: u64, range: RangeInclusive<u64>) -> Result<()> {
    if range.contains(&number) {
        return Ok(());
    }
    Err(Error::invalid(format!("{what}: {number}; use {} to {}", range.start(), range.end())))
}
