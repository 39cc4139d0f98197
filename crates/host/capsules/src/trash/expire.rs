//! Expires versions from the trash. The next garbage collection frees their chunks.

use super::{Position, Snapshots, Trash, Version};
use crate::{Change, limits::TRASH_VERSIONS_MAX};
use althing_context::json;
use althing_protocol::Result;
use althing_realm::{Freshness, Realm, View, kv, now_us};
use std::{ops::Range, sync::Arc};

/// Key that stores when versions were last evicted before expiry.
const CUT: &str = "/.althing/nodes/trash-cut";
/// How long an early eviction is reported.
const CUT_REPORTED_US: u64 = 24 * 60 * 60 * 1_000_000;

/// The time of the last early removal, if it is recent enough to report. Blocks.
pub(crate) fn recent_cut_us(view: &View) -> Result<Option<u64>> {
    let cut_us = kv::get(view, CUT)?.and_then(|stored| json::decode(CUT, &stored.value).ok());
    Ok(cut_us.filter(|cut_us| now_us().saturating_sub(*cut_us) < CUT_REPORTED_US))
}

impl Trash {
    /// Removes expired versions, and the oldest ones if the trash holds too many.
    pub(crate) async fn expire(self: &Arc<Self>) -> Result<()> {
        self.catch_up(Freshness::Linearizable).await?;
        // A version that expires may be the link between two others.
        if self.records.realm.is_upgraded()? {
            self.require_migration("trash").await?;
        }
        let due = self.records.inspect(Freshness::Local, |this, view| {
            let snapshots = Snapshots::of(view)?;
            let left_to_others = before_joining(&this.realm)?;
            let clock = this.realm.age_clock();
            let index = this.index();
            let is_removable = |version: &Version| !version.is_kept() && !snapshots.have(version);
            let removable = index.trash.oldest_first().filter(is_removable);
            Ok(due(removable, |it| {
                it.has_ended(&clock) && !left_to_others.contains(&it.position.index)
            }))
        });
        let Due { expired, surplus } = due.await?;
        self.remove(&expired).await?;
        self.expire_deletions().await?;
        self.cut(&surplus).await
    }

    /// Removes versions before they expire, and records this so that it is reported.
    pub(crate) async fn cut(self: &Arc<Self>, positions: &[Position]) -> Result<()> {
        if !positions.is_empty() {
            let versions = positions.len();
            tracing::warn!(versions, "trash: removing the oldest versions to free space");
            self.records.commit(Change::default().put(CUT, json::encode(&now_us()))).await?;
        }
        self.remove(positions).await
    }

    pub(crate) async fn remove(self: &Arc<Self>, positions: &[Position]) -> Result<()> {
        self.keep_hidden(positions.to_vec()).await?;
        self.records.delete(positions.iter().map(|it| it.key()).collect()).await
    }
}

/// Returns the log range between the oldest member's join and this node's. This node cannot know about clock jumps in
/// that range.
fn before_joining(realm: &Realm) -> Result<Range<u64>> {
    let members = realm.members()?;
    let oldest = members.iter().map(|member| member.joined).min();
    let own = members.iter().find(|member| member.id == realm.me()).map(|member| member.joined);
    Ok(oldest.unwrap_or(0)..own.unwrap_or(0))
}

/// The versions to remove.
#[derive(Debug, PartialEq)]
struct Due {
    expired: Vec<Position>,
    /// The oldest unexpired versions in excess of the limit.
    surplus: Vec<Position>,
}

fn due(oldest_first: impl Iterator<Item = Version>, has_ended: impl Fn(&Version) -> bool) -> Due {
    let mut expired = Vec::new();
    let mut unexpired = Vec::new();
    for version in oldest_first {
        if has_ended(&version) {
            expired.push(version.position);
        } else {
            unexpired.push(version.position);
        }
    }
    let excess = unexpired.len().saturating_sub(TRASH_VERSIONS_MAX);
    unexpired.truncate(excess);
    Due { expired, surplus: unexpired }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn over_the_limit_the_oldest_version_is_evicted_and_expired_ones_do_not_count() {
        let version = |index, until_us| Version {
            position: Position { index, number: 0 },
            until_us,
            ..Version::default()
        };
        let oldest = version(1, 11);
        let ended = version(2, 10);
        let young = version(3, 11);
        let with = |more| {
            due(
                [&oldest, &ended].into_iter().chain(std::iter::repeat_n(&young, more)).cloned(),
                |it| it.until_us <= 10,
            )
        };
        assert_eq!(
            with(TRASH_VERSIONS_MAX - 1),
            Due { expired: vec![ended.position], surplus: vec![] }
        );
        assert_eq!(
            with(TRASH_VERSIONS_MAX),
            Due { expired: vec![ended.position], surplus: vec![oldest.position] }
        );
    }
}
