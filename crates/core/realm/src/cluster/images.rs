//! Transfers images between nodes: by hash, in parts, from any member that has them.
//!
//! The leader proposes an activation only once a quorum can run the image, so a majority never waits for an image.

use super::kind;
use crate::{
    blocking_with,
    halt::internal,
    images::{ImageState, Lane, NodeImages},
    realm::Core,
};
use althing_blobs::{Blobs, Chunk};
use althing_protocol::{Error, Hash, Result, decode, limits};
use bytes::Bytes;
use futures::future::join_all;
use prost::Message;
use std::{collections::BTreeSet, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

/// Timeout for fetching one part of a blob.
const PART_WAIT: Duration = Duration::from_secs(10);
/// Timeout for an image readiness request.
const STATE_WAIT: Duration = Duration::from_secs(2);
/// How long an activation waits for a quorum to be ready. Shorter than the CLI's timeout, so that the user sees the
/// cause.
const QUORUM_WAIT: Duration = Duration::from_secs(50);
/// Interval between readiness polls.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Request for part of a blob or snapshot file.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct PartRequest {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) hash: Vec<u8>,
    #[prost(uint64, tag = "2")]
    pub(crate) offset: u64,
}

/// A part of a blob. Empty, with `size` 0, if the node lacks the blob.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Part {
    #[prost(uint64, tag = "1")]
    size: u64,
    #[prost(bytes = "vec", tag = "2")]
    bytes: Vec<u8>,
}

/// Handles a peer's request for part of a blob.
pub(super) async fn part(core: &Arc<Core>, body: &[u8]) -> Result<Bytes> {
    let wanted: PartRequest = decode("request for a blob", body)?;
    let hash = Hash::try_from(wanted.hash.as_slice())?;
    let read =
        move |blobs: &Blobs| Ok(blobs.part(&hash, wanted.offset, limits::CHUNK_BYTES_MAX)?);
    let (size, bytes) = blocking_with(&core.blobs, read).await?.unwrap_or_default();
    Ok(Part { size, bytes }.encode_to_vec().into())
}

/// Reports whether an image is ready locally. If not, starts preparing it and reports the progress.
pub(super) async fn readiness(core: &Arc<Core>, body: &[u8]) -> Result<Bytes> {
    let hash = Hash::try_from(body)?;
    let answer = move |images: &NodeImages| match images.prepare_from_anywhere(&hash)?.state {
        // A rejected image counts as ready, because it does not block the apply thread.
        ImageState::Ready | ImageState::Refused => Ok(vec![1]),
        _ => Ok([&[0], images.progress(&hash).as_bytes()].concat()),
    };
    Ok(blocking_with(&core.execution.images, answer).await?.into())
}

/// Fetches a blob from another node, unless it is already stored. Only one such transfer runs at a time.
///
/// # Errors
/// `not-found` if no reachable node has the blob.
pub(crate) async fn fetch_blob(core: &Arc<Core>, hash: &Hash) -> Result<()> {
    if core.blobs.size(hash)?.is_some() {
        return Ok(());
    }
    // Take the global lock before the per-image lock, so that the apply thread never waits on a transfer that is still
    // queued.
    let _turn = core.cluster.fetching.lock().await;
    fetch_out_of_turn(core, hash).await
}

async fn fetch_out_of_turn(core: &Arc<Core>, hash: &Hash) -> Result<()> {
    let _claim = core.execution.images.claims.claim(hash).await;
    if core.blobs.size(hash)?.is_some() {
        return Ok(());
    }
    let fresh = core.cluster.pulse.fresh();
    let mut others = core.cluster.others();
    others.sort_by_key(|id| !fresh.contains_key(id));
    let mut asked = 0_u32;
    for id in others {
        match fetch_from(core, id, hash).await {
            Ok(true) => {
                tracing::info!(%hash, from = id, "received an image from another node");
                return Ok(());
            }
            Ok(false) => asked += 1,
            Err(error) => tracing::debug!(%hash, from = id, %error, "requesting an image failed"),
        }
    }
    Err(Error::not_found(format!(
        "image {hash}: not on this node, nor on the {asked} others that answered; upload it with \
         `althing deploy`"
    )))
}

/// Enables fetching missing images from other nodes, if this node can have peers.
pub(crate) fn fetch_images(core: &Arc<Core>) {
    if core.cluster.identity.is_none() {
        return;
    }
    // Weak, because the core owns `images`, which keeps the closure.
    let weak = Arc::downgrade(core);
    let runtime = tokio::runtime::Handle::current();
    core.execution.images.set_source(Box::new(move |hash, lane| {
        let core = weak.upgrade().ok_or_else(|| internal("the realm has ended"))?;
        match lane {
            Lane::Apply => runtime.block_on(fetch_out_of_turn(&core, hash)),
            Lane::Background => runtime.block_on(fetch_blob(&core, hash)),
        }
    }));
}

/// Fetches a blob from member `id`, resuming a partial transfer. False if the member lacks the blob.
async fn fetch_from(core: &Arc<Core>, id: u64, hash: &Hash) -> Result<bool> {
    let mut offset = core.blobs.stat(hash).map_err(Error::from)?.received;
    loop {
        let wanted = PartRequest { hash: hash.0.to_vec(), offset }.encode_to_vec();
        let answer = core.cluster.links.ask(id, kind::BLOB, wanted.into(), PART_WAIT).await?;
        let part: Part = decode("part of a blob", &answer)?;
        if part.size == 0 || part.bytes.is_empty() {
            return Ok(false);
        }
        let hash = *hash;
        let keep = move |blobs: &Blobs| {
            let chunk = Chunk { offset, bytes: &part.bytes, hash: Hash::of(&part.bytes) };
            Ok(blobs.receive_fetched(&hash, part.size, chunk)?)
        };
        let received = blocking_with(&core.blobs, keep).await?;
        if received.complete {
            return Ok(true);
        }
        offset = received.received;
    }
}

/// Waits until a quorum of the voters can run an image.
///
/// # Errors
/// `unavailable`, naming the voters that are not ready.
pub(crate) async fn quorum_has(core: &Arc<Core>, hash: &Hash) -> Result<()> {
    let until = Instant::now() + QUORUM_WAIT;
    // A sole voter has nobody to wait for, and a bad image is reported when the entry is applied.
    while core.cluster.standing()?.members.voters.len() > 1 {
        let members = distribute(core, hash, &[]).await?.join(", ");
        if members.is_empty() {
            break;
        }
        if Instant::now() >= until {
            let text = format!("image {hash}: most voters must be ready, but {members}; try again");
            return Err(Error::unavailable(text).retry_after_ms(5_000));
        }
        sleep(RETRY_INTERVAL).await;
    }
    Ok(())
}

/// Asks all voters and the members in `also` to prepare an image concurrently, and returns the progress of each. Empty
/// once those members and a majority of the voters are ready.
pub(crate) async fn distribute(core: &Arc<Core>, hash: &Hash, also: &[u64]) -> Result<Vec<String>> {
    let voters = core.cluster.standing()?.members.voters;
    let ids: BTreeSet<u64> = voters.iter().chain(also).copied().collect();
    let asked = join_all(ids.iter().map(|id| progress_on(core, *id, hash))).await;
    let is_ready = |id: &u64| ids.iter().zip(&asked).any(|(of, it)| of == id && it.is_none());
    let is_quorum = voters.iter().filter(|id| is_ready(id)).count() > voters.len() / 2;
    if is_quorum && also.iter().all(is_ready) {
        return Ok(Vec::new());
    }
    let words = asked.iter().map(|it| it.as_deref().unwrap_or("is ready"));
    Ok(ids.iter().zip(words).map(|(id, words)| format!("member {id} {words}")).collect())
}

/// Returns member `id`'s progress with the image, or `None` if it is ready.
async fn progress_on(core: &Arc<Core>, id: u64, hash: &Hash) -> Option<String> {
    let body = Bytes::copy_from_slice(&hash.0);
    let answer = match id == core.cluster.me {
        true => readiness(core, &body).await,
        false => core.cluster.links.ask(id, kind::READINESS, body, STATE_WAIT).await,
    };
    match answer.as_deref() {
        Ok([1]) => None,
        Ok(answer) => Some(String::from_utf8_lossy(answer.get(1..).unwrap_or_default()).into()),
        Err(error) => Some(format!("did not report its status ({})", error.message)),
    }
}

#[cfg(test)]
mod tests;
