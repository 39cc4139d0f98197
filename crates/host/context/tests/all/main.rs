//! Tests feature lifecycle, background tasks, and work that runs on one node at a time.
#![allow(clippy::unwrap_used, missing_docs)]

mod records;
mod stops;
mod tasks;
mod turns;

use althing_context::{Feature, NodeContext};
use althing_operations::Operation;
use std::sync::Arc;

/// A minimal feature for tests to spawn tasks on.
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
