//! Serves the state, in parts, to a stopped member whose own state is damaged or has diverged.

use super::PartRequest;
use crate::{
    blocking,
    realm::Core,
    transfer::{CHUNK_BYTES_MAX, offer_state},
};
use althing_protocol::{Error, Hash, Result, decode, v1};
use bytes::Bytes;
use prost::Message;
use std::sync::Arc;

/// Describes the snapshot offered for a repair.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Seed {
    /// The realm's genesis. Its hash is the realm's id.
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) genesis: Vec<u8>,
    /// The snapshot file's encoded `Offer`.
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) offer: Vec<u8>,
    /// All current and former members.
    #[prost(message, repeated, tag = "3")]
    pub(crate) members: Vec<v1::Member>,
}

/// Offers a snapshot of the current state, or a recent one.
pub(super) async fn seed(core: &Arc<Core>) -> Result<Bytes> {
    core.stop.check()?;
    let members = core.members()?;
    let file = offer_state(core).await?;
    let genesis = core.store.genesis().to_vec();
    let offer = file.offer().encode();
    Ok(Seed { genesis, offer, members }.encode_to_vec().into())
}

/// Sends a part of the offered snapshot.
pub(super) async fn part(core: &Arc<Core>, body: &[u8]) -> Result<Bytes> {
    let PartRequest { hash, offset } = decode("request for a part of the state", body)?;
    let hash = Hash::try_from(hash.as_slice())?;
    let file = core.cluster.links.outbox.named(&hash).ok_or_else(|| {
        Error::not_found(format!("snapshot {hash}: is no longer offered; request the state again"))
    })?;
    blocking(move || file.chunk(offset, CHUNK_BYTES_MAX)).await
}
