//! A lane groups one author's open jobs that have the same worker requirements.
//!
//! A claim only inspects the front of each lane, so its cost is independent of the number of jobs. A job keeps its lane
//! until it finishes, so requeueing it can never exceed a limit.

use super::tables::{AUTHOR, LANE, META, READY, TOTALS, spec_of};
use crate::{
    Fault, Halt,
    family::{Editor, rows},
};
use althing_protocol::{Error, Hash, Result, limits, v1};
use prost::Message;
use std::ops::Bound;
use v1::JobState;

/// Up to this many lanes, an author gets one per set of output paths, so that jobs whose paths no worker may write do
/// not block others. Beyond it they share a lane, because every job might have a different path.
const LANES_BY_PLACE_MAX: u64 = 16;

/// Assigns a newly opened job to a lane and reserves queue capacity. Writes nothing on rejection.
pub(super) fn join(editor: &mut Editor<'_>, job: &mut v1::Job) -> Result<(), Fault> {
    let mut totals = editor.tables().totals()?;
    // A new author is last in line. Otherwise authors with one job at a time would starve the others.
    let newcomer = v1::JobAuthor { load: None, turn: claims(&totals) };
    let mut author = editor.get(AUTHOR, &job.author)?.unwrap_or(newcomer);
    let own = author.load.get_or_insert_default();
    let all = totals.load.get_or_insert_default();
    let (mut key, mut lane) = lane_of(editor, job, &spec_of(job)?.places)?;
    if lane.open == 0 && own.lanes >= LANES_BY_PLACE_MAX {
        (key, lane) = lane_of(editor, job, &[])?;
    }
    for load in [&mut *own, &mut *all] {
        load.jobs += 1;
        load.bytes += spec_of(job)?.encoded_len() as u64;
        load.lanes += u64::from(lane.open == 0);
    }
    check_room(own, all, editor.tables().rules()?.queue_jobs)?;
    lane.open += 1;
    job.lane = key;
    editor.put(LANE, &job.lane, &lane)?;
    editor.put(AUTHOR, &job.author, &author)?;
    editor.put(META, TOTALS, &totals)
}

fn lane_of(
    editor: &Editor<'_>,
    job: &v1::Job,
    places: &[String],
) -> Result<(Vec<u8>, v1::JobLane), Halt> {
    let spec = spec_of(job)?;
    let empty = v1::JobLane {
        job_type: spec.job_type.clone(),
        requires: spec.requires.clone(),
        places: places.to_vec(),
        serial: if job.is_serial { job.schedule.clone() } else { String::new() },
        ..Default::default()
    };
    let key = [&job.author, &Hash::of(&empty.encode_to_vec()).0[..16]].concat();
    let lane = editor.get(LANE, &key)?.unwrap_or(empty);
    Ok((key, lane))
}

fn check_room(own: &v1::JobLoad, all: &v1::JobLoad, queue_jobs: u64) -> Result<()> {
    use limits::{JOB_LANES_MAX, JOBS_OPEN_BYTES_MAX, JOBS_OPEN_MAX};
    let bounds = [
        ("one author", own.jobs, queue_jobs, "open jobs (see `althing job rules`)"),
        ("one author", own.bytes, JOBS_OPEN_BYTES_MAX / 2, "bytes of open jobs"),
        ("one author", own.lanes, JOB_LANES_MAX / 2, "sets of type and requirements"),
        ("a realm", all.jobs, JOBS_OPEN_MAX, "open jobs"),
        ("a realm", all.bytes, JOBS_OPEN_BYTES_MAX, "bytes of open jobs"),
        ("a realm", all.lanes, JOB_LANES_MAX, "sets of author, type and requirements"),
    ];
    match bounds.into_iter().find(|(_, number, max, _)| number > max) {
        Some((owner, _, max, things)) => Err(Error::exhausted(format!(
            "queue: is full, {owner} may have {max} {things}; wait for the workers, or cancel jobs"
        ))),
        None => Ok(()),
    }
}

/// Updates the lane when a job leaves its state. See [`filing::out`](super::filing::out).
pub(super) fn out(editor: &mut Editor<'_>, job: &v1::Job) -> Result<(), Fault> {
    match job.state() {
        JobState::Queued => {
            editor.delete(READY, &ready_key(job)?)?;
            update(editor, job, |lane| lane.queued -= 1)
        }
        JobState::Running => update(editor, job, |lane| lane.running -= 1),
        _ => Ok(()),
    }
}

/// Updates the lane when a job enters a state. See [`filing::into`](super::filing::into).
pub(super) fn into(editor: &mut Editor<'_>, job: &mut v1::Job) -> Result<(), Fault> {
    match job.state() {
        JobState::Queued => {
            let key = ready_key(job)?;
            editor.put(READY, &key, &())?;
            update(editor, job, |lane| {
                if lane.queued == 0 || key < lane.floor {
                    lane.floor = key;
                }
                lane.queued += 1;
            })
        }
        JobState::Running => {
            let turn = claims(&editor.tables().totals()?);
            editor.update(AUTHOR, &job.author, |author: &mut v1::JobAuthor| author.turn = turn)?;
            update(editor, job, |lane| lane.running += 1)
        }
        JobState::Delayed | JobState::Blocked => Ok(()),
        // A dismissed dead letter has already left its lane.
        JobState::Cancelled if job.lane.is_empty() => Ok(()),
        JobState::Done | JobState::Dead | JobState::Cancelled => leave(editor, job),
    }
}

/// Advances a lane's scan start (`floor`) to its first queued job.
pub(super) fn raise_floor(editor: &mut Editor<'_>, key: &[u8]) -> Result<(), Fault> {
    if let Some(lane) = editor.get::<v1::JobLane>(LANE, key)?
        && lane.queued > 0
        && let Some(floor) = rows::first(editor.scope, READY, key, Bound::Included(&lane.floor))?
    {
        editor.put(LANE, key, &v1::JobLane { floor, ..lane })?;
    }
    Ok(())
}

fn leave(editor: &mut Editor<'_>, job: &mut v1::Job) -> Result<(), Fault> {
    let key = std::mem::take(&mut job.lane);
    let is_last = editor.update(LANE, &key, |lane: &mut v1::JobLane| lane.open -= 1)?.open == 0;
    if is_last {
        editor.delete(LANE, &key)?;
    }
    let bytes = spec_of(job)?.encoded_len() as u64;
    let lighten = |load: &mut Option<v1::JobLoad>| {
        let load = load.get_or_insert_default();
        load.jobs -= 1;
        load.bytes -= bytes;
        load.lanes -= u64::from(is_last);
    };
    editor.update(META, TOTALS, |totals: &mut v1::JobTotals| lighten(&mut totals.load))?;
    let author = editor
        .update(AUTHOR, &job.author, |author: &mut v1::JobAuthor| lighten(&mut author.load))?;
    if author.load.unwrap_or_default().jobs == 0 {
        editor.delete(AUTHOR, &job.author)?;
    }
    Ok(())
}

fn update(
    editor: &mut Editor<'_>,
    job: &v1::Job,
    change: impl FnOnce(&mut v1::JobLane),
) -> Result<(), Fault> {
    editor.update(LANE, &job.lane, change).map(drop)
}

/// The number of jobs claimed so far. Serves as the clock for rotating between authors.
pub(super) fn claims(totals: &v1::JobTotals) -> u64 {
    totals.entered.as_ref().map_or(0, |entered| entered.of(JobState::Running))
}

fn ready_key(job: &v1::Job) -> Result<Vec<u8>, Halt> {
    // The highest priority has the lowest rank.
    let rank = i32::MAX.abs_diff(spec_of(job)?.priority);
    Ok([&job.lane[..], &rank.to_be_bytes(), &job.id.to_be_bytes()].concat())
}
