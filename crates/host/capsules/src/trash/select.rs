//! Finds versions in the trash.

use super::{Position, Snapshots, Trash, Version, file_of};
use crate::{access::need, records::Path};
use althing_operations::Context;
use althing_protocol::{Error, Result, is_prefix};
use althing_realm::{
    Freshness, View,
    access::{Clearance, ReadCheck},
};
use std::{iter, sync::Arc};

/// The part of the trash that a caller means.
pub(crate) struct Filter {
    /// A file or a folder.
    pub(crate) path: String,
    /// Whether the paths below `path` are left out.
    pub(crate) exact: bool,
    /// A [cursor](Version::cursor).
    pub(crate) after: Option<String>,
}

impl Trash {
    /// Brings the trash and the catalog to a state that is as fresh as `read`.
    pub(crate) async fn catch_up(self: &Arc<Self>, read: Freshness) -> Result<()> {
        self.fill(read).await?;
        self.records.catch_up(Freshness::Local).await
    }

    /// All versions that `filter` means, and their sidecars: by path, and the newest first.
    pub(crate) fn versions(&self, filter: &Filter) -> Result<impl Iterator<Item = Version>> {
        let (position, path) = match &filter.after {
            None => (Position::LAST, filter.path.as_str()),
            Some(after) => Position::split(after)
                .ok_or_else(|| Error::invalid("after: is not the `next` of an earlier answer"))?,
        };
        // The lock is free between two steps, because callers read the disk.
        let after = |path: Path, position| self.records.index().trash.after(path, position, false);
        let all = iter::successors(after(path.into(), position), move |last| {
            after(Arc::clone(&last.path), last.position)
        });
        Ok(all.take_while(|it| it.path.starts_with(&filter.path)).filter(|it| match filter.exact {
            true => file_of(&it.path) == filter.path,
            false => is_prefix(filter.path.as_bytes(), it.path.as_bytes()),
        }))
    }

    /// The check for a caller that wants to use `method` on the versions at `path`, or below it.
    pub(crate) async fn read_check(
        &self,
        context: &Context,
        method: &str,
        path: &str,
    ) -> Result<ReadCheck> {
        let first = self.records.index().trash.oldest_first().next().map(|it| it.position.index);
        let check = ReadCheck::of(&self.records.realm, context, need(method, path))?;
        check.with_past(&self.records.realm, first.unwrap_or(u64::MAX)).await
    }

    /// The files among these versions that pass `check`, and that are still in their time or else in `snapshot`. Blocks.
    pub(crate) fn restorable(
        &self,
        view: &View,
        filter: &Filter,
        snapshot: Option<&str>,
        check: &ReadCheck,
    ) -> Result<impl Iterator<Item = (Clearance, Version)>> {
        let find = |name| Snapshots::of(view)?.find(&filter.path, name).map(|it| it.index);
        let index = snapshot.map(find).transpose()?;
        let now_us = self.records.realm.earliest_now_us();
        let files = self.versions(filter)?.filter(Version::is_file);
        let kept =
            files.filter(move |it| index.map_or(it.until_us > now_us, |index| it.lived_at(index)));
        Ok(kept.filter_map(|it| Some((check.past(&*it.path, it.position.index)?, it))))
    }
}
