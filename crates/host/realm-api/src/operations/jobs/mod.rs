//! Job queries. Their JSON types and the job actions are in `althing_operations::jobs`.
//!
//! ```text
//!   lists     job lookup and listing
//!   overview  queue summary for the web UI, cluster status and metrics
//!   survey    diagnoses why a job is still queued; `reasons` formats the messages
//!   poll      long polling for workers; `pulse` shares state between polls
//! ```
//!
//! `query:jobs.types.v1` is implemented by the node, because it reads capsules.

mod lists;
mod overview;
mod poll;
mod pulse;
mod reasons;
mod survey;
#[cfg(test)]
mod tests;

pub use overview::{JobTroubles, job_troubles, jobs_overview};

use super::{blocking, need_sys};
use crate::{
    api,
    errors::{internal, outcome},
};
use althing_machine::{Fault, GrantTable, jobs::JobTables};
use althing_operations::{Context, Freshness, Op, Operation, jobs::IdInput, with};
use althing_protocol::{Result, jobs};
use althing_realm::Realm;
use althing_state::View;
use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        query(
            realm,
            api::JOBS_LIST,
            "Lists jobs, newest first, and says why they are waiting.",
            lists::list,
        )
        .example(json!({"state": "dead"})),
        query(realm, api::JOBS_SHOW, "Shows a job, and says why it is waiting.", lists::show)
            .example(json!({"id": 7})),
        query(realm, api::JOBS_LOGS, "Returns the end of a job's output.", lists::logs)
            .example(json!({"id": 7})),
        query(
            realm,
            api::JOBS_OVERVIEW,
            "Shows counts, workers, groups and rules.",
            overview::overview,
        ),
        query(realm, api::JOBS_GROUP, "Counts the jobs of a group by state.", overview::group)
            .example(json!({"name": "holiday"})),
        query(realm, api::JOBS_SCHEDULES, "Lists the schedules of jobs.", overview::schedules),
        Operation::needing(
            api::JOBS_CHECKPOINT,
            "Gives a worker the bytes that the next attempt of a job begins with.",
            need_sys(jobs::CLAIM),
            with(realm, |realm, context: Context, IdInput { id }| async move {
                let may_read = context.allow_now(&need_sys(jobs::READ));
                let key = context.caller.key;
                let reader = move |queue: &Queue| lists::checkpoint(queue, id, &key, may_read);
                Queue::open(&realm, context.read).await?.read(reader).await
            }),
        )
        .example(json!({"id": 7})),
        poll::operation(realm),
    ]
}

fn query<I, O>(
    realm: &Arc<Realm>,
    op: Op<I, O>,
    summary: &str,
    answer: fn(&Queue, I) -> Result<O, Fault>,
) -> Operation
where
    I: DeserializeOwned + JsonSchema + Send + 'static,
    O: Serialize + JsonSchema + Send + 'static,
{
    let run = with(realm, move |realm, context: Context, input| async move {
        Queue::open(&realm, context.read).await?.read(move |queue| answer(queue, input)).await
    });
    Operation::needing(op, summary, need_sys(jobs::READ), run)
}

/// A consistent view of the job queue, with the grants and log time.
#[derive(Clone)]
struct Queue {
    view: View,
    grants: Arc<GrantTable>,
    now_us: u64,
}

impl Queue {
    async fn open(realm: &Realm, read: Freshness) -> Result<Self> {
        Self::of(realm, realm.view(read).await?)
    }

    fn of(realm: &Realm, view: View) -> Result<Self> {
        let grants = realm.machine().grants(&view).map_err(internal)?;
        let now_us = realm.log_now_us().max(view.applied().timestamp_us);
        Ok(Self { view, grants, now_us })
    }

    fn tables(&self) -> JobTables<'_> {
        JobTables::of(&self.view)
    }

    fn index(&self) -> u64 {
        self.view.applied().index
    }

    /// Runs `reader` on a blocking thread.
    async fn read<T: Send + 'static>(
        self,
        reader: impl FnOnce(&Self) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T> {
        blocking(move || reader(&self).map_err(outcome)).await
    }
}
