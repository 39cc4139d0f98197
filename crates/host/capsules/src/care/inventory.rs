//! The capsules of a stopped node, compared with the files on its disk. No key is needed for this.

use super::known::each_record;
use crate::{
    chunk::{self, Link},
    store::{Disk, Part},
    trash::Position,
};
use althing_protocol::Result;
use althing_realm::View;
use std::path::Path;

/// The capsules in a state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// Paths and holds that have a capsule.
    pub capsules: u64,
    /// The paths of those with a chunk of which this disk has neither a copy nor a shard.
    pub incomplete: Vec<String>,
}

/// Looks in the folder `dir` for the file of each chunk in `view`. Reads only the chunks that list other chunks, and
/// asks no bucket. Blocks.
///
/// # Errors
/// When the state or the disk cannot be read.
pub fn inventory(dir: &Path, view: &View) -> Result<Inventory> {
    let disk = Disk::new(dir.to_owned(), 0);
    let mut found = Inventory::default();
    each_record(view, |path, _, links| {
        // Without a key, a capsule in the trash has no path to show.
        if Position::of_key(path).is_some() {
            return Ok(());
        }
        found.capsules += 1;
        if !has_parts(&disk, links)? {
            found.incomplete.push(String::from_utf8_lossy(path).into());
        }
        Ok(())
    })?;
    Ok(found)
}

fn has_parts(disk: &Disk, links: Vec<Link>) -> Result<bool> {
    let (lists, mut leaves): (Vec<_>, Vec<_>) = links.into_iter().partition(|link| link.is_list);
    for list in lists {
        let stored = disk.get(Part::copy(list.name))?;
        let Some(more) = stored.as_deref().and_then(chunk::unpack_list) else { return Ok(false) };
        leaves.extend(more);
    }
    let names: Vec<_> = leaves.iter().map(|leaf| leaf.name).collect();
    Ok(disk.forms(&names)?.iter().all(|forms| !forms.is_empty()))
}
