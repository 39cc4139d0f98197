//! The handle of a running realm, and the state that its threads share.

use crate::{
    Founding, Opening, Options,
    access::{AttachedLinks, JoinCache},
    blocking,
    cluster::{Cluster, history},
    disk::Disk,
    execution::Execution,
    flusher::FlusherHandle,
    halt::{StopReason, internal},
    identity,
    intake::{self, Intake, Origin},
    light::Observer,
    log_clock::LogClock,
    progress::ApplyProgress,
    replica::{LogReplica, RealmLog},
    rest::Silence,
    trusted_clock::TrustedClock,
    uploads::Uploads,
    verified::Verified,
};
use althing_blobs::Blobs;
use althing_machine::{Machine, genesis_writes};
use althing_operations::task::spawn_blocking;
use althing_protocol::{Error, FORMAT, RealmId, Result, SEMANTICS, SecretKey, realm_id, v1};
use althing_state::Store;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use prost::Message;
use rand::Rng;
use std::{
    fmt, fs,
    path::{Path, PathBuf},
    sync::Arc,
    thread::JoinHandle,
    time::Duration,
};
use tokio::time::timeout;

/// How long shutdown waits for pending proposals to commit.
const DECIDE_WAIT: Duration = Duration::from_secs(5);

/// The state that intake, apply, flusher and readers share.
pub(crate) struct Core {
    pub(crate) options: Options,
    pub(crate) genesis: v1::Genesis,
    pub(crate) id: RealmId,
    pub(crate) store: Store,
    pub(crate) machine: Machine,
    pub(crate) execution: Execution,
    pub(crate) blobs: Arc<Blobs>,
    pub(crate) verified: Verified,
    pub(crate) observer: Observer,
    pub(crate) stop: StopReason,
    pub(crate) flusher: FlusherHandle,
    pub(crate) disk: Disk,
    pub(crate) clock: LogClock,
    pub(crate) trusted_clock: TrustedClock,
    pub(crate) progress: ApplyProgress,
    pub(crate) silence: Silence,
    /// Membership and peer communication.
    pub(crate) cluster: Cluster,
    pub(crate) intake: Intake,
}

crate::prove_send_sync! { Core {
    options, genesis, id, store, machine, execution, blobs, verified, observer, stop, flusher, disk,
    clock, trusted_clock, progress, silence, cluster, intake,
} }

impl Core {
    /// Returns why the realm stopped, including the latest divergence details.
    pub(crate) fn why_stopped(&self) -> Option<String> {
        let diverged = self.cluster.diverged.borrow();
        let found = diverged.as_ref().map(|found| found.reason(&self.options.dir));
        found.or_else(|| self.stop.reason().map(str::to_owned))
    }

    /// All current and former members, from the current state.
    pub(crate) fn members(&self) -> Result<Vec<v1::Member>> {
        self.machine.members(&self.store.view()).map_err(internal)
    }
}

/// A running realm. It runs until [`shutdown`](Self::shutdown).
pub struct Realm {
    pub(crate) core: Arc<Core>,
    pub(crate) log: RealmLog,
    pub(crate) replica: Arc<LogReplica>,
    pub(crate) joins: JoinCache,
    pub(crate) links: AttachedLinks,
    pub(crate) running: Mutex<Option<Running>>,
}

crate::prove_send_sync!(Realm { core, log, replica, joins, links, running });

impl Opening {
    /// Opens the realm's files without replaying the log.
    ///
    /// # Errors
    /// When a file is missing, locked, damaged, or of a newer version.
    pub async fn begin(options: Options) -> Result<Self> {
        blocking(move || Self::open(options)).await
    }

    /// A handle that accepts image uploads while the realm opens.
    pub fn uploads(&self) -> Uploads {
        let Core { blobs, execution, .. } = &self.core;
        Uploads { blobs: Arc::clone(blobs), images: Arc::clone(&execution.images) }
    }

    /// Replays unapplied entries and waits until the realm accepts writes.
    ///
    /// # Errors
    /// When this node was removed or has diverged, or the log, the listener or a thread cannot start.
    pub fn finish(self) -> BoxFuture<'static, Result<Arc<Realm>>> {
        // As an `async fn`, this would be compiled in each caller's crate, and the consensus engine with it.
        Box::pin(self.start())
    }
}

/// Background threads and tasks, stopped in order on shutdown.
pub(crate) struct Running {
    pub(crate) apply: JoinHandle<()>,
    pub(crate) flusher: JoinHandle<()>,
    pub(crate) queries: Vec<JoinHandle<()>>,
    pub(crate) proposer: tokio::task::JoinHandle<()>,
    pub(crate) housekeeping: tokio::task::JoinHandle<()>,
    pub(crate) cluster: Vec<tokio::task::JoinHandle<()>>,
}

impl Realm {
    /// Creates a realm in an empty directory and returns its id, the genesis hash.
    ///
    /// # Errors
    /// `conflict` when the directory holds a realm; `invalid` for a bad `founding`.
    pub fn create(options: &Options, founding: Founding) -> Result<RealmId> {
        Self::create_at(options, founding, SEMANTICS)
    }

    /// Creates a realm that starts at the given semantics version.
    ///
    /// # Errors
    /// Same as [`create`](Self::create). Also fails if this binary does not support `semantics`.
    pub fn create_at(options: &Options, founding: Founding, semantics: u32) -> Result<RealmId> {
        let mut nonce = [0; 16];
        rand::rng().fill_bytes(&mut nonce);
        let genesis = v1::Genesis {
            format: FORMAT,
            name: founding.name,
            founder: founding.founder.0.to_vec(),
            created_us: intake::now_us(),
            nonce: nonce.to_vec(),
            semantics,
            node: founding.node.0.to_vec(),
            grants: founding.grants,
        }
        .encode_to_vec();
        let writes = genesis_writes(&genesis)?;
        let dir = options.dir.display();
        let made = fs::create_dir_all(&options.dir);
        made.map_err(|e| Error::unavailable(format!("realm in {dir}: {e}")))?;
        let path = state_path(&options.dir);
        if path.exists() {
            return Err(Error::conflict(format!(
                "realm in {dir}: already exists; choose another directory"
            )));
        }
        let id = realm_id(&genesis);
        identity::write(&options.dir, &id)?;
        Store::create(&path, &genesis, writes).map_err(internal)?;
        Ok(id)
    }

    /// Returns the id of the realm in `dir`, if there is one.
    ///
    /// # Errors
    /// `unavailable` when the directory's file `id` cannot be read.
    pub fn found_in(dir: &Path) -> Result<Option<RealmId>> {
        state_path(dir).exists().then(|| identity::read(dir)).transpose()
    }

    /// Opens a realm, replays unapplied entries, and waits until it accepts writes.
    ///
    /// # Errors
    /// When a file is missing, locked, damaged, or of a newer version; those of [`Opening::finish`].
    pub async fn open(options: Options) -> Result<Arc<Self>> {
        Opening::begin(options).await?.finish().await
    }

    /// The realm's id.
    pub fn id(&self) -> RealmId {
        self.core.id
    }

    /// The realm's name.
    pub fn name(&self) -> &str {
        &self.core.genesis.name
    }

    /// The realm's directory on this node.
    pub fn dir(&self) -> &Path {
        &self.core.options.dir
    }

    /// Submits an envelope that its author signed; returns its outcomes once they are durable.
    ///
    /// # Errors
    /// Any rejection by the intake; `exhausted` if too much is in flight; `unavailable` if the outcome is unknown, in
    /// which case resending the same envelope is idempotent.
    pub async fn submit(&self, envelope: v1::Envelope) -> Result<Vec<v1::Outcome>> {
        self.core.route(envelope, &Origin::Elsewhere).await
    }

    /// Signs and submits instructions with a caller's locally stored key. Concurrent calls may share an entry. If the
    /// future is dropped, either all instructions are sent or none.
    pub async fn submit_as(
        &self,
        key: &SecretKey,
        instructions: Vec<v1::Instruction>,
    ) -> Result<Vec<v1::Outcome>> {
        self.core.submit_as(key, instructions).await
    }

    /// Returns this node's content-addressed blob store.
    pub fn blobs(&self) -> &Arc<Blobs> {
        &self.core.blobs
    }

    /// Why the realm stopped on this node, if it did.
    pub fn stopped(&self) -> Option<String> {
        self.core.why_stopped().or_else(|| self.log.fault())
    }

    /// Shuts down gracefully: rejects new requests, completes pending ones and flushes the state.
    ///
    /// # Errors
    /// When the last flush failed. No acknowledged write is lost, because the log has it.
    pub async fn shutdown(&self) -> Result<()> {
        let running = self.running.lock().take();
        let Some(mut running) = running else { return Ok(()) };
        self.core.cluster.step_aside().await;
        for task in running.cluster {
            task.abort();
            // Wait for the task to release its reference to the core.
            let _ = task.await;
        }
        self.core.intake.arrivals.store(None);
        self.core.execution.close();
        for query in running.queries {
            join(query).await?;
        }
        self.core.intake.proposals.store(None);
        match timeout(DECIDE_WAIT, &mut running.proposer).await {
            Ok(ended) => ended.map_err(internal)?,
            // No quorum is reachable. Pending callers get `unavailable`, since the outcome is unknown.
            Err(_) => {
                running.proposer.abort();
                let _ = running.proposer.await;
            }
        }
        // Close peer connections only now, because committing the pending proposals needed them.
        self.core.cluster.close().await;
        history::save(&self.core).await;
        running.housekeeping.abort();
        // Wait for the task to release the log and the store.
        let _ = running.housekeeping.await;
        let log = self.log.shutdown().await;
        self.replica.work.store(None);
        join(running.apply).await?;
        self.core.flusher.close();
        join(running.flusher).await?;
        log
    }
}

impl fmt::Debug for Realm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Realm {} ({})", self.core.genesis.name, self.core.id)
    }
}

pub(crate) fn state_path(dir: &Path) -> PathBuf {
    dir.join("state.redb")
}

async fn join(thread: JoinHandle<()>) -> Result<()> {
    let joined = spawn_blocking(move || thread.join()).await.map_err(internal)?;
    joined.map_err(|_| internal("a thread of the realm panicked"))
}
