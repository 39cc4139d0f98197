//! The per-node capsule service.

use crate::{
    BucketOptions,
    camera::{self, CameraState},
    change::Pending,
    derive::{Chains, Results},
    maintenance::{self, Maintenance},
    moves::HidingState,
    operations,
    placement::Decisions,
    records::Records,
    share::{Links, Scans},
    spelling,
    trash::Trash,
    uploads::Uploads,
};
use althing_chunks::{Store, tasks::Tasks};
use althing_context::{Feature, NodeContext, ProblemKinds, Problems, Urgency};
use althing_keys::Keyring;
use althing_operations::{Context, Operation};
use althing_protocol::{PublicKey, Result};
use althing_realm::{Freshness, Realm, View};
use futures::future::BoxFuture;
use std::{path::PathBuf, sync::Arc, time::Duration};

/// A node's capsule storage settings.
#[derive(Clone)]
pub struct Options {
    /// Absolute path of the directory for chunks and caches. Created when the first chunk is stored.
    pub dir: PathBuf,
    /// Directories of saved snapshots, whose chunks must not be garbage collected.
    pub snapshot_dirs: Vec<PathBuf>,
    /// While one of these files exists, gc keeps every chunk, because a replaced state may need it.
    pub gc_holds: Vec<PathBuf>,
    /// A bucket to store chunks in, instead of the local disk.
    pub bucket: Option<BucketOptions>,
    /// Minimum disk space that chunks and the cache must leave free.
    pub free_bytes_min: u64,
    /// Capacity of the transform result cache.
    pub cache_bytes: u64,
    /// Maximum concurrent transform chains, counted separately for reads and writes.
    pub chains_max: usize,
    /// Rate limit for repairs, moves and scrubs, or `None` for no limit.
    pub background_bytes_per_second: Option<u64>,
    /// How long a member can be unreachable before its data is rebuilt on other members.
    pub gone_after: Duration,
    /// Whether other members may run garbage collection while this one is offline.
    pub is_often_off: bool,
    /// How long a placement program's answer must stay the same before data moves.
    pub steady_for: Duration,
    /// Garbage collection interval, or `None` to disable it.
    pub collect_every: Option<Duration>,
    /// Scrub interval, or `None` to disable scrubbing.
    pub scrub_every: Option<Duration>,
}

impl Options {
    pub(crate) fn for_chunks(&self) -> althing_chunks::Options {
        let Self { dir, bucket, free_bytes_min, is_often_off, .. } = self.clone();
        althing_chunks::Options { dir, bucket, free_bytes_min, is_often_off }
    }
}

/// A node's handle to the realm's capsules. Only methods that take a context check the caller's grants.
pub struct Capsules {
    pub(crate) realm: Arc<Realm>,
    pub(crate) options: Options,
    pub(crate) tasks: Tasks,
    /// The realm keys, which seal the records.
    pub keyring: Arc<Keyring>,
    pub(crate) store: Arc<Store>,
    pub(crate) records: Arc<Records>,
    pub(crate) maintenance: Arc<Maintenance>,
    pub(crate) chains: Arc<Chains>,
    pub(crate) decisions: Arc<Decisions>,
    pub(crate) results: Arc<Results>,
    pub(crate) trash: Arc<Trash>,
    pub(crate) uploads: Uploads,
    pub(crate) pending: Pending,
    pub(crate) scans: Scans,
    pub(crate) links: Links,
    pub(crate) hiding: HidingState,
    pub(crate) camera: CameraState,
}

althing_realm::prove_send_sync! { Capsules {
    realm, options, tasks, keyring, store, records, maintenance, chains, decisions, results,
    trash, uploads, pending, scans, links, hiding, camera,
} }

impl Capsules {
    /// Starts the peer service and background tasks.
    ///
    /// # Errors
    /// Fails if the directory or bucket settings are unusable.
    pub fn start(context: NodeContext, options: Options) -> Result<Arc<Self>> {
        let realm = &Arc::clone(&context.realm);
        let node = context.key.clone();
        let tasks = Tasks(context);
        let store = Arc::new(Store::open(tasks.clone(), &options.for_chunks())?);
        let spare = store.local_chunks.disk.spare_keys();
        let keyring = Arc::new(Keyring::new(Arc::clone(realm), node, spare));
        let records = Arc::new(Records::new(tasks.clone(), Arc::clone(&keyring)));
        let decisions = Arc::new(Decisions::new(Arc::clone(&records), Arc::clone(&store.counters)));
        let chains = Arc::new(Chains::new(records.clone(), store.clone(), &options));
        let results = Arc::new(Results::new(chains.clone(), options.cache_bytes));
        let trash = Arc::new(Trash::new(records.clone(), store.ledger.clone()));
        let maintenance = Maintenance::new(
            records.clone(),
            store.clone(),
            trash.clone(),
            results.clone(),
            decisions.clone(),
            &options,
        );
        let capsules = Arc::new(Self {
            realm: Arc::clone(realm),
            maintenance: Arc::new(maintenance),
            uploads: Uploads::default(),
            pending: Pending::default(),
            scans: Scans::default(),
            links: Links::default(),
            hiding: HidingState::default(),
            camera: CameraState::default(),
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
        realm.attach_links(Arc::<Self>::downgrade(&capsules));
        if !realm.observes() {
            maintenance::start(&capsules);
        }
        Ok(capsules)
    }

    /// Returns the realm that stores the capsule records.
    pub fn realm(&self) -> &Arc<Realm> {
        &self.realm
    }

    /// Returns the name, help text and value of each metrics counter.
    pub fn counters(&self) -> Vec<(&'static str, &'static str, u64)> {
        self.store.counters.all()
    }

    /// Runs `reader` on a blocking thread, with a view that meets the `read` freshness.
    pub async fn inspect<T: Send + 'static>(
        self: &Arc<Self>,
        read: Freshness,
        reader: impl FnOnce(&Self, &View) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.records.inspect_with(self, read, reader).await
    }
}

/// Does not report storage problems here, because the node's `house` module queries them directly.
impl Feature for Capsules {
    fn name(&self) -> &'static str {
        "capsules"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }

    fn estate(self: Arc<Self>, key: PublicKey) -> BoxFuture<'static, Result<Vec<String>>> {
        Box::pin(crate::share::manage::estate(self, key))
    }

    fn hand_over(
        self: Arc<Self>,
        from: PublicKey,
        heir: Context,
    ) -> BoxFuture<'static, Result<Vec<Result<String>>>> {
        Box::pin(crate::share::manage::hand_over(self, from, heir.caller.key))
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds {
            ids: &[spelling::PROBLEM, camera::PROBLEMS],
            urgency: Urgency::Data,
            are_found_late: true,
        }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move {
            let mut problems = spelling::problems(&self.records).await?;
            problems.present.extend(self.silent_phones(now_us)?);
            Ok(problems)
        })
    }
}
