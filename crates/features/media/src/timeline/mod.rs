//! Lists pictures and videos by date, a page at a time.
//!
//! ```text
//!   cache ─> index: the files that one caller sees in one folder ─> order: the tiles, newest first
//!              └─ changes: what the log has outdated
//! ```
//!
//! An index is filled only from its caller's own listings, so no count, pair or version depends on a hidden file.

mod cache;
mod changes;
pub(crate) mod copies;
mod index;
mod order;

pub(crate) use cache::Cache;

use crate::{
    Media,
    discretion::{Filter, PhotoCollection},
    item::MediaItem,
    media_file::MediaFile,
};
use althing_capsules::FolderPath;
use althing_operations::Context;
use althing_protocol::{Result, limits::within};
use althing_realm::{
    Freshness,
    access::{Clearance, Visible},
    blocking,
};
use index::Scope;
use order::{Clock, Tile};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

const TILES_DEFAULT: usize = 100;
const TILES_MAX: usize = 1_000;

/// A request for one page of a timeline.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TimelineInput {
    /// The folder. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Include subfolders, and show identical files once.
    #[serde(default)]
    pub recursive: bool,
    /// Show only these photos. Default: all that the caller may list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<PhotoCollection>,
    /// The caller's time zone, like `Europe/Berlin`. Determines the day for capture times known only in UTC.
    pub time_zone: Option<String>,
    /// The caller's UTC offset, used if `time_zone` is absent or unknown to the node. Without it, an unknown zone is an
    /// error.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub utc_offset_minutes: Option<i16>,
    /// The position of the first tile. The newest tile has position 0.
    #[serde(default)]
    pub offset: usize,
    /// If a tile shows this path, centre the page on it instead of starting at `offset`.
    pub around: Option<String>,
    /// The maximum number of tiles, from 0 to 1,000. Default: 100.
    pub limit: Option<usize>,
    /// The `version` of an earlier page. If it is still current, the summary is omitted.
    pub known_version: Option<String>,
}

/// A page of a timeline.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TimelinePage {
    /// Changes when this caller's timeline does. Positions are comparable only within one version.
    pub version: String,
    /// The whole timeline in numbers. Absent if `known_version` is current.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<TimelineSummary>,
    /// The tiles, newest first.
    pub tiles: Visible<TimelineTile>,
    /// The number of tiles with a guessed date, for each day on this page that has any.
    pub guessed: BTreeMap<String, usize>,
}

/// The counts that a client needs to lay out a timeline before it has the tiles.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
pub struct TimelineSummary {
    /// The number of tiles for each day, like `2022-08-14`.
    pub days: BTreeMap<String, usize>,
    /// The number of tiles that are videos.
    pub videos: usize,
    /// The number of files awaiting date extraction.
    pub pending: usize,
    /// The first 50 subfolders, each with a trailing slash. Empty with `recursive`.
    pub folders: Vec<String>,
    /// The number of other files and further subfolders. Zero with `recursive`.
    pub others: usize,
    /// False if only the first 100,000 files by path are covered.
    pub complete: bool,
}

/// A picture, a video, or both halves of a Live Photo.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TimelineTile {
    /// The position in the timeline.
    pub position: usize,
    /// The file. Among identical files, it is the one with the most reliable date.
    pub item: MediaItem,
    /// The video of a Live Photo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub motion: Option<MediaItem>,
    /// The number of other files in this timeline that have the same content.
    pub copies: usize,
}

pub(crate) async fn page(
    media: Arc<Media>,
    context: Context,
    input: TimelineInput,
) -> Result<TimelinePage> {
    let limit = within("limit", input.limit.unwrap_or(TILES_DEFAULT), 0..=TILES_MAX)?;
    let clock = Clock::new(input.time_zone.as_deref(), input.utc_offset_minutes)?;
    let scope = Scope { folder: FolderPath::new(&input.path), is_recursive: input.recursive };
    let mut index = cache::current(&media, &context, scope).await?;
    let filter = match input.only {
        Some(collection) => Some(Filter::of(&media, &context, collection).await?),
        None => None,
    };
    let order = blocking(move || Ok(index.order(clock, filter))).await?;

    let centre = input.around.and_then(|path| order.position(&path));
    let first = centre.map_or(input.offset, |position| position.saturating_sub(limit / 2));
    let is_known = input.known_version.as_ref() == Some(&order.version);
    let mut page = TimelinePage {
        version: order.version.clone(),
        summary: (!is_known).then(|| order.summary.clone()),
        tiles: Visible::default(),
        guessed: BTreeMap::new(),
    };
    for (position, tile) in order.tiles.iter().enumerate().skip(first).take(limit) {
        if let Some((clearance, shown)) = show(&media, &context, position, tile).await? {
            page.tiles.push(clearance, shown);
        }
        let day = tile.time.date();
        page.guessed.extend(order.guessed.get(&day).map(|count| (day.to_string(), *count)));
    }
    Ok(page)
}

async fn show(
    media: &Media,
    context: &Context,
    position: usize,
    tile: &Tile,
) -> Result<Option<(Clearance, TimelineTile)>> {
    let Some((clearance, item)) = read_item(media, context, &tile.file).await? else {
        return Ok(None);
    };
    let motion = match &tile.motion {
        Some(video) => read_item(media, context, video).await?.map(|(_, item)| item),
        None => None,
    };
    Ok(Some((clearance, TimelineTile { position, item, motion, copies: tile.copies })))
}

/// Reads the full record, checking the caller's rights again. Returns `None` if the file was just removed or replaced.
async fn read_item(
    media: &Media,
    context: &Context,
    file: &MediaFile,
) -> Result<Option<(Clearance, MediaItem)>> {
    let listing = index::first_at(media, context, &file.path).await?;
    let Some((clearance, found)) = listing.capsules.into_cleared().next() else { return Ok(None) };
    let context = context.clone();
    let read = move |_: &_, view: &_| MediaItem::of(view, &context, &found);
    let item = media.capsules.inspect(Freshness::Local, read).await?;
    let is_same = |item: &MediaItem| *item.capsule.path == *file.path && item.capsule.id == file.id;
    Ok(item.filter(is_same).map(|item| (clearance, item)))
}
