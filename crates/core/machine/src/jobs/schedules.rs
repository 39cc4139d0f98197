//! Schedules: jobs requested on an author's behalf at set times on the log's clock.

use super::{
    args::schedule_needs,
    check, requests,
    tables::{DEADLINES, SCHEDULE, key_of},
};
use crate::{
    Calendar, Fault,
    family::{Editor, rows},
};
use althing_protocol::{Error, PublicKey, limits, v1};
use std::mem;
use v1::job_schedule::{Missed, Overlap};

pub(super) fn set(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    schedule: v1::JobSchedule,
) -> Result<v1::JobScheduled, Fault> {
    let name = schedule.name.clone();
    let former = take(editor, author, &name)?;
    if former.is_none() && editor.tables().schedules()?.len() >= limits::SCHEDULES_MAX {
        let max = limits::SCHEDULES_MAX;
        return Err(Error::exhausted(format!(
            "schedule {name}: a realm may have {max}; remove another schedule"
        ))
        .into());
    }
    let former = former.unwrap_or_default();
    let next_us = match former.schedule {
        // Keep the next firing, so that a script that sets its schedule on every start does not lose due firings.
        Some(old) if old.cron == schedule.cron && old.zone == schedule.zone => former.next_us,
        _ => Calendar::parse(&schedule.cron, &schedule.zone)?.next_after(editor.now_us),
    };
    if next_us.is_none() {
        return Err(Error::invalid(format!(
            "schedule {name}: never fires; check its days and months"
        ))
        .into());
    }
    let row = v1::JobScheduled {
        schedule: Some(schedule),
        author: author.0.to_vec(),
        next_us,
        last_job: former.last_job,
        ..Default::default()
    };
    save(editor, name.as_bytes(), &row)?;
    Ok(row)
}

/// Sets the schedule that results from laying `change` over the stored one.
pub(super) fn change(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    change: v1::JobScheduleChange,
) -> Result<v1::JobScheduled, Fault> {
    let v1::JobScheduleChange { schedule, keep, revision } = change;
    let mut schedule = schedule.unwrap_or_default();
    let row = editor.get::<v1::JobScheduled>(SCHEDULE, schedule.name.as_bytes())?;
    if let Some(row) = &row {
        requests::check_owner(editor, author, &row.author)?;
    }
    let stored = row.and_then(|row| row.schedule);
    check_revision(&schedule.name, revision.as_deref(), stored.as_ref())?;
    match stored {
        Some(stored) => keep_fields(&mut schedule, stored, &keep)?,
        None if keep.iter().any(|field| field == "cron" || field == "job_type") => {
            return Err(Error::not_found(format!(
                "schedule {}: does not exist; a new one needs its times and a job type",
                schedule.name
            ))
            .into());
        }
        None => {}
    }
    check::schedule(&schedule)?;
    requests::check_grants(editor, author, &schedule_needs(&schedule))?;
    set(editor, author, schedule)
}

fn check_revision(
    name: &str,
    seen: Option<&str>,
    stored: Option<&v1::JobSchedule>,
) -> Result<(), Error> {
    let current = stored.map(v1::JobSchedule::revision).unwrap_or_default();
    let reason = match seen {
        None => return Ok(()),
        Some(seen) if seen == current => return Ok(()),
        Some("") => "exists already; choose another name",
        Some(_) => {
            "somebody has changed it in the meantime; look at it again, and repeat your change"
        }
    };
    Err(Error::conflict(format!("schedule {name}: {reason}")))
}

/// Gives the `fields` of `schedule` the values that they have in `stored`.
fn keep_fields(
    schedule: &mut v1::JobSchedule,
    mut stored: v1::JobSchedule,
    fields: &[String],
) -> Result<(), Error> {
    if !fields.is_sorted_by(|earlier, later| earlier < later) {
        return Err(Error::invalid("field keep: name each field once, in alphabetical order"));
    }
    let spec = schedule.spec.get_or_insert_default();
    let mut stored_spec = stored.spec.unwrap_or_default();
    for field in fields {
        match field.as_str() {
            "cron" => schedule.cron = mem::take(&mut stored.cron),
            "zone" => schedule.zone = mem::take(&mut stored.zone),
            "zone_name" => schedule.zone_name = mem::take(&mut stored.zone_name),
            "missed" => schedule.missed = stored.missed,
            "overlap" => schedule.overlap = stored.overlap,
            "job_type" => spec.job_type = mem::take(&mut stored_spec.job_type),
            "arguments" => spec.arguments = mem::take(&mut stored_spec.arguments),
            "inputs" => spec.inputs = mem::take(&mut stored_spec.inputs),
            "places" => spec.places = mem::take(&mut stored_spec.places),
            "folder" => spec.folder = mem::take(&mut stored_spec.folder),
            "requires" => spec.requires = mem::take(&mut stored_spec.requires),
            "attempts" => spec.attempts = stored_spec.attempts,
            "priority" => spec.priority = stored_spec.priority,
            "backoff_us" => spec.backoff_us = stored_spec.backoff_us,
            "deadline" => spec.deadline = stored_spec.deadline,
            _ => return Err(Error::invalid("field keep: names an unknown field; see job.proto")),
        }
    }
    Ok(())
}

pub(super) fn remove(editor: &mut Editor<'_>, author: &PublicKey, name: &str) -> Result<(), Fault> {
    let unknown = || format!("schedule {name}: does not exist; see `althing job schedule list`");
    take(editor, author, name)?.map(drop).ok_or_else(|| Error::not_found(unknown()).into())
}

fn take(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    name: &str,
) -> Result<Option<v1::JobScheduled>, Fault> {
    let Some(row) = editor.get::<v1::JobScheduled>(SCHEDULE, name.as_bytes())? else {
        return Ok(None);
    };
    requests::check_owner(editor, author, &row.author)?;
    DEADLINES.clear(editor, row.next_us(), name.as_bytes())?;
    editor.delete(SCHEDULE, name.as_bytes())?;
    Ok(Some(row))
}

fn save(editor: &mut Editor<'_>, name: &[u8], row: &v1::JobScheduled) -> Result<(), Fault> {
    if let Some(next_us) = row.next_us {
        DEADLINES.set(editor, next_us, name)?;
    }
    editor.put(SCHEDULE, name, row)
}

/// Processes the earliest due firing. A rejection is recorded on the schedule and never fails the tick.
pub(super) fn fire(editor: &mut Editor<'_>, name: &[u8]) -> Result<(), Fault> {
    let mut row: v1::JobScheduled = editor.get(SCHEDULE, name)?.unwrap_or_default();
    let schedule = row.schedule.clone().ok_or_else(|| rows::missing("the schedule of an alarm"))?;
    let firing_us = row.next_us();
    DEADLINES.clear(editor, firing_us, name)?;
    let missed_before_us = editor.now_us.saturating_sub(limits::SCHEDULE_LATE_US_MAX);
    let missed = (firing_us <= missed_before_us).then(|| schedule.missed());
    let calendar = Calendar::parse(&schedule.cron, &schedule.zone)?;
    let following_us = calendar.next_after(firing_us);
    // Catch-up firings come in one burst. `skip` would drop all but the first, so they are queued.
    let is_made_up = schedule.missed() == Missed::All && (missed.is_some() || row.made_up > 0);
    (row.skipped, row.is_refused) = Default::default();
    if missed == Some(Missed::None) {
        row.skipped = "the firing was missed".to_owned();
    } else if schedule.overlap() == Overlap::Skip
        && !is_made_up
        && editor.tables().job(row.last_job)?.is_some_and(|job| job.state().is_open())
    {
        row.skipped = format!("job {} had not ended", row.last_job);
    } else {
        match Fault::outcome(request(editor, &row, &schedule))? {
            Ok(job) => row.last_job = job.id,
            Err(error) => (row.skipped, row.is_refused) = (error.message, true),
        }
    }
    let is_behind = following_us.is_some_and(|us| us <= editor.now_us);
    let goes_on = schedule.missed() == Missed::All
        && is_behind
        && row.made_up + 1 < limits::SCHEDULE_MISSED_MAX;
    row.made_up = if goes_on { row.made_up + 1 } else { 0 };
    row.next_us = match missed {
        _ if goes_on => following_us,
        Some(Missed::None) => calendar.next_after(missed_before_us),
        _ => calendar.next_after(editor.now_us),
    };
    save(editor, name, &row)
}

fn request(
    editor: &mut Editor<'_>,
    row: &v1::JobScheduled,
    schedule: &v1::JobSchedule,
) -> Result<v1::JobStatus, Fault> {
    requests::check_grants(editor, &key_of(&row.author)?, &schedule_needs(schedule))?;
    let job = v1::Job {
        author: row.author.clone(),
        spec: schedule.spec.clone(),
        schedule: schedule.name.clone(),
        firing_us: row.next_us(),
        is_serial: schedule.overlap() != Overlap::Allow,
        ..Default::default()
    };
    requests::add(editor, job)
}
