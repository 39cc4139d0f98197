//! The handle of the extensions on one node.

use crate::{
    peer_service::{TOPIC, Trials},
    placement::PlacementFacts,
    queue::Queues,
    shared_state::SharedState,
    supervisor,
};
use althing_capsules::Capsules;
use althing_neighbours::Site;
use althing_operations::{Context, Registry};
use althing_plugins::Engine;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, Realm, View};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::Value;
use std::{
    collections::HashMap,
    path::PathBuf,
    sync::{Arc, OnceLock, Weak},
};
use tokio::sync::{OnceCell, Semaphore, watch};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// Components that are read and compiled at once.
const COMPILING_MAX: usize = 2;

/// The node, as extensions reach it.
pub trait Node: Send + Sync {
    /// All its operations.
    fn registry(&self) -> &Registry;

    /// Admits, counts and runs an operation, exactly as for a client of HTTP.
    fn call(
        self: Arc<Self>,
        context: Context,
        operation: String,
        input: Value,
    ) -> BoxFuture<'static, Result<Value>>;
}

/// The extensions of a realm, on one node. The node runs those whose placement names it.
pub struct Extensions {
    pub(crate) site: Arc<Site>,
    pub(crate) capsules: Arc<Capsules>,
    /// Weak, because the node holds the extensions.
    node: OnceLock<Weak<dyn Node>>,
    pub(crate) cache_dir: PathBuf,
    pub(crate) engine: OnceCell<Arc<Engine>>,
    pub(crate) compiling: Arc<Semaphore>,
    pub(crate) shared_states: Mutex<HashMap<String, Arc<SharedState>>>,
    pub(crate) standing: watch::Sender<PlacementFacts>,
    pub(crate) queues: Queues,
    pub(crate) trials: Trials,
    /// Ends the pause of each failing extension.
    pub(crate) mended: watch::Sender<()>,
    pub(crate) tasks: TaskTracker,
    pub(crate) stopping: CancellationToken,
}

impl Extensions {
    /// `cache_dir` is for compiled components. It is made with the first extension.
    pub fn new(site: &Arc<Site>, cache_dir: PathBuf) -> Arc<Self> {
        Arc::new(Self {
            site: Arc::clone(site),
            capsules: Arc::clone(&site.capsules),
            node: OnceLock::new(),
            cache_dir,
            engine: OnceCell::new(),
            compiling: Arc::new(Semaphore::new(COMPILING_MAX)),
            shared_states: Mutex::default(),
            standing: watch::Sender::default(),
            queues: Queues::default(),
            trials: Trials::default(),
            mended: watch::Sender::default(),
            tasks: TaskTracker::new(),
            stopping: CancellationToken::new(),
        })
    }

    /// From now on, runs the extensions that are placed on `node`.
    pub fn start(self: &Arc<Self>, node: Weak<dyn Node>) {
        self.node.get_or_init(|| node);
        self.realm().offer_service(TOPIC, Arc::<Self>::downgrade(self));
        if !self.realm().observes() {
            self.tasks.spawn(supervisor::run(Arc::clone(self)));
        }
    }

    /// Tells all instances to end. The future waits for their `cleanup`. An event under way comes again later.
    pub fn stop(&self) -> impl Future<Output = ()> {
        self.stopping.cancel();
        self.tasks.close();
        self.tasks.wait()
    }

    pub(crate) fn realm(&self) -> &Arc<Realm> {
        self.capsules.realm()
    }

    /// Lets `find` read about the extension `name`, in a state that is as fresh as `read`. `find` may block.
    pub(crate) fn look<T: Send + 'static>(
        &self,
        read: Freshness,
        name: &str,
        find: impl FnOnce(&Capsules, &View, &str) -> Result<T> + Send + 'static,
    ) -> BoxFuture<'static, Result<T>> {
        let (capsules, name) = (Arc::clone(&self.capsules), name.to_owned());
        Box::pin(async move { capsules.look(read, move |it, view| find(it, view, &name)).await })
    }

    pub(crate) fn node(&self) -> Result<Arc<dyn Node>> {
        let node = self.node.get().and_then(Weak::upgrade);
        node.ok_or_else(|| Error::unavailable("node: starts or stops; try again"))
    }
}
