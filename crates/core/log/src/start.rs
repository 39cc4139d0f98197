//! Starts a log: creates it, opens it, joins a realm, or continues after a snapshot.

use crate::fault::{FirstFault, REMEDY, follow};
use crate::log::Call;
use crate::machine::{Machine, parts};
use crate::remote::Remotes;
use crate::replica::{Position, Replica};
use crate::store::{Dir, Id, Segments, State, Storage, Store, Vote, resume_after};
use crate::transport::Transport;
use crate::types::Types;
use crate::{Log, LogConfig};
use althing_protocol::{Error, Result};
use futures::FutureExt;
use openraft::errors::{InitializeError, RaftError};
use openraft::impls::BasicNode;
use openraft::{AsyncRuntime, Raft, RaftMetrics, ReadPolicy, ServerState};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// How a log begins if its storage is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Begin {
    /// This node is the first voter.
    Found,
    /// This node waits until a leader adds it.
    Join,
}

/// The expected contents of the storage, and how the log starts with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// The storage is empty, or its creation was interrupted. The log starts with this node as its only voter.
    Create,
    /// The storage is empty, or holds a log that other nodes started. A new log waits until a leader adds it to a
    /// realm.
    Join,
    /// The log exists. If there are other voters, it does not wait for a leader, and replays only the entries that this
    /// node knew to be committed. After a crash, the replica may then be ahead of the log.
    Open,
    /// The storage is empty, and the replica was restored from a snapshot. The log starts after the replica's position,
    /// whose membership must have this node as its only voter.
    Restore,
}

impl<R: Replica, T: AsyncRuntime> Log<R, T> {
    /// Starts on a storage that the caller supplies, for simulators and tests. Initializes the log if the storage is
    /// empty. The directory of `config` is not touched.
    pub async fn start_on<X: Transport>(
        config: LogConfig,
        replica: Arc<R>,
        transport: X,
        storage: Box<dyn Storage>,
        begin: Begin,
    ) -> Result<Self> {
        let start = match begin {
            Begin::Join => Start::Join,
            Begin::Found if storage.state().last.is_none() => Start::Create,
            Begin::Found => Start::Open,
        };
        Self::start(config, replica, transport, storage, start).await
    }

    /// Starts in the directory of `config`.
    pub async fn start_in_dir<X: Transport>(
        config: LogConfig,
        replica: Arc<R>,
        transport: X,
        start: Start,
    ) -> Result<Self> {
        let at = config.clone();
        let opening = T::spawn_blocking(move || {
            let dir = match start {
                Start::Open => Dir::open(&at.dir, at.node),
                Start::Create | Start::Join | Start::Restore => Dir::create(&at.dir, at.node),
            }?;
            Segments::open(dir, &at)
        });
        let segments = opening
            .await
            .map_err(|error| Error::internal(format!("opening the log: {error}")))??;
        Self::start(config, replica, transport, Box::new(segments), start).await
    }

    async fn start<X: Transport>(
        config: LogConfig,
        replica: Arc<R>,
        transport: X,
        storage: Box<dyn Storage>,
        start: Start,
    ) -> Result<Self> {
        let engine_config = config.engine()?;
        let fault = FirstFault::default();
        let showing = replica.clone();
        let appended = Arc::new(move |index, bytes: &_| showing.appended(index, bytes));
        let store = Store::new(storage, fault.clone(), appended).withholding(config.withheld_upto);
        let applied = replica.applied();
        if start == Start::Restore {
            begin_after(&store, &config, &applied, &fault).await?;
        }
        let state = store.state().map_err(|error| fault.error(error))?;
        check(&config, start, &state, &applied)?;
        if !applied.is_start() && !is_alone(&config, &applied) {
            let at = Id { term: applied.term, node: applied.node, index: applied.index };
            let fitted = store.durably(|storage| resume_after(storage, at)).await;
            fitted.map_err(|error| {
                let dir = config.dir.display();
                Error::internal(format!("the log in {dir} and the state: {error}; {REMEDY}"))
            })?;
        }
        // A restart forgets the lease that this node granted to another leader. So wait until that lease has certainly
        // expired before voting or standing for election.
        if state.vote.is_some_and(|vote| vote.node != config.node) {
            T::sleep(config.lease()).await;
        }
        let machine = Machine::new(replica.clone(), store.clone(), fault.clone());
        let caller = transport.clone();
        let call: Call = Arc::new(move |to, message, deadline| {
            let caller = caller.clone();
            async move { caller.call(to, message, deadline).await }.boxed()
        });
        let remotes = Remotes { replica: replica.clone(), transport };
        let engine = Raft::new(config.node, engine_config, remotes, store.clone(), machine)
            .await
            .map_err(|fatal| fault.error(fatal))?;
        drop(T::spawn(follow::<Types<R::Response, T>>(
            engine.server_metrics(),
            engine.metrics(),
            fault.clone(),
        )));
        let log = Self {
            engine,
            store,
            replica,
            fault,
            campaigns: Arc::new(AtomicBool::new(config.campaigns)),
            config: Arc::new(config),
            compacting: Arc::default(),
            reading: Arc::default(),
            call,
        };
        if let Err(error) = log.come_up(start).await {
            // The caller gets no handle, so unlock the directory here.
            if let Err(error) = log.shutdown().await {
                tracing::warn!(%error, "closing a log that did not start");
            }
            return Err(error);
        }
        Ok(log)
    }

    async fn come_up(&self, start: Start) -> Result<()> {
        if start == Start::Create && self.last()?.is_none() {
            let members = BTreeMap::from([(self.config.node, BasicNode::default())]);
            match self.engine.initialize(members).await {
                Ok(()) => {}
                Err(RaftError::APIError(InitializeError::NotAllowed(error))) => {
                    return Err(Error::conflict(format!(
                        "the log cannot be created: {error}; remove its directory first"
                    )));
                }
                Err(error) => return Err(self.fault.error(error)),
            }
        }
        if self.config.campaigns { self.campaign().await } else { Ok(()) }
    }

    /// Lets this node stand for election. If it is the only voter, waits until it leads and has replayed its log.
    pub async fn campaign(&self) -> Result<()> {
        self.set_campaigns(true);
        let me = self.config.node;
        let voters = self
            .engine
            .with_raft_state(move |state| state.membership_state.effective().voter_ids().eq([me]));
        // With other voters, an election needs them, so do not wait for a leader.
        if !voters.await.map_err(|fatal| self.fault.error(fatal))? {
            return Ok(());
        }
        let wait = Some(Duration::from_millis(self.config.leader_wait_ms));
        let settled = |seen: &RaftMetrics<_>| {
            seen.running_state.is_err() || seen.state == ServerState::Leader
        };
        self.engine.wait(wait).metrics(settled, "leadership").await.map_err(|error| {
            self.fault
                .error(format_args!("node {} did not become leader: {error}", self.config.node))
        })?;
        // Replays all previously committed entries.
        let replayed = self.engine.ensure_linearizable(ReadPolicy::ReadIndex).await;
        replayed.map(|_| ()).map_err(|error| self.read_refusal(error).into())
    }
}

/// Marks the log as purged up to the snapshot's position. Saves a vote of that term, so that the next leader's entries
/// sort after the snapshot.
async fn begin_after(
    store: &Store,
    config: &LogConfig,
    at: &Position,
    fault: &FirstFault,
) -> Result<()> {
    let state = store.state().map_err(|error| fault.error(error))?;
    // A vote without entries is allowed: an interrupted restore leaves one.
    if state.last.is_some() {
        return Err(begun(config));
    }
    let (_, membership) =
        parts(at).map_err(|error| Error::invalid(format!("the snapshot's {error}")))?;
    if at.is_start() || !membership.voter_ids().eq([config.node]) {
        let voters: Vec<_> = membership.voter_ids().collect();
        return Err(Error::invalid(format!(
            "the snapshot's voters are {voters:?}; a log begins with node {} as its only voter",
            config.node
        )));
    }
    let vote = Vote { term: at.term, node: at.node.max(config.node), committed: false };
    let upto = Id { term: at.term, node: at.node, index: at.index };
    let begin = store.durably(|storage| {
        storage.save_vote(vote)?;
        storage.purge(upto)
    });
    begin.await.map_err(|error| fault.error(error))
}

/// Checks that the log and the state are consistent. If not, one of them has lost acknowledged entries.
fn check(config: &LogConfig, start: Start, state: &State, applied: &Position) -> Result<()> {
    let dir = config.dir.display();
    let Some(last) = state.last else {
        if start == Start::Open {
            return Err(Error::not_found(format!(
                "the log in {dir} was never completely created; create the realm again"
            )));
        }
        // (A joining node's state may be a snapshot whose position did not reach the log yet.)
        if !applied.is_start() && (start != Start::Join || state.vote.is_none()) {
            return Err(Error::internal(format!(
                "the state has applied entry {}, but the log in {dir} is empty; {REMEDY}",
                applied.index
            )));
        }
        return Ok(());
    };
    // An interrupted creation leaves the first entry, with nothing applied yet.
    if start == Start::Create && (last.index > 0 || state.purged.is_some()) {
        return Err(begun(config));
    }
    // With other voters, the state can become durable before a leader's own flush, or before the purge that follows a
    // snapshot. The whole state is committed, so the log continues after it.
    if !applied.is_start() && applied.index > last.index && is_alone(config, applied) {
        return Err(Error::internal(format!(
            "the state has applied entry {}, but the log in {dir} ends with entry {}: acknowledged entries are gone; restore the node from a snapshot",
            applied.index, last.index
        )));
    }
    let next = if applied.is_start() { 0 } else { applied.index + 1 };
    match state.purged {
        Some(purged) if next <= purged.index => Err(Error::internal(format!(
            "the state needs entry {next}, but the log in {dir} begins with entry {}; {REMEDY}",
            purged.index + 1
        ))),
        _ => Ok(()),
    }
}

/// Whether this node is the only voter in the state's membership.
fn is_alone(config: &LogConfig, applied: &Position) -> bool {
    parts(applied).is_ok_and(|(_, stored)| stored.voter_ids().eq([config.node]))
}

fn begun(config: &LogConfig) -> Error {
    Error::conflict(format!(
        "{} already contains a log; open it, or choose another directory",
        config.dir.display()
    ))
}
