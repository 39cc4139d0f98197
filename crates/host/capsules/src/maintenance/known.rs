//! Loads the records and layout override for indexed capsules.

use super::{LayoutOverride, Name, Place, row};
use crate::{
    Change, Layout, halted,
    record::Record,
    records::{Path, Records},
    trash,
};
use althing_chunks::{Part, chunk::Link};
use althing_context::json;
use althing_keys::Keys;
use althing_machine::capsules as holds;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use std::{collections::HashSet, ops::ControlFlow, sync::Arc};
use uuid::Uuid;

/// Capsules loaded per page. Their layout overrides fit in one transaction.
pub(super) const PAGE_CAPSULES: usize = 64;
/// Maximum number of a capsule's names considered when choosing its layout.
const NAMES_MAX: usize = 64;

/// A capsule's records and layout, as of one view.
pub(super) struct Known {
    pub(super) id: Uuid,
    /// The records and their paths. Empty if the capsule was deleted.
    pub(super) records: Vec<(Path, Record)>,
    /// The effective placement: the stored override, or else that of the first record.
    pub(super) row: LayoutOverride,
    /// Revision of the stored override, or 0 if there is none.
    pub(super) revision: u64,
    pub(super) layout: Layout,
    /// The view's log index.
    pub(super) index: u64,
    keys: Arc<Keys>,
}

impl Known {
    /// Reads the capsules `ids` from this node's current state.
    pub(super) async fn read(records: &Arc<Records>, ids: Vec<Uuid>) -> Result<Vec<Self>> {
        records
            .inspect(Freshness::Local, move |records, view| Self::read_in(records, view, ids))
            .await
    }

    /// Reads the capsules `ids` from `view`. Blocks.
    pub(super) fn read_in(records: &Records, view: &View, ids: Vec<Uuid>) -> Result<Vec<Self>> {
        let missing = || Error::unavailable("realm keys: have not reached this node yet");
        let keys = records.keyring.get(view)?.ok_or_else(missing)?;
        let fleet = records.fleet(view)?;
        let read = |id| {
            let records = records_of(records, view, &keys, id)?;
            let (row, revision) = LayoutOverride::get(view, &keys, id)?;
            let row =
                row.or_else(|| Some(LayoutOverride::of(&records.first()?.1))).unwrap_or_default();
            let layout = fleet.resolve(row.layout());
            let index = view.applied().index;
            Ok(Self { id, records, row, revision, layout, index, keys: Arc::clone(&keys) })
        };
        ids.into_iter().map(read).collect()
    }

    /// Returns the records' links, deduplicated because copies of a capsule share them.
    pub(super) fn links(&self) -> Vec<Link> {
        let mut seen = HashSet::new();
        let all = self.records.iter().flat_map(|(_, record)| &record.links);
        all.copied().filter(|link| seen.insert(link.name)).collect()
    }

    /// Builds a change that stores `row` as the layout override. Deletes the override instead if it matches the
    /// records, or if the capsule no longer exists.
    pub(super) fn replace_row(&self, row: &LayoutOverride) -> Result<Change> {
        let key = row::key(self.id);
        let change = Change::default().expect(&key, Some(self.revision));
        if self.records.iter().all(|(_, record)| LayoutOverride::of(record) == *row) {
            return Ok(change.delete(&key));
        }
        Ok(change.put(&key, self.keys.seal(key.as_bytes(), &json::encode(row))?))
    }

    /// Returns the copy or shard of `link` that the layout assigns to `member`.
    pub(super) fn part(&self, link: &Link, member: u64) -> Option<Part> {
        let (_, form) = self.layout.forms(link.is_list).find(|(holder, _)| *holder == member)?;
        Some(Part { name: link.name, form })
    }
}

fn records_of(
    records: &Records,
    view: &View,
    keys: &Keys,
    id: Uuid,
) -> Result<Vec<(Path, Record)>> {
    let names: Vec<Name> = records.index().census.names(id).take(NAMES_MAX).collect();
    let mut records = Vec::new();
    for Name { path, place } in names {
        let open = |value: Vec<u8>| Record::open(keys, path.as_bytes(), &value).ok()?;
        let record = match place {
            Place::Path => kv::get(view, &path)?.and_then(|stored| open(stored.value)),
            Place::Hold(id) => {
                holds::find(view, &id.parse()?).map_err(halted)?.and_then(|it| open(it.record))
            }
            Place::Trash(position) => trash::record(view, keys, position)?,
        };
        // Check the id, since the view may be newer than the index.
        records.extend(record.filter(|it| it.details.id == id).map(|record| (path, record)));
    }
    Ok(records)
}

/// Calls `take` for each held capsule. Blocks.
pub(crate) fn each_held(
    view: &View,
    mut take: impl FnMut(&holds::Capsule) -> Result<()>,
) -> Result<()> {
    let mut after = 0;
    loop {
        let page = holds::list(view, after).map_err(halted)?;
        let Some((last, _)) = page.last() else { return Ok(()) };
        after = *last;
        page.iter().try_for_each(|(_, capsule)| take(capsule))?;
    }
}

/// Calls `take` with the path, value and links of everything that looks like a record: keys, then holds. Does not check
/// seals. Blocks.
pub(crate) fn each_record(
    view: &View,
    mut take: impl FnMut(&[u8], &[u8], Vec<Link>) -> Result<()>,
) -> Result<()> {
    let mut take = |path: &[u8], value: &[u8]| {
        Record::claimed_links(value).map_or(Ok(()), |links| take(path, value, links))
    };
    kv::each(view, "/", None, |key, stored| take(&key, &stored.value).map(ControlFlow::Continue))?;
    each_held(view, |held| take(held.path.as_bytes(), &held.record))
}
