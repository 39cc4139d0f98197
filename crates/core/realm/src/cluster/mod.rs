//! Membership, and communication with the other nodes of the realm.
//!
//! ```text
//!   directory  the members and their addresses     roster     keeps the directory up to date
//!   service    handles peer requests               report     publishes this node's address and labels
//!   links      connections to other members        forward    forwards requests to the leader
//!   reconcile  the leader syncs Raft's membership with the state, and hands over
//!   quorum     whether a voter may be removed      live       the liveness of the members
//!   signing    collects signatures on checkpoints  divergence where nodes differ
//!   repair_source  serves the state to a node being repaired
//!   semantics  whether the members support a semantics version
//!   ticks      proposes ticks when background work is due
//!   bulk       pipes for data that is too large for the log
//!   peer_service  requests to services that only some members run
//!   lines      detects nodes whose history differs after a recovery
//!   readiness  checks before a leader proposes     clock      compares the voters' clocks
//!   address    this node's advertised address      reach      which members are reachable
//!   elections  how often the leader has changed lately
//!   history    compares the members' histories, and recognises a node that was started from an old copy
//!   hints      gossips addresses that are not yet in the state
//!   search     finds members that do not respond at their advertised address
//! ```

mod address;
mod bulk;
mod catch_up;
mod clock;
mod depart;
mod directory;
pub(crate) mod divergence;
mod elections;
mod forward;
mod health;
mod hints;
pub(crate) mod history;
mod images;
mod join;
pub(crate) mod kind;
mod leadership;
mod lines;
mod links;
mod live;
mod message;
mod peer_service;
mod prefetch;
mod quorum;
mod reach;
mod readiness;
mod reconcile;
pub(crate) mod repair_source;
mod report;
mod roster;
mod search;
mod semantics;
mod service;
mod signing;
mod slow_links;
mod snapshots;
mod ticks;

pub use address::{default_route_sources, is_guest_bridge};
pub use bulk::Bulk;
pub use catch_up::CatchUp;
pub(crate) use depart::check as check_is_member;
pub(crate) use directory::peer;
pub use elections::Elections;
pub(crate) use history::History;
pub use history::{Comparison, Fork, ForkSide, ReplacedWrites};
pub(crate) use images::{PartRequest, distribute, fetch_blob, fetch_images, quorum_has};
pub(crate) use join::begin;
pub use lines::OtherHistory;
pub(crate) use lines::{Answer, probe};
pub(crate) use links::Links;
pub(crate) use live::{InLog, Live, LiveMember, SILENT_MS_MAX};
pub use peer_service::PeerService;
pub(crate) use prefetch::{APPENDED_MAX, may_stage};
pub(crate) use quorum::check_votes_without;
pub(crate) use search::Alternatives;
pub use semantics::MemberSemantics;

use crate::{
    Elsewhere, Guide, Options, Realm, divergence::Divergence, halt::internal, observe::OBSERVER,
    realm::Core, replica::RealmLog, transfer::Outbox,
};
use althing_log::Leadership;
use althing_machine::{Machine, Recovery};
use althing_operations::task::spawn;
use althing_peers::Peers;
use althing_protocol::{Error, PublicKey, RealmId, Result, SecretKey, check_address, v1};
use althing_state::Store;
use arc_swap::ArcSwapOption;
use bytes::Bytes;
use directory::MemberDirectory;
use prost::Message;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, Ordering},
    },
};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::JoinHandle;

/// Local metadata key for this node's Raft id (little-endian u64).
const MEMBER: &str = "member";
/// Local metadata key for the last member list received from a peer.
const RECEIVED_MEMBERS_KEY: &str = "members told";
/// Number of entries for which a manually supplied address overrides the one in the state.
const ADDRESS_OVERRIDE_ENTRIES: u64 = 64;
/// Raft id of the node that founds a realm.
const FIRST: u64 = 1;

/// This node's key, address and labels among its peers.
#[derive(Clone, Debug)]
pub struct Identity {
    /// The key that authenticates this node on each connection.
    pub key: SecretKey,
    /// Listen address for peer connections. If `None`, the node is only reachable over its outgoing connections.
    pub listen: Option<SocketAddr>,
    /// Advertised `HOST:PORT`, or empty if the node cannot be dialled. Port 0 is replaced by the bound port, and
    /// `0.0.0.0` by the machine's current address.
    pub address: String,
    /// The labels that the node reports.
    pub labels: Vec<v1::Label>,
}

#[derive(Default)]
pub(crate) struct Cluster {
    /// Raft id of this node.
    pub(crate) me: u64,
    pub(crate) identity: Option<Identity>,
    /// Labels set at runtime. `None` removes a label.
    changing: parking_lot::Mutex<BTreeMap<String, Option<String>>>,
    pub(crate) links: Links,
    alternatives: Alternatives,
    pub(crate) history: History,
    lines: lines::Lines,
    /// Signalled when an entry may have changed the members, or another member sent a newer list.
    pub(crate) members_changed: watch::Sender<()>,
    /// Set when a Raft message arrives from an unknown key.
    heard_unknown_peer: AtomicBool,
    /// Serialises blob fetches, except for an image that blocks the apply thread.
    fetching: Mutex<()>,
    /// Serialises incoming snapshot transfers.
    pub(crate) receiving: Mutex<()>,
    /// Received and total bytes of the snapshot in transfer.
    pub(crate) received: watch::Sender<Option<(u64, u64)>>,
    leads: AtomicBool,
    /// Follows [`Self::leads`], for those who wait for a change.
    leadership: watch::Sender<bool>,
    /// Tracks the checks that a leader must pass before proposing.
    readiness: readiness::LeaderReadiness,
    /// The health of the other members.
    pub(crate) pulse: health::Pulse,
    /// The results of the last polls of each member.
    polls: reach::Polls,
    elections: elections::Record,
    /// The latest clock among the other voters.
    witness: clock::PeerClocks,
    /// Index of the latest valid checkpoint applied by this node.
    pub(crate) decided: watch::Sender<u64>,
    /// Set once this node finds that it differs from a signed checkpoint.
    pub(crate) diverged: watch::Sender<Option<Divergence>>,
    /// Index of the entry that removed this node, or 0 if the index is unknown.
    ended: watch::Sender<Option<u64>>,
    /// On an observer: fetches the index of the realm's newest entry.
    pub(crate) guide: OnceLock<Guide>,
    /// The bulk data store. Weak, because it holds a reference to the realm.
    bulk: OnceLock<Weak<dyn Bulk>>,
    peer_services: peer_service::PeerServices,
    /// Set only while the realm runs, because the log refers back to the core.
    pub(crate) log: ArcSwapOption<RealmLog>,
}

impl Cluster {
    pub(crate) fn open(
        realm: RealmId,
        store: &Store,
        machine: &Machine,
        options: &Options,
    ) -> Result<Self> {
        let me = member_of(store)?;
        let directory = directory(store, machine, BTreeSet::new())?;
        let lines = lines::Lines::default();
        lines.set_own(Recovery::of(&store.view()).map_err(internal)?);
        let links = Links::new(realm, directory, Outbox::open(&options.dir)?);
        let identity = options.identity.clone();
        let last_entry_us = Some(store.view().applied().timestamp_us).filter(|us| *us > 0);
        let history = History::open(&options.dir, last_entry_us)?;
        let alternatives = Alternatives::load(store)?;
        Ok(Self { me, identity, links, alternatives, history, lines, ..Self::default() })
    }

    /// Whether this node was the leader at the last check, at most half a second ago. An old copy of a leader believes
    /// that it still leads, and must not act on its state.
    pub(crate) fn leads(&self) -> bool {
        self.leads.load(Ordering::Relaxed) && self.history.is_current()
    }

    fn others(&self) -> Vec<u64> {
        self.links.others(self.me)
    }

    /// Whether this node is an observer rather than a member.
    pub(crate) fn observes(&self) -> bool {
        self.me == OBSERVER
    }

    /// Returns whether this node initialises the log. All other nodes wait to be added.
    pub(crate) fn is_founder(&self) -> bool {
        self.me == FIRST
    }

    /// Returns whether this node is the sole voter in the encoded Raft `membership`. Before the first entry, this is
    /// true for the founder.
    pub(crate) fn votes_alone(&self, membership: &[u8]) -> Result<bool> {
        let voters = althing_log::voters(membership).map_err(internal)?;
        Ok(if voters.is_empty() { self.is_founder() } else { voters.into_iter().eq([self.me]) })
    }

    pub(crate) fn log(&self) -> Result<Arc<RealmLog>> {
        self.log.load_full().ok_or_else(|| {
            Error::unavailable(
                "realm: is starting or stopping on this node; try again, or try another node",
            )
            .retry_after_ms(500)
        })
    }

    /// Returns the local view of the leader and the Raft membership.
    pub(crate) fn standing(&self) -> Result<Leadership> {
        Ok(self.log()?.standing())
    }

    /// Closes all connections, and drops the handle of the log.
    pub(crate) async fn close(&self) {
        self.links.close().await;
        self.log.store(None);
    }
}

/// Starts the connections to other nodes, if this node has an identity.
pub(crate) async fn meet(core: &Arc<Core>) -> Result<()> {
    let Some(identity) = &core.cluster.identity else { return Ok(()) };
    let service = Arc::new(service::Service(Arc::clone(core)));
    let peers = Peers::start(identity.listen, &identity.key, service).await?;
    if let Some(address) = peers.local_addr() {
        tracing::info!(%address, member = core.cluster.me, "listening for other nodes");
    }
    core.cluster.links.connect(peers);
    Ok(())
}

/// Spawns a member's background tasks. `staged` receives appended entries that may stage an image.
pub(crate) fn spawn_tasks(
    realm: &Arc<Realm>,
    staged: mpsc::Receiver<Bytes>,
) -> Vec<JoinHandle<()>> {
    let core = || Arc::clone(&realm.core);
    vec![
        spawn(divergence::run(Arc::downgrade(realm))),
        spawn(signing::run(core())),
        spawn(roster::keep(core())),
        spawn(roster::learn(core())),
        spawn(search::run(core())),
        spawn(report::run(core())),
        spawn(reconcile::run(core())),
        spawn(health::run(core())),
        spawn(prefetch::run(core(), staged)),
        spawn(lines::run(core())),
        spawn(ticks::run(core())),
        spawn(crate::trusted_clock::keep(core())),
    ]
}

impl Realm {
    /// Returns the local view of the leader and the Raft membership.
    ///
    /// # Errors
    /// `unavailable` while the realm starts or stops.
    pub fn standing(&self) -> Result<Leadership> {
        self.core.cluster.standing()
    }

    /// Returns the leader if it is reachable.
    ///
    /// # Errors
    /// As for [`standing`](Self::standing).
    pub fn leader_in_reach(&self) -> Result<Option<u64>> {
        Ok(self.core.cluster.leader_in_reach(&self.standing()?))
    }

    /// Waits until no leader is reachable, which the node checks every second.
    pub async fn until_leaderless(&self) {
        self.core.cluster.pulse.until_leaderless().await;
    }

    /// Returns the error message if another member is rejecting this node.
    pub fn refusal(&self) -> Option<String> {
        self.core.cluster.pulse.refusal()
    }

    /// Returns the error message if another member is rejecting this node as a clone of a running one.
    pub fn refusal_as_copy(&self) -> Option<String> {
        self.core.cluster.pulse.refusal_as_copy()
    }

    /// Returns the current members according to the local state.
    pub fn members(&self) -> Result<Vec<v1::Member>> {
        let members = self.core.members()?;
        Ok(members.into_iter().filter(v1::Member::is_current).collect())
    }
}

/// Encodes a number as a message body. Inverse of [`number`].
pub(crate) fn body_of(number: u64) -> Bytes {
    Bytes::copy_from_slice(&number.to_le_bytes())
}

fn number(what: &str, bytes: &[u8]) -> Result<u64> {
    let number = <[u8; 8]>::try_from(bytes).map(u64::from_le_bytes);
    number.map_err(|_| Error::invalid(format!("{what}: expected 8 bytes, got {}", bytes.len())))
}

fn members(store: &Store, machine: &Machine) -> Result<message::Members> {
    let view = store.view();
    let members = machine.members(&view).map_err(internal)?;
    Ok(message::Members { as_of: view.applied().index, members })
}

fn directory(store: &Store, machine: &Machine, in_log: BTreeSet<u64>) -> Result<MemberDirectory> {
    let told = store.meta_get(RECEIVED_MEMBERS_KEY).map_err(internal)?.unwrap_or_default();
    let told = message::Members::decode(told.as_slice()).map_err(internal)?;
    Ok(MemberDirectory::new(members(store, machine)?, told, in_log))
}

/// Records new addresses of members locally. A realm needs this when all its nodes have moved: the state has the old
/// addresses, and changing them takes a connected majority.
pub(crate) fn meet_elsewhere(store: &Store, machine: &Machine, met: &[Elsewhere]) -> Result<()> {
    if met.is_empty() {
        return Ok(());
    }
    let mut known = directory(store, machine, BTreeSet::new())?.into_members();
    // These addresses override the state for `ADDRESS_OVERRIDE_ENTRIES`, so that all nodes can report theirs.
    let as_of = known.as_of + ADDRESS_OVERRIDE_ENTRIES;
    for Elsewhere { member: wanted, address } in met {
        let is_meant = |member: &&mut v1::Member| {
            let key = PublicKey::try_from(member.key.as_slice()).map(|key| key.to_string());
            member.id.to_string() == *wanted || key.is_ok_and(|key| key == *wanted)
        };
        let member = known.members.iter_mut().filter(|member| member.is_current()).find(is_meant);
        let member = member.ok_or_else(|| {
            Error::not_found(format!(
                "member {wanted}: no member has this number or key; `althing members` lists the members"
            ))
        })?;
        check_address(address)?;
        member.address.clone_from(address);
    }
    let known = message::Members { as_of, ..known };
    store.meta_put(RECEIVED_MEMBERS_KEY, &known.encode_to_vec()).map_err(internal)
}

pub(crate) fn member_of(store: &Store) -> Result<u64> {
    match store.meta_get(MEMBER).map_err(internal)? {
        None => Ok(FIRST),
        Some(id) => number("member of the state", &id),
    }
}

/// Records this node's member id and the list of members in a new store.
pub(crate) fn is_member(store: &Store, id: u64, told: message::Members) -> Result<()> {
    store.meta_put(RECEIVED_MEMBERS_KEY, &told.encode_to_vec()).map_err(internal)?;
    store.meta_put(MEMBER, &id.to_le_bytes()).map_err(internal)
}

/// Formats member ids for a message.
fn list<'a>(ids: impl IntoIterator<Item = &'a u64>) -> String {
    ids.into_iter().map(u64::to_string).collect::<Vec<_>>().join(", ")
}
