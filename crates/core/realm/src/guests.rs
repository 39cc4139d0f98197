//! Node-internal access to programs, for operations, mounts and placement. Grants are not checked. Non-`async`
//! functions may block.

use crate::{
    ImageStatus, LoggedLine, Queried, Realm, blocking_with, cluster::distribute, halt::internal,
};
use althing_protocol::{Hash, PublicKey, Result, v1};
use althing_sandbox::{Deadline, Image};
use althing_state::View;
use std::sync::Arc;

impl Realm {
    /// Returns `program`'s images and managers, or `None` if it does not exist.
    pub fn program(&self, view: &View, program: &str) -> Result<Option<v1::ProgramInfo>> {
        self.core.machine.program(view, program).map_err(internal)
    }

    /// Returns the images and managers of all programs. Blocks.
    pub fn programs(&self, view: &View) -> Result<Vec<v1::ProgramInfo>> {
        self.core.machine.programs(view).map_err(internal)
    }

    /// Returns a compiled image. Waits for compilation, but not for a fetch from other nodes.
    ///
    /// # Errors
    /// `not-found` if the image is not on this node. The node then fetches the image in the background.
    pub fn image(&self, hash: &Hash) -> Result<Arc<Image>> {
        self.core.execution.images.here(hash).inspect_err(|_| {
            self.core.execution.images.prepare_from_anywhere(hash).ok();
        })
    }

    /// The state of an image on this node.
    pub fn image_status(&self, hash: &Hash) -> ImageStatus {
        self.core.execution.images.status(hash)
    }

    /// Begins to compile an uploaded image on this node and all voters, and returns the progress.
    ///
    /// # Errors
    /// `not-found` if the image was not uploaded; `exhausted` if the compile queue is full.
    pub async fn prepare_image(&self, hash: Hash) -> Result<ImageStatus> {
        let status =
            blocking_with(&self.core.execution.images, move |it| it.prepare(&hash)).await?;
        if self.observes() {
            return Ok(status);
        }
        // Include the leader, which needs the compiled image for `sys/stage`.
        let also = [self.me(), self.standing()?.leader.unwrap_or(self.me())];
        Ok(ImageStatus { members: distribute(&self.core, &hash, &also).await?, ..status })
    }

    /// Returns the JSON description embedded in an image, if any.
    ///
    /// # Errors
    /// `unavailable` until the image has been fetched from other nodes.
    pub fn image_description(&self, hash: &Hash) -> Result<Option<Arc<str>>> {
        self.core.execution.images.description(hash)
    }

    /// Returns `program`'s local log lines numbered above `after`, oldest first.
    pub fn program_logs(&self, program: &str, after: u64, limit: usize) -> Vec<LoggedLine> {
        self.core.execution.logs.read(program, after, limit)
    }

    /// Returns the lines that `program`'s queries have logged on this node, oldest first. They have numbers of their own.
    pub fn query_logs(&self, program: &str) -> Vec<LoggedLine> {
        self.core.execution.query_logs.read(program, 0, usize::MAX)
    }

    /// Like [`program_logs`](Self::program_logs), but for one actor since it was spawned.
    pub fn actor_logs(&self, actor: &v1::ActorInfo, after: u64, limit: usize) -> Vec<LoggedLine> {
        self.core.execution.logs.read_actor(actor, after, limit)
    }

    /// Async version of [`run_guest`](Self::run_guest).
    pub async fn run_guest_async<T: Send + 'static>(
        &self,
        work: impl FnOnce(Deadline) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.core.execution.queries.run(work).await
    }

    /// Runs `work` on a query thread, whose stack is large enough for guests.
    ///
    /// # Errors
    /// Any error from `work`, or `exhausted` if the query queue is full.
    pub fn run_guest<T: Send + 'static>(
        &self,
        work: impl FnOnce(Deadline) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        // Inside a task, a spent tokio budget would never be renewed while this thread waits.
        let query = tokio::task::unconstrained(self.core.execution.queries.run(work));
        futures::executor::block_on(query)
    }

    /// Runs the contract query `method` as `caller`. Must be called within [`run_guest`](Self::run_guest).
    pub fn query_as(
        &self,
        view: View,
        caller: PublicKey,
        method: (&str, &str),
        args: &[u8],
        deadline: Deadline,
    ) -> Result<Queried> {
        self.core.execution.query(&self.core.machine, view, caller, method, args, deadline)
    }

    /// Runs a contract query with this node as the caller.
    ///
    /// # Errors
    /// Same as `query:program.query.v1`.
    pub fn query(&self, view: &View, program: &str, method: &str, args: &[u8]) -> Result<Vec<u8>> {
        let core = Arc::clone(&self.core);
        let view = view.clone();
        let node = core.cluster.identity.as_ref().map_or(PublicKey([0; 32]), |me| me.key.public());
        let program = program.to_owned();
        let method = method.to_owned();
        let args = args.to_vec();
        self.run_guest(move |deadline| {
            let method = (program.as_str(), method.as_str());
            core.execution.query(&core.machine, view, node, method, &args, deadline)?.output
        })
    }
}
