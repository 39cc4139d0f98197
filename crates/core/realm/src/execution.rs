//! Resources for running guests: images, file contents, logs and query threads.

use crate::{
    Guests, halt::outcome, images::NodeImages, logs::Logs, queries::Queries, sources::Followed,
    supply::NodeContents, unfit::Unfit,
};
use althing_machine::{Machine, Queried};
use althing_protocol::{PublicKey, Result};
use althing_sandbox::Deadline;
use althing_state::View;
use std::{mem, sync::Arc};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Guest execution resources. Handles waits for images and for capsules uniformly.
pub(crate) struct Execution {
    pub(crate) images: Arc<NodeImages>,
    pub(crate) logs: Logs,
    /// The lines of queries once more. Only this node has run those, so the others ask for them.
    pub(crate) query_logs: Logs,
    pub(crate) contents: Arc<NodeContents>,
    pub(crate) queries: Queries,
    pub(crate) followed: Followed,
    replays: Arc<Semaphore>,
}

impl Execution {
    pub(crate) fn new(
        images: Arc<NodeImages>,
        contents: Arc<NodeContents>,
        deadline_ms: u64,
    ) -> Self {
        let queries = Queries::new(images.engine.query_instances_max(), deadline_ms);
        let (logs, query_logs, followed) = Default::default();
        Self {
            images,
            logs,
            query_logs,
            contents,
            queries,
            followed,
            replays: Semaphore::new(1).into(),
        }
    }

    /// Returns the image or capsule that is blocking the apply thread, if any.
    pub(crate) fn waits_for(&self) -> Option<Unfit> {
        self.images
            .waits_for()
            .or_else(|| self.contents.waits.waits_for().map(Unfit::AwaitsContents))
    }

    /// Rejects new queries and cancels all waits, which could otherwise block for ever on an unavailable image.
    /// Unapplied entries remain in the log.
    pub(crate) fn close(&self) {
        self.queries.close();
        self.images.close();
        self.contents.waits.close();
    }

    /// Acquires the single replay permit, or returns `None` if a replay is running.
    pub(crate) fn begin_replay(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.replays).try_acquire_owned().ok()
    }

    /// Runs a query on the calling thread. Its lines go to the logs.
    pub(crate) fn query(
        &self,
        machine: &Machine,
        view: View,
        caller: PublicKey,
        (program, method): (&str, &str),
        args: &[u8],
        deadline: Deadline,
    ) -> Result<Queried> {
        let asked = machine.query(view, caller, program, method, args, deadline);
        let mut queried = asked.map_err(outcome)?;
        self.query_logs.extend(queried.lines.clone());
        self.logs.extend(mem::take(&mut queried.lines));
        Ok(queried)
    }

    pub(crate) fn status(&self) -> Guests {
        let engine = &self.images.engine;
        let (ready, preparing) = self.images.counts();
        Guests {
            backend: engine.backend().to_string(),
            memory: engine.allocation().to_string(),
            images_ready: ready as u64,
            images_preparing: preparing as u64,
            query_threads: self.queries.threads as u64,
            queries_waiting: self.queries.waiting() as u64,
        }
    }
}
