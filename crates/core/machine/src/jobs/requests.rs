//! Requesting, cancelling and retrying jobs.

use super::{
    check, filing, lanes,
    tables::{BY_KEY, spec_of},
};
use crate::{Fault, family::Editor};
use althing_protocol::{Error, PublicKey, RequiredGrant, SYS, jobs, v1};
use std::{collections::BTreeSet, mem};
use v1::{JobState, job_moment::Moment};

pub(super) fn request(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    args: v1::JobRequest,
) -> Result<v1::JobStatus, Fault> {
    let v1::JobRequest { spec, idempotency_key, after, start, group } = args;
    let author = author.0.to_vec();
    let start_us = time_of(start, editor.now_us);
    let job =
        v1::Job { author, spec, idempotency_key, group, after, start_us, ..Default::default() };
    if !job.idempotency_key.is_empty()
        && let Some(id) = editor.get(BY_KEY, &filing::idempotency_key(&job))?
    {
        return repeated(&editor.tables().find(id)?, &job);
    }
    add(editor, job)
}

/// Enqueues `request` as `job`, which names a contract. Returns its id.
pub(crate) fn request_for_program(
    editor: &mut Editor<'_>,
    job: v1::Job,
    request: v1::JobRequest,
) -> Result<u64, Fault> {
    check::request(&request)?;
    let start_us = time_of(request.start, editor.now_us);
    Ok(add(editor, v1::Job { spec: request.spec, start_us, ..job })?.id)
}

/// Cancels an open job that its contract no longer waits for.
pub(crate) fn cancel_for_program(editor: &mut Editor<'_>, id: u64) -> Result<(), Fault> {
    let mut job = editor.tables().find(id)?;
    filing::out(editor, &job)?;
    filing::into(editor, &mut job, JobState::Cancelled).map(drop)
}

/// Enqueues a new job. Writes nothing if the queue is full.
pub(super) fn add(editor: &mut Editor<'_>, mut job: v1::Job) -> Result<v1::JobStatus, Fault> {
    job.deadline_us = time_of(spec_of(&job)?.deadline, editor.now_us.max(job.start_us));
    if filing::is_overdue(&job, job.start_us) {
        return Err(Error::invalid(
            "deadline of the job: is not after its start; give a later deadline",
        )
        .into());
    }
    lanes::join(editor, &mut job)?;
    filing::register(editor, &mut job)?;
    follow(editor, &mut job)?;
    filing::into_line(editor, &mut job)
}

/// Rejects an idempotency key that is reused for different work. Returning the earlier job would be silently wrong.
fn repeated(earlier: &v1::Job, asked: &v1::Job) -> Result<v1::JobStatus, Fault> {
    fn work(spec: &v1::JobSpec) -> impl PartialEq {
        (&spec.job_type, &spec.arguments, &spec.inputs, &spec.places, &spec.folder)
    }
    if work(spec_of(earlier)?) == work(spec_of(asked)?) {
        return Ok(v1::JobStatus { id: earlier.id, state: earlier.state, existed: true });
    }
    Err(Error::conflict(format!(
        "idempotency key {}: belongs to job {}, which does other work; use another key",
        earlier.idempotency_key, earlier.id
    ))
    .into())
}

/// Removes finished dependencies from `job.after`, and marks the rest as having dependent jobs.
fn follow(editor: &mut Editor<'_>, job: &mut v1::Job) -> Result<(), Fault> {
    for id in BTreeSet::from_iter(mem::take(&mut job.after)) {
        let earlier = editor.tables().find(id)?;
        match earlier.state() {
            JobState::Done => {}
            JobState::Dead | JobState::Cancelled => {
                let remedy = format!("no job can wait for it before `althing job retry {id}`");
                return Err(wrong_state(&earlier, &remedy));
            }
            _ => {
                job.after.push(id);
                if !earlier.has_followers {
                    filing::amend(editor, earlier, |earlier| earlier.has_followers = true)?;
                }
            }
        }
    }
    Ok(())
}

pub(super) fn cancel(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    id: u64,
) -> Result<v1::JobStatus, Fault> {
    let mut job = editor.tables().find(id)?;
    check_owner(editor, author, &job.author)?;
    match job.state() {
        JobState::Done => Err(wrong_state(&job, "its result stays")),
        JobState::Cancelled => Ok(v1::JobStatus { id, state: job.state, existed: false }),
        // A cancel also dismisses a dead letter.
        _ => {
            filing::out(editor, &job)?;
            filing::into(editor, &mut job, JobState::Cancelled)
        }
    }
}

pub(super) fn retry(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    id: u64,
) -> Result<v1::JobStatus, Fault> {
    let mut job = editor.tables().find(id)?;
    check_owner(editor, author, &job.author)?;
    // A retry requests the work again, so it needs the same grants as a request.
    check_grants(editor, author, &spec_of(&job)?.needs())?;
    if !matches!(job.state(), JobState::Delayed | JobState::Dead | JobState::Cancelled) {
        return Err(wrong_state(&job, "a retry is for dead, cancelled and delayed jobs"));
    }
    // The contract has acted on the failure, and would never learn of a success.
    if !job.program.is_empty() && !job.state().is_open() {
        let remedy = format!(
            "program {} has been told, so only that can ask for the work again",
            job.program
        );
        return Err(wrong_state(&job, &remedy));
    }
    filing::out(editor, &job)?;
    job.start_us = 0;
    if !job.state().is_open() {
        let deadline_us = time_of(spec_of(&job)?.deadline, editor.now_us);
        job.deadline_us = if deadline_us > editor.now_us { deadline_us } else { 0 };
        (job.attempt, job.lost, job.told, job.error, job.advance) = Default::default();
        lanes::join(editor, &mut job)?;
        follow(editor, &mut job)?;
    }
    filing::into_line(editor, &mut job)
}

/// Requires an additional grant if the job or schedule belongs to another key.
pub(super) fn check_owner(
    editor: &Editor<'_>,
    author: &PublicKey,
    owner: &[u8],
) -> Result<(), Fault> {
    if author.0 == owner {
        return Ok(());
    }
    check_grants(editor, author, &[RequiredGrant::new(SYS, jobs::MANAGE)])
}

pub(super) fn check_grants(
    editor: &Editor<'_>,
    author: &PublicKey,
    needs: &[RequiredGrant],
) -> Result<(), Fault> {
    let grants = editor.grants()?;
    Ok(needs.iter().try_for_each(|need| grants.allow(author, need, editor.now_us))?)
}

fn wrong_state(job: &v1::Job, remedy: &str) -> Fault {
    Error::conflict(format!("job {}: is {}; {remedy}", job.id, job.state().word())).into()
}

/// Resolves `moment` to an absolute time, or 0 if it is unset.
fn time_of(moment: Option<v1::JobMoment>, now_us: u64) -> u64 {
    match moment.and_then(|moment| moment.moment) {
        Some(Moment::AtUs(at_us)) => at_us.max(1),
        Some(Moment::InUs(in_us)) => now_us.saturating_add(in_us),
        None => 0,
    }
}
