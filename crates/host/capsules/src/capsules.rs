//! The handle of the capsules on one node.

use crate::{
    BucketOptions,
    care::{self, Care},
    change::Pending,
    decide::Decisions,
    derive::{Chains, Results},
    keys::Keyring,
    operations,
    records::Records,
    share::Scans,
    store::Store,
    tasks::Tasks,
    trash::Trash,
    uploads::Uploads,
};
use althing_context::{Feature, NodeContext};
use althing_operations::Operation;
use althing_protocol::Result;
use althing_realm::{Freshness, Realm, View};
use std::{path::PathBuf, sync::Arc, time::Duration};

/// The settings of one node.
#[derive(Clone)]
pub struct Options {
    /// The absolute path of the folder for chunks and caches. It is made when the first chunk comes.
    pub dir: PathBuf,
    /// Folders of saved snapshots, whose chunks must stay.
    pub snapshot_dirs: Vec<PathBuf>,
    /// A bucket for the chunks, in place of the disk.
    pub bucket: Option<BucketOptions>,
    /// Chunks and cache leave this much of the disk free.
    pub free_bytes_min: u64,
    /// The size of the cache for the results of transforms.
    pub cache_bytes: u64,
    /// Chains of transforms that run at once for reads, and as many for puts.
    pub chains_max: usize,
    /// The speed of repairs, moves and scrubs. None for no limit.
    pub background_bytes_per_second: Option<u64>,
    /// After this time of silence, other members take the place of a member.
    pub gone_after: Duration,
    /// Whether the other members collect without this one while it is silent.
    pub is_often_off: bool,
    /// How long a placement program's answer must stay the same before data moves.
    pub steady_for: Duration,
    /// The time between two collections. None for never.
    pub collect_every: Option<Duration>,
    /// The time between two scrubs. None for never.
    pub scrub_every: Option<Duration>,
}

/// The capsules of a realm, on one node. Only the methods that take a context check the caller's grants.
pub struct Capsules {
    pub(crate) realm: Arc<Realm>,
    pub(crate) options: Options,
    pub(crate) tasks: Tasks,
    pub(crate) keyring: Arc<Keyring>,
    pub(crate) store: Arc<Store>,
    pub(crate) records: Arc<Records>,
    pub(crate) care: Arc<Care>,
    pub(crate) chains: Arc<Chains>,
    pub(crate) decisions: Arc<Decisions>,
    pub(crate) results: Arc<Results>,
    pub(crate) trash: Arc<Trash>,
    pub(crate) uploads: Uploads,
    pub(crate) pending: Pending,
    pub(crate) scans: Scans,
}

althing_realm::prove_send_sync! { Capsules {
    realm, options, tasks, keyring, store, records, care, chains, decisions, results,
    trash, uploads, pending, scans,
} }

impl Capsules {
    /// Serves the other nodes, and starts the work in the background.
    ///
    /// # Errors
    /// When the folder or the settings of the bucket cannot be used.
    pub fn start(context: NodeContext, options: Options) -> Result<Arc<Self>> {
        let realm = &Arc::clone(&context.realm);
        let node = context.key.clone();
        let tasks = Tasks(context);
        let store = Arc::new(Store::open(tasks.clone(), &options)?);
        let spare = store.local_chunks.disk.spare_keys();
        let keyring = Arc::new(Keyring::new(Arc::clone(realm), node, spare));
        let records = Arc::new(Records::new(tasks.clone(), Arc::clone(&keyring)));
        let decisions = Arc::new(Decisions::new(Arc::clone(&records), Arc::clone(&store.counters)));
        let chains = Arc::new(Chains::new(records.clone(), store.clone(), &options));
        let results = Arc::new(Results::new(chains.clone(), options.cache_bytes));
        let trash = Arc::new(Trash::new(records.clone(), store.ledger.clone()));
        let care = Care::new(
            records.clone(),
            store.clone(),
            trash.clone(),
            results.clone(),
            decisions.clone(),
            &options,
        );
        let capsules = Arc::new(Self {
            realm: Arc::clone(realm),
            care: Arc::new(care),
            uploads: Uploads::default(),
            pending: Pending::default(),
            scans: Scans::default(),
            options,
            tasks,
            keyring,
            store,
            records,
            decisions,
            chains,
            results,
            trash,
        });
        realm.attach(Arc::<Self>::downgrade(&capsules));
        if !realm.observes() {
            care::start(&capsules);
        }
        Ok(capsules)
    }

    /// The realm that has the records.
    pub fn realm(&self) -> &Arc<Realm> {
        &self.realm
    }

    /// Name, help text and value of each counter of this node.
    pub fn counters(&self) -> Vec<(&'static str, &'static str, u64)> {
        self.store.counters.all()
    }

    /// Reads a state that is as fresh as `read`, off the reactor.
    pub async fn inspect<T: Send + 'static>(
        self: &Arc<Self>,
        read: Freshness,
        reader: impl FnOnce(&Self, &View) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.records.inspect_with(self, read, reader).await
    }
}

/// The node's house module queries capsule problems directly.
impl Feature for Capsules {
    fn name(&self) -> &'static str {
        "capsules"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }
}
