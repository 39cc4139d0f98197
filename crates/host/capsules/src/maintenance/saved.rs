//! Finds the capsules referenced by saved snapshots. Does not need the realm keys.

use crate::{Options, record::Record};
use althing_chunks::{
    LocalChunks, Part,
    chunk::{self, Link},
};
use althing_context::durable::failed;
use althing_protocol::{Error, Result, if_exists};
use althing_realm::{Realm, blocking};
use std::{
    collections::HashSet,
    fs,
    path::{Path, PathBuf},
};

/// The path and the links of each record in a snapshot. Blocks.
fn records(snapshot: &Path) -> Result<Vec<(String, Vec<Link>)>> {
    let mut records = Vec::new();
    Realm::each_in_snapshot(snapshot, |key, value| {
        let links = Record::claimed_links(value);
        records.extend(links.map(|links| (String::from_utf8_lossy(key).into(), links)));
    })?;
    Ok(records)
}

/// The links of all snapshots in `dirs`. Blocks.
pub(super) fn links(dirs: &[PathBuf]) -> Result<HashSet<Link>> {
    let mut all = HashSet::new();
    for dir in dirs {
        let failed = failed(dir);
        for entry in if_exists(fs::read_dir(dir)).map_err(failed)?.into_iter().flatten() {
            let file = entry.map_err(failed)?.path();
            if file.extension().is_some_and(|ending| ending == "snapshot") {
                let records = records(&file).map_err(|error| {
                    Error::conflict(format!(
                        "{}; gc cannot tell which chunks this snapshot needs, so move it out of that folder",
                        error.message
                    ))
                })?;
                all.extend(records.into_iter().flat_map(|(_, links)| links));
            }
        }
    }
    Ok(all)
}

/// Returns the paths of capsules in `snapshot` that are missing chunks on the stopped node `member`.
///
/// # Errors
/// When the snapshot or the store cannot be read.
pub async fn incomplete(options: &Options, snapshot: &Path, member: u64) -> Result<Vec<String>> {
    let local_chunks =
        LocalChunks::open(&options.for_chunks(), &Realm::of_snapshot(snapshot)?, member)?;
    let snapshot = snapshot.to_owned();
    let mut paths = Vec::new();
    for (path, links) in blocking(move || records(&snapshot)).await? {
        if !has_all(&local_chunks, links).await? {
            paths.push(path);
        }
    }
    Ok(paths)
}

async fn has_all(local_chunks: &LocalChunks, links: Vec<Link>) -> Result<bool> {
    let (lists, mut leaves): (Vec<_>, Vec<_>) = links.into_iter().partition(|link| link.is_list);
    for list in lists {
        let stored = local_chunks.read(Part::copy(list.name)).await?;
        let Some(more) = stored.as_deref().and_then(chunk::unpack_list) else { return Ok(false) };
        leaves.extend(more);
    }
    // No member has two shards of one stripe, so only a full copy is readable without the other members.
    let copies = leaves.iter().map(|leaf| Part::copy(leaf.name)).collect();
    Ok(local_chunks.lacking(copies).await?.is_empty())
}
