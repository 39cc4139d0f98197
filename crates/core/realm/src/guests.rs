//! Programs as the node uses them: for operations, mounts and placement. No grant is checked. Functions that are not
//! `async` may block.

use crate::{ImageStatus, LoggedLine, Realm, blocking_with, cluster::distribute, halt::internal};
use althing_protocol::{Hash, PublicKey, Result, v1};
use althing_sandbox::{Deadline, Image};
use althing_state::View;
use std::sync::Arc;

impl Realm {
    /// The images and the managers of `program`. None if the realm has no such program.
    pub fn program(&self, view: &View, program: &str) -> Result<Option<v1::ProgramInfo>> {
        self.core.machine.program(view, program).map_err(internal)
    }

    /// A compiled image. Waits for the compiler, but not for other nodes.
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
    /// `not-found` when the image was not uploaded, `exhausted` when too many images wait.
    pub async fn prepare_image(&self, hash: Hash) -> Result<ImageStatus> {
        let status =
            blocking_with(&self.core.execution.images, move |it| it.prepare(&hash)).await?;
        if self.observes() {
            return Ok(status);
        }
        // The leader compiles the image for `sys/stage`.
        let also = [self.me(), self.standing()?.leader.unwrap_or(self.me())];
        Ok(ImageStatus { members: distribute(&self.core, &hash, &also).await?, ..status })
    }

    /// The JSON in which an image describes itself, if it has any.
    ///
    /// # Errors
    /// `unavailable` while the image is on other nodes only.
    pub fn image_description(&self, hash: &Hash) -> Result<Option<Arc<str>>> {
        self.core.execution.images.description(hash)
    }

    /// The lines with a number above `after` that `program` logged on this node, oldest first.
    pub fn program_logs(&self, program: &str, after: u64, limit: usize) -> Vec<LoggedLine> {
        self.core.execution.logs.read(program, after, limit)
    }

    /// As [`program_logs`](Self::program_logs), for one actor since its spawn.
    pub fn actor_logs(&self, actor: &v1::ActorInfo, after: u64, limit: usize) -> Vec<LoggedLine> {
        self.core.execution.logs.read_actor(actor, after, limit)
    }

    /// As [`run_guest`](Self::run_guest), without blocking.
    pub async fn run_guest_async<T: Send + 'static>(
        &self,
        work: impl FnOnce(Deadline) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.core.execution.queries.run(work).await
    }

    /// Runs `work` on a thread of the queries, which has the stack that a guest needs.
    ///
    /// # Errors
    /// Those of `work`; `exhausted` when too many queries wait.
    pub fn run_guest<T: Send + 'static>(
        &self,
        work: impl FnOnce(Deadline) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        futures::executor::block_on(self.core.execution.queries.run(work))
    }

    /// Runs a query of `caller` on the calling thread, which must be one of [`run_guest`](Self::run_guest). `method`
    /// names the contract and its query. Returns the answer and the fuel.
    pub fn query_as(
        &self,
        view: View,
        caller: PublicKey,
        method: (&str, &str),
        args: &[u8],
        deadline: Deadline,
    ) -> Result<(Vec<u8>, u64)> {
        self.core.execution.query(&self.core.machine, view, caller, method, args, deadline)
    }

    /// The answer of a contract to a query of this node.
    ///
    /// # Errors
    /// Those of `query:program.query.v1`.
    pub fn query(&self, view: &View, program: &str, method: &str, args: &[u8]) -> Result<Vec<u8>> {
        let core = Arc::clone(&self.core);
        let view = view.clone();
        let node = core.cluster.identity.as_ref().map_or(PublicKey([0; 32]), |me| me.key.public());
        let program = program.to_owned();
        let method = method.to_owned();
        let args = args.to_vec();
        self.run_guest(move |deadline| {
            let method = (program.as_str(), method.as_str());
            Ok(core.execution.query(&core.machine, view, node, method, &args, deadline)?.0)
        })
    }
}
