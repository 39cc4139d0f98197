//! Programs as the node itself uses them: for mounts, and for placement. No grant is checked. All functions block.

use crate::{Realm, halt::internal};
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

    /// The answer of a contract to a query of this node.
    ///
    /// # Errors
    /// Those of `query:program.query.v1`.
    pub fn query(&self, view: &View, program: &str, method: &str, args: &[u8]) -> Result<Vec<u8>> {
        let (core, view) = (Arc::clone(&self.core), view.clone());
        let node = core.cluster.identity.as_ref().map_or(PublicKey([0; 32]), |me| me.key.public());
        let (program, method, args) = (program.to_owned(), method.to_owned(), args.to_vec());
        self.run_guest(move |deadline| {
            let method = (program.as_str(), method.as_str());
            Ok(core.execution.query(&core.machine, view, node, method, &args, deadline)?.0)
        })
    }
}
