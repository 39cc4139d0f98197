//! Tracks verified signatures so that each node checks them only once: at the intake if it proposes the entry,
//! otherwise at apply time.

use althing_protocol::{Hash, v1};
use parking_lot::Mutex;
use std::{
    collections::HashSet,
    sync::atomic::{AtomicU64, Ordering},
};

/// Maximum number of cached verifications. Lost proposals would otherwise accumulate, so the older half is evicted when
/// full.
const AT_INTAKE_MAX: usize = 1 << 16;

/// Envelopes whose signatures do not need verifying again at apply time.
#[derive(Debug, Default)]
pub(crate) struct Verified {
    /// Two generations, the newer first.
    at_intake: Mutex<[HashSet<Hash>; 2]>,
    /// Entries up to this index were verified before being appended, because this node was the sole voter. Only ever
    /// decreases.
    checked_to: AtomicU64,
}

impl Verified {
    pub(crate) fn new(checked_to: u64) -> Self {
        Self { at_intake: Mutex::default(), checked_to: AtomicU64::new(checked_to) }
    }

    pub(crate) fn check_after(&self, index: u64) {
        self.checked_to.fetch_min(index, Ordering::AcqRel);
    }

    pub(crate) fn needs_no_check(&self, index: u64) -> bool {
        index <= self.checked_to.load(Ordering::Acquire)
    }

    /// Records an envelope that the intake checked.
    pub(crate) fn add(&self, envelope: &v1::Envelope) {
        // A sole voter never looks one up.
        if self.needs_no_check(u64::MAX) {
            return;
        }
        let name = name(envelope);
        let [newer, older] = &mut *self.at_intake.lock();
        if newer.len() >= AT_INTAKE_MAX / 2 {
            *older = std::mem::take(newer);
        }
        newer.insert(name);
    }

    /// Removes `envelope` from the cache and returns whether the intake had verified it.
    pub(crate) fn take(&self, envelope: &v1::Envelope) -> bool {
        let name = name(envelope);
        self.at_intake.lock().iter_mut().any(|checked| checked.remove(&name))
    }
}

/// Computes the cache key from both signature and body, so that a signature cannot be reused for a different body.
fn name(envelope: &v1::Envelope) -> Hash {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&(envelope.signature.len() as u64).to_le_bytes());
    hasher.update(&envelope.signature).update(&envelope.body);
    Hash(*hasher.finalize().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Follower, key, put, realm};
    use althing_log::{Committed, Replica};
    use althing_protocol::{Batch, sign, sys};
    use prost::Message;
    use tempfile::TempDir;

    #[test]
    fn an_envelope_matches_once_and_only_with_the_same_body() {
        let envelope = |n| v1::Envelope { body: vec![n; 3], signature: vec![1; 64] };
        let verified = Verified::default();
        verified.add(&envelope(1));
        assert_eq!([2, 1, 1].map(|n| verified.take(&envelope(n))), [false, true, false]);
    }

    #[test]
    fn lost_proposals_are_evicted() {
        let verified = Verified::default();
        let numbered =
            |n: u32| v1::Envelope { body: n.to_le_bytes().to_vec(), signature: vec![1; 64] };
        let count = 2 * AT_INTAKE_MAX as u32;
        for n in 0..count {
            verified.add(&numbered(n));
            let held: usize = verified.at_intake.lock().iter().map(HashSet::len).sum();
            assert!(held <= AT_INTAKE_MAX);
        }
        assert!(!verified.take(&numbered(0)), "it was lost long ago");
        let newest = count - AT_INTAKE_MAX as u32 / 2..count;
        assert!(newest.into_iter().all(|n| verified.take(&numbered(n))));
    }

    /// A blank entry at the next index.
    fn next(follower: &Follower) -> Committed {
        let at = follower.replica.applied();
        let index = at.index + 1;
        let term = at.term;
        let node = at.node;
        Committed { index, term, node, bytes: None, membership: None }
    }

    /// Encodes a Raft membership with one voter and an empty address.
    fn only_voter(id: u8) -> Vec<u8> {
        let bytes = vec![0x12, 3, 0x0a, 1, id, 0x1a, 2, 0x08, id];
        assert_eq!(althing_log::voters(&bytes).unwrap(), [u64::from(id)].into());
        bytes
    }

    fn entry(follower: &Follower, is_forged: bool) -> Committed {
        let batch = Batch {
            realm: follower.core.id,
            author: key(1).public(),
            session: 99,
            sequence: 1,
            instructions: vec![sys::put("/a", "forged")],
        };
        let mut envelope = sign(&key(1), batch);
        envelope.signature[0] ^= u8::from(is_forged);
        let kind = v1::entry::Kind::Signed(v1::Signed::from(envelope));
        let entry = v1::Entry { timestamp_us: 1, seed: vec![0; 16], kind: Some(kind) };
        Committed { bytes: Some(entry.encode_to_vec().into()), ..next(follower) }
    }

    /// Applies `entries` as one batch. Returns, for each signed entry, whether its signature was rejected.
    async fn refused(follower: &Follower, mut entries: Vec<Committed>) -> Vec<bool> {
        (0..).zip(&mut entries).for_each(|(place, entry)| entry.index += place);
        let ran = follower.replica.apply(entries).await.unwrap();
        let failure = |outcomes: Vec<v1::Outcome>| outcomes[0].clone().into_output().unwrap_err();
        ran.into_iter().map(|outcomes| failure(outcomes).message.contains("signature")).collect()
    }

    async fn checks(follower: &Follower) -> bool {
        refused(follower, vec![entry(follower, true)]).await[0]
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn signatures_are_verified_once_another_node_can_lead() {
        let dir = TempDir::new().unwrap();
        let first = realm(dir.path()).await;
        put(&first, "a", 1).await;
        first.shutdown().await.unwrap();
        drop(first);
        let follower = Follower::open(dir.path());
        let mut entries = Vec::from([true, false, true, false].map(|it| entry(&follower, it)));
        entries.insert(1, Committed { membership: Some(only_voter(2)), ..next(&follower) });
        assert_eq!(refused(&follower, entries).await, [false, false, true, false]);
        follower.close();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn replay_skips_verification_only_for_previously_verified_entries() {
        let dir = TempDir::new().unwrap();
        realm(dir.path()).await.shutdown().await.unwrap();
        let state = dir.path().join("state.redb");
        let copy = dir.path().join("copy");
        std::fs::copy(&state, &copy).unwrap();
        let begin = async || {
            std::fs::copy(&copy, &state).unwrap();
            let follower = Follower::open(dir.path());
            follower
                .apply(vec![Committed { membership: Some(only_voter(2)), ..next(&follower) }])
                .await;
            assert!(checks(&follower).await, "a bad signature is bad each time");
            follower
        };
        let follower = begin().await;
        for _ in 0..1_024 {
            follower.apply(vec![next(&follower)]).await;
        }
        follower.close();
        let follower = begin().await;
        assert!(!checks(&follower).await, "the entry at this index was good");
        follower.close();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn only_a_sole_voter_skips_verification_on_replay() {
        let dir = TempDir::new().unwrap();
        let first = realm(dir.path()).await;
        put(&first, "a", 1).await;
        first.shutdown().await.unwrap();
        drop(first);
        // These entries are already in the log at startup.
        let follower = Follower::open(dir.path());
        assert!(!checks(&follower).await, "its own intake did");
        let membership = Some(only_voter(2));
        follower.apply(vec![Committed { membership, ..next(&follower) }]).await;
        assert!(checks(&follower).await, "another node proposes from there on");
        let membership = Some(only_voter(1));
        follower.apply(vec![Committed { membership, ..next(&follower) }]).await;
        assert!(checks(&follower).await, "what came between was never checked");
        let membership = Some(only_voter(2));
        follower.apply(vec![Committed { membership, ..next(&follower) }]).await;
        follower.close();
        let follower = Follower::open(dir.path());
        assert!(checks(&follower).await, "another node proposed it");
        follower.close();
    }
}
