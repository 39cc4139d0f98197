//! Transfers a snapshot between two nodes. The frames of the pipe, in order:
//!
//! ```text
//!   sender    Raft's snapshot offer; the file's `Offer`
//!   receiver  the number of bytes that it already has
//!   sender    the rest, in chunks; then the end of the stream
//!   receiver  Raft's response
//! ```

use super::{body_of, divergence};
use crate::{
    blocking, blocking_with,
    realm::Core,
    replica::RealmLog,
    transfer::{CHUNK_BYTES_MAX, Offer, Outgoing, Receiver, discard},
};
use althing_log::SnapshotFile;
use althing_peers::Pipe;
use althing_protocol::{Error, Result};
use bytes::Bytes;
use futures::{Stream, StreamExt, stream};
use std::{sync::Arc, time::Duration};
use tokio::{sync::watch, time::timeout};

/// Timeouts for the peer's next frame, and for the installation, which writes the whole state.
const FRAME_WAIT: Duration = Duration::from_secs(30);
const INSTALL_WAIT: Duration = Duration::from_secs(600);

/// Sends `offer`, then the part of `outgoing` that the receiver lacks. Returns the receiver's answer.
pub(crate) async fn send(mut pipe: Pipe, offer: Bytes, outgoing: &Arc<Outgoing>) -> Result<Bytes> {
    pipe.send(offer).await?;
    pipe.send(outgoing.offer().encode().into()).await?;
    let have = next(&mut pipe, FRAME_WAIT).await?;
    let have = <[u8; 8]>::try_from(&have[..]).map_err(|_| malformed("an invalid byte count"))?;
    let mut at = u64::from_le_bytes(have);
    let end = outgoing.offer().bytes;
    tracing::info!(bytes = end, from = at, "sending a snapshot");
    while at < end {
        let chunk = blocking_with(outgoing, move |file| file.chunk(at, CHUNK_BYTES_MAX)).await?;
        if chunk.is_empty() {
            return Err(malformed("an offset past the end of the file"));
        }
        at += chunk.len() as u64;
        // A receiver that stays connected but stops reading must not hold up the log for ever.
        let sent = timeout(FRAME_WAIT, pipe.send(chunk)).await;
        sent.map_err(|_| stalled(&pipe))??;
    }
    pipe.finish().await?;
    next(&mut pipe, INSTALL_WAIT).await
}

/// Receives a snapshot from member `from`, and installs it.
pub(crate) async fn receive(core: &Arc<Core>, log: &RealmLog, from: u64, mut pipe: Pipe) {
    let answered = match receive_file(core, log, from, &mut pipe).await {
        Ok(answer) => pipe.send(answer).await,
        Err(error) => {
            tracing::warn!(from, %error, "installing a snapshot failed");
            pipe.fail(&error).await
        }
    };
    if let Err(error) = answered {
        tracing::debug!(from, %error, "the sender of a snapshot disconnected");
    }
}

async fn receive_file(
    core: &Arc<Core>,
    log: &RealmLog,
    from: u64,
    pipe: &mut Pipe,
) -> Result<Bytes> {
    let of_log = next(pipe, FRAME_WAIT).await?;
    let offer = Offer::decode(&next(pipe, FRAME_WAIT).await?)?;
    // Check with Raft first, to avoid transferring a snapshot that it would reject.
    if log.offered(from, of_log.clone())? != offer.position() {
        return Err(malformed("a position other than the one that its log offered"));
    }
    let _one = core.cluster.receiving.try_lock().map_err(|_| {
        Error::conflict("a snapshot is already being received; try again when it is done")
    })?;
    let bytes = offer.bytes;
    let applied = offer.applied.clone();
    let index = applied.index;
    let free = core.disk.free_bytes().unwrap_or(u64::MAX);
    let open =
        move |core: &Core| Receiver::open(&core.options.dir, &core.store.genesis(), offer, free);
    let receiver = blocking_with(core, open).await?;
    tracing::info!(from, bytes, index, have = receiver.have(), "receiving a snapshot");
    pipe.send(body_of(receiver.have())).await?;
    let chunks = stream::unfold(pipe, |pipe| async move {
        let chunk = next(pipe, FRAME_WAIT).await;
        Some((chunk, pipe))
    });
    let file = receive_remaining(receiver, bytes, &core.cluster.received, chunks.boxed()).await?;
    divergence::confirm(core, from, &applied).await?;
    let path = file.path.clone();
    let answer = log.handle_snapshot(from, of_log, file).await?;
    // If this node was already past the snapshot, the file was not installed and is useless.
    if let Some(path) = path.filter(|path| path.exists()) {
        discard(&path);
    }
    tracing::info!(from, index, "received the snapshot");
    Ok(answer)
}

/// Clears the transfer progress on drop. If the sender disconnects, the node may catch up from the log instead.
struct Progress<'a>(&'a watch::Sender<Option<(u64, u64)>>);

impl Drop for Progress<'_> {
    fn drop(&mut self) {
        self.0.send_replace(None);
    }
}

/// Receives the missing part of a file whose length is `bytes`.
async fn receive_remaining(
    mut receiver: Receiver,
    bytes: u64,
    received: &watch::Sender<Option<(u64, u64)>>,
    mut chunks: impl Stream<Item = Result<Bytes>> + Unpin,
) -> Result<SnapshotFile> {
    let progress = Progress(received);
    while !receiver.is_complete() {
        let ended = || malformed("incomplete data");
        let chunk = chunks.next().await.unwrap_or_else(|| Err(ended()))?;
        receiver =
            blocking(move || receiver.put(receiver.have(), &chunk).map(|_| receiver)).await?;
        progress.0.send_replace(Some((receiver.have(), bytes)));
    }
    blocking(move || receiver.finish()).await
}

async fn next(pipe: &mut Pipe, wait: Duration) -> Result<Bytes> {
    match timeout(wait, pipe.recv()).await {
        Ok(Some(frame)) => frame,
        Ok(None) => Err(malformed("incomplete data")),
        Err(_) => Err(stalled(pipe)),
    }
}

fn stalled(pipe: &Pipe) -> Error {
    let peer = pipe.peer();
    Error::unavailable(format!(
        "node {peer}: stopped in the middle of a snapshot; the transfer will resume later"
    ))
}

fn malformed(what: &str) -> Error {
    Error::invalid(format!("snapshot: the other node sent {what}"))
}

#[cfg(test)]
mod tests;
