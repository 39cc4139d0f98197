//! The list of features, their tasks, and the work that only one node of a cluster does.
#![allow(clippy::unwrap_used, missing_docs)]

mod records;
mod stops;
mod tasks;
mod turns;

use althing_context::{Feature, NodeContext};
use althing_operations::Operation;
use std::sync::Arc;

/// A feature that has only the tasks which a test spawns.
struct Bare(NodeContext);

impl Bare {
    fn new(node: NodeContext) -> Arc<Self> {
        Arc::new(Self(node))
    }
}

impl Feature for Bare {
    fn name(&self) -> &'static str {
        "bare"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }
}
