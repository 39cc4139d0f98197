//! The tree as a feature of a node: its operations, and the task that keeps the index of names.

use crate::Tree;
use althing_context::{Feature, NodeContext, RunningNode, note_error};
use althing_operations::Operation;
use std::{
    sync::{Arc, Weak},
    time::Duration,
};

/// A search reads the log since the last round by itself, so this pause only bounds that work.
const PAUSE: Duration = Duration::from_secs(30);

/// Offers the operations of a [`Tree`], and indexes its names before anybody searches.
pub struct Entries {
    node: NodeContext,
    tree: Arc<Tree>,
}

impl Entries {
    /// Reads nothing before its start.
    pub fn new(node: NodeContext, tree: &Arc<Tree>) -> Arc<Self> {
        Arc::new(Self { node, tree: Arc::clone(tree) })
    }

    async fn keep_index(self: Arc<Self>) {
        let stopping = self.node.stopping();
        while !stopping.is_cancelled() {
            if let Err(error) = self.tree.index_names().await {
                note_error(&error);
            }
            stopping.run_until_cancelled(tokio::time::sleep(PAUSE)).await;
        }
    }
}

impl Feature for Entries {
    fn name(&self) -> &'static str {
        "entries"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        crate::operations(&self.tree)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        // An observer has no realm keys, and so cannot show entries.
        if !self.node.realm.observes() {
            // A scan holds the state open, so a stop has to wait for it.
            self.node.spawn_graceful("indexing names", Arc::clone(&self).keep_index());
        }
    }
}
