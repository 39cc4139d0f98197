//! A folder's cover and counts, from one page of its listing.

use crate::{
    Media, MediaKind,
    clutter::is_clutter,
    discretion::{PrivateFolders, is_paper},
    item::MediaItem,
};
use althing_capsules::{FolderPath, Selection, limits::PAGE_ITEMS_MAX};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The folder to describe.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FolderCoverInput {
    /// The folder's path.
    pub path: String,
}

/// A folder as its parent shows it. Subfolders count, unless they are private.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct FolderCover {
    /// Whether the folder is more private than its parent. It then has no cover, and its counts are zero.
    pub private: bool,
    /// The number of files.
    pub files: usize,
    /// How many of the files are photos or videos.
    pub photos: usize,
    /// False if only the first files by path were read, at most 1,000.
    pub complete: bool,
    /// The last picture by path among those, or else the last video or raw file. Never a scanned paper.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cover: Option<MediaItem>,
}

pub(crate) async fn of_folder(
    media: Arc<Media>,
    context: Context,
    input: FolderCoverInput,
) -> Result<FolderCover> {
    let folder = FolderPath::new(&input.path);
    let selection =
        Selection { prefix: folder.to_string(), limit: PAGE_ITEMS_MAX, ..Selection::default() };
    let listing = media.capsules.list(&context, selection).await?;
    let described = media.capsules.inspect(Freshness::Local, move |capsules, view| {
        let privacy = capsules.realm().privacy()?;
        let private = PrivateFolders::of(&privacy);
        let surrounding = private.around(&folder);
        if surrounding != private.around(parent(&folder)) {
            return Ok(FolderCover { private: true, complete: true, ..FolderCover::default() });
        }
        let mut files = 0;
        let mut photos = Vec::new();
        for found in &listing.capsules {
            let path = found.path();
            if path.ends_with('/')
                || is_clutter(&folder, found)
                || private.around(path) != surrounding
            {
                continue;
            }
            files += 1;
            let kind = MediaKind::of(path, &found.show(&context).content_type);
            photos.extend(kind.filter(|_| !is_paper(path)).map(|kind| (kind, found)));
        }
        let cover = match photos.iter().max_by_key(|(kind, _)| *kind == MediaKind::Picture) {
            Some((_, found)) => MediaItem::of(view, &context, found)?,
            None => None,
        };
        let complete = listing.next.is_none();
        Ok(FolderCover { private: false, files, photos: photos.len(), complete, cover })
    });
    described.await
}

/// The root is its own parent.
fn parent(folder: &str) -> &str {
    let slash = folder.rmatch_indices('/').nth(1);
    slash.map_or(folder, |(at, _)| &folder[..=at])
}
