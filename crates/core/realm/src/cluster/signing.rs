//! Signing rounds for checkpoints. The leader asks each voter for its values, and proposes those of the majority with their
//! signatures.
//!
//! A round ends when this node applies an entry with its checkpoint. If the leadership moves first, the next leader
//! repeats the round. After a restart, the leader repeats the round for its newest checkpoint. That is harmless: two
//! entries about one checkpoint have the same values.

use super::{body_of, kind};
use crate::{
    checkpoint::{self, SigningRound, is_copied, voter_keys, vouch},
    halt::internal,
    realm::Core,
};
use althing_protocol::{
    CheckpointValues, Error, PublicKey, Result, decode, limits::CHECKPOINT_INTERVAL, v1,
};
use bytes::Bytes;
use futures::{StreamExt, future::pending, stream::FuturesUnordered};
use prost::Message;
use std::{sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

const ANSWER_WAIT: Duration = Duration::from_secs(2);
/// Retry interval for voters that have not signed yet.
const PAUSE: Duration = Duration::from_millis(200);
/// Timeout for a proposed checkpoint to be applied.
const DECIDE_WAIT: Duration = Duration::from_secs(10);
/// After this timeout, the round is left to the next leader or the next checkpoint.
const ROUND_WAIT: Duration = Duration::from_secs(120);

/// Runs signing rounds until aborted or the log shuts down.
pub(crate) async fn run(core: Arc<Core>) {
    let Ok(log) = core.cluster.log() else { return };
    let mut standing = log.watch();
    let mut found = core.progress.watch_checkpoint();
    loop {
        let newest = *found.borrow();
        let undecided = if standing.now().leads { undecided(&core, newest) } else { None };
        let round = async {
            if let Some(index) = undecided {
                match timeout(ROUND_WAIT, run_round(&core, index)).await {
                    Ok(Ok(())) => {}
                    Ok(Err(error)) => {
                        tracing::error!(index, %error, "the signing round for a checkpoint failed")
                    }
                    Err(_) => tracing::warn!(index, "too few voters signed the checkpoint in time"),
                }
            }
            pending::<()>().await;
        };
        // A newer checkpoint supersedes the round in progress.
        tokio::select! {
            () = round => {}
            changed = standing.changed() => if changed.is_none() { return },
            changed = found.changed() => if changed.is_err() { return },
        }
    }
}

/// Returns the latest computed checkpoint if it has not yet appeared in the log.
fn undecided(core: &Core, found: Option<u64>) -> Option<u64> {
    let newest = found.or_else(|| found_before(core))?;
    (newest > *core.cluster.decided.borrow()).then_some(newest)
}

/// The newest checkpoint computed before the restart. A realm's only voter does not repeat the round.
fn found_before(core: &Core) -> Option<u64> {
    if voter_keys(&core.machine, &core.store.view()).ok()?.len() <= 1 {
        return None;
    }
    let kept = core.store.checkpoint_last().ok()??.index;
    let is_own = kept.is_multiple_of(CHECKPOINT_INTERVAL) && !is_copied(&core.store, kept).ok()?;
    is_own.then_some(kept)
}

/// Collects signatures and proposes the checkpoint, retrying until it is applied.
async fn run_round(core: &Core, index: u64) -> Result<()> {
    let mut decided = core.cluster.decided.subscribe();
    loop {
        // A checkpoint entry has a timestamp too, so the leader's clock must be checked first.
        if let Err(error) = core.cluster.prepare_to_lead(&core.progress).await {
            tracing::debug!(index, %error, "a signing round is waiting");
            sleep(PAUSE).await;
            continue;
        }
        let checkpoint = collect(core, index).await?;
        core.intake.propose(core.entry(v1::entry::Kind::Checkpoint(checkpoint)), None).await?;
        // Retry on timeout: a change of voters can invalidate the entry, and the log may lose its queue.
        if timeout(DECIDE_WAIT, decided.wait_for(|decided| *decided >= index)).await.is_ok() {
            return Ok(());
        }
    }
}

/// Polls the voters until a majority has signed the same values.
async fn collect(core: &Core, index: u64) -> Result<v1::Checkpoint> {
    let mut round = checkpoint::signing_round(core.id, &core.machine, &core.store, index)?;
    if round.is_of_one() {
        let values = core.store.checkpoint_get(index).map_err(internal)?;
        let values = values.ok_or_else(|| internal("a checkpoint is not kept any more"))?;
        return Ok(values.with(Vec::new()));
    }
    loop {
        if let Some(decided) = ask_voters(core, &mut round).await {
            return Ok(decided);
        }
        if round.missing().next().is_none() {
            return Err(Error::internal(format!(
                "checkpoint {index}: no majority of the voters agrees, so it is unclear which nodes are wrong: \
                 {round}; compare them with `althing status`"
            )));
        }
        sleep(PAUSE).await;
    }
}

async fn ask_voters(core: &Core, round: &mut SigningRound) -> Option<v1::Checkpoint> {
    let index = round.index;
    let ask = |voter| async move { (voter, ask_voter(core, voter, index).await) };
    let mut asked: FuturesUnordered<_> = round.missing().copied().map(ask).collect();
    while let Some((voter, answer)) = asked.next().await {
        let failed = |error: &Error| tracing::debug!(index, %voter, %error, "asking a voter for a checkpoint failed");
        let Ok(Some((values, signature))) = answer.inspect_err(failed) else { continue };
        match round.add(values, signature) {
            Ok(Some(decided)) => return Some(decided),
            Ok(None) => {}
            Err(error) => {
                tracing::warn!(index, %voter, %error, "ignoring an invalid vote on a checkpoint")
            }
        }
    }
    None
}

async fn ask_voter(core: &Core, voter: PublicKey, index: u64) -> Result<Option<Vote>> {
    let cluster = &core.cluster;
    if let Some(own) = cluster.identity.as_ref().filter(|own| own.key.public() == voter) {
        return vouch(&core.store, &core.id, index, &own.key);
    }
    let id = cluster.links.directory().id(&voter);
    let id = id.ok_or_else(|| Error::unavailable("its address is not known here yet"))?;
    let answer = cluster.links.ask(id, kind::VOUCH, body_of(index), ANSWER_WAIT).await?;
    if answer.is_empty() {
        return Ok(None);
    }
    let vote: v1::Checkpoint = decode("vote on a checkpoint", &answer)?;
    let values = CheckpointValues::try_from(&vote)?;
    let signature = vote.signatures.into_iter().next();
    let signature = signature.ok_or_else(|| Error::invalid("a vote without a signature"))?;
    Ok(Some((values, signature)))
}

type Vote = (CheckpointValues, v1::CheckpointSignature);

/// Returns this node's signed checkpoint values, or an empty response if it has none. Both nodes must be voters.
pub(super) fn vote(core: &Core, from: &PublicKey, body: &[u8]) -> Result<Bytes> {
    let identity = core.cluster.identity.as_ref();
    let identity = identity.ok_or_else(|| internal("cannot answer: this node has no key"))?;
    let index = super::number("request for a vote", body)?;
    let voters = voter_keys(&core.machine, &core.store.view()).map_err(internal)?;
    for node in [*from, identity.key.public()] {
        if !voters.contains(&node) {
            return Err(Error::denied(format!(
                "checkpoint {index}: node {node} is not a voter as far as this node knows"
            )));
        }
    }
    let vote = vouch(&core.store, &core.id, index, &identity.key)?;
    let vote = vote.map(|(values, signature)| values.with(vec![signature]).encode_to_vec());
    Ok(vote.unwrap_or_default().into())
}
