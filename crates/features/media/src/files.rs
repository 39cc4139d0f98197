//! Lists pictures and videos by path, and shows and corrects their dates.

use crate::{Media, Period, clutter::is_clutter, item::MediaItem};
use althing_capsules::{Capsule, FolderPath, Selection, limits::PAGE_ITEMS_MAX};
use althing_models_wire::Moment;
use althing_operations::Context;
use althing_protocol::{Error, Result, limits::within};
use althing_realm::{Freshness, access::Visible};
use chrono::{TimeDelta, Utc};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A request for one page of a folder's pictures and videos.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MediaListInput {
    /// The folder. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Include files in subfolders, and omit the folders themselves.
    #[serde(default)]
    pub recursive: bool,
    /// Only list files taken in this year, month or day: `2022`, `2022-08` or `2022-08-14`.
    pub taken: Option<String>,
    /// The caller's UTC offset. Determines the local date for capture times known only in UTC.
    #[serde(default)]
    pub utc_offset_minutes: i16,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The maximum number of files and folders to scan. Default and upper limit: 1,000.
    pub limit: Option<usize>,
}

/// A page of pictures and videos, sorted by path.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct MediaPage {
    /// The pictures and videos.
    pub items: Visible<MediaItem>,
    /// The folders, each with a trailing slash.
    pub folders: Visible<String>,
    /// The number of other files skipped on this page, including the previews and recycle bins of other systems.
    pub others: u64,
    /// The number of pictures and videos awaiting date extraction. The `taken` filter may have missed them.
    pub pending: u64,
    /// The `after` value for the next page, if there is one. A short or empty page may have one, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

pub(crate) async fn list(
    media: Arc<Media>,
    context: Context,
    input: MediaListInput,
) -> Result<MediaPage> {
    let period: Option<Period> = input.taken.as_deref().map(str::parse).transpose()?;
    let offset = TimeDelta::minutes(input.utc_offset_minutes.into());
    let is_wanted = move |item: &MediaItem| {
        period.is_none_or(|period| period.contains(item.taken.on_clock(offset).date()))
    };
    let folder = FolderPath::new(&input.path);
    let selection = Selection {
        prefix: folder.to_string(),
        delimiter: (!input.recursive).then(|| "/".into()),
        after: input.after,
        limit: within("limit", input.limit.unwrap_or(PAGE_ITEMS_MAX), 1..=PAGE_ITEMS_MAX)?,
        raw: false,
    };
    let capsules = Arc::clone(&media.capsules);
    let listing = capsules.list(&context, selection).await?;
    let page = capsules.inspect(Freshness::Local, move |_, view| {
        let mut items = Visible::default();
        let mut others = 0;
        let mut pending = 0;
        for (clearance, found) in listing.capsules.into_cleared() {
            let item = MediaItem::of(view, &context, &found)?;
            let item = item.filter(|_| !is_clutter(&folder, &found));
            pending += u64::from(item.as_ref().is_some_and(|item| item.pending));
            match item {
                Some(item) if is_wanted(&item) => items.push(clearance, item),
                // A path with a trailing slash is a folder marker, not a file.
                None if !found.show(&context).path.ends_with('/') => others += 1,
                _ => {}
            }
        }
        Ok(MediaPage { items, folders: listing.folders, others, pending, next: listing.next })
    });
    page.await
}

/// The picture or video to show.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MediaShowInput {
    /// The file's path.
    pub path: String,
}

pub(crate) async fn show(
    media: Arc<Media>,
    context: Context,
    input: MediaShowInput,
) -> Result<MediaItem> {
    let capsules = Arc::clone(&media.capsules);
    let found = capsules.open(&context, &input.path, false).await?;
    let item =
        capsules.inspect(Freshness::Local, move |_, view| MediaItem::of(view, &context, &found));
    item.await?.ok_or_else(|| {
        Error::invalid(format!(
            "file {}: is not a picture or a video; if it is one, give it the usual ending, like .jpg",
            input.path
        ))
    })
}

/// A date correction for a picture or video.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetDateInput {
    /// The file's path.
    pub path: String,
    /// The capture date, such as `1965-06-01T14:30` or `1965-06-01` (noon). Omit it to undo the correction.
    pub taken: Option<String>,
    /// Take only the day from `taken`, if the file's time of day is known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_time: bool,
    /// The caller's UTC offset, for keeping a time that is known only in UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub utc_offset_minutes: Option<i16>,
}

pub(crate) async fn set_date(
    media: Arc<Media>,
    context: Context,
    input: SetDateInput,
) -> Result<MediaItem> {
    let taken = input.taken.as_deref().map(str::parse::<Moment>).transpose();
    let taken = taken.map_err(|reason| Error::invalid(format!("taken: {reason}")))?;
    // Reject future dates, allowing one day for time zone differences.
    let latest = Utc::now().naive_utc() + TimeDelta::days(1);
    if let Some(future) = taken.filter(|taken| taken.on_clock(TimeDelta::zero()) > latest) {
        return Err(Error::invalid(format!("taken: {future} is in the future; check the year")));
    }
    let context = Context { read: Freshness::Linearizable, ..context };
    let current =
        || show(Arc::clone(&media), context.clone(), MediaShowInput { path: input.path.clone() });
    let item = current().await?;
    let offset = TimeDelta::minutes(input.utc_offset_minutes.unwrap_or_default().into());
    let taken = match taken {
        Some(day) if input.keep_time && !item.day_only => Some(Moment::Local(
            day.on_clock(offset).date().and_time(item.taken.on_clock(offset).time()),
        )),
        taken => taken,
    };
    let Capsule { path, revision, .. } = item.capsule;
    media.capsules.correct_date(&context, &path, revision, taken.map(String::from)).await?;
    current().await
}
