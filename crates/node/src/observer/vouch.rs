//! Verifies this node's hash chains against the heads signed by voters.

use super::{Observer, head};
use althing_protocol::{Head, PublicKey};
use althing_realm::{Realm, blocking};
use futures::future::join_all;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// The interval at which each voter is polled.
const PAUSE: Duration = Duration::from_secs(1);

/// Per-voter results of comparing signed heads.
#[derive(Default)]
pub(super) struct Vouchers(BTreeMap<PublicKey, Voucher>);

#[derive(Default)]
struct Voucher {
    /// Index up to which the voter's chains match this node's.
    agrees_to: u64,
    /// Index of the first mismatching head.
    differs_at: Option<u64>,
    /// A head that this node has not reached yet.
    ahead: Option<Head>,
}

/// Compares heads until the realm stops. Stops the realm if a majority of voters disagrees with this node.
pub(super) async fn run(observer: Arc<Observer>, realm: Arc<Realm>) {
    while realm.stopped().is_none() {
        let asked = observer
            .nodes
            .iter()
            .map(|(node, contact)| async { (contact.key, head(node, contact, "").await) });
        for (voter, told) in join_all(asked).await {
            match told {
                Ok(head) => compare(&observer, &realm, voter, head).await,
                Err(error) => tracing::debug!(%voter, %error, "asking a voter for its signature"),
            }
        }
        if let Some(index) = observer.told.lock().vouchers.refuted(observer.nodes.len()) {
            realm.distrust(format!(
                "what this node read up to entry {index} is not what the voters signed: the node that it read \
                 from left something out, or changed it. Remove this data directory, and run `althing observe` \
                 again with a token from a member that you trust"
            ));
        }
        sleep(PAUSE).await;
    }
}

/// Compares a voter's head with the local chains, which may require a disk read.
async fn compare(observer: &Observer, realm: &Arc<Realm>, voter: PublicKey, head: Head) {
    let applied = *realm.applied().borrow();
    let Some(head) = observer.told.lock().vouchers.due(voter, head, applied) else { return };
    let realm = Arc::clone(realm);
    match blocking(move || realm.head_at(head.index)).await {
        Ok(own) => observer.told.lock().vouchers.add(voter, head, own),
        Err(error) => tracing::warn!(%error, "comparing with a voter"),
    }
}

impl Vouchers {
    /// Returns the voter's next head to compare. A head beyond `applied` is deferred.
    fn due(&mut self, voter: PublicKey, head: Head, applied: u64) -> Option<Head> {
        let voucher = self.0.entry(voter).or_default();
        // Keep the older head. Otherwise a node that always lags a little would never compare anything.
        let head = *voucher.ahead.get_or_insert(head);
        if head.index > applied {
            return None;
        }
        voucher.ahead.take()
    }

    /// Records whether `head` matches this node's `own` head at that entry. `own` is None if this node started after
    /// the entry.
    fn add(&mut self, voter: PublicKey, head: Head, own: Option<Head>) {
        let voucher = self.0.entry(voter).or_default();
        match own {
            None => {}
            Some(own) if own == head => voucher.agrees_to = voucher.agrees_to.max(head.index),
            Some(_) => _ = voucher.differs_at.get_or_insert(head.index),
        }
    }

    /// Returns the highest index confirmed by a majority of `voters`.
    pub(super) fn vouched_to(&self, voters: usize) -> u64 {
        let mut agreed: Vec<u64> = self.0.values().map(|voucher| voucher.agrees_to).collect();
        agreed.sort_unstable_by(|a, b| b.cmp(a));
        agreed.get(voters / 2).copied().unwrap_or(0)
    }

    /// Returns the index at which a majority of `voters` disagrees with this node, if any.
    fn refuted(&self, voters: usize) -> Option<u64> {
        let mut differ: Vec<u64> =
            self.0.values().filter_map(|voucher| voucher.differs_at).collect();
        differ.sort_unstable();
        differ.get(voters / 2).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Hash;

    fn head(index: u64, way: u8) -> Head {
        Head { index, entry_chain: Hash([way; 32]), result_chain: Hash([0; 32]) }
    }

    #[test]
    fn confirming_or_rejecting_the_local_chain_needs_a_majority() {
        let mut vouchers = Vouchers::default();
        let mut tell = |voter: u8, head: Head, applied: u64| {
            let voter = PublicKey([voter; 32]);
            if let Some(head) = vouchers.due(voter, head, applied) {
                vouchers.add(voter, head, (head.index > 3).then(|| self::head(head.index, 1)));
            }
            (vouchers.vouched_to(3), vouchers.refuted(3))
        };
        // Heads from before this node's initial state are ignored.
        assert_eq!(tell(1, head(3, 2), 10), (0, None));
        assert_eq!(tell(1, head(10, 1), 10), (0, None));
        assert_eq!(tell(2, head(8, 1), 10), (8, None));
        // A head from a voter that is ahead is compared once this node catches up.
        assert_eq!(tell(3, head(12, 1), 10), (8, None));
        assert_eq!(tell(3, head(15, 1), 12), (10, None));
        // A single disagreeing voter is not enough, because it may be lying.
        assert_eq!(tell(1, head(11, 2), 12), (10, None));
        assert_eq!(tell(2, head(12, 2), 12), (10, Some(12)));
    }

    #[test]
    fn sole_voter_is_a_majority() {
        let mut vouchers = Vouchers::default();
        vouchers.add(PublicKey([1; 32]), head(3, 2), Some(head(3, 1)));
        assert_eq!((vouchers.vouched_to(1), vouchers.refuted(1)), (0, Some(3)));
    }
}
