//! Converts between JSON job requests and log messages. Limits are enforced by the state machine.

use super::{
    DispatchInput, JobSchedule, JobWork, ScheduleInput, job::filled, requirement, requirement_text,
};
use althing_protocol::{Error, Result, jobs, v1};
use serde_json::Value;
use v1::{job_moment::Moment, job_schedule};

/// The years 2001 to 2286. A current time in seconds, milliseconds or nanoseconds falls outside this range.
const TIMES_US: std::ops::Range<u64> = 1_000_000_000_000_000..10_000_000_000_000_000;

/// Each field of a stored schedule, in alphabetical order, with the field of the input that sets it.
const SCHEDULE_FIELDS: [(&str, &str); 15] = [
    ("arguments", "arguments"),
    ("attempts", "attempts"),
    ("backoff_us", "backoff_us"),
    ("cron", "cron"),
    ("deadline", "deadline_in_us"),
    ("folder", "folder"),
    ("inputs", "inputs"),
    ("job_type", "type"),
    ("missed", "missed"),
    ("overlap", "overlap"),
    ("places", "places"),
    ("priority", "priority"),
    ("requires", "requires"),
    ("zone", "zone"),
    // A name goes with its rule.
    ("zone_name", "zone"),
];

/// The fields that an input omits if its change of a schedule has `keep`.
pub fn omitted_fields(keep: &[String]) -> impl Iterator<Item = &'static str> {
    let kept = SCHEDULE_FIELDS.iter().filter(|(stored, _)| keep.iter().any(|it| it == stored));
    kept.map(|(_, input)| *input)
}

impl DispatchInput {
    /// Builds the arguments for `sys/jobs.request`.
    ///
    /// # Errors
    /// `invalid`, naming the field.
    pub fn request(self) -> Result<v1::JobRequest> {
        Ok(v1::JobRequest {
            spec: Some(self.work.spec()?),
            idempotency_key: named("idempotency_key", self.idempotency_key)?,
            after: self.after,
            start: moment("start", self.start_at_us, self.start_in_us)?,
            group: named("group", self.group)?,
        })
    }
}

impl ScheduleInput {
    /// Builds the instruction. The state machine supplies the omitted fields, so no other change can come between.
    pub(super) fn instruction(self) -> Result<v1::Instruction> {
        let Self { name, edit } = self;
        let blank = (!edit.replace).then(JobSchedule::default);
        let settings = edit.patch.over(format_args!("schedule {name}"), blank.as_ref())?;
        let schedule = settings.named(name)?;
        if edit.replace && edit.revision.is_none() {
            return Ok(jobs::schedule(&schedule));
        }
        let is_named = |field| {
            edit.replace
                || edit.patch.names(field)
                || (field == "zone" && edit.patch.names("zone_name"))
        };
        let omitted = SCHEDULE_FIELDS.iter().filter(|(_, input)| !is_named(input));
        let keep = omitted.map(|(stored, _)| (*stored).to_owned()).collect();
        let revision = edit.revision;
        Ok(jobs::reschedule(&v1::JobScheduleChange { schedule: Some(schedule), keep, revision }))
    }
}

impl From<v1::JobSchedule> for JobSchedule {
    fn from(schedule: v1::JobSchedule) -> Self {
        Self {
            missed: schedule.missed().into(),
            overlap: schedule.overlap().into(),
            cron: schedule.cron,
            zone: Some(schedule.zone),
            zone_name: filled(schedule.zone_name),
            work: schedule.spec.unwrap_or_default().into(),
        }
    }
}

impl JobSchedule {
    fn named(self, name: String) -> Result<v1::JobSchedule> {
        if self.zone.is_none() && self.zone_name.as_ref().is_some_and(|name| name != "UTC") {
            return Err(Error::invalid(
                "zone_name: the realm cannot look up time zones by name; give the POSIX rule in zone too",
            ));
        }
        if self.work.deadline_at_us.is_some() {
            return Err(Error::invalid(
                "deadline_at_us: in a schedule, every job created after this fixed time would be \
                 a dead letter; give deadline_in_us",
            ));
        }
        if self.work.deadline_in_us == Some(0) {
            return Err(Error::invalid(
                "deadline: is 0, so every job would be a dead letter; to have none, set the schedule afresh",
            ));
        }
        Ok(v1::JobSchedule {
            name,
            cron: self.cron,
            zone: self.zone.unwrap_or_else(|| "UTC0".into()),
            zone_name: self.zone_name.unwrap_or_default(),
            missed: job_schedule::Missed::from(self.missed).into(),
            overlap: job_schedule::Overlap::from(self.overlap).into(),
            spec: Some(self.work.spec()?),
        })
    }
}

impl JobWork {
    fn spec(self) -> Result<v1::JobSpec> {
        let usual = v1::JobSpec::of(self.job_type);
        let arguments = Some(self.arguments).filter(|fields| !fields.is_empty()).map(Value::Object);
        Ok(v1::JobSpec {
            arguments: arguments.map(|json| json.to_string()).unwrap_or_default(),
            inputs: paths("inputs", &self.inputs, |input| input)?,
            places: paths("places", &self.places, |folder| folder.trim_end_matches('/'))?,
            folder: self.folder.unwrap_or_default(),
            requires: self.requires.iter().map(|text| requirement(text)).collect::<Result<_>>()?,
            attempts: self.attempts.unwrap_or(usual.attempts),
            priority: self.priority.unwrap_or(usual.priority),
            backoff_us: self.backoff_us.unwrap_or(usual.backoff_us),
            deadline: moment("deadline", self.deadline_at_us, self.deadline_in_us)?,
            ..usual
        })
    }
}

impl From<v1::JobSpec> for JobWork {
    fn from(spec: v1::JobSpec) -> Self {
        let (deadline_at_us, deadline_in_us) = match spec.deadline.and_then(|when| when.moment) {
            Some(Moment::AtUs(us)) => (Some(us), None),
            Some(Moment::InUs(us)) => (None, Some(us)),
            None => (None, None),
        };
        Self {
            job_type: spec.job_type,
            // The state machine accepts only a JSON object, or an empty string meaning `{}`.
            arguments: serde_json::from_str(&spec.arguments).unwrap_or_default(),
            inputs: spec.inputs,
            places: spec.places,
            folder: filled(spec.folder),
            requires: spec.requires.iter().map(requirement_text).collect(),
            attempts: Some(spec.attempts),
            priority: Some(spec.priority),
            backoff_us: Some(spec.backoff_us),
            deadline_at_us,
            deadline_in_us,
        }
    }
}

/// The log treats an empty string as absent. Reject it, so that a script's unset variable does not go unnoticed.
fn named(field: &str, text: Option<String>) -> Result<String> {
    match text.as_deref() {
        Some("") => {
            Err(Error::invalid(format!("{field}: is empty; give a value, or leave it out")))
        }
        _ => Ok(text.unwrap_or_default()),
    }
}

/// Makes paths absolute. As with capsules, `photos` means `/photos`.
fn paths(field: &str, given: &[String], trim: fn(&str) -> &str) -> Result<Vec<String>> {
    if given.iter().any(String::is_empty) {
        return Err(Error::invalid(format!("{field}: has an empty path; write it like /photos")));
    }
    let absolute = |path: &String| format!("/{}", trim(path.strip_prefix('/').unwrap_or(path)));
    Ok(given.iter().map(absolute).collect())
}

fn moment(field: &str, at_us: Option<u64>, in_us: Option<u64>) -> Result<Option<v1::JobMoment>> {
    let reason = match (at_us, in_us) {
        (Some(_), Some(_)) => format!("{field}: given twice; give {field}_at_us or {field}_in_us"),
        (Some(us), _) if !TIMES_US.contains(&us) => format!(
            "{field}_at_us {us}: is not between 2001 and 2286; give microseconds since the Unix epoch"
        ),
        (_, Some(us)) if us >= TIMES_US.start => {
            format!("{field}_in_us {us}: is more than 31 years; give a date as {field}_at_us")
        }
        _ => {
            let moment = at_us.map(Moment::AtUs).or(in_us.map(Moment::InUs));
            return Ok(moment.is_some().then_some(v1::JobMoment { moment }));
        }
    };
    Err(Error::invalid(reason))
}
