//! Decides when a rolled-back node may rejoin consensus.
//!
//! The node has lost track of which entries it acknowledged, but every committed entry is stored on a majority. Once
//! another voter from every possible majority has responded, the newest of their logs contains them all. That log's
//! last entry is the *floor*. The node only follows members that have reached the floor, and has caught up once it
//! reaches the floor itself.

use super::{History, compare::Account};
use crate::{blocking_with, realm::Core};
use althing_log::Id;
use althing_protocol::Result;
use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
};

/// Result of the last history comparison with a member.
enum PeerStatus {
    Silent,
    /// The member's history has forked, so this node cannot catch up from it.
    Forked,
    Told(Box<Account>),
}

impl History {
    /// Whether this possibly rolled-back node may accept entries from `member`, or vote for it. With two voters, there
    /// would otherwise be no leader to catch up from.
    pub(super) fn may_follow(&self, member: u64) -> bool {
        let Some(floor) = *self.floor.lock() else { return false };
        self.compared.lock().get(&member).is_some_and(|it| it.account.last >= Some(floor))
    }

    /// Keeps the lowest target seen, or the node would never catch up with a busy realm.
    pub(super) fn lower_floor(&self, found: Id) {
        let mut floor = self.floor.lock();
        *floor = Some(floor.map_or(found, |known| known.min(found)));
    }

    fn witnesses(&self, members: Vec<u64>) -> BTreeMap<u64, PeerStatus> {
        let witness = |id| match self.recent(id).map(|compared| compared.account) {
            _ if self.fork(id).is_some() => (id, PeerStatus::Forked),
            Some(account) => (id, PeerStatus::Told(Box::new(account))),
            None => (id, PeerStatus::Silent),
        };
        members.into_iter().map(witness).collect()
    }
}

/// Clears this node's rollback status once it has caught up. Runs after each poll.
pub(super) async fn rejoin(core: &Arc<Core>) -> Result<()> {
    let cluster = &core.cluster;
    let history = &core.cluster.history;
    let Some(setback) = history.memory.get().past.setback else { return Ok(()) };
    let log = cluster.log()?;
    let own = Account::own(core, &log)?;
    if let Some(found) = floor(&own, setback.held, &history.witnesses(cluster.others())) {
        history.lower_floor(found);
    }
    let floor = *history.floor.lock();
    if floor.is_none() {
        return Ok(());
    }
    if own.last < floor {
        if own.voters == [cluster.me] && core.stop.reason().is_none() {
            history.needs_restart.store(true, Ordering::Relaxed);
            core.stop.end(
                "this node was started from an old copy of its data, and another member has the later writes; \
                 it fetches them when it starts again",
            );
        }
        return Ok(());
    }
    log.flush().await?;
    let end = |core: &Core| core.cluster.history.memory.commit(|it| it.past.end_setback());
    blocking_with(core, end).await?;
    *history.floor.lock() = None;
    tracing::warn!("this node has caught up, and takes part again");
    Ok(())
}

/// Computes the catch-up target, or `None` if too few `others` have responded. `held` is an index that this node stored
/// before the rollback.
fn floor(own: &Account, held: u64, others: &BTreeMap<u64, PeerStatus>) -> Option<Id> {
    let me = own.side.member;
    let accounts = others.values().filter_map(|witness| match witness {
        PeerStatus::Told(account) => Some(&**account),
        _ => None,
    });
    let accounts: Vec<_> = accounts.chain([own]).collect();
    // Use the newest log's voter set, since the local one may be stale.
    let voters = &accounts.iter().max_by_key(|account| account.last)?.voters;

    let witness = |id| others.get(id).unwrap_or(&PeerStatus::Silent);
    let follows = |id| accounts.iter().any(|it| !it.has_gone_back && it.followers.contains(id));
    let other_voters = || voters.iter().filter(|id| **id != me);
    let remembering = other_voters().filter(|id| match witness(id) {
        PeerStatus::Told(account) => !account.has_gone_back,
        PeerStatus::Silent => follows(id),
        PeerStatus::Forked => true,
    });
    let meets_each_majority = remembering.count() * 2 >= voters.len();
    if !meets_each_majority && other_voters().any(|id| matches!(witness(id), PeerStatus::Silent)) {
        return None;
    }

    // A learner's log may end with entries that will never commit, unless there is a sole voter, which commits every
    // entry.
    let end = |it: &&Account| match voters.contains(&it.side.member) || *voters == [me] {
        true => it.last,
        false => it.applied,
    };
    let floor = accounts.iter().filter_map(end).max()?;
    let may_turn_up = others.values().any(|it| matches!(it, PeerStatus::Silent))
        && !others.values().any(|it| matches!(it, PeerStatus::Forked));
    (floor.index >= held || !may_turn_up).then_some(floor)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn account(member: u64, index: u64, voters: u64) -> Account {
        let last = Some(Id { term: 1, node: 1, index });
        let mut account =
            Account { last, applied: last, voters: (1..=voters).collect(), ..Account::default() };
        account.side.member = member;
        account
    }

    /// Computes the catch-up target for member 1, which was rolled back from entry 15 to entry 10.
    fn floor_among(members: u64, voters: u64, told: Vec<Account>) -> Option<u64> {
        let mut others = BTreeMap::from_iter((2..=members).map(|id| (id, PeerStatus::Silent)));
        others.extend(told.into_iter().map(|it| (it.side.member, PeerStatus::Told(Box::new(it)))));
        let own = Account { has_gone_back: true, ..account(1, 10, voters) };
        floor(&own, 15, &others).map(|floor| floor.index)
    }

    #[test]
    fn catch_up_target_covers_writes_acknowledged_by_any_majority() {
        for voters in 2..=5_u64 {
            let has = |set: u32, id: u64| set >> (id - 1) & 1 == 1;
            let sets = || 0..1_u32 << voters;
            for holders in sets().filter(|set| u64::from(set.count_ones()) * 2 > voters) {
                for answering in sets() {
                    let told = (2..=voters).filter(|id| has(answering, *id));
                    let told =
                        told.map(|id| account(id, if has(holders, id) { 30 } else { 20 }, voters));
                    let told = Vec::from_iter(told);
                    let all_answer = told.len() as u64 == voters - 1;
                    let floor = floor_among(voters, voters, told);
                    assert!(floor == Some(30) || (floor.is_none() && !all_answer));
                }
            }
        }
    }

    #[test]
    fn leader_response_also_covers_its_followers() {
        let leader = Account { followers: vec![3], ..account(2, 30, 3) };
        assert_eq!(floor_among(3, 3, vec![leader]), Some(30));
    }

    #[test]
    fn other_rolled_back_voters_count_only_once_all_have_answered() {
        let back = |id, voters| Account { has_gone_back: true, ..account(id, 12, voters) };
        assert_eq!(floor_among(5, 5, vec![back(2, 5), account(3, 20, 5), account(4, 20, 5)]), None);
        assert_eq!(floor_among(3, 3, vec![back(2, 3), back(3, 3)]), Some(12));
    }

    #[test]
    fn rejoin_does_not_wait_for_a_replaced_voter() {
        let told = [2, 4].map(|id| Account { voters: vec![1, 2, 4], ..account(id, 30, 3) });
        assert_eq!(floor_among(4, 3, told.into()), Some(30));
    }

    #[test]
    fn a_sole_voter_waits_for_the_learner_that_has_its_writes() {
        assert_eq!(floor_among(2, 1, Vec::new()), None);
        assert_eq!(floor_among(2, 1, vec![account(2, 30, 1)]), Some(30));
    }
}
