//! A rebalancing pass: scans the capsules and writes a layout override for each one that should move.

use super::{
    concerned,
    plan::{Move, Planner, Subject},
};
use crate::{
    Change, Layout,
    maintenance::{
        LayoutOverride,
        census::Shape,
        known::{Known, PAGE_CAPSULES},
        rooms::seed_of,
        row::Source,
    },
    placement::Placed,
    records::Records,
    trash::Snapshots,
};
use althing_protocol::Result;
use althing_realm::{Freshness, blocking_with};
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// Maximum capsules examined per acquisition of the catalog lock.
const SEARCHED_MAX: usize = 1_024;

struct Pass<'a> {
    records: &'a Arc<Records>,
    planner: Planner,
    blocked: BTreeMap<Uuid, Vec<u64>>,
    snapshots: Arc<Snapshots>,
    moved: usize,
}

/// Reassigns the `blocked` capsules, or all capsules if `searches` is set. Returns the number of overrides written.
pub(super) async fn run(
    records: &Arc<Records>,
    planner: Planner,
    blocked: BTreeMap<Uuid, Vec<u64>>,
    searches: bool,
) -> Result<usize> {
    let searches = searches && {
        let index = records.index();
        !concerned(&index.census, &planner, index.trash.count).is_empty()
    };
    if !searches && blocked.is_empty() {
        return Ok(0);
    }
    let ids: Vec<_> = blocked.keys().copied().collect();
    let snapshots =
        Arc::new(records.inspect(Freshness::Local, |_, view| Snapshots::of(view)).await?);
    let mut pass = Pass { records, planner, blocked, snapshots, moved: 0 };
    pass.decide(ids).await?;
    let mut from = searches.then(Uuid::nil);
    while let Some(first) = from.filter(|_| records.realm.leads()) {
        let planner = pass.planner.clone();
        let snapshots = Arc::clone(&pass.snapshots);
        let mut ids;
        (ids, from) =
            blocking_with(records, move |records| Ok(search(records, &planner, &snapshots, first)))
                .await?;
        ids.retain(|id| !pass.blocked.contains_key(id));
        pass.decide(ids).await?;
    }
    Ok(pass.moved)
}

/// Finds the next capsules to move, starting at `first`. Also returns the id at which to resume.
fn search(
    records: &Records,
    planner: &Planner,
    snapshots: &Snapshots,
    first: Uuid,
) -> (Vec<Uuid>, Option<Uuid>) {
    let index = records.index();
    let mut entries = index.census.sized_from(first);
    let mut ids = Vec::new();
    for (id, shape, size) in entries.by_ref().take(SEARCHED_MAX) {
        let is_deleted = index.is_expiring(id, snapshots);
        ids.extend(
            planner.next(Subject { shape, seed: id, size, is_deleted, blocked: &[] }).map(|_| id),
        );
    }
    (ids, entries.next().map(|(id, ..)| id))
}

impl Pass<'_> {
    async fn decide(&mut self, ids: Vec<Uuid>) -> Result<()> {
        for page in ids.chunks(PAGE_CAPSULES) {
            let mut change = Change::default();
            for known in Known::read(self.records, page.to_vec()).await? {
                if let Some(row) = self.next_row(&known) {
                    change = change.and(known.replace_row(&row)?);
                    self.moved += 1;
                }
            }
            if !change.is_empty() {
                self.records.commit(change).await?;
                self.records.catch_up(Freshness::Linearizable).await?;
            }
        }
        Ok(())
    }

    fn next_row(&mut self, Known { id, records, row, .. }: &Known) -> Option<LayoutOverride> {
        let (_, record) = records.first()?;
        let is_deleted = self.records.index().is_expiring(*id, &self.snapshots);
        let blocked = self.blocked.get(id).map_or(&[][..], Vec::as_slice);
        let Move { from, to, is_thinned } = self.planner.next(Subject {
            shape: &Shape::of(row),
            seed: seed_of(record),
            size: record.size(),
            is_deleted,
            blocked,
        })?;
        self.planner.book(&from, &to, record.size());
        let source = (row.layout() != Some(&to)).then_some(Source { layout: Some(from) });
        let mut moving_from = row.moving_from.clone().or(source);
        // A blocked member never received its copy, so it cannot be a source.
        if let Some(Source { layout: Some(Layout { stripe: None, members }) }) = &mut moving_from {
            members.retain(|id| !blocked.contains(id));
        }
        let placed =
            Placed { layout: Some(to), is_thinned, ..row.placed.clone().unwrap_or_default() };
        Some(LayoutOverride { placed: Some(placed), moving_from, next: row.next.clone() })
    }
}
