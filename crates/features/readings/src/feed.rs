//! A change feed of new and newly stale readings.

use crate::list::{self, Readings};
use crate::newest::{Newest, Reading};
use crate::series::Series;
use crate::store;
use althing_context::Follower;
use althing_operations::Freshness;
use althing_protocol::Result;
use althing_realm::{Realm, View, access::ReadCheck, changed_keys};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// If more than a page of entries is new since the last poll, all readings are scanned instead.
const FOLLOWER: Follower = Follower { entries_max: 256, bytes_max: 1 << 20 };

/// One consumer's feed of reading updates.
pub struct Feed {
    realm: Arc<Realm>,
    /// Index of the last log entry reported to the consumer.
    told: u64,
    /// When each fresh reading will become stale.
    stale_us: BTreeMap<Series, u64>,
}

/// An update from a [`Feed`]. No grants have been checked yet.
#[derive(Debug)]
pub struct NewReadings {
    /// This machine's time, in microseconds since the Unix epoch.
    pub now_us: u64,
    /// The readings, by series.
    pub readings: Vec<Reading>,
}

impl NewReadings {
    /// Filters the readings to those that one caller may see.
    pub fn visible(self, check: &ReadCheck) -> Readings {
        let readings = check.filter(self.readings, |reading| list::need(&reading.series).path);
        Readings { now_us: self.now_us, readings }
    }
}

impl Feed {
    /// Creates a feed whose first update has all readings.
    pub fn new(realm: Arc<Realm>) -> Self {
        Self { realm, told: 0, stale_us: BTreeMap::new() }
    }

    /// Returns the readings that changed or became stale since the last call. The first call returns all readings.
    ///
    /// # Errors
    /// `unavailable` when the realm has stopped.
    pub async fn next(&mut self) -> Result<NewReadings> {
        let view = self.realm.view(Freshness::Local).await?;
        let index = view.applied().index;
        let now_us = store::now_us();
        let changed = changed_series(&self.realm, self.told, index).await;
        let told = std::mem::replace(&mut self.told, index);
        // These readings are stale by now, unless newer ones have come.
        let due = self.stale_us.extract_if(.., |_, stale_us| *stale_us < now_us);
        let due: BTreeSet<Series> = due.map(|(series, _)| series).collect();
        let wanted =
            changed.map(|changed| changed.into_iter().chain(due.iter().cloned()).collect());
        let mut readings = Vec::new();
        for (series, newest, modify) in store::blocking(move || read(&view, wanted)).await? {
            let stale_us = newest.stale_us();
            let is_news = modify > told || due.contains(&series);
            if stale_us >= now_us {
                self.stale_us.insert(series.clone(), stale_us);
            }
            if is_news {
                readings.push(Reading::new(series, newest, now_us));
            }
        }
        Ok(NewReadings { now_us, readings })
    }
}

/// Like [`changed_between`], but returns the affected series instead of keys.
pub(crate) async fn changed_series(
    realm: &Realm,
    told: u64,
    index: u64,
) -> Option<BTreeSet<Series>> {
    let keys = changed_between(realm, told, index).await?;
    Some(keys.iter().filter_map(|key| Series::of_newest(key)).collect())
}

/// Returns the keys changed after entry `told`, up to `index`. Returns `None` if those entries were compacted, or if
/// scanning the state is faster.
pub(crate) async fn changed_between(realm: &Realm, told: u64, index: u64) -> Option<Vec<Vec<u8>>> {
    if index <= told {
        return Some(Vec::new());
    }
    if told == 0 || index - told > FOLLOWER.entries_max {
        return None;
    }
    let entries = FOLLOWER.page(realm, told + 1, index).await.ok()?;
    entries.last().filter(|last| last.index == index)?;
    let mut keys = Vec::new();
    for entry in &entries {
        keys.extend(changed_keys(entry).ok()?.into_iter().map(|changed| changed.key));
    }
    Some(keys)
}

/// A series, its latest reading and that reading's revision.
type Found = (Series, Newest, u64);

/// Reads the `wanted` series, or all series if `None`.
pub(crate) fn read(view: &View, wanted: Option<BTreeSet<Series>>) -> Result<Vec<Found>> {
    let mut found = Vec::new();
    let Some(wanted) = wanted else {
        list::each(view, "", |series, newest, modify| {
            found.push((series, newest, modify));
            Ok(())
        })?;
        return Ok(found);
    };
    for series in wanted {
        let stored = store::get(view, &series.newest_key())?;
        let newest = stored.and_then(|stored| Some((Newest::parse(&stored.value)?, stored.modify)));
        found.extend(newest.map(|(newest, modify)| (series, newest, modify)));
    }
    Ok(found)
}
