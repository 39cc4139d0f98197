//! Job lookup and listing.

use super::{Queue, reasons, survey::Survey};
use crate::operations::page_limit;
use althing_machine::{Fault, Halt, jobs::Listed};
use althing_operations::{
    jobs::{IdInput, JobCheckpoint, JobLogs, JobPage, ListInput, LogsInput, ShownJob},
    text::encode_base64,
};
use althing_protocol::{Error, PublicKey, Result, v1};
use althing_state::Order;
use data_encoding::HEXLOWER;
use prost::Message;
use v1::JobState;

/// Maximum jobs per page.
const PAGE_JOBS_MAX: usize = 1_000;
/// Maximum job bytes per page, before JSON escaping, which can expand them sixfold.
const PAGE_BYTES_MAX: usize = 512 << 10;
/// Maximum jobs examined per scan.
const WALK_JOBS_MAX: usize = 8_192;
/// Number of jobs read per batch during a scan.
const STEP_JOBS: usize = 128;

pub(super) fn list(queue: &Queue, input: ListInput) -> Result<JobPage, Fault> {
    let limit = page_limit(input.limit, PAGE_JOBS_MAX)?;
    let cursor = input.next.map(|next| HEXLOWER.decode(next.as_bytes())).transpose();
    let cursor =
        cursor.map_err(|_| Error::invalid("next: is malformed; copy it from the previous page"))?;
    let listed = match (&input.group, input.state) {
        (Some(group), _) => Listed::Group(group),
        (None, Some(state)) => Listed::State(state.into()),
        (None, None) => Listed::All,
    };
    let mut jobs = Vec::new();
    let mut bytes = 0;
    let next = queue.walk(listed, cursor, |job| {
        let has_type = |name: &String| job.spec.as_ref().is_some_and(|spec| spec.job_type == *name);
        if input.state.is_none_or(|state| state == job.state().into())
            && input.job_type.as_ref().is_none_or(has_type)
        {
            bytes += job.encoded_len();
            jobs.push(job);
        }
        jobs.len() < limit && bytes < PAGE_BYTES_MAX
    })?;
    let survey = survey_for(queue, &jobs)?;
    let jobs = jobs.into_iter().map(|job| shown(queue, survey.as_ref(), job));
    Ok(JobPage {
        jobs: jobs.collect::<Result<_, _>>()?,
        next: next.map(|cursor| HEXLOWER.encode(&cursor)),
        now_us: queue.now_us,
        index: queue.index(),
    })
}

pub(super) fn show(queue: &Queue, IdInput { id }: IdInput) -> Result<ShownJob, Fault> {
    let job = queue.tables().find(id)?;
    let survey = survey_for(queue, std::slice::from_ref(&job))?;
    Ok(shown(queue, survey.as_ref(), job)?)
}

/// Builds a [`Survey`] only if some job is queued, since it reads all workers and running jobs.
fn survey_for<'a>(queue: &'a Queue, jobs: &[v1::Job]) -> Result<Option<Survey<'a>>, Halt> {
    jobs.iter().any(|job| job.state() == JobState::Queued).then(|| Survey::of(queue)).transpose()
}

fn shown(queue: &Queue, survey: Option<&Survey<'_>>, job: v1::Job) -> Result<ShownJob, Halt> {
    let waits = match job.state() {
        JobState::Queued => survey.map(|survey| survey.why(&job)).transpose()?,
        JobState::Delayed => Some(reasons::delayed(&job, queue.now_us)),
        JobState::Blocked => Some(reasons::blocked(&job.after)),
        _ => None,
    };
    Ok(ShownJob::new(job, waits))
}

pub(super) fn logs(queue: &Queue, LogsInput { id, from }: LogsInput) -> Result<JobLogs, Fault> {
    let state = queue.tables().find(id)?.state().into();
    let v1::JobLog { offset, text } = queue.tables().log(id)?;
    let known = usize::try_from(from.saturating_sub(offset)).unwrap_or(usize::MAX);
    Ok(JobLogs {
        text: text[text.floor_char_boundary(known)..].to_owned(),
        dropped: offset.saturating_sub(from),
        next: offset + text.len() as u64,
        state,
    })
}

/// Returns a job's checkpoint. It may contain input data, so workers other than the claimant need `may_read`.
pub(super) fn checkpoint(
    queue: &Queue,
    id: u64,
    caller: &PublicKey,
    may_read: Result<()>,
) -> Result<JobCheckpoint, Fault> {
    if queue.tables().find(id)?.lease.is_none_or(|lease| lease.holder != caller.0) {
        may_read?;
    }
    let bytes = queue.tables().checkpoint(id)?;
    Ok(JobCheckpoint { checkpoint_base64: bytes.as_deref().map(encode_base64) })
}

impl Queue {
    /// Calls `take` for each job after `cursor`, newest first, until it returns false. Returns a cursor if jobs remain.
    pub(super) fn walk(
        &self,
        listed: Listed<'_>,
        mut cursor: Option<Vec<u8>>,
        mut take: impl FnMut(v1::Job) -> bool,
    ) -> Result<Option<Vec<u8>>, Halt> {
        for _ in 0..WALK_JOBS_MAX / STEP_JOBS {
            let page =
                self.tables().page(listed, Order::Descending, cursor.as_deref(), STEP_JOBS)?;
            let mut jobs = page.jobs.into_iter();
            let wants_more = jobs.all(|(key, job)| {
                cursor = Some(key);
                take(job)
            });
            if !page.more && jobs.next().is_none() {
                return Ok(None);
            }
            if !wants_more {
                break;
            }
        }
        Ok(cursor)
    }
}
