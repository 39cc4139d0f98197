//! Fetches a full state snapshot when the required log entries are no longer retained.

use super::{Observer, head, json};
use althing_protocol::{Error, Head, Result, limits, v1};
use althing_realm::transfer::Offer;
use althing_realm::{Realm, blocking};
use data_encoding::BASE64;
use serde::Deserialize;

/// Response body of `GET /v1/state`.
#[derive(Deserialize)]
struct Offered {
    file: String,
    offer: String,
    signature: String,
}

/// Replaces this node's state with that of the node at index `at`.
///
/// # Errors
/// `denied` when the node did not sign the state, or more voters disagree with it than agree.
pub(super) async fn fetch(observer: &Observer, realm: &Realm, at: usize) -> Result<()> {
    let (node, contact) = &observer.nodes[at];
    let told: Offered = json(node, "/v1/state").await?;
    let decode = |field: &str| BASE64.decode(field.as_bytes()).unwrap_or_default();
    let offer = Offer::decode(&decode(&told.offer))?;
    let node_key = contact.key.0.to_vec();
    let signature = decode(&told.signature);
    offer.values().verify(&realm.id(), &v1::CheckpointSignature { node: node_key, signature })?;
    confirm(observer, &offer, at).await?;
    let index = offer.applied.index;
    tracing::info!(
        url = node.url,
        index,
        bytes = offer.bytes,
        "fetching the state: the log was cut"
    );
    let mut receiver = realm.receive_state(offer)?;
    let mut body = node.get_from(&format!("/v1/state/{}", told.file), receiver.have()).await?;
    while let Some(piece) = body.next().await? {
        let put = move || {
            for chunk in piece.chunks(limits::CHUNK_BYTES_MAX) {
                receiver.put(receiver.have(), chunk)?;
            }
            Ok(receiver)
        };
        receiver = blocking(put).await?;
    }
    let file = blocking(move || receiver.finish()).await?;
    realm.take_state(file).await
}

/// Checks the offered state's chain hashes against the other voters. Unresponsive voters are ignored, because their
/// later signed heads are compared anyway.
async fn confirm(observer: &Observer, offer: &Offer, at: usize) -> Result<()> {
    let applied = &offer.applied;
    let mut same = 1;
    let mut other = 0;
    for (place, (node, contact)) in observer.nodes.iter().enumerate() {
        if place == at {
            continue;
        }
        let is_same = |head: &Head| {
            (head.entry_chain, head.result_chain) == (applied.entry_chain, applied.result_chain)
        };
        match head(node, contact, &format!("at={}", applied.index)).await {
            Ok(head) if is_same(&head) => same += 1,
            Ok(_) => other += 1,
            Err(error) => tracing::debug!(url = node.url, %error, "asking about a state"),
        }
    }
    if same > other {
        return Ok(());
    }
    Err(Error::denied(format!(
        "state of entry {}: differs from that of {other} voters, and matches that of {same}",
        applied.index
    )))
}
