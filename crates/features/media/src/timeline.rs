//! Listing, showing and correcting the dates of pictures and videos.

use crate::{
    Media, Period,
    item::{MediaItem, NAMESPACE, TAKEN},
};
use althing_capsules::{Selection, limits::PAGE_ITEMS_MAX, path::rooted};
use althing_models_wire::Moment;
use althing_operations::Context;
use althing_protocol::{Error, Result, limits::within};
use althing_realm::{Freshness, access::Visible};
use althing_vdfs::api::UpdateInput;
use chrono::{TimeDelta, Utc};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, json};
use std::sync::Arc;

/// A page of the pictures and videos in a folder.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MediaListInput {
    /// The folder. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// List the files of deeper folders too, and no folders.
    #[serde(default)]
    pub recursive: bool,
    /// Only those taken in this year, month or day: `2022`, `2022-08` or `2022-08-14`.
    pub taken: Option<String>,
    /// How far the caller's time zone is ahead of UTC. It decides the day of a time that is known only in UTC.
    #[serde(default)]
    pub utc_offset_minutes: i16,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The maximum number of files and folders to look at, up to 1,000, which is the default.
    pub limit: Option<usize>,
}

impl MediaListInput {
    /// The path with a slash at each end. `/a//` is another folder than `/a/`.
    fn folder(&self) -> String {
        let path = rooted(&self.path);
        if path.ends_with('/') { path } else { path + "/" }
    }
}

/// Pictures and videos in the order of their paths.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct MediaPage {
    /// The pictures and videos.
    pub items: Visible<MediaItem>,
    /// The folders, each with a slash at its end.
    pub folders: Visible<String>,
    /// The number of files of other kinds that this page skipped.
    pub others: u64,
    /// The number of pictures and videos that the nodes have yet to read. `taken` may have missed them.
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
    let selection = Selection {
        prefix: input.folder(),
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
            let item = MediaItem::of(&media, view, &context, &found)?;
            pending += u64::from(item.as_ref().is_some_and(|item| item.pending));
            match item {
                Some(item) if is_wanted(&item) => items.push(clearance, item),
                // A path with a final slash only marks a folder.
                None if !found.show(&context).path.ends_with('/') => others += 1,
                _ => {}
            }
        }
        Ok(MediaPage { items, folders: listing.folders, others, pending, next: listing.next })
    });
    page.await
}

/// A picture or a video.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MediaShowInput {
    /// Its path.
    pub path: String,
}

pub(crate) async fn show(
    media: Arc<Media>,
    context: Context,
    input: MediaShowInput,
) -> Result<MediaItem> {
    let capsules = Arc::clone(&media.capsules);
    let found = capsules.open(&context, &input.path, false).await?;
    let item = capsules
        .inspect(Freshness::Local, move |_, view| MediaItem::of(&media, view, &context, &found));
    item.await?.ok_or_else(|| {
        Error::invalid(format!(
            "file {}: is not a picture or a video; if it is one, give it the usual ending, like .jpg",
            input.path
        ))
    })
}

/// A picture or a video, and its true date.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetDateInput {
    /// Its path.
    pub path: String,
    /// Like `1965-06-01`, which means noon, or `1965-06-01T14:30`. Leave it out to undo the correction.
    pub taken: Option<String>,
}

pub(crate) async fn set_date(
    media: Arc<Media>,
    context: Context,
    input: SetDateInput,
) -> Result<MediaItem> {
    let taken = input.taken.as_deref().map(str::parse::<Moment>).transpose();
    let taken = taken.map_err(|reason| Error::invalid(format!("taken: {reason}")))?;
    // No time zone is a day ahead.
    let latest = Utc::now().naive_utc() + TimeDelta::days(1);
    if let Some(future) = taken.filter(|taken| taken.on_clock(TimeDelta::zero()) > latest) {
        return Err(Error::invalid(format!("taken: {future} is in the future; check the year")));
    }
    let context = Context { read: Freshness::Linearizable, ..context };
    let current =
        || show(Arc::clone(&media), context.clone(), MediaShowInput { path: input.path.clone() });
    let file = current().await?.capsule;
    let correction = UpdateInput {
        entry: file.path,
        namespace: NAMESPACE.into(),
        fields: Map::from_iter([(TAKEN.to_owned(), json!(taken))]),
        replace: false,
        if_revision: Some(file.revision),
    };
    Arc::clone(&media.tree).update_metadata(context.clone(), correction).await?;
    current().await
}
