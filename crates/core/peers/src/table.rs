//! The connection state of each peer, and the choice between two simultaneous connections.
//!
//! Each pair of nodes has one connection. If both sides dial and greet, the connection dialled by the smaller key wins.
//! This is decided before either is used, so no call is interrupted:
//!
//! - A node sends its greeting on an outgoing connection only if it has no other connection.
//! - The larger key accepts an incoming connection, and cancels its own dial.
//! - The smaller key accepts an incoming connection unless it has already sent its own greeting. In that case the peer
//!   may already have accepted, and is told to wait for that connection.
//!
//! All methods are synchronous and do no I/O. Callers hold the lock for one method.

use crate::{
    Handler, Peer, PeerRole, PeerStats, backoff::Backoff, greeting::Verdict, limits, link::Link,
    source::Source, traffic::Traffic,
};
use althing_protocol::{Error, PublicKey, Result};
use std::{
    collections::HashMap,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Instant,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

pub(crate) type Outcome = Result<Arc<Link>>;
/// Delivers a dial's result to waiting callers.
pub(crate) type Outcomes = watch::Receiver<Option<Outcome>>;

pub(crate) struct Table {
    me: PublicKey,
    slots: HashMap<PublicKey, Slot>,
    dials: u64,
}

#[derive(Default)]
struct Slot {
    address: String,
    state: State,
    backoff: Backoff,
    traffic: Arc<Traffic>,
    /// When a second machine with the same key was last rejected during the current connection.
    twin_refused: Option<Instant>,
}

#[derive(Default)]
enum State {
    #[default]
    Idle,
    Dialling(Dialling),
    Connected(Arc<Link>),
}

struct Dialling {
    id: u64,
    greeted: bool,
    outcome: watch::Sender<Option<Outcome>>,
    stop: CancellationToken,
}

/// A registered dial, for the task that runs it.
pub(crate) struct Dial {
    pub(crate) id: u64,
    pub(crate) traffic: Arc<Traffic>,
    /// Cancelled when the dial is no longer needed.
    pub(crate) stop: CancellationToken,
}

/// How to get a connection.
pub(crate) enum Next {
    Connected(Arc<Link>),
    /// Another task is dialling.
    Wait(Outcomes),
    /// The caller has to dial.
    Dial(Dial, Outcomes),
    /// The last dial failed, and the backoff lasts until this time.
    Later(Instant, Error),
}

impl Slot {
    fn dialling(&mut self, id: u64) -> Option<&mut Dialling> {
        match &mut self.state {
            State::Dialling(dialling) if dialling.id == id => Some(dialling),
            _ => None,
        }
    }

    /// Installs the connection, and hands it to the waiting callers.
    fn connect(&mut self, link: Arc<Link>) {
        self.traffic.connections.fetch_add(1, Relaxed);
        self.address.clone_from(&link.address);
        self.twin_refused = None;
        match std::mem::replace(&mut self.state, State::Connected(link.clone())) {
            State::Idle => {}
            State::Dialling(dialling) => {
                dialling.stop.cancel();
                dialling.outcome.send_replace(Some(Ok(link)));
            }
            State::Connected(old) => old.cut("the peer opened a newer connection"),
        }
    }

    fn fail(&mut self, now: Instant, error: Error) {
        self.traffic.failures.fetch_add(1, Relaxed);
        if let State::Dialling(dialling) = std::mem::replace(&mut self.state, State::Idle) {
            dialling.outcome.send_replace(Some(Err(error.clone())));
        }
        self.backoff.fail(now, error);
    }
}

impl Table {
    pub(crate) fn new(me: PublicKey) -> Self {
        Self { me, slots: HashMap::new(), dials: 0 }
    }

    /// The connection with `to`, or the next step towards one. A new dial gets a child token of `stop`.
    pub(crate) fn next(&mut self, to: &Peer, now: Instant, stop: &CancellationToken) -> Next {
        let slot = self.slots.entry(to.key).or_default();
        match &slot.state {
            State::Connected(link) => return Next::Connected(link.clone()),
            State::Dialling(dialling) => return Next::Wait(dialling.outcome.subscribe()),
            State::Idle => {}
        }
        // The backoff does not apply to a new address.
        if slot.address == to.address
            && let Some((at, error)) = slot.backoff.until(now)
        {
            return Next::Later(at, error.clone());
        }
        self.dials += 1;
        slot.address.clone_from(&to.address);
        let (outcome, outcomes) = watch::channel(None);
        let dialling =
            Dialling { id: self.dials, greeted: false, outcome, stop: stop.child_token() };
        let dial =
            Dial { id: self.dials, traffic: slot.traffic.clone(), stop: dialling.stop.clone() };
        slot.state = State::Dialling(dialling);
        Next::Dial(dial, outcomes)
    }

    /// Whether the dial `id` may send its greeting. From then on, the smaller key accepts no incoming connection.
    pub(crate) fn greet(&mut self, key: &PublicKey, id: u64) -> bool {
        let dialling = self.slots.get_mut(key).and_then(|slot| slot.dialling(id));
        dialling.map(|dialling| dialling.greeted = true).is_some()
    }

    /// Installs an outgoing connection that the peer accepted. Returns false if the dial is no longer needed.
    pub(crate) fn dialled(&mut self, id: u64, link: &Arc<Link>) -> bool {
        let Some(slot) = self.slots.get_mut(&link.key) else { return false };
        let wanted = slot.dialling(id).is_some();
        if wanted {
            slot.connect(link.clone());
        }
        wanted
    }

    pub(crate) fn failed(&mut self, key: &PublicKey, id: u64, now: Instant, error: Error) {
        if let Some(slot) = self.slots.get_mut(key)
            && slot.dialling(id).is_some()
        {
            slot.fail(now, error);
        }
    }

    /// Accepts or rejects an incoming connection. Calls `link` only if it is accepted.
    pub(crate) fn accept(
        &mut self,
        Peer { key, .. }: &Peer,
        source: Source,
        boot: u64,
        handler: &dyn Handler,
        link: impl FnOnce(Arc<Traffic>) -> Arc<Link>,
    ) -> Verdict {
        let standing = match self.check(key, source, handler) {
            Ok(standing) => standing,
            Err(refusal) => return Verdict::Refused(refusal),
        };
        let slot = self.slots.entry(*key).or_default();
        let ours_stays = self.me < *key;
        match &slot.state {
            State::Dialling(dialling) if ours_stays && dialling.greeted => return Verdict::Yield,
            // The peer greeted before it accepted our connection. If it has lost ours since, this node will soon
            // notice.
            State::Connected(link) if ours_stays && link.dialled() && link.boot == boot => {
                return Verdict::Yield;
            }
            State::Connected(link)
                if standing == PeerRole::Member
                    && link.boot != boot
                    && link.pulse.silence() < limits::RESTART_MIN =>
            {
                slot.twin_refused = Some(Instant::now());
                return Verdict::Refused(twins(key, &link.address));
            }
            _ => {}
        }
        let link = link(slot.traffic.clone());
        slot.connect(link);
        Verdict::Welcome
    }

    /// Checks that `key` may connect and that the connection limits allow it.
    fn check(&self, key: &PublicKey, source: Source, handler: &dyn Handler) -> Result<PeerRole> {
        if *key == self.me {
            return Err(twins(key, "the address that was dialled"));
        }
        let standing = handler.standing(key)?;
        let (max, source_max) = match standing {
            PeerRole::Member => (limits::MEMBER_CONNECTIONS_MAX, limits::MEMBER_CONNECTIONS_MAX),
            PeerRole::Stranger => {
                (limits::STRANGER_CONNECTIONS_MAX, limits::STRANGER_CONNECTIONS_PER_SOURCE_MAX)
            }
        };
        // The sources of the other incoming connections with the same role.
        let like = || {
            self.slots.iter().filter_map(|(other, slot)| match &slot.state {
                State::Connected(link) if other != key => {
                    link.source.filter(|_| handler.standing(other).ok() == Some(standing))
                }
                _ => None,
            })
        };
        let open = if like().count() >= max {
            format!("{max} from peers of your kind are")
        } else if like().filter(|other| *other == source).count() >= source_max {
            format!("{source_max} from peers of your kind and from your address are")
        } else {
            return Ok(standing);
        };
        Err(Error::exhausted(format!("connections to this node: {open} open; try again later")))
    }

    /// Records that a connection has closed.
    pub(crate) fn lost(&mut self, link: &Arc<Link>, now: Instant, handler: &dyn Handler) {
        let Some(slot) = self.slots.get_mut(&link.key) else { return };
        if !matches!(&slot.state, State::Connected(current) if Arc::ptr_eq(current, link)) {
            return;
        }
        slot.state = State::Idle;
        if now.duration_since(link.since) >= limits::STABLE_AFTER {
            slot.backoff.reset();
        } else if link.dialled() {
            slot.fail(now, link.broken());
        }
        // Forget strangers, so that they cannot grow the table.
        if link.uninvited(handler) {
            self.slots.remove(&link.key);
        }
    }

    pub(crate) fn connection(&self, key: &PublicKey) -> Option<&Link> {
        match &self.slots.get(key)?.state {
            State::Connected(link) => Some(link),
            State::Idle | State::Dialling(_) => None,
        }
    }

    pub(crate) fn has_twin(&self, key: &PublicKey) -> bool {
        let Some(Slot { state: State::Connected(link), twin_refused: Some(refused), .. }) =
            self.slots.get(key)
        else {
            return false;
        };
        // A quick restart is refused too, but then the old connection stays silent.
        link.pulse.silence() < refused.elapsed().max(limits::PING_INTERVAL)
            && refused.elapsed() < 3 * limits::BACKOFF_MAX
    }

    /// Forgets a peer.
    pub(crate) fn remove(&mut self, key: &PublicKey) {
        let Some(slot) = self.slots.remove(key) else { return };
        match slot.state {
            State::Idle => {}
            State::Dialling(dialling) => dialling.stop.cancel(),
            State::Connected(link) => link.cut("this node no longer accepts it as a peer"),
        }
    }

    pub(crate) fn stats(&self) -> Vec<PeerStats> {
        let of_slot = |(key, slot): (&PublicKey, &Slot)| {
            let connected = matches!(slot.state, State::Connected(_));
            let failure = slot.backoff.failure().filter(|_| !connected);
            PeerStats {
                key: *key,
                address: slot.address.clone(),
                connected,
                failure: failure.map(|error| error.message.clone()),
                frames_in: slot.traffic.frames_in.load(Relaxed),
                frames_out: slot.traffic.frames_out.load(Relaxed),
                connections: slot.traffic.connections.load(Relaxed),
                failures: slot.traffic.failures.load(Relaxed),
            }
        };
        let mut stats: Vec<_> = self.slots.iter().map(of_slot).collect();
        stats.sort_by_key(|peer| peer.key);
        stats
    }
}

/// The error for a second machine with the same key.
fn twins(key: &PublicKey, address: &str) -> Error {
    Error::conflict(format!(
        "node {key}: a machine at {address} is up and has the same key; was a data directory copied? \
         each machine needs a key of its own"
    ))
}

#[cfg(test)]
mod tests;
