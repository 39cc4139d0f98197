//! Starts a realm: opens its parts, then spawns its threads and tasks.

use crate::{
    Options, apply,
    cluster::{self, Cluster, history},
    disk::Disk,
    divergence::Divergence,
    execution::Execution,
    flusher::{self, FlusherHandle},
    halt::{StopReason, internal},
    housekeeping::{self, images_in_use},
    identity,
    images::{KeptImages, NodeImages},
    intake::{self, Arrival, Intake},
    light::{Light, Observer},
    log_clock::LogClock,
    progress::ApplyProgress,
    proposer::{self, Proposal},
    realm::{Core, Realm, Running, state_path},
    replica::{LogReplica, RealmLog},
    rest::Silence,
    snapshot,
    supply::NodeContents,
    tasks::spawn_thread,
    trusted_clock::TrustedClock,
    verified::Verified,
};
use althing_blobs::Blobs;
use althing_log::LogConfig;
use althing_machine::{Machine, Recovery, check_genesis};
use althing_operations::task;
use althing_protocol::{Error, Hash, Result, realm_id};
use althing_sandbox::{
    Engine, EngineOptions,
    limits::{RESERVED_INSTANCES, THREAD_STACK_BYTES},
};
use althing_state::Store;
use arc_swap::ArcSwapOption;
use std::{collections::BTreeSet, path::Path, sync::Arc, thread::JoinHandle, time::Duration};
use tokio::sync::mpsc;

/// A realm whose files are open, and whose log is not replayed yet.
pub struct Opening {
    pub(crate) core: Core,
    arrivals: mpsc::Receiver<Arrival>,
    proposals: mpsc::Receiver<Proposal>,
    log: LogConfig,
}

impl Opening {
    pub(crate) fn open(options: Options) -> Result<Self> {
        let dir = &options.dir;
        let state = state_path(dir);
        if !state.exists() && dir.join("log").exists() {
            return Err(Error::not_found(format!(
                "{}: is missing, but the realm's log is there; if the realm has other members, run \
                 `althing repair`, and otherwise `althing restore` with a backup",
                state.display()
            )));
        }
        if !state.exists() {
            return Err(Error::not_found(format!(
                "realm in {}: does not exist; create one with `althing init`, or, if `althing join` was \
                 interrupted, run it again",
                dir.display()
            )));
        }
        let state_options =
            althing_state::Options { cache_bytes: options.state_cache_bytes, ..Default::default() };
        let store = Store::open_with(&state, &state_options).map_err(|e| open_error(&state, &e))?;
        let genesis_bytes = store.genesis();
        // Run the same checks as for a new realm: the format and semantics must be supported.
        let genesis = check_genesis(&genesis_bytes)?;
        let id = realm_id(&genesis_bytes);
        identity::check(dir, &id)?;
        let blobs = Arc::new(Blobs::open(dir.join("blobs")).map_err(Error::from)?);
        let kept = KeptImages::open(&store)?;
        let images = Arc::new(NodeImages::new(Arc::clone(&blobs), engine(&options)?, kept));
        let contents =
            Arc::new(NodeContents::new(Duration::from_millis(options.query_deadline_ms)));
        let machine = Machine::new(id, Arc::clone(&images) as _, Vec::new())
            .with_contents(Arc::clone(&contents) as _);
        let view = store.view();
        images.kept.update(view.applied().index, &images_in_use(&machine, &view)?, 0);
        images.start(images_to_run(&machine, &store)?)?;
        cluster::meet_elsewhere(&store, &machine, &options.meet)?;
        let cluster = Cluster::open(id, &store, &machine, &options)?;
        let light = Light::open(&store, options.light.clone().filter(|_| cluster.observes()))?;
        let election_ms = u64::try_from(options.election_timeout.as_millis()).unwrap_or(u64::MAX);
        let log = LogConfig {
            election_ms,
            heartbeat_ms: election_ms / 5 * 2,
            flush_wait_us: options.log_flush_wait_us,
            withheld_upto: Recovery::of(&view).map_err(internal)?.map(|recovery| recovery.index),
            ..LogConfig::new(dir.join("log"), cluster.me)
        };
        let (intake, arrivals, proposals) = Intake::new(&options);
        let applied = view.applied();
        // The log may contain entries from other leaders with unchecked signatures.
        let checked_to = match cluster.votes_alone(&applied.membership)? {
            true => u64::MAX,
            false => applied.index,
        };
        let core = Core {
            silence: Silence::default(),
            genesis,
            id,
            machine,
            execution: Execution::new(images, contents, options.query_deadline_ms),
            blobs,
            verified: Verified::new(checked_to),
            observer: Observer::new(light),
            stop: StopReason::default(),
            flusher: FlusherHandle::default(),
            disk: Disk::new(options.dir.clone(), options.disk_low_water_bytes),
            clock: LogClock::new(applied.timestamp_us),
            trusted_clock: TrustedClock::open(&store, applied.index, applied.timestamp_us)?,
            progress: ApplyProgress::new(applied.index),
            cluster,
            intake,
            store,
            options,
        };
        Ok(Self { core, arrivals, proposals, log })
    }

    pub(crate) async fn start(self) -> Result<Arc<Realm>> {
        cluster::check_is_member(&self.core.store, self.core.cluster.me)?;
        // The state of a diverged node is wrong, so the node must not start.
        if let Some(found) = Divergence::read(&self.core.options.dir)? {
            return Err(crate::halt::stopped(&found.reason(&self.core.options.dir)));
        }
        let core = Arc::new(self.core);
        let (work_in, work) = std::sync::mpsc::channel();
        let flusher = core.store.flusher();
        let flusher = spawn("althing-flush", 2 << 20, &core, move |c| flusher::run(c, flusher))?;
        let applier = apply::Shared::new(&core);
        let shared = applier.clone();
        let apply = spawn("althing-apply", THREAD_STACK_BYTES, &core, move |c| {
            apply::run(c, &shared, &work)
        })?;
        let (staged_in, staged) = mpsc::channel(cluster::APPENDED_MAX);
        let replica = Arc::new(LogReplica {
            core: Arc::clone(&core),
            applier,
            work: ArcSwapOption::from_pointee(work_in),
            staged: staged_in,
        });
        cluster::meet(&core).await?;
        cluster::fetch_images(&core);
        let log = open_log(self.log, Arc::clone(&replica)).await;
        let log = log.map_err(|e| core.stop.reason().map_or(e, crate::halt::stopped))?;
        let replayed = match log.membership().voters.len() {
            0 | 1 => log.last()?.unwrap_or(0),
            _ => core.store.durable().index,
        };
        core.progress.replay_ends_at(replayed);
        core.verified.check_after(log.last()?.unwrap_or(0));
        let is_held_back = !log.campaigns();
        history::begin_run(&core, &log).await?;
        core.cluster.log.store(Some(Arc::new(log.clone())));
        let passed = intake::passed(Arc::clone(&core), self.arrivals);
        let proposer = task::spawn(proposer::run(log.clone(), passed, self.proposals));
        let housekeeping = task::spawn(housekeeping::run(Arc::clone(&core), log.clone()));
        let queries = core.execution.queries.start()?;
        let (joins, links, running) = Default::default();
        let realm = Arc::new(Realm { core, log, replica, joins, links, running });
        let cluster = match realm.core.cluster.observes() {
            // An observer has no peers.
            true => Vec::new(),
            false => cluster::spawn_tasks(&realm, staged),
        };
        let running = Running { apply, flusher, queries, proposer, housekeeping, cluster };
        *realm.running.lock() = Some(running);
        if is_held_back && let Err(error) = history::campaign_after_first_poll(&realm.core).await {
            let error = realm.core.stop.reason().map_or(error, crate::halt::stopped);
            return realm.shutdown().await.and(Err(error));
        }
        Ok(realm)
    }
}

/// Returns the images that future entries may call, according to the durable state.
pub(crate) fn images_to_run(machine: &Machine, store: &Store) -> Result<BTreeSet<Hash>> {
    let images = machine.images_to_run(&store.view()).map_err(internal)?;
    images.iter().map(|image| Hash::try_from(image.as_slice())).collect()
}

/// Creates the guest engine from this node's options, within the system's limits.
fn engine(options: &Options) -> Result<Engine> {
    if options.guest_instances_max <= RESERVED_INSTANCES {
        return Err(Error::invalid(format!(
            "sandbox.instances_max {}: too few, {RESERVED_INSTANCES} are kept free for programs \
             that call each other in one instruction; use {} or more",
            options.guest_instances_max,
            RESERVED_INSTANCES + 1
        )));
    }
    let engine = Engine::new(&EngineOptions {
        backend: options.guest_backend,
        pooling: options.guest_pooling,
        reservation: options.guest_reservation,
        instances_max: options.guest_instances_max,
        cache_dir: Some(options.dir.join("cache")),
        ..EngineOptions::default()
    })
    .map_err(internal)?;
    tracing::info!(
        backend = %engine.backend(),
        memory = %engine.allocation(),
        query_instances = engine.query_instances_max(),
        "guests"
    );
    Ok(engine)
}

/// Opens the log, creating it on first start. A missing log is an error after that.
async fn open_log(config: LogConfig, replica: Arc<LogReplica>) -> Result<RealmLog> {
    use althing_log::{Replica, Start};
    let begun = config.dir.join("wal").exists();
    let store = &replica.core.store;
    let restored =
        store.meta_get(snapshot::RESTORED).map_err(internal)?.is_some_and(|m| !m.is_empty());
    let start = match replica.core.cluster.is_founder() {
        _ if restored => Start::Restore,
        false => Start::Join,
        true if replica.applied().is_start() && !begun => Start::Create,
        true => Start::Open,
    };
    if begun && !restored {
        history::refill(&replica, &config).await?;
    }
    let config = LogConfig { campaigns: history::may_campaign_at_start(&replica.core), ..config };
    let gate = history::Gate(Arc::clone(&replica.core));
    let log = RealmLog::start_in_dir(config, Arc::clone(&replica), gate, start).await?;
    if restored {
        store.meta_put(snapshot::RESTORED, b"").map_err(internal)?;
    }
    Ok(log)
}

pub(crate) fn open_error(path: &Path, error: &althing_state::StateError) -> Error {
    Error::unavailable(format!("state in {}: {error}", path.display()))
}

pub(crate) fn spawn(
    name: &str,
    stack_bytes: usize,
    core: &Arc<Core>,
    run: impl FnOnce(&Core) + Send + 'static,
) -> Result<JoinHandle<()>> {
    let core = Arc::clone(core);
    let what = name.to_owned();
    let run = move || {
        // A panic is a defect. The realm must stop instead of running without this thread.
        let ran = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| run(&core)));
        if ran.is_err() {
            core.stop.set(format!("thread {what} panicked, which is a bug; see the node's log"));
            core.flusher.fail("a thread of the realm is gone".to_owned());
        }
    };
    spawn_thread(name, stack_bytes, run)
}
