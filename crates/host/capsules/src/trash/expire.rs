//! Takes versions out of the trash. The next collection frees their chunks.

use super::{Position, Snapshots, Trash, Version};
use crate::{Change, json, limits::TRASH_VERSIONS_MAX};
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv, now_us};
use std::sync::Arc;

/// Has the last time at which versions left before their time.
const CUT: &str = "/.althing/nodes/trash-cut";
/// The house tells of that for a day.
const CUT_TOLD_US: u64 = 24 * 60 * 60 * 1_000_000;

/// Blocks.
pub(crate) fn recent_cut_us(view: &View) -> Result<Option<u64>> {
    let cut_us = kv::get(view, CUT)?.and_then(|stored| json::decode(CUT, &stored.value).ok());
    Ok(cut_us.filter(|cut_us| now_us().saturating_sub(*cut_us) < CUT_TOLD_US))
}

impl Trash {
    /// Removes the versions whose time has ended, and those beyond the limit.
    pub(crate) async fn expire(self: &Arc<Self>) -> Result<()> {
        self.catch_up(Freshness::Linearizable).await?;
        let due = self.records.look(Freshness::Local, |this, view| {
            let (snapshots, index) = (Snapshots::of(view)?, this.index());
            let free = index.trash.oldest_first().filter(|it| !it.is_kept() && !snapshots.have(it));
            Ok(due(free, this.realm.earliest_now_us()))
        });
        let (ended, surplus) = due.await?;
        self.remove(&ended).await?;
        self.cut(&surplus).await
    }

    /// Removes versions before their time, and tells the house.
    pub(crate) async fn cut(&self, positions: &[Position]) -> Result<()> {
        if !positions.is_empty() {
            let versions = positions.len();
            tracing::warn!(versions, "trash: room is short, so the oldest versions go");
            self.records.commit(Change::default().put(CUT, json::encode(&now_us()))).await?;
        }
        self.remove(positions).await
    }

    pub(crate) async fn remove(&self, positions: &[Position]) -> Result<()> {
        self.records.delete(positions.iter().map(|it| it.key()).collect()).await
    }
}

/// The versions whose time has ended, and the oldest of the others if these are too many.
fn due<'a>(
    oldest_first: impl Iterator<Item = &'a Version>,
    now_us: u64,
) -> (Vec<Position>, Vec<Position>) {
    let (mut ended, mut others) = (Vec::new(), Vec::new());
    for version in oldest_first {
        let list = if version.until_us <= now_us { &mut ended } else { &mut others };
        list.push(version.position);
    }
    others.truncate(others.len().saturating_sub(TRASH_VERSIONS_MAX));
    (ended, others)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn beyond_the_limit_the_oldest_version_goes_and_ended_ones_do_not_count() {
        let version = |index, until_us| Version {
            position: Position { index, number: 0 },
            until_us,
            ..Version::default()
        };
        let (oldest, ended, young) = (version(1, 11), version(2, 10), version(3, 11));
        let with =
            |more| due([&oldest, &ended].into_iter().chain(std::iter::repeat_n(&young, more)), 10);
        assert_eq!(with(TRASH_VERSIONS_MAX - 1), (vec![ended.position], vec![]));
        assert_eq!(with(TRASH_VERSIONS_MAX), (vec![ended.position], vec![oldest.position]));
    }
}
