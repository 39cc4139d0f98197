//! Checkpoints: the entry chain, result chain and state hash at an index, put in the log for all nodes to compare.
//!
//! Every node computes the values, and each voter signs its own. Once a majority has signed identical values, they are
//! appended to the log. Any node that disagrees halts, even the leader. Checkpoints without a majority are ignored. A
//! sole voter does not need to sign, because it is the only writer.

use crate::halt::internal;
use althing_machine::{Halt, Machine};
use althing_protocol::{CheckpointValues, Error, PublicKey, RealmId, Result, SecretKey, v1};
use althing_state::{Store, View};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

/// Local metadata key for the index (little-endian u64) at which the state was copied from another node. This node did
/// not compute that checkpoint, so it does not sign it.
pub(crate) const COPIED: &str = "copied";

pub(crate) fn voter_keys(machine: &Machine, view: &View) -> Result<BTreeSet<PublicKey>, Halt> {
    let members = machine.members(view)?;
    let keys = members.iter().filter(|member| member.is_voter());
    let keys = keys.map(|member| PublicKey::try_from(member.key.as_slice()));
    keys.collect::<Result<_>>().map_err(|error| Halt::new(format!("state: {error}")))
}

/// Returns the index at which this node last installed another node's state.
pub(crate) fn copied_at(store: &Store) -> Result<Option<u64>> {
    let copied = store.meta_get(COPIED).map_err(internal)?;
    Ok(copied.and_then(|bytes| bytes.try_into().ok()).map(u64::from_le_bytes))
}

/// Returns whether the checkpoint values at `index` were copied from another node.
pub(crate) fn is_copied(store: &Store, index: u64) -> Result<bool> {
    Ok(copied_at(store)? == Some(index))
}

/// Signs the local checkpoint values at `index` with `node`. Returns `None` if they are not yet computed, were pruned,
/// or were copied from another node.
pub(crate) fn vouch(
    store: &Store,
    id: &RealmId,
    index: u64,
    node: &SecretKey,
) -> Result<Option<(CheckpointValues, v1::CheckpointSignature)>> {
    if is_copied(store, index)? {
        return Ok(None);
    }
    let values = store.checkpoint_get(index).map_err(internal)?;
    Ok(values.map(|values| (values, values.sign(id, node))))
}

/// Starts collecting the current voters' signatures for the checkpoint at `index`.
pub(crate) fn signing_round(
    id: RealmId,
    machine: &Machine,
    store: &Store,
    index: u64,
) -> Result<SigningRound> {
    let voters = voter_keys(machine, &store.view()).map_err(internal)?;
    Ok(SigningRound { realm: id, index, voters, votes: BTreeMap::new() })
}

/// Collects signed checkpoint values for one index, one vote per voter.
#[derive(Debug)]
pub(crate) struct SigningRound {
    realm: RealmId,
    pub(crate) index: u64,
    voters: BTreeSet<PublicKey>,
    votes: BTreeMap<PublicKey, (CheckpointValues, v1::CheckpointSignature)>,
}

impl SigningRound {
    pub(crate) fn is_of_one(&self) -> bool {
        self.voters.len() <= 1
    }

    /// Counts a vote. Returns the signed checkpoint once a majority of the voters agrees. This node may be in the
    /// minority.
    ///
    /// # Errors
    /// `invalid` or `denied` if the vote is rejected.
    pub(crate) fn add(
        &mut self,
        values: CheckpointValues,
        signature: v1::CheckpointSignature,
    ) -> Result<Option<v1::Checkpoint>> {
        if values.index != self.index {
            return Err(Error::invalid(format!(
                "vote on checkpoint {}: it is about checkpoint {}",
                self.index, values.index
            )));
        }
        let node = values.verify(&self.realm, &signature)?;
        check_voter(self.index, &node, &self.voters)?;
        self.votes.insert(node, (values, signature));
        let agreeing = self.votes.values().filter(|(theirs, _)| *theirs == values);
        let signatures: Vec<_> = agreeing.map(|(_, signature)| signature.clone()).collect();
        let decides = signatures.len() >= quorum(&self.voters);
        Ok(decides.then(|| values.with(signatures)))
    }

    /// The voters who have not voted.
    pub(crate) fn missing(&self) -> impl Iterator<Item = &PublicKey> {
        self.voters.iter().filter(|voter| !self.votes.contains_key(voter))
    }
}

/// Lists each voter's result chain and state hash.
impl fmt::Display for SigningRound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (n, (node, (values, _))) in self.votes.iter().enumerate() {
            let CheckpointValues { result_chain, state_hash, .. } = values;
            let comma = if n > 0 { ", " } else { "" };
            write!(f, "{comma}node {node} results {result_chain} state {state_hash}")?;
        }
        Ok(())
    }
}

/// Verifies a checkpoint, and returns its values and signers.
///
/// # Errors
/// When the checkpoint is malformed, has too few signatures, or has one that is bad, repeated or not a voter's.
pub(crate) fn vouched(
    realm: &RealmId,
    checkpoint: &v1::Checkpoint,
    voters: &BTreeSet<PublicKey>,
) -> Result<(CheckpointValues, BTreeSet<PublicKey>)> {
    let values = CheckpointValues::try_from(checkpoint)?;
    let index = values.index;
    // There is no need to check more signatures than there are voters.
    let signatures = checkpoint.signatures.iter().take(voters.len() + 1);
    let mut signers = BTreeSet::new();
    for signature in signatures {
        let node = values.verify(realm, signature)?;
        check_voter(index, &node, voters)?;
        if !signers.insert(node) {
            return Err(Error::invalid(format!("checkpoint {index}: node {node} signed it twice")));
        }
    }
    if signers.len() < quorum(voters) && voters.len() > 1 {
        return Err(Error::denied(format!(
            "checkpoint {index}: signed by {} of {} voters, but requires {}",
            signers.len(),
            voters.len(),
            quorum(voters)
        )));
    }
    Ok((values, signers))
}

pub(crate) fn quorum<T>(voters: &BTreeSet<T>) -> usize {
    voters.len() / 2 + 1
}

fn check_voter(index: u64, node: &PublicKey, voters: &BTreeSet<PublicKey>) -> Result<()> {
    match voters.contains(node) {
        true => Ok(()),
        false => Err(Error::denied(format!(
            "checkpoint {index}: {node} signed it but is not a voter of the realm"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{Hash, Kind};

    const REALM: RealmId = RealmId([9; 32]);

    fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    fn voters(count: u8) -> BTreeSet<PublicKey> {
        (1..=count).map(|n| key(n).public()).collect()
    }

    fn values(state: u8) -> CheckpointValues {
        CheckpointValues {
            index: 32_768,
            entry_chain: Hash([1; 32]),
            result_chain: Hash([2; 32]),
            state_hash: Hash([state; 32]),
        }
    }

    fn signed(by: &[u8]) -> v1::Checkpoint {
        values(3).with(by.iter().map(|n| values(3).sign(&REALM, &key(*n))).collect())
    }

    /// Each case: the number of voters, the signers, and whether the checkpoint is valid.
    #[test]
    fn checkpoint_requires_signatures_from_a_majority() {
        for (count, signers, counts) in [
            (0, &[][..], true),
            (1, &[], true),
            (1, &[1], true),
            (2, &[1], false),
            (2, &[1, 2], true),
            (3, &[1], false),
            (3, &[3, 1], true),
            (4, &[1, 2], false),
            (5, &[1, 2, 5], true),
            (3, &[1, 4], false),
            (3, &[1, 1], false),
            (1, &[2], false),
        ] {
            let verdict = vouched(&REALM, &signed(signers), &voters(count));
            assert_eq!(verdict.is_ok(), counts, "{signers:?} of {count}: {verdict:?}");
        }
    }

    #[test]
    fn votes_without_a_valid_signature_are_rejected() {
        let good = signed(&[1, 2]);
        assert!(vouched(&REALM, &good, &voters(3)).is_ok());
        let other = v1::Checkpoint { state_hash: vec![4; 32], ..good.clone() };
        let later = v1::Checkpoint { index: 65_536, ..good.clone() };
        let short = v1::Checkpoint { entry_chain: vec![1; 31], ..good.clone() };
        for (checkpoint, kind) in
            [(other, Kind::Denied), (later, Kind::Denied), (short, Kind::Invalid)]
        {
            assert_eq!(vouched(&REALM, &checkpoint, &voters(3)).unwrap_err().kind, kind);
        }
        let elsewhere = vouched(&RealmId([8; 32]), &good, &voters(3)).unwrap_err();
        assert_eq!(elsewhere.kind, Kind::Denied);
    }

    #[test]
    fn signing_round_returns_the_majority_values() {
        let vote = |round: &mut SigningRound, n: u8, state: u8| {
            round.add(values(state), values(state).sign(&REALM, &key(n)))
        };
        let votes = BTreeMap::new();
        let mut round = SigningRound { realm: REALM, index: 32_768, voters: voters(5), votes };
        assert_eq!(vote(&mut round, 1, 7), Ok(None), "the one that is wrong");
        assert_eq!(vote(&mut round, 2, 3), Ok(None));
        assert_eq!(vote(&mut round, 2, 3), Ok(None), "the same vote counts once");
        assert_eq!(vote(&mut round, 3, 3), Ok(None));
        assert_eq!(vote(&mut round, 6, 3).unwrap_err().kind, Kind::Denied, "no voter");
        let forged = round.add(values(3), values(7).sign(&REALM, &key(4)));
        assert_eq!(forged.unwrap_err().kind, Kind::Denied);
        assert_eq!(round.missing().count(), 2);
        let checkpoint = vote(&mut round, 4, 3).unwrap().expect("three of five");
        let (found, signers) = vouched(&REALM, &checkpoint, &voters(5)).unwrap();
        assert_eq!((found, signers.len()), (values(3), 3));
        let old = CheckpointValues { index: 1, ..values(3) };
        let old = round.add(old, old.sign(&REALM, &key(5)));
        assert_eq!(old.unwrap_err().kind, Kind::Invalid);
    }
}
