//! Registers the VDFS operations and the background task that maintains the search indexes.

use crate::Tree;
use althing_context::{Feature, NodeContext, RunningNode, note_error};
use althing_operations::Operation;
use std::{
    sync::{Arc, Weak},
    time::Duration,
};

/// Interval between index updates. Searches catch up on their own, so this only limits their backlog.
const PAUSE: Duration = Duration::from_secs(30);

/// Exposes a [`Tree`]'s operations and builds its name index in the background.
pub struct Entries {
    node: NodeContext,
    tree: Arc<Tree>,
}

impl Entries {
    /// Creates the feature. No I/O happens until it is started.
    pub fn new(node: NodeContext, tree: &Arc<Tree>) -> Arc<Self> {
        Arc::new(Self { node, tree: Arc::clone(tree) })
    }

    async fn keep_index(self: Arc<Self>) {
        let stopping = self.node.stopping();
        while !stopping.is_cancelled() {
            if let Err(error) = self.tree.index_names().await {
                note_error(&error);
            }
            if let Err(error) = self.tree.papers.refresh(&self.tree.capsules).await {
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
            // Shutdown must wait for a running scan, which holds the state open.
            self.node.spawn_graceful("indexing names", &self, Self::keep_index);
        }
    }
}
