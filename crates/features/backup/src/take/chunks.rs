//! Copies whole chunks into a backup, wherever their copies or shards are stored.

use super::Work;
use crate::{
    archive::{Content, Writer},
    streams::Stream,
};
use althing_capsules::backup::{Needed, Root};
use althing_protocol::{Error, Hash, Result};
use althing_realm::Freshness;
use std::{
    collections::{BTreeSet, HashSet, VecDeque},
    sync::Arc,
};
use tokio::task::JoinHandle;

/// Number of chunks to prefetch.
const AHEAD: usize = 4;
/// Maximum number of lost capsules listed in a warning.
const PATHS_NAMED_MAX: usize = 10;
/// The warning about lost capsules for those who may not see their paths.
pub(super) const LOST_UNNAMED: &str = "no member has all chunks of some files, so they are incomplete in the backup; if \
    their disk is missing, mount it. Otherwise `althing file verify` shows which they are";

/// Returns a chunk's bytes, or `None` if no member has it.
type Fetch = JoinHandle<Result<Option<Vec<u8>>>>;

struct Copying<'a> {
    work: &'a Work,
    writer: &'a mut Writer,
    /// Chunks already seen in chunk lists. Hashes are truncated to halve memory use.
    listed: HashSet<[u8; 16]>,
    fetches: VecDeque<(Hash, Fetch)>,
    lost: HashSet<Hash>,
}

/// Adds all available chunks. If any are lost, returns a warning about their capsules.
pub(super) fn add(work: &Work, writer: &mut Writer, needed: &Needed) -> Result<Option<String>> {
    let (listed, fetches, lost) = Default::default();
    let mut copying = Copying { work, writer, listed, fetches, lost };
    needed.each_root(|root| copying.begin_root(root, needed))?;
    copying.end_all_but(0)?;
    if copying.lost.is_empty() {
        return Ok(None);
    }
    name_lost(work, needed, &copying.lost).map(Some)
}

impl Copying<'_> {
    fn begin_root(&mut self, root: Root, needed: &Needed) -> Result<()> {
        if !root.is_list {
            return self.begin(root.name);
        }
        let Some(names) = self.work.wait(self.work.backups.capsules.chunks_of(root))? else {
            self.lost.insert(root.name);
            return Ok(());
        };
        for name in names.into_iter().filter(|name| !needed.has_data_root(*name)) {
            if self.listed.insert(std::array::from_fn(|at| name.0[at])) {
                self.begin(name)?;
            }
        }
        Ok(())
    }

    fn begin(&mut self, name: Hash) -> Result<()> {
        self.work.check_not_cancelled()?;
        if self.writer.reuse(&Stream::Chunk(name).to_string(), &[])? {
            return Ok(());
        }
        let capsules = Arc::clone(&self.work.backups.capsules);
        let fetch = self.work.runtime.spawn(async move { capsules.stored_chunk(name).await });
        self.fetches.push_back((name, fetch));
        self.end_all_but(AHEAD)
    }

    fn end_all_but(&mut self, count: usize) -> Result<()> {
        while self.fetches.len() > count
            && let Some((name, fetch)) = self.fetches.pop_front()
        {
            let failed = |error| Error::unavailable(format!("chunk {name}: {error}"));
            let Some(stored) = self.work.wait(async { fetch.await.map_err(failed)? })? else {
                self.lost.insert(name);
                continue;
            };
            // Chunks are content-addressed, so a constant version suffices.
            let stream = Stream::Chunk(name).to_string();
            self.writer.add(&stream, Some(&[]), Content::Sealed, &stored[..])?;
        }
        Ok(())
    }
}

fn name_lost(work: &Work, needed: &Needed, lost: &HashSet<Hash>) -> Result<String> {
    let capsules = &work.backups.capsules;
    let mut roots = BTreeSet::new();
    needed.each_root(|root| {
        let names = work.wait(capsules.chunks_of(root))?;
        if names.is_none_or(|names| names.iter().any(|name| lost.contains(name))) {
            roots.insert(root);
        }
        Ok(())
    })?;
    let look = capsules.inspect(Freshness::Local, move |this, view| this.paths_with(view, &roots));
    let mut paths = work.wait(look)?;
    let more = paths.len().saturating_sub(PATHS_NAMED_MAX);
    paths.truncate(PATHS_NAMED_MAX);
    paths.extend((more > 0).then(|| format!("and {more} more")));
    Ok(format!(
        "no member has all chunks of these files, so they are incomplete in the backup: {}; if their disk is \
         missing, mount it. Otherwise recover them with `althing restore --path`, or remove them",
        paths.join(", ")
    ))
}
