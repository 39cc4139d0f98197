//! Follows the logs and outcomes of all jobs of one type.

use super::plain;
use crate::{output::printable_lines, prelude::*};
use althing_node::api::realm::{JOBS_LIST, JOBS_LOGS};
use althing_operations::jobs::{JobState, ListInput, LogsInput, ShownJob};
use std::collections::BTreeMap;

/// Follows the most recent jobs of one type (up to one page).
pub(in crate::commands) struct Tail {
    job_type: String,
    seen: BTreeMap<u64, Seen>,
}

#[derive(Clone, Copy, Default)]
struct Seen {
    /// Log index of the job's last change.
    changed: u64,
    /// Number of log bytes read so far.
    log_bytes: u64,
}

impl Tail {
    pub(in crate::commands) fn new(job_type: &str) -> Self {
        Self { job_type: job_type.to_owned(), seen: BTreeMap::new() }
    }

    /// Prints updates for the last `wanted` jobs that have changed.
    pub(in crate::commands) async fn print_new_lines(
        &mut self,
        remote: &Remote,
        wanted: usize,
    ) -> Outcome {
        let input = ListInput { job_type: Some(self.job_type.clone()), ..Default::default() };
        let jobs = remote.send(JOBS_LIST, &input).await?.jobs;
        self.seen.retain(|id, _| jobs.iter().any(|job| job.id == *id));
        for (age, job) in jobs.iter().enumerate().rev() {
            let seen = self.seen.entry(job.id).or_default();
            let has_changed = job.changed != seen.changed;
            if !has_changed && job.state != JobState::Running {
                continue;
            }
            let logs =
                remote.send(JOBS_LOGS, &LogsInput { id: job.id, from: seen.log_bytes }).await?;
            *seen = Seen { changed: job.changed, log_bytes: logs.next };
            if age < wanted {
                let end = end_of(job).filter(|_| has_changed);
                for text in
                    plain(&logs.text).lines().filter(|it| !it.is_empty()).chain(end.as_deref())
                {
                    let line = json!({ "job": job.id, "text": text });
                    remote
                        .out
                        .item(&line, || format!("job {}: {}", job.id, printable_lines(text)))?;
                }
            }
        }
        Ok(())
    }
}

/// Describes the outcome of the job's last attempt. Returns `None` while it is running.
fn end_of(job: &ShownJob) -> Option<String> {
    let state = job.state.word();
    match (job.state, &job.error) {
        (JobState::Running, _) => None,
        (JobState::Done, _) => Some(format!("{state} {}", or_blank(job.value.as_ref()))),
        (_, error) => error.as_ref().map(|error| format!("{state} after: {error}")),
    }
}
