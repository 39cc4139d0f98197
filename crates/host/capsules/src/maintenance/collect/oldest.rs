//! Chooses trashed versions to evict for a put. Each is weighed by the local disk space it would free, which can be far
//! below its size because of compression and shared chunks.

use super::Collector;
use crate::{
    maintenance::known::each_record,
    trash::{Position, Snapshots, record},
};
use althing_chunks::{
    Disk, Held, Part,
    chunk::{Link, unpack_list},
};
use althing_protocol::{Hash, Result};
use althing_realm::View;
use std::collections::{BTreeMap, HashMap};

/// Evict this extra fraction of the trash, up to a cap, so that the next small puts do not trigger GC.
const MARGIN_DIVISOR: u64 = 32;
const MARGIN_BYTES_MAX: u64 = 1 << 30;

impl Collector {
    /// Returns the oldest versions that would free `lack` bytes plus a margin, or none if the trash is too small.
    /// Blocks.
    pub(super) fn oldest(&self, view: &View, lack: u64, held: &Held) -> Result<Vec<Position>> {
        let disk = &self.store.local_chunks.disk;
        let versions = self.expiring(view, held)?;
        if versions.is_empty() {
            return Ok(Vec::new());
        }
        // A chunk is freed with the newest version that uses it, unless another record uses it too.
        let mut freed_by = HashMap::new();
        for (position, names) in &versions {
            freed_by.extend(names.iter().map(|name| (*name, *position)));
        }
        each_record(view, |key, _, links| {
            if !Position::of_key(key).is_some_and(|at| versions.contains_key(&at)) {
                chunks(disk, &links)?.iter().for_each(|name| _ = freed_by.remove(name));
            }
            Ok(())
        })?;

        let margin = (self.records.index().trash.bytes / MARGIN_DIVISOR).min(MARGIN_BYTES_MAX);
        let mut oldest = Vec::new();
        let mut bytes = 0;
        for (position, mut names) in versions {
            names.retain(|name| freed_by.contains_key(name));
            oldest.extend((disk.stored_bytes(&names)? > 0).then_some(position));
            names.retain(|name| freed_by[name] == position);
            bytes += disk.stored_bytes(&names)?;
            if bytes >= lack.saturating_add(margin) {
                break;
            }
        }
        Ok(if bytes >= lack { oldest } else { Vec::new() })
    }

    /// Returns the versions that are neither retained nor in use, with their chunks. Blocks.
    fn expiring(&self, view: &View, held: &Held) -> Result<BTreeMap<Position, Vec<Hash>>> {
        let snapshots = Snapshots::of(view)?;
        let mut versions = BTreeMap::new();
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(versions) };
        let positions: Vec<_> = {
            let index = self.records.index();
            let free = index.trash.oldest_first().filter(|it| index.is_expiring(it.id, &snapshots));
            free.filter(|it| !it.is_marker).map(|it| it.position).collect()
        };
        for position in positions {
            if let Some(record) = record(view, &keys, position)?
                && !record.links.iter().any(|link| held.contains(link))
            {
                versions.insert(position, chunks(&self.store.local_chunks.disk, &record.links)?);
            }
        }
        Ok(versions)
    }
}

/// Returns the distinct chunks reachable from `links`. Chunk lists are local, as all layout members store them. Blocks.
fn chunks(disk: &Disk, links: &[Link]) -> Result<Vec<Hash>> {
    let mut names: Vec<_> = links.iter().map(|link| link.name).collect();
    for list in links.iter().filter(|link| link.is_list) {
        let leaves = disk.get(Part::copy(list.name))?.and_then(|stored| unpack_list(&stored));
        names.extend(leaves.into_iter().flatten().map(|leaf| leaf.name));
    }
    names.sort_unstable();
    names.dedup();
    Ok(names)
}
