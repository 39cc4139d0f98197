//! Connections to the other members of the realm: requests and pipes by member id.

use super::{
    directory::MemberDirectory, hints::Hints, history::Gate, kind, search::Found, snapshots,
};
use crate::{replica::RealmLog, transfer::Outbox};
use althing_log::SnapshotFile;
use althing_peers::{Kind, LinkQuality, Peer, Peers, Pipe};
use althing_protocol::{Error, RealmId, Result};
use arc_swap::{ArcSwap, ArcSwapOption};
use bytes::Bytes;
use futures::{
    FutureExt, StreamExt,
    stream::{self, BoxStream},
};
use std::{
    future,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Mutex;

/// Timeout for a pipe to be accepted.
const PIPE_WAIT: Duration = Duration::from_secs(5);

/// Connections to the members of one realm. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Links {
    realm: RealmId,
    directory: Arc<ArcSwap<MemberDirectory>>,
    /// `None` before the node listens, after it stopped, and on a node without an identity.
    peers: Arc<ArcSwapOption<Peers>>,
    /// Snapshot files offered to other nodes.
    pub(crate) outbox: Arc<Outbox>,
    pub(super) hints: Arc<Hints>,
    pub(super) found: Arc<Found>,
}

impl Links {
    pub(crate) fn new(realm: RealmId, directory: MemberDirectory, outbox: Outbox) -> Self {
        let directory = Arc::new(ArcSwap::from_pointee(directory));
        Self { realm, directory, outbox: Arc::new(outbox), ..Self::default() }
    }

    pub(crate) fn directory(&self) -> arc_swap::Guard<Arc<MemberDirectory>> {
        self.directory.load()
    }

    /// Returns the ids of all current members except `me`.
    pub(crate) fn others(&self, me: u64) -> Vec<u64> {
        self.directory().current().map(|member| member.id).filter(|id| *id != me).collect()
    }

    /// Replaces the directory, and disconnects the removed members.
    pub(crate) fn set_directory(&self, directory: MemberDirectory) {
        let directory = Arc::new(directory);
        self.directory.store(Arc::clone(&directory));
        if let Some(peers) = &*self.peers.load() {
            directory.gone().for_each(|key| peers.drop_peer(&key));
        }
    }

    pub(crate) fn connect(&self, peers: Peers) {
        self.peers.store(Some(Arc::new(peers)));
    }

    pub(crate) fn peers(&self) -> Option<Arc<Peers>> {
        self.peers.load_full()
    }

    /// Whether there is a connection with member `id`.
    pub(crate) fn is_connected(&self, id: u64) -> bool {
        self.connected_since(id).is_some()
    }

    /// When the current connection with member `id` began.
    pub(super) fn connected_since(&self, id: u64) -> Option<Instant> {
        let (peers, peer) = self.to(id).ok()?;
        peers.connected_since(&peer.key)
    }

    pub(super) fn quality(&self, id: u64) -> Option<LinkQuality> {
        let (peers, peer) = self.to(id).ok()?;
        peers.quality(&peer.key)
    }

    pub(super) fn has_twin(&self, id: u64) -> bool {
        self.to(id).is_ok_and(|(peers, peer)| peers.has_twin(&peer.key))
    }

    pub(crate) async fn close(&self) {
        if let Some(peers) = self.peers.swap(None) {
            peers.shutdown().await;
        }
    }

    pub(crate) fn to(&self, id: u64) -> Result<(Arc<Peers>, Peer)> {
        let peers = self.peers().ok_or_else(|| {
            Error::unavailable(format!(
                "member {id}: cannot be reached because this node has no connections to other nodes"
            ))
        })?;
        let Peer { key, address } = self.directory().peer(id)?;
        let better = self.found.address_of(id).or_else(|| self.hints.address_of(id));
        Ok((peers, Peer { key, address: better.unwrap_or(address) }))
    }

    /// Sends a request to member `id` and returns the response.
    ///
    /// # Errors
    /// `unavailable` when the member cannot be reached or does not answer; the member's own error.
    pub(crate) async fn ask(
        &self,
        id: u64,
        kind: Kind,
        body: Bytes,
        deadline: Duration,
    ) -> Result<Bytes> {
        let (peers, peer) = self.to(id)?;
        // Boxed: deeply nested futures exceed the compiler's recursion limit.
        peers.call(&peer, &self.realm, kind, body, deadline).boxed().await
    }

    pub(crate) async fn pipe(&self, id: u64, kind: Kind) -> Result<Pipe> {
        let (peers, peer) = self.to(id)?;
        peers.pipe(&peer, &self.realm, kind, PIPE_WAIT).await
    }

    pub(super) async fn send_snapshot(
        &self,
        to: u64,
        offer: Bytes,
        file: SnapshotFile,
    ) -> Result<Bytes> {
        let outgoing = self.outbox.of(&file).ok_or_else(|| {
            Error::unavailable(
                "the snapshot was removed before it was sent; it will be created again",
            )
        })?;
        snapshots::send(self.pipe(to, kind::SNAPSHOT).await?, offer, &outgoing).await
    }
}

/// Returns the pipe's answers as a stream. Polling it also sends `frames`, and dropping it ends both directions.
pub(crate) fn exchange(
    pipe: Pipe,
    mut frames: BoxStream<'static, Bytes>,
) -> impl futures::Stream<Item = Result<Bytes>> + Send + 'static {
    let (mut sender, receiver) = pipe.split();
    let sending = async move {
        while let Some(frame) = frames.next().await {
            sender.send(frame).await?;
        }
        sender.finish().await
    };
    let state = (receiver, Some(Box::pin(sending)));
    stream::unfold(state, |(mut receiver, mut sending)| async move {
        loop {
            let Some(work) = &mut sending else {
                let answer = receiver.recv().await?;
                return Some((answer, (receiver, None)));
            };
            // Not biased: neither direction may starve the other.
            tokio::select! {
                answer = receiver.recv() => return answer.map(|a| (a, (receiver, sending))),
                sent = work => {
                    sending = None;
                    if let Err(error) = sent {
                        return Some((Err(error), (receiver, None)));
                    }
                }
            }
        }
    })
}

/// Serves append requests from member `from` until the pipe closes or the history check fails.
pub(crate) async fn exchange_here(log: &RealmLog, gate: Gate, from: u64, pipe: Pipe) {
    let (mut sender, receiver) = pipe.split();
    // Dropping the receiver early would close the pipe while the last answer is in flight. That answer tells the leader
    // where the logs differ. Without it, the leader retries for ever.
    let receiver = Arc::new(Mutex::new(receiver));
    let frames = stream::unfold(Arc::clone(&receiver), |receiver| async move {
        // Ending the request stream also ends the response stream, which the sender detects.
        let frame = receiver.lock().await.recv().await?.ok()?;
        Some((frame, receiver))
    });
    let frames = frames.take_while(move |_| future::ready(gate.check_in(from).is_ok()));
    let mut answers = log.handle_exchange(from, frames.boxed());
    while let Some(answer) = answers.next().await {
        if sender.send(answer).await.is_err() {
            return;
        }
    }
    let _ = sender.finish().await;
}
