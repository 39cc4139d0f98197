//! Drives the production state machine and store as a realm does, but on a single thread.

use crate::binary::{Binary, Stop};
use crate::bug::Bug;
use crate::ledger::Ledger;
use crate::power::Power;
use crate::state_disk::StateDisk;
use althing_log::{Committed, Halt, Position, SnapshotFile};
use althing_machine::{EntryAt, Images, Machine, genesis_writes};
use althing_protocol::{
    Error, FORMAT, Hash, RealmId, SEMANTICS_FIRST, decode, next_entry_chain, next_result_chain,
    realm_id, v1,
};
use althing_sandbox::Image;
use althing_state::{Applied, Flusher, Options, Store, Tip, View, Writes, snapshot};
use prost::Message;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io;
use std::ops::Bound;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

/// All nodes flush the state at multiples of this index, where their hashes are compared.
const FLUSH_INTERVAL: u64 = 16;
/// The number of flushed views kept for snapshot requests.
const VIEWS_MAX: usize = 4;
/// The size of the state's page cache.
const CACHE_BYTES: usize = 64 << 10;

/// The genesis of the simulated realm. All seeds share it, so the initial state is built only once.
pub(crate) struct InitialState {
    pub(crate) realm: RealmId,
    /// Contents of the state file at index 0.
    image: Vec<u8>,
}

pub(crate) static INITIAL_STATE: LazyLock<InitialState> = LazyLock::new(|| {
    let founder = crate::keys::founder().public();
    let any = v1::Grant {
        subject: "any".to_owned(),
        program: "sys".to_owned(),
        method: "*".to_owned(),
        ..v1::Grant::default()
    };
    let genesis = v1::Genesis {
        format: FORMAT,
        name: "simulation".to_owned(),
        founder: founder.0.to_vec(),
        created_us: 1,
        nonce: vec![0; 16],
        semantics: SEMANTICS_FIRST,
        node: crate::keys::node(1).public().0.to_vec(),
        grants: vec![any],
    }
    .encode_to_vec();
    InitialState { realm: realm_id(&genesis), image: first_state(&genesis) }
});

#[allow(clippy::expect_used)] // A constant.
fn first_state(genesis: &[u8]) -> Vec<u8> {
    let disk = StateDisk::default();
    let supply = crate::power::Supply::default();
    let writes = genesis_writes(genesis).expect("the genesis is well-formed");
    let file = disk.open(&supply.start());
    let store = Store::create_with_backend(file, genesis, writes, &options());
    drop(store.expect("memory does not fail"));
    disk.image()
}

fn options() -> Options {
    Options { cache_bytes: CACHE_BYTES, ..Options::default() }
}

/// A node's state machine and store, reopened on each boot.
pub(crate) struct Replica {
    pub(crate) machine: Machine,
    pub(crate) store: Store,
    node: u64,
    binary: Binary,
    power: Power,
    ledger: Ledger,
    bug: Option<Bug>,
    verified: Verified,
    inner: Mutex<Inner>,
}

struct Inner {
    tip: Tip,
    flusher: Flusher,
    /// Flushed states, the newest last.
    views: Vec<View>,
    /// Snapshots that were received and are not installed yet.
    received: BTreeMap<PathBuf, Vec<u8>>,
}

/// Envelopes with a verified signature. Shared between nodes, since all would get the same result.
#[derive(Clone, Debug, Default)]
pub(crate) struct Verified(Arc<Mutex<BTreeSet<Hash>>>);

impl Verified {
    pub(crate) fn check(&self, envelope: &v1::Envelope) -> althing_protocol::Result<()> {
        let name = Hash::of(&envelope.encode_to_vec());
        let mut checked = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if !checked.contains(&name) {
            let author = althing_protocol::Batch::decode(envelope)?.author;
            althing_protocol::verify(envelope, &author)?;
            checked.insert(name);
        }
        Ok(())
    }
}

/// An empty image store, since the simulation runs no WebAssembly programs.
struct NoImages;

impl Images for NoImages {
    fn image(
        &self,
        hash: &Hash,
    ) -> Result<althing_protocol::Result<Arc<Image>>, althing_machine::Halt> {
        Err(althing_machine::Halt::new(format!("image {hash}: there are none here")))
    }
}

impl Replica {
    /// Opens the state on `disk`, or creates the initial state.
    pub(crate) fn open(
        node: u64,
        binary: Binary,
        disk: &StateDisk,
        power: Power,
        ledger: Ledger,
        verified: Verified,
        bug: Option<Bug>,
    ) -> Result<Self, Halt> {
        if disk.is_empty() {
            disk.replace(&INITIAL_STATE.image);
        }
        let store = Store::open_with_backend(disk.open(&power), &options()).map_err(halt)?;
        if binary.stops_at(Stop::State, store.view().semantics().map_err(halt)?) {
            return Err(halt("the state has a newer format"));
        }
        let machine = Machine::new(INITIAL_STATE.realm, Arc::new(NoImages), Vec::new())
            .up_to(binary.semantics());
        let inner = Inner {
            tip: store.tip(),
            flusher: store.flusher(),
            views: vec![store.view()],
            received: BTreeMap::new(),
        };
        let inner = Mutex::new(inner);
        Ok(Self { machine, store, node, binary, power, ledger, bug, verified, inner })
    }

    /// Serialises a snapshot at a recently flushed position.
    pub(crate) fn snapshot_bytes(&self, at: &Position) -> io::Result<Vec<u8>> {
        let gone = || io::Error::other(format!("the state at entry {} is gone", at.index));
        let views = self.lock().views.clone();
        let view = views.iter().find(|view| view.applied().index == at.index);
        let mut bytes = Vec::new();
        snapshot::write(view.ok_or_else(gone)?, &mut bytes).map_err(io::Error::other)?;
        Ok(bytes)
    }

    /// Validates a received snapshot and stores it for installation.
    pub(crate) fn receive(&self, bytes: Vec<u8>) -> io::Result<SnapshotFile> {
        let header = snapshot::check(bytes.as_slice(), Some(&self.store.genesis()));
        let header = header.map_err(io::Error::other)?;
        if self.binary.stops_at(Stop::Snapshot, header.semantics) {
            return Err(io::Error::other("the snapshot has a newer format"));
        }
        let position = position(&header.applied);
        let path = PathBuf::from(Hash::of(&bytes).to_string());
        self.lock().received.insert(path.clone(), bytes);
        Ok(SnapshotFile { position, path: Some(path) })
    }

    /// The last applied index, and the hash of the whole state.
    pub(crate) fn state_hash(&self) -> Result<(u64, Hash), Halt> {
        let view = self.store.view();
        Ok((view.applied().index, view.state_hash().map_err(halt)?))
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn entry(&self, tip: &mut Tip, committed: &Committed) -> Result<Option<v1::Result>, Halt> {
        let before = tip.applied().clone();
        let placed = Applied {
            index: committed.index,
            term: committed.term,
            node: committed.node,
            ..before.clone()
        };
        let Some(bytes) = &committed.bytes else {
            let membership = committed.membership.as_deref().map(Arc::from);
            let membership = membership.unwrap_or(before.membership);
            tip.set_applied(Applied { membership, ..placed });
            return Ok(None);
        };
        let ran = self.run(tip.view(), committed.index, decode("entry", bytes).map_err(halt)?)?;
        let result = ran.result.encode_to_vec();
        let after = Applied {
            timestamp_us: ran.timestamp_us,
            entry_chain: next_entry_chain(&before.entry_chain, committed.index, bytes),
            result_chain: next_result_chain(&before.result_chain, committed.index, &result),
            ..placed
        };
        tip.merge(ran.writes);
        tip.record(committed.index, result);
        tip.set_applied(after);
        Ok(Some(ran.result))
    }

    fn run(
        &self,
        view: View,
        index: u64,
        mut entry: v1::Entry,
    ) -> Result<althing_machine::Applied, Halt> {
        let mut is_verified = true;
        let mut must_stop = false;
        if let Some(v1::entry::Kind::Signed(signed)) = &mut entry.kind {
            if self.bug == Some(Bug::IgnoredSwitch) && self.binary.is_old() {
                signed.semantics = 0;
            }
            is_verified = signed.envelope.iter().all(|it| self.verified.check(it).is_ok());
            must_stop = self.binary.stops_at(Stop::Entry, signed.semantics);
        }
        let ran = self.machine.apply(view, EntryAt { index, entry: &entry, is_verified });
        if must_stop && ran.is_ok() {
            self.ledger
                .fail(format!("node {} is too old for entry {index}, and ran it", self.node));
        }
        ran.map_err(halt)
    }

    fn flush(&self, inner: &mut Inner) -> Result<(), Halt> {
        if inner.tip.freeze()
            && let Some(flushed) = inner.flusher.flush().map_err(halt)?
        {
            self.ledger.state(self.node, flushed.applied.index, flushed.state_hash);
        }
        inner.tip.publish();
        inner.views.push(self.store.view());
        if inner.views.len() > VIEWS_MAX {
            inner.views.remove(0);
        }
        Ok(())
    }
}

impl althing_log::Replica for Replica {
    type Response = v1::Result;

    fn applied(&self) -> Position {
        position(self.store.view().applied())
    }

    async fn apply(&self, entries: Vec<Committed>) -> Result<Vec<v1::Result>, Halt> {
        self.power.check().map_err(halt)?;
        let mut inner = self.lock();
        let mut results = Vec::with_capacity(entries.len());
        for committed in entries {
            let result = self.entry(&mut inner.tip, &committed)?;
            self.ledger.applied(self.node, &committed, inner.tip.applied(), result.as_ref());
            results.extend(result);
            if committed.index.is_multiple_of(FLUSH_INTERVAL) {
                self.flush(&mut inner)?;
            }
        }
        inner.tip.publish();
        Ok(results)
    }

    async fn snapshot(&self) -> Result<SnapshotFile, Halt> {
        Ok(SnapshotFile { position: position(&self.store.durable()), path: None })
    }

    /// Returns a placeholder. The snapshot is serialised only when it is sent.
    async fn snapshot_file(&self) -> Result<SnapshotFile, Error> {
        let inner = self.lock();
        let newest = inner.views.last().map(|view| position(view.applied()));
        let position = newest.ok_or_else(|| Error::unavailable("no state was flushed yet"))?;
        Ok(SnapshotFile { position, path: None })
    }

    async fn install(&self, snapshot: SnapshotFile) -> Result<(), Halt> {
        self.power.check().map_err(halt)?;
        let mut inner = self.lock();
        let path = snapshot.path.ok_or_else(|| Halt("a snapshot without bytes".to_owned()))?;
        let bytes = inner.received.remove(&path);
        let bytes = bytes.ok_or_else(|| Halt("a snapshot that was not received".to_owned()))?;
        inner.tip.replace(bytes.as_slice(), &[]).map_err(halt)?;
        if self.bug == Some(Bug::LostSessions) {
            forget_decided(&mut inner.tip)?;
        }
        self.ledger.installed();
        inner.tip.publish();
        inner.views = vec![self.store.view()];
        Ok(())
    }
}

/// Injects [`Bug::LostSessions`] by deleting the records that deduplicate instructions.
fn forget_decided(tip: &mut Tip) -> Result<(), Halt> {
    let view = tip.view();
    let page = view.scan("sys.decided", Bound::Unbounded, b"", usize::MAX, usize::MAX);
    let mut writes = Writes::new();
    for (key, _) in page.map_err(halt)?.pairs {
        writes.delete(althing_state::Key::new("sys.decided", &key));
    }
    tip.merge(writes);
    let applied = tip.applied().clone();
    tip.set_applied(applied);
    Ok(())
}

pub(crate) fn position(applied: &Applied) -> Position {
    Position {
        index: applied.index,
        term: applied.term,
        node: applied.node,
        membership: applied.membership.to_vec(),
    }
}

pub(crate) fn halt(error: impl Display) -> Halt {
    Halt(error.to_string())
}
