//! Turns files into tiles: joins Live Photos, merges copies and sorts by date.

use super::{TimelineSummary, index::Index};
use crate::{
    MediaKind,
    discretion::Filter,
    media_file::{Certainty, MediaFile},
    pair,
};
use althing_context::tzdata;
use althing_models_wire::Moment;
use althing_protocol::Result;
use chrono::{NaiveDate, NaiveDateTime, TimeDelta};
use jiff::{Timestamp, tz::TimeZone};
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

const FOLDERS_MAX: usize = 50;

/// The viewer's clock.
#[derive(PartialEq)]
pub(super) enum Clock {
    Zone(TimeZone),
    Offset(TimeDelta),
}

impl Clock {
    /// Prefers the zone. A browser may know zones that this machine does not, so it also sends its offset.
    pub(super) fn new(zone: Option<&str>, offset_minutes: Option<i16>) -> Result<Self> {
        match (zone.map(tzdata::named), offset_minutes) {
            (Some(Ok(zone)), _) => Ok(Self::Zone(zone)),
            (Some(Err(error)), None) => Err(error),
            (_, minutes) => Ok(Self::Offset(TimeDelta::minutes(minutes.unwrap_or(0).into()))),
        }
    }

    fn time(&self, moment: Moment) -> NaiveDateTime {
        match (self, moment) {
            (Self::Offset(offset), _) => moment.on_clock(*offset),
            (Self::Zone(_), Moment::Local(time)) => time,
            (Self::Zone(zone), Moment::Utc(time)) => {
                let instant = Timestamp::from_second(time.timestamp()).unwrap_or_default();
                moment.on_clock(TimeDelta::seconds(zone.to_offset(instant).seconds().into()))
            }
        }
    }
}

pub(super) struct Tile {
    pub(super) time: NaiveDateTime,
    pub(super) file: Arc<MediaFile>,
    pub(super) motion: Option<Arc<MediaFile>>,
    pub(super) copies: usize,
}

/// One version of a timeline.
pub(super) struct Order {
    pub(super) clock: Clock,
    pub(super) filter: Option<Filter>,
    pub(super) version: String,
    pub(super) tiles: Vec<Tile>,
    pub(super) guessed: HashMap<NaiveDate, usize>,
    pub(super) summary: TimelineSummary,
}

impl Order {
    pub(super) fn new(index: &Index, clock: Clock, filter: Option<Filter>) -> Self {
        let is_shown = |path: &str| filter.as_ref().is_none_or(|filter| filter.shows(path));
        let files: Vec<_> = index.files().filter(|file| is_shown(&file.path)).cloned().collect();
        let mut tiles = join_pairs(&files, &clock);
        if index.scope.is_recursive {
            merge_copies(&mut tiles);
        }
        tiles.sort_unstable_by(|a, b| (b.time, &b.file.path).cmp(&(a.time, &a.file.path)));

        let mut days = BTreeMap::new();
        let mut guessed = HashMap::new();
        for day in tiles.chunk_by(|a, b| a.time.date() == b.time.date()) {
            days.insert(day[0].time.date().to_string(), day.len());
        }
        for tile in tiles.iter().filter(|tile| tile.file.certainty == Certainty::Guessed) {
            *guessed.entry(tile.time.date()).or_default() += 1;
        }
        let folders = Vec::from_iter(index.folders().take(FOLDERS_MAX).map(str::to_owned));
        let others = index.len() - index.files().count() - folders.len();
        let summary = TimelineSummary {
            days,
            videos: tiles.iter().filter(|tile| tile.file.kind == MediaKind::Video).count(),
            pending: files.iter().filter(|file| file.is_pending).count(),
            others: if index.scope.is_recursive { 0 } else { others },
            folders,
            complete: index.is_complete(),
        };
        Self { clock, filter, version: version(&summary, &tiles), tiles, guessed, summary }
    }

    pub(super) fn position(&self, path: &str) -> Option<usize> {
        self.tiles.iter().position(|tile| *tile.file.path == *path)
    }
}

fn join_pairs(files: &[Arc<MediaFile>], clock: &Clock) -> Vec<Tile> {
    let videos = pair::videos_by_picture(files);
    let joined: HashSet<_> = videos.values().map(|video| &video.path).collect();
    let tiles = files.iter().filter(|file| !joined.contains(&file.path)).map(|file| Tile {
        time: clock.time(file.taken),
        file: Arc::clone(file),
        motion: videos.get(&*file.path).copied().cloned(),
        copies: 0,
    });
    tiles.collect()
}

/// Keeps the copy with the most reliable date. Among equals it prefers a Live Photo, and then the earliest date,
/// because copying makes a guessed date later.
fn merge_copies(tiles: &mut Vec<Tile>) {
    tiles.sort_by_key(|it| (it.file.content.0, it.file.certainty, it.motion.is_none(), it.time));
    tiles.dedup_by(|copy, kept| {
        let video = |tile: &Tile| tile.motion.as_ref().map(|video| video.content);
        let adds_video = copy.motion.is_some() && video(copy) != video(kept);
        let is_copy = copy.file.content == kept.file.content && !adds_video;
        kept.copies += usize::from(is_copy);
        is_copy
    });
}

/// Hashes what the caller sees. A log index would change with unrelated writes, and reveal those in private folders.
fn version(summary: &TimelineSummary, tiles: &[Tile]) -> String {
    let mut hasher = DefaultHasher::new();
    summary.hash(&mut hasher);
    for tile in tiles {
        (tile.time, tile.copies).hash(&mut hasher);
        for file in [&tile.file].into_iter().chain(&tile.motion) {
            (&file.path, file.revision, file.content.0, file.certainty).hash(&mut hasher);
        }
    }
    format!("{:016x}", hasher.finish())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utc_times_use_the_offset_of_their_own_season() {
        let clock = Clock::new(Some("Europe/Berlin"), Some(60)).unwrap();
        let day = |text: &str| clock.time(text.parse().unwrap()).date().to_string();
        assert_eq!(day("2022-08-14T22:30Z"), "2022-08-15");
        assert_eq!(day("2022-01-14T22:30Z"), "2022-01-14");
        assert_eq!(day("2022-08-14T23:30"), "2022-08-14");
    }

    #[test]
    fn an_unknown_zone_needs_an_offset() {
        let clock = |offset| Clock::new(Some("Europe/Atlantis"), offset);
        assert!(clock(Some(60)).unwrap() == Clock::Offset(TimeDelta::hours(1)));
        assert!(clock(None).err().unwrap().message.contains("tzdata"));
    }
}
