//! The network interface between the logs of a realm.

use crate::SnapshotFile;
use bytes::Bytes;
use futures::stream::BoxStream;
use std::future::Future;
use std::io;
use std::time::Duration;

/// Sends opaque messages to other nodes by raft id. Each method documents the [`Log`](crate::Log) handler that the
/// receiver must call. The log treats every error as a temporarily unreachable node and retries later.
pub trait Transport: Clone + Send + Sync + 'static {
    /// Sends `message` to [`handle_call`](crate::Log::handle_call) on node `to`. Returns the answer within `deadline`.
    fn call(
        &self,
        to: u64,
        message: Bytes,
        deadline: Duration,
    ) -> impl Future<Output = io::Result<Bytes>> + Send;

    /// Streams `frames` to [`handle_exchange`](crate::Log::handle_exchange) on node `to`. Frames and answers arrive in
    /// order. `frames` is polled from the first call on, and is dropped with the stream of answers.
    fn exchange(
        &self,
        to: u64,
        frames: BoxStream<'static, Bytes>,
    ) -> impl Future<Output = io::Result<BoxStream<'static, io::Result<Bytes>>>> + Send;

    /// Sends `file` and `offer` to [`handle_snapshot`](crate::Log::handle_snapshot) on node `to`, and returns the
    /// answer. There is no deadline while the transfer makes progress. The log drops the future when the snapshot is no
    /// longer needed.
    fn snapshot(
        &self,
        to: u64,
        offer: Bytes,
        file: SnapshotFile,
    ) -> impl Future<Output = io::Result<Bytes>> + Send;
}

/// The transport of a node that has no peers. Every request fails.
#[derive(Clone, Copy, Debug, Default)]
pub struct Alone;

impl Alone {
    fn unreachable<V>(to: u64) -> io::Result<V> {
        Err(io::Error::other(format!(
            "node {to} cannot be reached: this node runs alone, without a peer network"
        )))
    }
}

impl Transport for Alone {
    async fn call(&self, to: u64, _: Bytes, _: Duration) -> io::Result<Bytes> {
        Self::unreachable(to)
    }

    async fn exchange(
        &self,
        to: u64,
        _: BoxStream<'static, Bytes>,
    ) -> io::Result<BoxStream<'static, io::Result<Bytes>>> {
        Self::unreachable(to)
    }

    async fn snapshot(&self, to: u64, _: Bytes, _: SnapshotFile) -> io::Result<Bytes> {
        Self::unreachable(to)
    }
}
