//! The per-node extension service.

use crate::{
    App,
    http::{keyvalue::Storage, places::Places, pool::LazyPool},
    operations,
    peer_service::{TOPIC, Trials},
    placement::PlacementFacts,
    problems,
    queue::Queues,
    shared_state::SharedState,
    supervisor,
};
use althing_capsules::Capsules;
use althing_context::{Feature, NodeContext, ProblemKinds, Problems, RunningNode, Urgency};
use althing_operations::Operation;
use althing_outbound::Outbound;
use althing_plugins::Engine;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, Realm, View};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, HashMap},
    path::PathBuf,
    sync::{Arc, OnceLock, Weak},
    time::Duration,
};
use tokio::sync::{OnceCell, Semaphore, watch};

/// Maximum number of components loaded and compiled concurrently.
const COMPILING_MAX: usize = 2;

/// A node's extension service. Runs the extensions whose placement selects this node.
pub struct Extensions {
    pub(crate) node: NodeContext,
    pub(crate) capsules: Arc<Capsules>,
    /// Weak, because the node holds the extensions.
    running_node: OnceLock<Weak<dyn RunningNode>>,
    pub(crate) cache_dir: PathBuf,
    pub(crate) lease_ttl: Duration,
    pub(crate) engine: OnceCell<Arc<Engine>>,
    pub(crate) compiling: Arc<Semaphore>,
    pub(crate) shared_states: Mutex<HashMap<String, Arc<SharedState>>>,
    /// Held while a record is read and published, so that an older one never replaces a newer one.
    pub(crate) refreshing: Mutex<()>,
    pub(crate) apps: watch::Sender<Arc<BTreeMap<String, App>>>,
    pub(crate) storage: Arc<Storage>,
    /// Sends the requests of `wasi:http`. Its quota is separate from the node's, so long streams cannot hold up others.
    pub(crate) outbound: Arc<Outbound>,
    pub(crate) places: Places,
    pub(crate) pool: Arc<LazyPool>,
    pub(crate) standing: watch::Sender<PlacementFacts>,
    pub(crate) queues: Queues,
    pub(crate) trials: Trials,
    /// Signals all failing extensions to retry immediately.
    pub(crate) mended: watch::Sender<()>,
}

impl Extensions {
    /// Creates the service. `cache_dir` holds compiled components and is created lazily. `lease_ttl` bounds the
    /// failover delay for single-instance extensions.
    pub fn new(
        node: NodeContext,
        capsules: &Arc<Capsules>,
        cache_dir: PathBuf,
        lease_ttl: Duration,
    ) -> Arc<Self> {
        Arc::new(Self {
            storage: Storage::new(&node, capsules),
            outbound: Outbound::new(node.clone(), capsules),
            node,
            capsules: Arc::clone(capsules),
            running_node: OnceLock::new(),
            cache_dir,
            lease_ttl,
            engine: OnceCell::new(),
            compiling: Arc::new(Semaphore::new(COMPILING_MAX)),
            shared_states: Mutex::default(),
            refreshing: Mutex::default(),
            apps: watch::Sender::default(),
            places: Places::default(),
            pool: Arc::default(),
            standing: watch::Sender::default(),
            queues: Queues::default(),
            trials: Trials::default(),
            mended: watch::Sender::default(),
        })
    }

    pub(crate) fn realm(&self) -> &Arc<Realm> {
        self.capsules.realm()
    }

    pub(crate) fn shared_state(&self, name: &str) -> Option<Arc<SharedState>> {
        self.shared_states.lock().get(name).cloned()
    }

    /// Runs `find` for the extension `name` on a view with freshness `read`. `find` may block.
    pub(crate) fn inspect<T: Send + 'static>(
        &self,
        read: Freshness,
        name: &str,
        find: impl FnOnce(&Capsules, &View, &str) -> Result<T> + Send + 'static,
    ) -> BoxFuture<'static, Result<T>> {
        let capsules = Arc::clone(&self.capsules);
        let name = name.to_owned();
        Box::pin(async move { capsules.inspect(read, move |it, view| find(it, view, &name)).await })
    }

    pub(crate) fn running_node(&self) -> Result<Arc<dyn RunningNode>> {
        let node = self.running_node.get().and_then(Weak::upgrade);
        node.ok_or_else(|| Error::unavailable("this node is starting or shutting down; try again"))
    }
}

impl Feature for Extensions {
    fn name(&self) -> &'static str {
        "extensions"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::operations(&self)
    }

    /// Shutdown waits for each instance's `cleanup`. An event in progress is redelivered later.
    fn start(self: Arc<Self>, node: Weak<dyn RunningNode>) {
        self.running_node.get_or_init(|| node);
        self.realm().offer_service(TOPIC, Arc::<Self>::downgrade(&self));
        if !self.realm().observes() {
            self.node.spawn_graceful("following the log", &self, supervisor::run);
        }
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["extension-*"], urgency: Urgency::Data, are_found_late: true }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async {
            let all = self.list(Freshness::Local, None).await?;
            Ok(Problems {
                present: all.iter().filter_map(problems::most_urgent).collect(),
                pending: Vec::new(),
            })
        })
    }
}
