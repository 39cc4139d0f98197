//! Keeps indexes, counts and deadlines consistent with the job rows.
//!
//! A transition takes a job [`out`] of its state, changes the job, and puts it [`into`] the next state.

use super::{
    lanes,
    tables::{
        BY_GROUP, BY_KEY, BY_STATE, CHECKPOINT, DEADLINES, FOLLOWER, GROUP, JOB, LOG, META, TOTALS,
        spec_of,
    },
};
use crate::{Fault, family::Editor, later};
use althing_protocol::v1::{self, JobState};
use serde_json::json;

/// Gives a new job its id. The job has no state yet.
pub(super) fn register(editor: &mut Editor<'_>, job: &mut v1::Job) -> Result<(), Fault> {
    job.id = editor.update(META, TOTALS, |totals: &mut v1::JobTotals| totals.last_id += 1)?.last_id;
    (job.requested, job.requested_us) = (editor.index, editor.now_us);
    if !job.idempotency_key.is_empty() {
        editor.put(BY_KEY, &idempotency_key(job), &job.id)?;
    }
    if !job.group.is_empty() {
        editor.put(BY_GROUP, &group_key(job), &())?;
    }
    update_group(editor, job, |group| {
        if group.kept == 0 {
            group.begun_us = job.requested_us;
        }
        group.kept += 1;
    })
}

/// Takes a job out of its state. `job` must match the stored row.
pub(super) fn out(editor: &mut Editor<'_>, job: &v1::Job) -> Result<(), Fault> {
    unlist(editor, job)?;
    update_group(editor, job, |group| *count(&mut group.counts, job.state()) -= 1)?;
    if job.state() == JobState::Blocked {
        job.after.iter().try_for_each(|id| editor.delete(FOLLOWER, &follower_key(*id, job.id)))?;
    }
    lanes::out(editor, job)
}

/// Gives a job its next state, and emits the event of the transition.
pub(super) fn into(
    editor: &mut Editor<'_>,
    job: &mut v1::Job,
    state: JobState,
) -> Result<v1::JobStatus, Fault> {
    job.set_state(state);
    (job.changed, job.changed_us) = (editor.index, editor.now_us);
    editor.update(META, TOTALS, |totals: &mut v1::JobTotals| {
        if *count(&mut totals.counts, state) == 0 {
            *slot(&mut totals.oldest_us, state) = job.changed_us;
        }
        *count(&mut totals.counts, state) += 1;
        *count(&mut totals.entered, state) += 1;
        totals.changed_us = job.changed_us;
    })?;
    update_group(editor, job, |group| {
        *count(&mut group.counts, state) += 1;
        group.changed_us = job.changed_us;
    })?;
    editor.put(BY_STATE, &state_key(state, job.changed_us, job.id), &())?;
    if state == JobState::Blocked {
        job.after
            .iter()
            .try_for_each(|id| editor.put(FOLLOWER, &follower_key(*id, job.id), &()))?;
    }
    // A dead letter keeps its checkpoint for a retry.
    if matches!(state, JobState::Done | JobState::Cancelled) && job.has_checkpoint {
        job.has_checkpoint = false;
        editor.delete(CHECKPOINT, &job.id.to_be_bytes())?;
    }
    lanes::into(editor, job)?;
    save(editor, job)?;
    if !state.is_open() && !job.program.is_empty() {
        later::job_ended(editor, job)?;
    }
    let data = json!({ "attempt": job.attempt, "id": job.id, "type": spec_of(job)?.job_type });
    editor.emit(&format!("jobs.{}", state.word()), data.to_string().as_bytes())?;
    Ok(v1::JobStatus { id: job.id, state: job.state, existed: false })
}

/// Moves a job to the state implied by its start time, deadline and dependencies.
pub(super) fn into_line(
    editor: &mut Editor<'_>,
    job: &mut v1::Job,
) -> Result<v1::JobStatus, Fault> {
    let state = if is_overdue(job, editor.now_us) {
        job.error = "the deadline has passed".to_owned();
        JobState::Dead
    } else if !job.after.is_empty() {
        JobState::Blocked
    } else if job.start_us > editor.now_us {
        JobState::Delayed
    } else {
        JobState::Queued
    };
    into(editor, job, state)
}

/// Updates a job without changing its state.
pub(super) fn amend(
    editor: &mut Editor<'_>,
    mut job: v1::Job,
    change: impl FnOnce(&mut v1::Job),
) -> Result<(), Fault> {
    clear_alarm(editor, &job)?;
    change(&mut job);
    save(editor, &job)
}

/// Deletes a finished job. Its group still counts it.
pub(super) fn forget(editor: &mut Editor<'_>, job: &v1::Job) -> Result<(), Fault> {
    unlist(editor, job)?;
    for space in [JOB, LOG, CHECKPOINT] {
        editor.delete(space, &job.id.to_be_bytes())?;
    }
    if !job.idempotency_key.is_empty() {
        editor.delete(BY_KEY, &idempotency_key(job))?;
    }
    if !job.group.is_empty() {
        editor.delete(BY_GROUP, &group_key(job))?;
    }
    update_group(editor, job, |group| group.kept -= 1)
}

pub(super) fn is_overdue(job: &v1::Job, now_us: u64) -> bool {
    (1..=now_us).contains(&job.deadline_us)
}

fn unlist(editor: &mut Editor<'_>, job: &v1::Job) -> Result<(), Fault> {
    let state = job.state();
    editor.update(META, TOTALS, |totals: &mut v1::JobTotals| {
        *count(&mut totals.counts, state) -= 1
    })?;
    editor.delete(BY_STATE, &state_key(state, job.changed_us, job.id))?;
    clear_alarm(editor, job)
}

fn save(editor: &mut Editor<'_>, job: &v1::Job) -> Result<(), Fault> {
    if let Some(at_us) = alarm_us(job) {
        DEADLINES.set(editor, at_us, &alarm_name(job))?;
    }
    editor.put(JOB, &job.id.to_be_bytes(), job)
}

fn clear_alarm(editor: &mut Editor<'_>, job: &v1::Job) -> Result<(), Fault> {
    alarm_us(job).map_or(Ok(()), |at_us| DEADLINES.clear(editor, at_us, &alarm_name(job)))
}

/// Returns when a tick next needs to process the job.
fn alarm_us(job: &v1::Job) -> Option<u64> {
    let own_us = match job.state() {
        JobState::Queued | JobState::Blocked => None,
        JobState::Delayed => Some(job.start_us),
        JobState::Running => job.lease.as_ref().map(|lease| lease.ends_us),
        // Leave dependent jobs to ticks, since there may be more than one instruction can update.
        _ => return job.has_followers.then_some(job.changed_us),
    };
    own_us.into_iter().chain((job.deadline_us > 0).then_some(job.deadline_us)).min()
}

fn update_group(
    editor: &mut Editor<'_>,
    job: &v1::Job,
    change: impl FnOnce(&mut v1::JobGroup),
) -> Result<(), Fault> {
    let name = job.group.as_bytes();
    if !name.is_empty() && editor.update(GROUP, name, change)?.kept == 0 {
        editor.delete(GROUP, name)?;
    }
    Ok(())
}

fn count(counts: &mut Option<v1::JobCounts>, state: JobState) -> &mut u64 {
    slot(&mut counts.get_or_insert_default().by_state, state)
}

pub(super) fn slot(by_state: &mut Vec<u64>, state: JobState) -> &mut u64 {
    by_state.resize(JobState::OPEN.len() + JobState::ENDS.len(), 0);
    &mut by_state[state as usize]
}

fn alarm_name(job: &v1::Job) -> Vec<u8> {
    [&[0][..], &job.id.to_be_bytes()].concat()
}

fn group_key(job: &v1::Job) -> Vec<u8> {
    [job.group.as_bytes(), &[0], &job.id.to_be_bytes()].concat()
}

pub(super) fn state_key(state: JobState, changed_us: u64, id: u64) -> Vec<u8> {
    [&[state as u8][..], &changed_us.to_be_bytes(), &id.to_be_bytes()].concat()
}

pub(super) fn follower_key(id: u64, follower: u64) -> Vec<u8> {
    [id.to_be_bytes(), follower.to_be_bytes()].concat()
}

pub(super) fn idempotency_key(job: &v1::Job) -> Vec<u8> {
    [&job.author, job.idempotency_key.as_bytes()].concat()
}
