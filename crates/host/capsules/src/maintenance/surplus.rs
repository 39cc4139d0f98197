//! Deletes parts that no layout assigns to this node, although their chunks are still in use.
//!
//! The order of the steps keeps each chunk readable; `docs/internals/capsules.md` says why.

use super::{
    LayoutOverride, Pace,
    census::Shape,
    collect::{strike, witness},
    doubt,
    known::each_record,
};
use crate::{Layout, record::Record, records::Records};
use althing_chunks::{
    ANSWER_WAIT, Part, Store,
    chunk::Link,
    wire::{Line, Question},
};
use althing_protocol::{Error, Hash, Result};
use althing_realm::{Freshness, View, blocking_with};
use futures::{FutureExt, future::join_all};
use parking_lot::Mutex;
use std::{
    collections::{HashMap, HashSet},
    mem,
    sync::Arc,
};
use tokio::time::{Instant, timeout};
use uuid::Uuid;

/// Delay between passes, as a multiple of the time that a pass takes to read all records.
const PAUSE_FACTOR: u32 = 20;

pub(super) struct Surplus {
    pub(super) records: Arc<Records>,
    pub(super) store: Arc<Store>,
    pub(super) pace: Arc<Pace>,
    /// The parts that may be surplus.
    parts: Mutex<Parts>,
    /// One pass runs at a time. The value is the earliest time for the next pass.
    turn: tokio::sync::Mutex<Option<Instant>>,
}

#[derive(Default)]
struct Parts {
    new: HashSet<Part>,
    /// The number of parts in the running pass.
    taken: usize,
    /// Parts that a put or a read needed in the last pass.
    held: HashSet<Part>,
}

impl Surplus {
    pub(super) fn new(records: Arc<Records>, store: Arc<Store>, pace: Arc<Pace>) -> Arc<Self> {
        let (parts, turn) = Default::default();
        Arc::new(Self { records, store, pace, parts, turn })
    }

    pub(super) fn note(&self, parts: impl IntoIterator<Item = Part>) {
        self.parts.lock().new.extend(parts);
    }

    /// Returns a filter that skips parts that every current layout would assign to this node, to save memory in a pass.
    pub(super) fn doubts(&self) -> impl Fn(Part) -> bool + use<> {
        let me = self.records.realm.me();
        let census = &self.records.index().census;
        let layouts = census.tally.keys().map(|it| census.fleet.resolve(it.layout.as_ref()));
        let own = |layout: Layout| layout.forms(false).find(|(member, _)| *member == me);
        let places: HashSet<_> = layouts.map(own).collect();
        move |part| places.iter().any(|it| *it != Some((me, part.form)))
    }

    /// Pauses surplus deletion until the guard is dropped. Returns `None` if a running pass takes too long.
    pub(super) async fn try_pause(&self) -> Option<impl Drop> {
        timeout(ANSWER_WAIT, self.turn.lock()).await.ok()
    }

    /// Counts pending surplus parts, excluding those held by transfers, which may take hours.
    pub(super) fn count(&self) -> u64 {
        let parts = self.parts.lock();
        (parts.new.len() + parts.taken) as u64
    }
}

/// One capsule's reference to a chunk.
#[derive(Clone)]
struct Claim {
    id: Uuid,
    layout: Arc<Layout>,
    is_settled: bool,
    is_list: bool,
}

/// The parts that must exist elsewhere before a part is deleted, each with its member and one capsule that needs it.
type Proofs = HashMap<(u64, Part), Uuid>;

#[derive(Default)]
struct Pass {
    freed: Vec<Part>,
    held: HashSet<Part>,
    /// Parts whose replacements are not all stored yet.
    early: Vec<Part>,
    /// Members that did not respond or were missing a part. Skipped for the rest of this pass.
    failed: HashSet<u64>,
}

impl Surplus {
    pub(super) async fn shed_backlog(self: Arc<Self>) -> Result<()> {
        let next = self.turn.try_lock().map(|next| *next);
        let is_due = next.is_ok_and(|next| next.is_none_or(|at| Instant::now() >= at));
        if is_due { self.shed(Vec::new()).await.map(drop) } else { Ok(()) }
    }

    /// Checks the recorded candidates and `more`, and returns the parts that it deleted.
    pub(super) async fn shed(self: &Arc<Self>, more: Vec<Part>) -> Result<Vec<Part>> {
        let mut next = self.turn.lock().await;
        if !self.records.index().census.fleet.may_shed(self.records.realm.me()) {
            return Ok(Vec::new());
        }
        let parts = {
            let mut parts = self.parts.lock();
            let mut all = mem::take(&mut parts.new);
            parts.taken = all.len();
            all.extend(mem::take(&mut parts.held).into_iter().chain(more));
            all
        };
        if parts.is_empty() {
            return Ok(Vec::new());
        }
        self.store.local_chunks.doom(parts.clone()).await;
        let outcome = self.pass(&parts, &mut next).await;
        self.store.local_chunks.doom(HashSet::new()).await;
        let mut left = self.parts.lock();
        left.taken = 0;
        let pass = outcome.inspect_err(|_| left.new.extend(parts))?;
        left.new.extend(pass.early);
        left.held = pass.held;
        Ok(pass.freed)
    }

    async fn pass(
        self: &Arc<Self>,
        parts: &HashSet<Part>,
        next: &mut Option<Instant>,
    ) -> Result<Pass> {
        let mut pass = Pass::default();
        let witness = self.store.ledger.witness();
        let lines = self.call_witnesses(&mut pass).await?;
        let names: HashSet<Hash> = parts.iter().map(|part| part.name).collect();
        let view = self.records.realm.view(Freshness::Linearizable).await?;
        let began = Instant::now();
        let (claims, unread) = self.claims(view, names.clone()).await?;
        *next = Some(Instant::now() + began.elapsed() * PAUSE_FACTOR);
        let mut free = names;
        let mut held = witness.retire(&HashSet::new(), 0).links_to(&free);
        for line in lines {
            held.extend(witness::hear(line, None).await?);
        }
        strike(&self.store, &mut free, held).await?;
        for &part in parts {
            let claims = claims.get(&part.name).map_or(&[][..], Vec::as_slice);
            let Some(proofs) = proofs(self.records.realm.me(), part, claims) else { continue };
            if !free.contains(&part.name) {
                pass.held.insert(part);
            } else if self.is_proven(&proofs, &mut pass.failed).await
                && self.store.local_chunks.remove_doomed(part).await?
            {
                self.store.counters.surplus_parts.add(1);
                pass.freed.push(part);
            } else {
                pass.early.push(part);
            }
        }
        if !pass.freed.is_empty() {
            // Recheck unreadable capsules, which may share a chunk whose part was just deleted.
            let census = &mut self.records.index().census;
            unread.into_iter().for_each(|id| census.check(id));
        }
        Ok(pass)
    }

    /// Returns the references to the chunks in `names`, and the capsules whose chunk lists are currently unreadable.
    async fn claims(
        self: &Arc<Self>,
        view: View,
        names: HashSet<Hash>,
    ) -> Result<(HashMap<Hash, Vec<Claim>>, Vec<Uuid>)> {
        let find = move |this: &Self| Ok((this.linked(&view, &names)?, names));
        let (linked, names) = blocking_with(self, find).await?;
        let mut claims = HashMap::new();
        let mut unread = Vec::new();
        for (link, claim) in linked {
            let leaves = self.store.leaves(link).await.ok().flatten();
            unread.extend(leaves.is_none().then_some(claim.id));
            let all = leaves.into_iter().flatten().chain(link.is_list.then_some(link));
            for link in all.filter(|link| names.contains(&link.name)) {
                let known: &mut Vec<Claim> = claims.entry(link.name).or_default();
                let claim = Claim { is_list: link.is_list, ..claim.clone() };
                let is_alike =
                    |it: &Claim| it.layout == claim.layout && it.is_settled == claim.is_settled;
                if !known.iter().any(is_alike) {
                    known.push(claim);
                }
            }
        }
        Ok((claims, unread))
    }

    /// Returns all record links that point to a chunk list or to one of `names`. Blocks.
    fn linked(&self, view: &View, names: &HashSet<Hash>) -> Result<Vec<(Link, Claim)>> {
        let fleet = self.records.fleet(view)?;
        let mut linked = Vec::new();
        if !fleet.may_shed(self.records.realm.me()) {
            return Err(Error::unavailable(
                "node: the realm considers it absent, so it keeps its surplus copies for now",
            ));
        }
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(linked) };
        each_record(view, |path, value, mut links| {
            links.retain(|link| link.is_list || names.contains(&link.name));
            if links.is_empty() {
                return Ok(());
            }
            let (id, row) = match Record::open_any(&keys, path, value) {
                Ok(Some(record)) => (
                    record.details.id,
                    Some(LayoutOverride::in_force(&self.records.keyring, view, &record)?),
                ),
                Ok(None) => return Ok(()),
                // The layout is unknown without the realm key, so treat the chunks as moving and keep all their parts.
                Err(_) => (Uuid::nil(), None),
            };
            let layout = Arc::new(fleet.resolve(row.as_ref().and_then(LayoutOverride::layout)));
            // Never treat a copy as surplus while the capsule is under-replicated.
            let is_settled = row.is_some_and(|row| {
                row.is_settled()
                    && !(row.layout().is_some() && fleet.is_short(&Shape::of(&row), &layout))
            });
            let claim = Claim { id, layout, is_settled, is_list: false };
            linked.extend(links.into_iter().map(|link| (link, claim.clone())));
            Ok(())
        })?;
        Ok(linked)
    }

    /// Asks each member to verify its part, and returns whether all are intact. Triggers repair of any bad part.
    async fn is_proven(&self, proofs: &Proofs, failed: &mut HashSet<u64>) -> bool {
        if proofs.keys().any(|(member, _)| failed.contains(member)) {
            return false;
        }
        let check = |&(member, part): &(u64, Part)| self.store.check_at(member, part);
        let checks: Vec<_> = proofs.keys().map(check).collect();
        let mut largest = 0;
        for ((&(member, _), &id), read) in proofs.iter().zip(join_all(checks).await) {
            if let Ok(Some(bytes)) = read {
                largest = largest.max(bytes);
                continue;
            }
            failed.insert(member);
            if read.is_ok() {
                let own = doubt(&self.records, vec![id]).boxed();
                self.store.ask_each(vec![member], Question::Doubt { ids: vec![id] }, own).await;
            }
        }
        self.pace.spend(largest).await;
        !proofs.keys().any(|(member, _)| failed.contains(member))
    }

    /// Asks the other members to track chunks in use. Chunks stay readable even if a member does not respond.
    async fn call_witnesses(&self, pass: &mut Pass) -> Result<Vec<Line>> {
        let mut others = self.store.placement()?.members;
        let fleet = self.records.index().census.fleet.clone();
        others.retain(|member| *member != self.records.realm.me() && fleet.is_there(*member));
        let call = |member| timeout(ANSWER_WAIT, witness::call(&self.store, member));
        let calls: Vec<_> = others.iter().copied().map(call).collect();
        let mut lines = Vec::new();
        for (member, line) in others.into_iter().zip(join_all(calls).await) {
            match line {
                Ok(Ok(line)) => lines.push(line),
                _ => _ = pass.failed.insert(member),
            }
        }
        Ok(lines)
    }
}

/// Returns the remote parts to verify before deleting `part`, or `None` if it is not surplus on `me`. Unreferenced
/// chunks are left to GC.
fn proofs(me: u64, part: Part, claims: &[Claim]) -> Option<Proofs> {
    let mut proofs = Proofs::new();
    for claim in claims {
        if !claim.is_settled || claim.layout.members.is_empty() {
            return None;
        }
        let forms = claim.layout.forms(claim.is_list);
        proofs.extend(forms.map(|(member, form)| ((member, Part { form, ..part }), claim.id)));
    }
    (!proofs.is_empty() && !proofs.contains_key(&(me, part))).then_some(proofs)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Stripe;

    #[test]
    fn copy_is_surplus_only_after_all_referencing_capsules_have_moved() {
        let claim = |stripe, members: &[u64], is_settled| {
            let layout = Arc::new(Layout { stripe, members: members.to_vec() });
            Claim { id: Uuid::nil(), layout, is_settled, is_list: false }
        };
        let coded = claim(Some(Stripe { data: 2, parity: 1 }), &[1, 2, 3], true);
        let needs =
            |claims: &[Claim]| proofs(1, Part::copy(Hash([7; 32])), claims).map(|all| all.len());
        assert_eq!(needs(&[coded.clone(), claim(None, &[2, 3], true)]), Some(5));
        assert_eq!(needs(&[coded.clone(), claim(None, &[1, 2], true)]), None);
        assert_eq!(needs(&[coded.clone(), claim(None, &[2, 3], false)]), None);
        assert_eq!(needs(&[Claim { is_list: true, ..coded }]), None);
        assert_eq!(needs(&[claim(None, &[], true)]), None);
        assert_eq!(needs(&[]), None);
    }
}
