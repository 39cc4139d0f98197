//! Tick work: job and schedule deadlines, and deleting old jobs.

use super::{
    JobTables, attempts, filing, schedules,
    tables::{BY_STATE, DEADLINES, FOLLOWER, META, TOTALS},
};
use crate::{
    Due, Fault, Halt,
    family::{Editor, event_bytes, rows},
};
use althing_protocol::{limits, v1};
use althing_state::View;
use std::ops::Bound;
use v1::JobState;

/// Delay before deleting expired jobs, so that one tick deletes many. In microseconds.
const SWEEP_WAIT_US: u64 = 1_000_000;
/// Number of jobs over `keep_jobs` that triggers an immediate cleanup.
const SWEEP_JOBS: u64 = 128;

pub(super) fn due(view: &View, now_us: u64) -> Result<Due, Halt> {
    let tables = JobTables::of(view);
    let totals = tables.totals()?;
    let rules = tables.rules()?;
    let after = |us: u64| Due::at(us.saturating_add(SWEEP_WAIT_US), now_us);
    let sweeps = by_end(&totals, &rules).map(|finished_jobs| match finished_jobs.excess {
        0 => after(finished_jobs.oldest_us.saturating_add(rules.keep_us)),
        1..SWEEP_JOBS => after(totals.changed_us),
        _ => Due::Now,
    });
    Ok(sweeps.fold(DEADLINES.due(view, now_us)?, Due::min))
}

/// Performs one unit of due work, emitting at most one event. Returns false when the tick should stop.
pub(super) fn step(editor: &mut Editor<'_>) -> Result<bool, Fault> {
    if !editor.can_emit(1, event_bytes(limits::NAME_BYTES_MAX)) {
        return Ok(false);
    }
    match DEADLINES.first_due(editor)?.as_deref() {
        Some([0, id @ ..]) => wake(editor, editor.tables().indexed(id)?)?,
        Some(name) => schedules::fire(editor, name)?,
        // Deadlines come first, so a job is kept until its dependent jobs have seen its result.
        None => return sweep(editor),
    }
    Ok(true)
}

fn wake(editor: &mut Editor<'_>, mut job: v1::Job) -> Result<(), Fault> {
    if !job.state().is_open() {
        return advance_dependent(editor, job);
    }
    if job.state() == JobState::Running && !filing::is_overdue(&job, editor.now_us) {
        return attempts::lose(editor, job).map(drop);
    }
    filing::out(editor, &job)?;
    filing::into_line(editor, &mut job).map(drop)
}

/// Advances one job that depends on the finished job `ended`. Its deadline stays due until none are left.
fn advance_dependent(editor: &mut Editor<'_>, ended: v1::Job) -> Result<(), Fault> {
    let floor = filing::follower_key(ended.id, ended.told);
    let Some(key) =
        rows::first(editor.scope, FOLLOWER, &ended.id.to_be_bytes(), Bound::Included(&floor))?
    else {
        return filing::amend(editor, ended, |job| job.has_followers = false);
    };
    let mut follower = editor.tables().indexed(&key)?;
    filing::amend(editor, ended.clone(), |job| job.told = follower.id)?;
    if ended.state() != JobState::Done {
        filing::out(editor, &follower)?;
        follower.error =
            format!("the job waited for job {}, which is {}", ended.id, ended.state().word());
        return filing::into(editor, &mut follower, JobState::Dead).map(drop);
    }
    if follower.after.len() > 1 {
        editor.delete(FOLLOWER, &key)?;
        return filing::amend(editor, follower, |job| job.after.retain(|id| *id != ended.id));
    }
    filing::out(editor, &follower)?;
    follower.after.clear();
    filing::into_line(editor, &mut follower).map(drop)
}

/// The retained jobs in one final state. `keep_jobs` applies per state, so successes never evict dead letters.
struct FinishedJobs {
    state: JobState,
    /// The [floor](rows::first) of these jobs in [`BY_STATE`].
    oldest_us: u64,
    /// The number of jobs beyond `keep_jobs`.
    excess: u64,
}

fn by_end(totals: &v1::JobTotals, rules: &v1::JobRules) -> impl Iterator<Item = FinishedJobs> {
    JobState::ENDS.into_iter().filter_map(|state| {
        let count = totals.counts.as_ref()?.of(state);
        let oldest_us = *totals.oldest_us.get(state as usize)?;
        let excess = count.saturating_sub(rules.keep_jobs);
        (count > 0).then_some(FinishedJobs { state, oldest_us, excess })
    })
}

/// Deletes one old job, or advances the scan start for a final state.
fn sweep(editor: &mut Editor<'_>) -> Result<bool, Fault> {
    let mut totals = editor.tables().totals()?;
    let rules = editor.tables().rules()?;
    let now_us = editor.now_us;
    let is_old = |ended_us: u64| ended_us.saturating_add(rules.keep_us) <= now_us;
    let is_due = |finished: &FinishedJobs| finished.excess > 0 || is_old(finished.oldest_us);
    let due = by_end(&totals, &rules).find(is_due);
    let Some(FinishedJobs { state, oldest_us, excess }) = due else { return Ok(false) };
    let floor = filing::state_key(state, oldest_us, 0);
    let first = rows::first(editor.scope, BY_STATE, &[state as u8], Bound::Included(&floor))?;
    let job = editor.tables().indexed(&first.ok_or_else(|| rows::missing("a counted job"))?)?;
    *filing::slot(&mut totals.oldest_us, state) = job.changed_us;
    editor.put(META, TOTALS, &totals)?;
    if excess > 0 || is_old(job.changed_us) {
        filing::forget(editor, &job)?;
    }
    Ok(true)
}
