//! The leader's safety check before removing voters. If too few remaining voters are reachable, nothing could commit,
//! not even undoing the removal.

use super::{
    list,
    live::{InLog, Live, SILENT_MS_MAX},
};
use crate::realm::Core;
use althing_protocol::{Error, Result};
use std::collections::BTreeSet;

/// # Errors
/// `conflict` if no quorum would be reachable without the voters in `gone`.
pub(crate) fn check_votes_without(core: &Core, gone: &BTreeSet<u64>) -> Result<()> {
    if !core.cluster.standing()?.leads {
        // The log refuses a follower's proposal, and the real leader runs this check.
        return Ok(());
    }
    let live = core.cluster.live_here(None)?;
    let members = core.members()?;
    let voters = members.iter().filter(|member| member.is_voter()).map(|member| member.id);
    let voters: BTreeSet<u64> = voters.collect();
    check(&voters, gone, &live)
}

/// Checks that a majority of the remaining voters is reachable. A pending voter only counts once it has caught up and
/// votes in Raft.
fn check(voters: &BTreeSet<u64>, gone: &BTreeSet<u64>, live: &Live) -> Result<()> {
    let left: BTreeSet<u64> = voters.difference(gone).copied().collect();
    // The machine rejects removing the last voter with a better message. Removing a non-voter is always safe.
    if left.is_empty() || left.len() == voters.len() {
        return Ok(());
    }
    let of = |id: &u64| live.members.get(id);
    let votes = |id: &&u64| of(id).is_some_and(|member| member.in_log() == InLog::Voter);
    let answers = |id: &&u64| {
        of(id).is_some_and(|member| member.heard_ms_ago.is_some_and(|ms| ms <= SILENT_MS_MAX))
    };
    let voting: BTreeSet<u64> = left.iter().filter(votes).copied().collect();
    let answering = voting.iter().filter(answers).count();
    if answering * 2 > voting.len() {
        return Ok(());
    }
    let gone = list(gone.intersection(voters));
    Err(Error::conflict(match voting.is_empty() {
        true => format!(
            "member {gone}: its vote is still needed, because the remaining voters, {}, have not caught \
             up yet; wait until `althing members` shows that one of them votes",
            list(&left)
        ),
        false => format!(
            "member {gone}: its vote is still needed, because some of the remaining voters ({}) are not \
             responding: {}; start their nodes, or remove their votes first with `althing demote`",
            list(&voting),
            list(voting.iter().filter(|id| !answers(id)))
        ),
    }))
}

#[cfg(test)]
mod tests {
    use super::{super::live::LiveMember, *};

    fn set<const N: usize>(ids: [u64; N]) -> BTreeSet<u64> {
        ids.into()
    }

    /// Builds a report with member 1 as leader. `others` lists each peer's Raft role and time since last contact.
    fn live(others: &[(u64, InLog, Option<u64>)]) -> Live {
        let member = |in_log: InLog, heard_ms_ago| LiveMember {
            in_log: in_log.into(),
            heard_ms_ago,
            ..LiveMember::default()
        };
        let others = others.iter().map(|(id, in_log, heard)| (*id, member(*in_log, *heard)));
        let members = others.chain([(1, member(InLog::Voter, Some(0)))]).collect();
        Live { by: 1, leader: Some(1), term: 1, members }
    }

    #[test]
    fn a_quorum_of_the_remaining_voters_must_respond() {
        use InLog::{Learner, Voter};
        let up = Some(10);
        let down = Some(60_000);
        let three = [(2, Voter, up), (3, Voter, down)];
        let cases = [
            (set([1, 2, 3]), set([3]), &three[..], None),
            (set([1, 2, 3]), set([2]), &three, Some("are not responding: 3")),
            (set([1, 2, 3]), set([2, 3]), &three, None),
            // Member 2 has never responded.
            (set([1, 2]), set([1]), &[(2, Voter, None)], Some("are not responding: 2")),
            // Member 4 is not a voter.
            (set([1, 2]), set([4]), &[(2, Voter, down)], None),
            // Removing the last voter is rejected by the machine instead.
            (set([1]), set([1]), &[], None),
            (set([1, 2]), set([1]), &[(2, Learner, up)], Some("have not caught up")),
            (set([1, 2, 3]), set([2]), &[(2, Voter, up), (3, Learner, up)], None),
        ];
        for (voters, gone, others, refused) in cases {
            let checked = check(&voters, &gone, &live(others));
            match refused {
                None => assert_eq!(checked, Ok(()), "{voters:?} {gone:?} {others:?}"),
                Some(words) => {
                    let error = checked.unwrap_err();
                    assert!(error.message.contains(words), "{error}");
                }
            }
        }
    }
}
