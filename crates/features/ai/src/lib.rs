//! Text classification, prompts, embeddings and semantic search.
//!
//! ```text
//!   operations/text ──> labels ──> embeddings ───> a worker: the model, in a child process
//!        │                          ^        └───> a member that runs models
//!        │     operations/search ──> index/: the text of an entry; `vdfs` keeps and scans the vectors
//!        └──> prompts/ ──> endpoint: a server that the node's owner has set; answer, schema: the checks
//!                    └───> a member that has an endpoint
//!
//!   papers/ ──> OCR, on a member that runs models; `vdfs` keeps and searches the words
//! ```
//!
//! Nothing here is replicated: two nodes may round an embedding differently, and a language model may answer anything.
//!
//! Out of scope: receipts, extensions and tokens.

pub mod api;
mod embeddings;
mod index;
mod labels;
pub mod limits;
mod operations;
mod papers;
mod prompts;
mod settings;

pub use althing_models_wire::Confinement;
pub use index::{Indexed, Unread};
pub use labels::{LabelScore, Labelled};
pub use operations::{Classified, Embedded, Embedding, Providers};
pub use prompts::PromptProvider;
pub use settings::Settings;

use althing_capsules::Capsules;
use althing_context::{Duty, Feature, NodeContext, RunningNode, Runs};
use althing_ocr::{Ocr, Program, Runner};
use althing_operations::Operation;
use althing_outbound::Outbound;
use althing_protocol::{Error, Result};
use althing_vdfs::Tree;
use embeddings::Embeddings;
use futures::future::BoxFuture;
use papers::Papers;
use prompts::Prompts;
use std::{
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A node's AI service. Its worker starts on first use.
pub struct Ai {
    node: NodeContext,
    capsules: Arc<Capsules>,
    tree: Arc<Tree>,
    runner: Arc<Runner>,
    ocr: Arc<Ocr>,
    papers: Arc<Papers>,
    embeddings: Arc<Embeddings>,
    prompts: Arc<Prompts>,
}

impl Ai {
    /// Creates the service and registers its handlers for peer requests.
    pub fn new(
        node: NodeContext,
        capsules: &Arc<Capsules>,
        outbound: &Arc<Outbound>,
        tree: &Arc<Tree>,
        settings: &Settings,
    ) -> Result<Arc<Self>> {
        let runner = Arc::new(Runner {
            capsules: Arc::clone(capsules),
            runs_models: settings.run_models,
            program: Program::new(&settings.program, settings.ocr_niceness),
            idle: Duration::from_secs(settings.idle_seconds.into()),
        });
        let ocr = Ocr::start(&runner);
        Ok(Arc::new(Self {
            node,
            capsules: Arc::clone(capsules),
            tree: Arc::clone(tree),
            papers: Papers::start(&runner, &ocr, tree),
            ocr,
            embeddings: Embeddings::start(&runner),
            prompts: Prompts::start(capsules.realm(), outbound, settings.to_endpoint()?),
            runner,
        }))
    }

    /// This node's runner for the `althing-models` program.
    pub fn runner(&self) -> &Arc<Runner> {
        &self.runner
    }
}

impl Feature for Ai {
    fn name(&self) -> &'static str {
        "AI"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::operations(&self)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.repeat("indexing new files", Runs::OnLeader, &self, index::follow::round);
        self.node.work("reading papers", Runs::OnLeader, &self.papers, papers::Scheduler::new);
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        Box::pin(async move {
            let models = self.runner.can_run().await.then(|| {
                Duty::new(
                    "models",
                    "no machine is running the models for OCR and search, or making thumbnails",
                )
            });
            let prompts = self.prompts.has_endpoint();
            let prompts = prompts.then(|| Duty::new("prompts", "no machine is answering prompts"));
            Ok(models.into_iter().chain(prompts).collect())
        })
    }
}

/// Limits the number of pending calls to one model.
struct Queue(Arc<Semaphore>);

impl Queue {
    fn new() -> Self {
        Self(Arc::new(Semaphore::new(limits::QUEUE_CALLS_MAX)))
    }

    /// Reserves a slot for one call until the permit is dropped.
    fn enter(&self, model: &str) -> Result<OwnedSemaphorePermit> {
        Arc::clone(&self.0).try_acquire_owned().map_err(|_| {
            Error::exhausted(format!("model {model}: its queue is full; try again later"))
                .retry_after_ms(1_000)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;

    #[test]
    fn a_queue_is_bounded_and_slots_are_released() {
        let queue = Queue::new();
        let places: Vec<_> = (0..1_000).map_while(|_| queue.enter("m").ok()).collect();
        assert_eq!(places.len(), limits::QUEUE_CALLS_MAX);
        assert_eq!(queue.enter("m").err().map(|error| error.kind), Some(Kind::Exhausted));
        drop(places);
        assert!(queue.enter("m").is_ok());
    }
}
