//! Compares hash chains between nodes, to find the first diverging entry and to verify a received snapshot with the
//! other voters.

use super::{Cluster, body_of, kind, list};
use crate::{
    Realm, blocking,
    divergence::Divergence,
    fingerprint::{Difference, first_difference},
    halt::internal,
    realm::Core,
};
use althing_protocol::{Error, Hash, PublicKey, Result, decode};
use althing_state::{Applied, Fingerprint};
use bytes::Bytes;
use futures::future::join_all;
use prost::Message;
use std::{
    collections::BTreeSet,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::time::sleep;

pub(crate) const ANSWER_WAIT: Duration = Duration::from_secs(2);
/// Retry interval for the search for the first diverging entry.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// A node's chain hashes after an entry. Empty if unavailable.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Chains {
    #[prost(bytes = "vec", tag = "1")]
    entry: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    result: Vec<u8>,
    /// Whether the responder has detected that it diverged.
    #[prost(bool, tag = "3")]
    is_wrong: bool,
}

impl Chains {
    fn known(&self) -> Result<Option<Fingerprint>> {
        if self.entry.is_empty() {
            return Ok(None);
        }
        let hash = |bytes: &[u8]| Hash::try_from(bytes);
        Ok(Some(Fingerprint { entry_chain: hash(&self.entry)?, result_chain: hash(&self.result)? }))
    }
}

/// Handles a request for the chain hashes at an index. Works even after the realm has stopped.
pub(super) fn chains(core: &Core, body: &[u8]) -> Result<Bytes> {
    let index = super::number("request for chains", body)?;
    let known = core.store.view().fingerprint(index).map_err(internal)?;
    let chains = Chains {
        entry: known.map_or_else(Vec::new, |known| known.entry_chain.0.to_vec()),
        result: known.map_or_else(Vec::new, |known| known.result_chain.0.to_vec()),
        is_wrong: core.cluster.diverged.borrow().is_some(),
    };
    Ok(chains.encode_to_vec().into())
}

/// Checks a snapshot's chain hashes against other nodes' hashes at the same index.
///
/// # Errors
/// `conflict`, listing both sides, unless most nodes that have the hashes agree with the sender.
pub(crate) fn judge(
    applied: &Applied,
    sender: u64,
    answers: impl IntoIterator<Item = (u64, Result<Chains>)>,
) -> Result<()> {
    let mut agree = vec![sender];
    let mut differ = Vec::new();
    for (id, answer) in answers {
        let known = answer.and_then(|chains| match chains.is_wrong {
            true => Ok(None),
            false => chains.known(),
        });
        match known {
            Ok(Some(known)) if known == applied.into() => agree.push(id),
            Ok(Some(_)) => differ.push(id),
            Ok(None) => {}
            Err(error) => tracing::debug!(id, %error, "requesting chains failed"),
        }
    }
    if differ.len() < agree.len() {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "snapshot of entry {}: the chains of member {} differ from the chains of member {}, so some \
         of them have diverged; the next checkpoint shows which",
        applied.index,
        list(&agree),
        list(&differ)
    )))
}

/// Checks a snapshot's chains with the other voters, except the sender.
pub(super) async fn confirm(core: &Core, sender: u64, applied: &Applied) -> Result<()> {
    let mut others: Vec<u64> = core.cluster.links.directory().voters().collect();
    others.retain(|id| *id != sender && *id != core.cluster.me);
    let ask = |id| async move { (id, core.cluster.ask_chains(id, applied.index).await) };
    judge(applied, sender, join_all(others.into_iter().map(ask)).await)
}

pub(crate) fn answer(bytes: &[u8]) -> Result<Chains> {
    decode("chains of a node", bytes)
}

/// Finds the first entry at which this node diverges from member `id`. Returns `None` if they match up to the
/// checkpoint.
///
/// # Errors
/// Fails if the member is unreachable or has itself diverged, or if either node lacks the chain hashes.
async fn compare_with(core: &Core, id: u64, checkpoint: u64) -> Result<Option<Difference>> {
    let unknown = || Error::not_found(format!("entry {checkpoint}: its chains are not kept"));
    let chains = core.cluster.ask_chains(id, checkpoint).await?;
    if chains.is_wrong {
        return Err(Error::conflict("its own state differs from that of the voters"));
    }
    let theirs = chains.known()?.ok_or_else(unknown)?;
    let own_at = |index| core.store.view().fingerprint(index).map_err(internal);
    let own = own_at(checkpoint)?.ok_or_else(unknown)?;
    if own == theirs {
        return Ok(None);
    }
    let ask = |index| async move { core.cluster.ask_chains(id, index).await?.known() };
    first_difference(0..=checkpoint, own_at, ask).await
}

/// Waits for a divergence, then searches for the first entry that differs. Runs until the search succeeds, the task is
/// aborted, or the realm is gone.
pub(crate) async fn run(realm: Weak<Realm>) {
    let diverged = realm.upgrade().map(|realm| realm.core.cluster.diverged.subscribe());
    let Some(mut diverged) = diverged else { return };
    if diverged.wait_for(Option::is_some).await.is_err() {
        return;
    }
    while let Some(realm) = realm.upgrade() {
        match find(&realm).await {
            Ok(true) => return,
            Ok(false) => tracing::warn!(
                "no other node can say yet where this node's state differs; asking again"
            ),
            Err(error) => tracing::error!(%error, "writing the report on the divergence failed"),
        }
        drop(realm);
        sleep(RETRY_INTERVAL).await;
    }
}

/// Compares chains with another member, and saves the result in the report. False if no comparison succeeded.
async fn find(realm: &Arc<Realm>) -> Result<bool> {
    let core = &realm.core;
    let Some(found) = core.cluster.diverged.borrow().clone() else { return Ok(false) };
    for id in core.cluster.witnesses(&found) {
        let peer = format!("member {id}");
        let kept = match compare_with(core, id, found.checkpoint).await {
            Ok(Some(difference)) => Arc::clone(realm).keep_difference(&difference, peer).await?,
            Ok(None) => {
                let kept = found.agreeing(peer);
                let dir = core.options.dir.clone();
                let keep = kept.clone();
                blocking(move || keep.keep(&dir)).await?;
                kept
            }
            Err(error) => {
                tracing::warn!(id, %error, "asking a member where this node's state differs failed");
                continue;
            }
        };
        tracing::error!(
            reason = kept.reason(&core.options.dir),
            "found where this node's state differs"
        );
        core.cluster.diverged.send_replace(Some(kept));
        return Ok(true);
    }
    Ok(false)
}

impl Cluster {
    async fn ask_chains(&self, id: u64, index: u64) -> Result<Chains> {
        let asked = self.links.ask(id, kind::FINGERPRINT, body_of(index), ANSWER_WAIT);
        answer(&asked.await?)
    }

    /// The members to compare chains with: the checkpoint's signers, then the other voters.
    fn witnesses(&self, found: &Divergence) -> Vec<u64> {
        let directory = self.links.directory();
        let key = |signer: &String| signer.parse::<PublicKey>().ok();
        let signers: BTreeSet<u64> =
            found.signers.iter().filter_map(|signer| directory.id(&key(signer)?)).collect();
        let others = directory.voters().filter(|id| !signers.contains(id));
        signers.iter().copied().chain(others).filter(|id| *id != self.me).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chains(n: u8, is_wrong: bool) -> Result<Chains> {
        Ok(Chains { entry: vec![1; 32], result: vec![n; 32], is_wrong })
    }

    /// Member 1 sends a snapshot with result chain 1. Each case lists the other members' responses and the expected
    /// error, if any.
    #[test]
    fn snapshot_chains_must_match_most_responding_nodes() {
        let silent = || Err(Error::unavailable("member: not reached"));
        let unknown = || Ok(Chains::default());
        let cases = [
            (vec![], None),
            (vec![(2, silent()), (3, unknown())], None),
            (vec![(2, chains(1, false))], None),
            (vec![(2, chains(9, false))], Some("member 1 differ from the chains of member 2")),
            // Member 2 reports itself as diverged.
            (vec![(2, chains(9, true))], None),
            (vec![(2, chains(1, false)), (3, chains(9, false))], None),
            (
                vec![(2, chains(1, false)), (3, chains(9, false)), (4, chains(9, false))],
                Some("member 1, 2 differ from the chains of member 3, 4"),
            ),
            (vec![(2, Ok(Chains { entry: vec![1; 31], ..chains(1, false).unwrap() }))], None),
        ];
        let applied = Applied {
            index: 7,
            entry_chain: Hash([1; 32]),
            result_chain: Hash([1; 32]),
            ..Applied::at_genesis(b"genesis")
        };
        for (answers, refused) in cases {
            let judged = judge(&applied, 1, answers.clone());
            match refused {
                None => assert_eq!(judged, Ok(()), "{answers:?}"),
                Some(words) => {
                    let error = judged.unwrap_err();
                    assert!(error.message.contains(words), "{error}");
                }
            }
        }
    }
}
