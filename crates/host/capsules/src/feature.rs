//! The capsules in the list of a node's features. The node's house asks for their needs by itself.

use crate::{Capsules, operations};
use althing_context::Feature;
use althing_operations::Operation;
use std::sync::Arc;

impl Feature for Capsules {
    fn name(&self) -> &'static str {
        "capsules"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }
}
