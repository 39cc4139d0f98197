//! Blocks Raft traffic between two members until both have compared histories on the current connection.

use super::{Compared, compare, memory::KnownFork};
use crate::{
    cluster::{Cluster, kind, links::exchange},
    realm::Core,
};
use althing_log::{SnapshotFile, Transport};
use althing_protocol::{Build, Error, Result};
use bytes::Bytes;
use futures::{StreamExt, stream::BoxStream};
use std::{io, sync::Arc, time::Duration};

/// Raft transport that checks histories before sending or accepting messages.
#[derive(Clone)]
pub(crate) struct Gate(pub(crate) Arc<Core>);

impl Gate {
    /// Compares histories if needed, then checks that Raft messages from `member` are allowed.
    pub(crate) async fn let_in(&self, member: u64) -> Result<()> {
        self.compare_once(member).await?;
        self.check_in(member)
    }

    /// Checks that messages from `member` are still allowed. Called for each streamed message, because a poll may close
    /// the gate.
    pub(crate) fn check_in(&self, member: u64) -> Result<()> {
        let history = &self.0.cluster.history;
        history.check_same_side(member)?;
        history
            .check_current()
            .or_else(|error| history.may_follow(member).then_some(()).ok_or(error))
    }

    /// Checks that requests to `member` are allowed. Only candidates and leaders send them, and a rolled-back node must
    /// be neither.
    fn check_out(&self, member: u64) -> Result<()> {
        self.0.cluster.history.check_same_side(member)?;
        self.0.cluster.history.check_current()
    }

    async fn send<T>(&self, to: u64, request: impl Future<Output = Result<T>>) -> io::Result<T> {
        let send = async {
            self.compare_once(to).await?;
            self.check_out(to)?;
            let answer = request.await?;
            // The request may have reconnected to a node that has since restarted.
            let redialled = || Error::unavailable("the connection is new; trying again");
            self.0.cluster.is_compared(to).then_some(answer).ok_or_else(redialled)
        };
        send.await.map_err(io::Error::other)
    }

    async fn compare_once(&self, member: u64) -> Result<()> {
        self.0.cluster.history.until_all_are_asked().await;
        if self.0.cluster.is_compared(member) { Ok(()) } else { compare(&self.0, member).await }
    }
}

impl Cluster {
    /// Whether histories were compared on the current connection with `member`.
    pub(crate) fn is_compared(&self, member: u64) -> bool {
        let Some(since) = self.links.connected_since(member) else { return false };
        // A comparison that predates a fork's detection may not cover the writes that must be preserved.
        let found = |known: &KnownFork| (!known.is_hearsay).then_some(known.fork.shared);
        let shared = self.history.memory.get().forks.values().filter_map(found).min();
        let is_current = |it: &Compared| it.answered >= since && Some(it.upto) > shared;
        self.history.compared.lock().get(&member).is_some_and(is_current)
    }

    /// # Errors
    /// `denied` if `member` could not compare histories on the current connection. Its upgrade makes a new one.
    pub(crate) fn check_release(&self, member: u64) -> Result<()> {
        let Some(found) = self.history.too_old.lock().get(&member).copied() else { return Ok(()) };
        match self.links.connected_since(member) {
            Some(since) if since <= found => Err(too_old(member)),
            _ => Ok(()),
        }
    }
}

/// The kind is `denied`, because that is the one refusal that every release shows to its owner.
pub(super) fn too_old(member: u64) -> Error {
    Error::denied(format!(
        "member {member}: runs a release that is too old to share a cluster with version {}; it stays a member, \
         and loses nothing; stop all machines, replace their binaries, and start them",
        Build::current().version
    ))
}

impl Transport for Gate {
    async fn call(&self, to: u64, message: Bytes, deadline: Duration) -> io::Result<Bytes> {
        self.send(to, self.0.cluster.links.ask(to, kind::RAFT, message, deadline)).await
    }

    async fn exchange(
        &self,
        to: u64,
        frames: BoxStream<'static, Bytes>,
    ) -> io::Result<BoxStream<'static, io::Result<Bytes>>> {
        let pipe = self.send(to, self.0.cluster.links.pipe(to, kind::APPENDS)).await?;
        let gate = self.clone();
        let pass = move |answer| gate.check_out(to).and(answer).map_err(io::Error::other);
        Ok(exchange(pipe, frames).map(pass).boxed())
    }

    async fn snapshot(&self, to: u64, offer: Bytes, file: SnapshotFile) -> io::Result<Bytes> {
        self.send(to, self.0.cluster.links.send_snapshot(to, offer, file)).await
    }
}
