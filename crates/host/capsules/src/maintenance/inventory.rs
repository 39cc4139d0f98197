//! Checks a stopped node's capsules against the files on its disk. Does not need the realm keys.

use super::known::each_record;
use crate::trash::Position;
use althing_chunks::{
    Disk, Part,
    chunk::{self, Link},
};
use althing_protocol::Result;
use althing_realm::View;
use std::path::Path;

/// The result of checking capsules against a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// The number of paths and holds that reference a capsule.
    pub capsules: u64,
    /// Paths of capsules that have a chunk with no copy or shard on this disk.
    pub incomplete: Vec<String>,
}

/// Checks that each chunk in `view` has a file in `dir`. Only reads chunk lists, and never queries a bucket. Blocks.
///
/// # Errors
/// When the state or the disk cannot be read.
pub fn inventory(dir: &Path, view: &View) -> Result<Inventory> {
    let disk = Disk::new(dir.to_owned(), 0);
    let mut found = Inventory::default();
    each_record(view, |path, _, links| {
        // Skip trashed capsules, whose paths cannot be read without the realm keys.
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
