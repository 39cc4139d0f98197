//! The lifecycle of an attempt: claim, progress, and completion or failure.

use super::{
    check::RESERVED,
    filing, lanes, requests,
    tables::{CHECKPOINT, LOG, META, TOTALS, key_of, spec_of},
};
use crate::{
    Call, Fault, Halt,
    family::{Editor, rows},
    keyspace,
    sys::{decode_pair, txn},
};
use althing_protocol::{
    Error, Hash, PublicKey, RequiredGrant, SYS, is_prefix, jobs::package_path, limits, v1,
};
use std::collections::BTreeSet;
use v1::{JobState, job_fail::Cause, op::Op};

/// Maximum number of written keys recorded on a job. The result's log entry has the full list.
const WRITTEN_KEYS_MAX: usize = 8;

pub(super) fn claim(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    args: &v1::JobClaim,
) -> Result<v1::JobsClaimed, Fault> {
    let worker = editor.tables().worker(author, &args.worker)?.ok_or_else(|| {
        Error::not_found(format!("worker {}: has no offer; send sys/jobs.offer first", args.worker))
    })?;
    let mut jobs = editor.tables().choose(&*editor.grants()?, &worker, args, editor.now_us)?;
    for job in &mut jobs {
        filing::out(editor, job)?;
        // Count the attempt at claim time, because a job that kills its worker never reports back.
        job.attempt += 1;
        job.lease = Some(v1::Lease::new(author, editor.index, editor.now_us, args.ttl_us));
        (job.worker, job.claimed_us, job.advance) = (args.worker.clone(), editor.now_us, None);
        job.package_revision = package_revision(editor, job)?;
        filing::into(editor, job, JobState::Running)?;
    }
    for lane in jobs.iter().map(|job| &job.lane).collect::<BTreeSet<_>>() {
        lanes::raise_floor(editor, lane)?;
    }
    Ok(v1::JobsClaimed { jobs })
}

/// Returns the revision of the job type's package, or 0 if it has none.
fn package_revision(editor: &Editor<'_>, job: &v1::Job) -> Result<u64, Halt> {
    let key = keyspace::kv(package_path(&spec_of(job)?.job_type).as_bytes());
    editor.scope.get(&key)?.map_or(Ok(0), |stored| Ok(decode_pair(&stored)?.modify))
}

pub(super) fn progress(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    args: v1::JobProgress,
) -> Result<(), Fault> {
    let job = held(editor, author, args.held)?;
    append_log(editor, job.id, &args.log)?;
    if let Some(checkpoint) = &args.checkpoint {
        editor.put(CHECKPOINT, &job.id.to_be_bytes(), checkpoint)?;
    }
    let now_us = editor.now_us;
    filing::amend(editor, job, |job| {
        job.lease.get_or_insert_default().renew(now_us);
        job.has_checkpoint |= args.checkpoint.is_some();
        if let Some(advance) = args.advance {
            let note = clipped(&advance.note, limits::NAME_BYTES_MAX);
            job.advance = Some(v1::JobAdvance { note, ..advance });
        }
    })
}

/// Completes a job and applies its result. The worker's grants have already been checked, as for any transaction.
pub(super) fn complete(call: &mut Call<'_>, args: v1::JobComplete) -> Result<v1::TxnResult, Fault> {
    let author = call.context.author;
    let mut job = held(&call.editor(), &author, args.held)?;
    let txn = args.txn.unwrap_or_default();
    check_places(&job, &txn)?;
    let written = txn::put_keys(&txn.success);
    check_author(&call.editor(), &job, &written)?;
    let result = txn::run(call, txn)?;
    if !result.succeeded {
        let why = "a condition does not hold; make the result anew, or fail the job";
        return Err(Error::conflict(format!("result of job {}: {why}", job.id)).into());
    }
    let editor = &mut call.editor();
    append_log(editor, job.id, &args.log)?;
    filing::out(editor, &job)?;
    (job.value, job.error) = (args.value, String::new());
    job.written_count = written.len() as u32;
    job.written = written.into_iter().take(WRITTEN_KEYS_MAX).collect();
    filing::into(editor, &mut job, JobState::Done)?;
    Ok(result)
}

/// Checks the author's grants for each written key if the author supplied the package, since it then effectively writes
/// through the worker. An exclusive grant may exist below an output path.
fn check_author(editor: &Editor<'_>, job: &v1::Job, written: &[Vec<u8>]) -> Result<(), Fault> {
    if !spec_of(job)?.job_type.starts_with('/') {
        return Ok(());
    }
    let needs: Vec<_> =
        written.iter().map(|key| RequiredGrant::new(SYS, "put").at(key.as_slice())).collect();
    requests::check_grants(editor, &key_of(&job.author)?, &needs)
}

fn check_places(job: &v1::Job, txn: &v1::Txn) -> Result<(), Fault> {
    let id = job.id;
    let places = &spec_of(job)?.places;
    for op in &txn.success {
        let (Some(Op::Put(v1::Put { key, .. })) | Some(Op::Delete(v1::Delete { key }))) = &op.op
        else {
            return Err(
                Error::invalid(format!("result of job {id}: may only put and delete")).into()
            );
        };
        let is_below = |path: &str| is_prefix(path.as_bytes(), key);
        if is_below(RESERVED) || !places.iter().any(|place| is_below(place)) {
            return Err(Error::denied(format!(
                "result of job {id}: {} lies outside the places of the job; submit the job with that place",
                key.escape_ascii()
            ))
            .into());
        }
    }
    Ok(())
}

pub(super) fn fail(
    editor: &mut Editor<'_>,
    author: &PublicKey,
    args: &v1::JobFail,
) -> Result<v1::JobStatus, Fault> {
    let mut job = held(editor, author, args.held)?;
    append_log(editor, job.id, &args.log)?;
    filing::out(editor, &job)?;
    job.error = clipped(&args.error, limits::ERROR_TEXT_BYTES_MAX);
    match args.cause() {
        Cause::Permanent => return filing::into(editor, &mut job, JobState::Dead),
        Cause::Passing => job.start_us = after_backoff(editor, &job)?,
        Cause::WorkerStops => job.attempt -= 1,
    }
    try_again(editor, job)
}

/// Ends an attempt whose lease has run out.
pub(super) fn lose(editor: &mut Editor<'_>, mut job: v1::Job) -> Result<v1::JobStatus, Fault> {
    filing::out(editor, &job)?;
    editor.update(META, TOTALS, |totals: &mut v1::JobTotals| totals.lost += 1)?;
    job.lost += 1;
    job.error = format!("the lease of worker {} ran out", job.worker);
    // Skip the backoff on the first loss: the machine is probably at fault, and the job has already waited a full
    // lease.
    if job.is_suspect() {
        job.start_us = after_backoff(editor, &job)?;
    }
    try_again(editor, job)
}

fn try_again(editor: &mut Editor<'_>, mut job: v1::Job) -> Result<v1::JobStatus, Fault> {
    if job.attempt >= spec_of(&job)?.attempts {
        return filing::into(editor, &mut job, JobState::Dead);
    }
    filing::into_line(editor, &mut job)
}

/// A random time in the second half of the backoff, so that jobs that failed together do not retry together.
fn after_backoff(editor: &Editor<'_>, job: &v1::Job) -> Result<u64, Halt> {
    let doubled = spec_of(job)?.backoff_us.saturating_mul(2u64.saturating_pow(job.attempt - 1));
    let longest_us = doubled.min(limits::JOB_BACKOFF_US_MAX);
    let lot = rows::number(&Hash::of(&[&editor.seed[..], &job.id.to_be_bytes()].concat()).0, 0)?;
    Ok(editor.now_us.saturating_add(longest_us - lot % (longest_us / 2 + 1)))
}

/// Returns the job if `author` still holds the lease for this attempt.
fn held(
    editor: &Editor<'_>,
    author: &PublicKey,
    held: Option<v1::JobHeld>,
) -> Result<v1::Job, Fault> {
    let v1::JobHeld { id, fence } = held.unwrap_or_default();
    let refusal = |why: &str| Error::conflict(format!("job {id}: {why}; drop this attempt"));
    let job = editor.tables().job(id)?.ok_or_else(|| refusal("does not exist"))?;
    let objection = match (job.state(), &job.lease) {
        (JobState::Running, _) if filing::is_overdue(&job, editor.now_us) => {
            Some("the deadline has passed".to_owned())
        }
        (JobState::Running, Some(lease)) => lease.objection(author, fence, editor.now_us),
        (state, _) => Some(format!("is {}", state.word())),
    };
    objection.map_or(Ok(job), |why| Err(refusal(&why).into()))
}

fn append_log(editor: &mut Editor<'_>, id: u64, text: &str) -> Result<(), Fault> {
    if text.is_empty() {
        return Ok(());
    }
    let append = |log: &mut v1::JobLog| {
        log.text.push_str(text);
        let excess = log.text.len().saturating_sub(limits::JOB_LOG_BYTES_MAX);
        let dropped = log.text.ceil_char_boundary(excess);
        log.text.drain(..dropped);
        log.offset += dropped as u64;
    };
    editor.update(LOG, &id.to_be_bytes(), append).map(drop)
}

/// Truncates human-readable text, so that an overlong report need not be rejected.
fn clipped(text: &str, bytes_max: usize) -> String {
    text[..text.floor_char_boundary(bytes_max)].to_owned()
}
