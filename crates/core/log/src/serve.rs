//! Handles requests from other nodes.

use crate::flight::{Flight, FlightGuard};
use crate::replica::{Position, Replica};
use crate::store::Id;
use crate::types::{RaftVote, Snapshot, SnapshotMeta};
use crate::wire::{self, Ask, Offer};
use crate::{Log, SnapshotFile, machine};
use althing_protocol::{Error, Result};
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use openraft::AsyncRuntime;
use std::sync::atomic::Ordering;

impl<R: Replica, T: AsyncRuntime> Log<R, T> {
    /// Handles a vote, heartbeat or leadership transfer from node `from`. The caller must have authenticated `from`.
    pub async fn handle_call(&self, from: u64, message: Bytes) -> Result<Bytes> {
        Ok(match Ask::<R::Response, T>::decode(from, message)? {
            Ask::Vote(mut request) => {
                // A transfer target campaigns in the leader's term plus one. A delayed request must not end a newer
                // lease.
                let leader = self.raft_metrics().vote;
                let is_successor = |own: &RaftVote| own.leader_id.term == leader.leader_id.term + 1;
                request.leadership_transfer_from =
                    request.leadership_transfer_from.filter(is_successor).map(|_| leader);
                let answer = self.engine.vote(request).await;
                wire::encode_vote_answer(&answer.map_err(|error| self.fault.error(error))?)
            }
            Ask::PreVote(request) => {
                let answer = self.engine.pre_vote(request).await;
                wire::encode_vote_answer(&answer.map_err(|error| self.fault.error(error))?)
            }
            Ask::Append(request) => {
                let answer = self.engine.append_entries(request).await;
                let answer = answer.map_err(|error| self.fault.error(error))?;
                wire::encode_append_answer::<R::Response, T>(&answer)
            }
            Ask::Transfer(request) => {
                // For voters other than the target, the request only ends the leader's lease.
                if *request.to_node_id() == self.config.node {
                    self.check_campaigns()?;
                }
                let answer = self.engine.handle_transfer_leader(request).await;
                answer
                    .map_err(|error| self.fault.error(error))?
                    .map_err(|error| Error::conflict(error.to_string()))?;
                Bytes::new()
            }
            Ask::Willing => {
                self.check_campaigns()?;
                Bytes::new()
            }
        })
    }

    /// Handles appends from node `from` in order. The response stream ends at the first malformed or rejected append.
    /// Dropping it drops `frames`.
    pub fn handle_exchange(
        &self,
        from: u64,
        frames: BoxStream<'static, Bytes>,
    ) -> BoxStream<'static, Bytes> {
        let flight = Flight::new(frames);
        let landing = FlightGuard(flight.clone());
        let requests = stream::poll_fn(move |cx| {
            flight.poll_next(cx, |frame| {
                let size = frame.len();
                match wire::decode_append::<R::Response, T>(from, frame) {
                    Ok(request) => Some((request, size, ())),
                    Err(error) => {
                        tracing::warn!(from, %error, "ending an exchange with another node");
                        None
                    }
                }
            })
        });
        let answers = self.engine.stream_append(requests);
        let encoded = answers.scan(landing, |landing, answer| {
            landing.land();
            futures::future::ready(answer.ok().map(|answer| wire::encode_append_answer(&answer)))
        });
        encoded.boxed()
    }

    /// Checks the snapshot offer of node `from`, and returns its position. Call this before receiving the file.
    pub fn offered(&self, from: u64, offer: Bytes) -> Result<Position> {
        Ok(self.check_offer(from, offer)?.position)
    }

    /// Installs a snapshot from node `from` unless it is outdated. `file.position` must be read from the file itself
    /// and match the offer.
    pub async fn handle_snapshot(
        &self,
        from: u64,
        offer: Bytes,
        file: SnapshotFile,
    ) -> Result<Bytes> {
        let Offer { vote, position } = self.check_offer(from, offer)?;
        if file.position != position {
            return Err(Error::invalid(format!(
                "node {from} offered a snapshot of entry {}, but the file holds entry {}",
                position.index, file.position.index
            )));
        }
        if self.extends_past(&vote, &position)? {
            // Flush first: the response guarantees that entries up to the snapshot are durable on this node.
            let flushed = self.store.durably(|_| Ok(())).await;
            flushed.map_err(|error| self.fault.error(error))?;
            return Ok(wire::encode_snapshot_answer(&vote));
        }
        let parts = machine::parts(&position);
        let (last_log_id, last_membership) =
            parts.map_err(|error| Error::invalid(format!("the snapshot's {error}")))?;
        let meta = SnapshotMeta { last_log_id, last_membership };
        let snapshot = Snapshot { meta, snapshot: file };
        let answer = self.engine.install_full_snapshot(vote, snapshot).await;
        Ok(wire::encode_snapshot_answer(&answer.map_err(|error| self.fault.error(error))?.vote))
    }

    /// Decodes an offer. Refuses it if its sender is a stale leader, or if it contradicts the committed entries.
    fn check_offer(&self, from: u64, offer: Bytes) -> Result<Offer> {
        let offer = Offer::decode(from, offer)?;
        let Position { index, term, node, .. } = offer.position;
        let seen = self.raft_metrics();
        if seen.vote > offer.vote {
            return Err(Error::conflict(format!(
                "node {from} offers a snapshot as the leader of term {}, but this node is in term {}",
                offer.vote.leader_id.term, seen.current_term
            )));
        }
        let contradicts = |id: crate::types::LogId| {
            let later = (term, node) > (id.leader_id.term, id.leader_id.node_id);
            later && index <= id.index
        };
        if seen.local_committed.is_some_and(contradicts) {
            return Err(Error::conflict(format!(
                "node {from} offers a snapshot of entry {index} that contradicts this node's \
                 committed log; one of the two nodes is damaged: compare their logs"
            )));
        }
        Ok(offer)
    }

    /// Whether this node already follows `vote`, and has the entry at `at` and later ones. Then it lacks only the
    /// commit index, and needs no snapshot. The engine could not install one, because its write progress would go
    /// backwards.
    fn extends_past(&self, vote: &RaftVote, at: &Position) -> Result<bool> {
        let last = self.state()?.last;
        if self.raft_metrics().vote != *vote || last.is_none_or(|last| last.index <= at.index) {
            return Ok(false);
        }
        let found = self.store.read_page(at.index..at.index + 1, 1);
        let found = found.map_err(|error| self.fault.error(error))?;
        let id = Id { term: at.term, node: at.node, index: at.index };
        Ok(found.first().is_some_and(|record| record.id == id))
    }

    fn check_campaigns(&self) -> Result<()> {
        if self.campaigns.load(Ordering::Relaxed) {
            return Ok(());
        }
        Err(Error::conflict(format!(
            "node {} cannot stand for election right now",
            self.config.node
        )))
    }
}
