//! Test nodes whose handler behaviour is selected by the message kind.
#![allow(dead_code, clippy::unwrap_used, clippy::expect_used)]

pub(crate) mod proxy;
pub(crate) mod raw;

use althing_peers::{Handler, Kind, Peer, PeerRole, Peers, Pipe};
use althing_protocol::{Error, PublicKey, RealmId, SecretKey};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::{
    collections::HashSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};
use tokio::sync::Semaphore;

pub(crate) const REALM: RealmId = RealmId([9; 32]);
/// A timeout long enough for anything that should succeed.
pub(crate) const SOON: Duration = Duration::from_secs(20);

/// Echoes a call, or the frames of a pipe.
pub(crate) const ECHO: Kind = Kind(1);
/// Makes the handler return an error.
pub(crate) const FAIL: Kind = Kind(2);
/// Echoes a call, or one frame of a pipe, for each permit of [`TestHandler::gate`].
pub(crate) const GATED: Kind = Kind(3);
pub(crate) const PANIC: Kind = Kind(4);
/// The only message kind that non-members may send.
pub(crate) const JOIN: Kind = Kind(5);
/// Like `ECHO`, but uses the streams reserved for urgent messages.
pub(crate) const URGENT: Kind = Kind(6);

#[derive(Default)]
pub(crate) struct TestHandler {
    members: Mutex<HashSet<PublicKey>>,
    removed: Mutex<HashSet<PublicKey>>,
    pub(crate) running: Arc<AtomicUsize>,
    pub(crate) running_most: Arc<AtomicUsize>,
    pub(crate) gate: Arc<Gate>,
}

pub(crate) struct Gate(pub(crate) Semaphore);

impl Default for Gate {
    fn default() -> Self {
        Self(Semaphore::new(0))
    }
}

/// Counts a running handler until it is dropped.
struct Running(Arc<AtomicUsize>);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.fetch_sub(1, SeqCst);
    }
}

impl TestHandler {
    pub(crate) fn add(&self, key: PublicKey) {
        self.members.lock().unwrap().insert(key);
    }

    pub(crate) fn remove(&self, key: PublicKey) {
        self.members.lock().unwrap().remove(&key);
        self.removed.lock().unwrap().insert(key);
    }

    fn run(&self) -> Running {
        let running = self.running.fetch_add(1, SeqCst) + 1;
        self.running_most.fetch_max(running, SeqCst);
        Running(self.running.clone())
    }
}

impl Handler for TestHandler {
    fn standing(&self, key: &PublicKey) -> Result<PeerRole, Error> {
        if self.removed.lock().unwrap().contains(key) {
            return Err(Error::denied(format!("node {key}: was removed; join with a new key")));
        }
        let member = self.members.lock().unwrap().contains(key);
        Ok(if member { PeerRole::Member } else { PeerRole::Stranger })
    }

    fn admits(&self, from: &PublicKey, _: &RealmId, kind: Kind) -> Result<(), Error> {
        match self.standing(from)? {
            PeerRole::Stranger if kind != JOIN => {
                Err(Error::denied(format!("node {from}: is no member; join first")))
            }
            _ => Ok(()),
        }
    }

    fn is_urgent(&self, kind: Kind) -> bool {
        kind == URGENT
    }

    fn call(
        &self,
        _: PublicKey,
        _: RealmId,
        kind: Kind,
        body: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, Error>> {
        let running = self.run();
        let gate = self.gate.clone();
        Box::pin(async move {
            let _running = running;
            match kind {
                ECHO | JOIN | URGENT => Ok(body),
                FAIL => Err(Error::conflict("thing: reason; remedy").retry_after_ms(7)),
                PANIC => panic!("as asked"),
                _ => {
                    gate.0.acquire().await.unwrap().forget();
                    Ok(body)
                }
            }
        })
    }

    fn pipe(&self, _: PublicKey, _: RealmId, kind: Kind, mut pipe: Pipe) -> BoxFuture<'static, ()> {
        let running = self.run();
        let gate = self.gate.clone();
        Box::pin(async move {
            let _running = running;
            match kind {
                ECHO => {
                    while let Some(Ok(frame)) = pipe.recv().await {
                        pipe.send(frame).await.unwrap();
                    }
                    let _ = pipe.finish().await;
                }
                FAIL => drop(pipe.fail(&Error::conflict("thing: reason; remedy")).await),
                PANIC => panic!("as asked"),
                _ => loop {
                    gate.0.acquire().await.unwrap().forget();
                    match pipe.recv().await {
                        Some(Ok(frame)) => pipe.send(frame).await.unwrap(),
                        _ => break,
                    }
                },
            }
        })
    }
}

pub(crate) struct Node {
    pub(crate) key: SecretKey,
    pub(crate) does: Arc<TestHandler>,
    pub(crate) peers: Peers,
}

impl Node {
    /// Starts a node on a free port, with a key derived from `seed`.
    pub(crate) async fn start(seed: u8) -> Self {
        Self::start_on(seed, Some("127.0.0.1:0".parse().unwrap())).await
    }

    pub(crate) async fn start_on(seed: u8, listen: Option<std::net::SocketAddr>) -> Self {
        let key = SecretKey::from_seed(&[seed; 32]);
        let does = Arc::new(TestHandler::default());
        let peers = Peers::start(listen, &key, does.clone()).await.unwrap();
        Self { key, does, peers }
    }

    /// Starts two nodes that accept each other as members.
    pub(crate) async fn pair() -> (Self, Self) {
        let one = Self::start(1).await;
        let other = Self::start(2).await;
        one.knows(&other);
        other.knows(&one);
        (one, other)
    }

    pub(crate) fn knows(&self, other: &Self) {
        self.does.add(other.key.public());
    }

    pub(crate) fn peer(&self) -> Peer {
        self.at(self.peers.local_addr().unwrap().to_string())
    }

    /// Returns a `Peer` with this node's key and the given address.
    pub(crate) fn at(&self, address: impl ToString) -> Peer {
        Peer { key: self.key.public(), address: address.to_string() }
    }

    pub(crate) async fn ask(
        &self,
        to: &Peer,
        kind: Kind,
        deadline: Duration,
    ) -> Result<Bytes, Error> {
        self.peers.call(to, &REALM, kind, Bytes::from_static(b"hello"), deadline).await
    }

    /// Sends an echo request to `to` and asserts the response.
    pub(crate) async fn echo(&self, to: &Peer) {
        assert_eq!(self.ask(to, ECHO, SOON).await.unwrap(), "hello");
    }

    pub(crate) fn connections(&self) -> Vec<(PublicKey, u64)> {
        let stats = self.peers.stats().into_iter().filter(|peer| peer.connected);
        stats.map(|peer| (peer.key, peer.connections)).collect()
    }
}

/// Polls until `holds` returns true. Panics after [`SOON`].
pub(crate) async fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let poll = async {
        while !holds() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(SOON, poll).await.unwrap_or_else(|_| panic!("never: {what}"));
}

/// Asserts that the error contains all of `words`.
pub(crate) fn check_error<T: std::fmt::Debug>(result: Result<T, Error>, words: &[&str]) {
    let error = result.expect_err("an error").to_string();
    for word in words {
        assert!(error.contains(word), "{word:?} is not in: {error}");
    }
}
