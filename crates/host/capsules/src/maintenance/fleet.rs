//! Member availability for repair. The leader records which members are offline, so that all nodes agree.

use super::{census::Shape, space};
use crate::{Change, KEEPS, LABEL, Labels, Layout, placement::NodeFacts, records::Records};
use althing_chunks::{Placement, Store, limits::COPIES_MAX, wire::Question};
use althing_context::{Retries, json};
use althing_protocol::{Error, Kind, Result, v1};
use althing_realm::{Freshness, View, kv, now_us};
use futures::{FutureExt, future};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

const ROSTER: &str = "/.althing/nodes/roster";
/// A member's leaving status expires this long after the last request, so an aborted command has no lasting effect.
const LEAVING_US: u64 = 120_000_000;

/// Members that are temporarily excluded from receiving data.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Roster {
    pub(super) gone: BTreeSet<u64>,
    /// Members that are back online. They keep their parts until the leader has re-evaluated placement.
    pub(super) returning: BTreeSet<u64>,
    /// When each member's leaving status expires.
    pub(super) leaving: BTreeMap<u64, u64>,
}

impl Roster {
    /// Reads the roster and its revision. A corrupt value is treated as empty, and replaced on the next change. Blocks.
    fn get(view: &View) -> Result<(Self, u64)> {
        let read = |stored: kv::Stored| {
            (json::decode(ROSTER, &stored.value).unwrap_or_default(), stored.modify)
        };
        Ok(kv::get(view, ROSTER)?.map(read).unwrap_or_default())
    }

    fn is_absent(&self, member: u64) -> bool {
        self.gone.contains(&member) || self.leaving.contains_key(&member)
    }

    fn note_silences(&mut self, silences: &BTreeMap<u64, Duration>, gone_after: Duration) {
        self.returning.extend(self.gone.iter().filter(|member| !silences.contains_key(member)));
        self.gone.retain(|member| silences.contains_key(member));
        self.gone
            .extend(silences.iter().filter(|(_, time)| **time >= gone_after).map(|(id, _)| id));
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Fleet {
    /// All members that support capsules, in the order in which they become keepers.
    pub(super) members: Vec<u64>,
    /// The members that offer to store chunks.
    pub(super) willing: Vec<u64>,
    /// The members that are expected to be offline often.
    pub(super) often_off: Vec<u64>,
    /// The keepers that cannot report their free space, because they have too many labels.
    pub(super) unmeasured: Vec<u64>,
    pub(super) roster: Roster,
}

impl Fleet {
    /// Builds the fleet from `members` and the stored roster. Blocks.
    pub(super) fn read(view: &View, members: &[v1::Member]) -> Result<Self> {
        let unmeasured = members.iter().filter(|it| offers(it) && space::cannot_report(it));
        let unmeasured = unmeasured.map(|member| member.id).collect();
        let Placement { members, willing, often_off } = Placement::of(members);
        Ok(Self { members, willing, often_off, unmeasured, roster: Roster::get(view)?.0 })
    }

    /// Returns `layout`, or else the implicit layout: the first keepers that are not absent.
    pub(crate) fn resolve(&self, layout: Option<&Layout>) -> Layout {
        layout.cloned().unwrap_or_else(|| {
            let mut members = self.willing.clone();
            if members.iter().any(|member| !self.roster.is_absent(*member)) {
                members.retain(|member| !self.roster.is_absent(*member));
            }
            members.truncate(COPIES_MAX);
            Layout { stripe: None, members }
        })
    }

    /// Returns the default number of copies. Offline keepers still count, unless they are marked as often off.
    pub(super) fn default_copies(&self) -> usize {
        self.willing
            .iter()
            .filter(|member| self.stays(**member) && !self.sleeps(**member))
            .count()
            .min(COPIES_MAX)
    }

    /// The members that get copies by default.
    pub(super) fn keepers(&self) -> Vec<u64> {
        if self.held_back_by().is_none() {
            self.willing.clone()
        } else {
            self.resolve(None).members
        }
    }

    pub(super) fn sleeps(&self, member: u64) -> bool {
        self.often_off.contains(&member) && self.roster.gone.contains(&member)
    }

    /// Whether `layout` has fewer members than a capsule with `shape` should have.
    pub(super) fn is_short(&self, shape: &Shape, layout: &Layout) -> bool {
        shape.copies.is_some_and(|copies| layout.members.len() < copies.min(self.default_copies()))
    }

    /// Returns a keeper whose unknown free space confines new capsules to the first keepers.
    pub(super) fn held_back_by(&self) -> Option<u64> {
        self.unmeasured.iter().copied().find(|member| self.is_there(*member))
    }

    /// Returns whether GC may skip `member` if it does not answer.
    pub(crate) fn may_pass_over(&self, member: u64) -> bool {
        self.often_off.contains(&member) || !self.is_there(member)
    }

    /// Returns false if `member` is leaving, has left, or no longer offers storage.
    pub(super) fn stays(&self, member: u64) -> bool {
        self.willing.contains(&member) && !self.roster.leaving.contains_key(&member)
    }

    pub(super) fn is_keeper_leaving(&self) -> bool {
        self.roster.leaving.keys().any(|member| self.willing.contains(member))
    }

    /// Returns whether `member` belongs to the realm and is not marked as gone.
    pub(super) fn is_there(&self, member: u64) -> bool {
        self.members.contains(&member) && !self.roster.gone.contains(&member)
    }

    /// Returns whether `member` may delete surplus parts. Absent members keep theirs, as their exclusion is temporary.
    pub(super) fn may_shed(&self, member: u64) -> bool {
        !self.roster.is_absent(member) && !self.roster.returning.contains(&member)
    }

    #[cfg(test)]
    pub(super) fn of(members: &[u64], gone: &[u64]) -> Self {
        let roster = Roster { gone: gone.iter().copied().collect(), ..Roster::default() };
        Self { members: members.to_vec(), willing: members.to_vec(), roster, ..Self::default() }
    }
}

/// How many more members `layout` can lose if only those matching `has` supply their parts. Negative if data is lost.
pub(super) fn spare(layout: &Layout, has: impl Fn(u64) -> bool) -> isize {
    let givers = layout.members.iter().filter(|member| has(**member)).count();
    givers.cast_signed() - layout.stripe.map_or(1, |stripe| isize::from(stripe.data))
}

fn offers(member: &v1::Member) -> bool {
    member.labels.iter().any(|label| label.name == LABEL && label.value == KEEPS)
}

impl Records {
    /// Returns member availability as of `view`. Blocks.
    pub(crate) fn fleet(&self, view: &View) -> Result<Fleet> {
        Fleet::read(view, &self.realm.members()?)
    }

    /// Returns the storage members in the form passed to placement programs. Blocks.
    pub(crate) fn nodes(&self, view: &View) -> Result<Vec<NodeFacts>> {
        let (roster, _) = Roster::get(view)?;
        let facts = |member: v1::Member| {
            let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
            let mut labels: Labels = member.labels().into_iter().map(owned).collect();
            let free = labels.remove(space::LABEL).and_then(|free| free.parse().ok());
            let id = member.id;
            let free_bytes = free.unwrap_or(u64::MAX);
            NodeFacts { id, labels, free_bytes, is_absent: roster.is_absent(id) }
        };
        Ok(self.realm.members()?.into_iter().filter(offers).map(facts).collect())
    }

    /// Excludes `member` from layouts for at least the next minute.
    pub(crate) async fn mark_leaving(self: &Arc<Self>, member: u64) -> Result<()> {
        self.catch_up(Freshness::Linearizable).await?;
        if !self.realm.members()?.iter().any(|known| known.id == member) {
            return Err(Error::not_found(format!(
                "member {member}: does not exist; `althing members` lists the members"
            )));
        }
        if self.index().census.is_empty() {
            return Ok(());
        }
        self.change_roster(move |roster| {
            let until_us = roster.leaving.entry(member).or_default();
            if *until_us < now_us() + LEAVING_US / 2 {
                *until_us = now_us() + LEAVING_US;
            }
        })
        .await
    }

    /// Clears the leaving status, so that `member` can receive data again immediately.
    pub(super) async fn unmark_leaving(self: &Arc<Self>, member: u64) -> Result<()> {
        self.change_roster(move |roster| {
            roster.returning.extend(roster.leaving.remove(&member).map(|_| member));
        })
        .await
    }

    /// Applies `edit` to the roster, and again if another write came first. Requests and the leader's background
    /// work both write it.
    pub(super) async fn change_roster(self: &Arc<Self>, edit: impl Fn(&mut Roster)) -> Result<()> {
        let mut retries = Retries::default();
        loop {
            let (before, revision) =
                self.inspect(Freshness::Local, |_, view| Roster::get(view)).await?;
            let mut roster = before.clone();
            edit(&mut roster);
            if roster == before {
                return Ok(());
            }
            let change = Change::default().expect(ROSTER, Some(revision));
            match self.commit(change.put(ROSTER, json::encode(&roster))).await {
                Err(error) if error.kind == Kind::Conflict => {
                    retries.wait_or_give_up("the list of absent members").await?;
                }
                committed => return committed,
            }
        }
    }
}

/// On the leader, records which members have gone offline or returned.
pub(super) async fn watch_members(
    records: &Arc<Records>,
    store: &Store,
    gone_after: Duration,
) -> Result<()> {
    let is_idle = {
        let census = &records.index().census;
        census.is_empty() && census.fleet.roster == Roster::default()
    };
    if is_idle || !records.realm.leads() {
        return Ok(());
    }
    records.catch_up(Freshness::Local).await?;
    let members = store.placement()?.members;
    let mut silences = records.realm.silences().await?;
    // A new leader has no failure history, so require a response before treating a member as back.
    let mut back = Vec::from_iter(records.index().census.fleet.roster.gone.clone());
    back.retain(|member| !silences.contains_key(member));
    let question = Question::Doubt { ids: Vec::new() };
    let answers = store.ask_each(back, question, future::ok(()).boxed()).await;
    let failed = answers.into_iter().filter(|(_, answer)| answer.is_err());
    silences.extend(failed.map(|(member, _)| (member, Duration::ZERO)));
    records
        .change_roster(move |roster| {
            roster.note_silences(&silences, gone_after);
            let (ended, going): (BTreeMap<_, _>, _) =
                roster.leaving.iter().partition(|(_, until_us)| **until_us < now_us());
            roster.leaving = going;
            roster.returning.extend(ended.into_keys());
            roster.gone.retain(|member| members.contains(member));
            roster.returning.retain(|member| members.contains(member));
        })
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_member_replaces_an_offline_keeper() {
        let keepers = |members, gone| Fleet::of(members, gone).resolve(None).members;
        assert_eq!(keepers(&[1, 2, 3, 4], &[]), [1, 2, 3]);
        assert_eq!(keepers(&[1, 2, 3, 4], &[2]), [1, 3, 4]);
        assert_eq!(keepers(&[1], &[1]), [1]);
    }

    #[test]
    fn member_remains_offline_after_a_leader_change_until_it_responds() {
        let mut roster = Roster::default();
        let limit = Duration::from_secs(600);
        roster.note_silences(&[(2, limit), (3, limit / 2)].into(), limit);
        roster.note_silences(&[(2, Duration::ZERO)].into(), limit);
        assert_eq!((&roster.gone, roster.returning.len()), (&[2].into(), 0));
        roster.note_silences(&BTreeMap::new(), limit);
        assert_eq!((roster.gone.len(), &roster.returning), (0, &[2].into()));
    }
}
