//! The operations that Rust code calls, with their inputs and outputs.

pub use crate::{
    companions::{Companions, CompanionsInput},
    cover::{FolderCover, FolderCoverInput},
    discretion::PhotoCollection,
    files::{MediaListInput, MediaPage, MediaShowInput, SetDateInput},
    item::{DateDetail, DateSource, MediaItem},
    thumbnails::ThumbnailInput,
    timeline::{
        TimelineInput, TimelinePage, TimelineSummary, TimelineTile,
        copies::{Copies, CopiesInput},
    },
};
pub use althing_models_wire::{Thumbnail, ThumbnailSize};

use althing_operations::Op;

/// Returns a thumbnail of a picture or a page.
pub const MEDIA_THUMBNAIL: Op<ThumbnailInput, Thumbnail> = Op::new("query:media.thumbnail.v1");
/// Lists pictures and videos with their dates.
pub const MEDIA_LIST: Op<MediaListInput, MediaPage> = Op::new("query:media.list.v1");
/// Lists pictures and videos by date.
pub const MEDIA_TIMELINE: Op<TimelineInput, TimelinePage> = Op::new("query:media.timeline.v1");
/// Returns the cover and the counts of a folder.
pub const MEDIA_COVER: Op<FolderCoverInput, FolderCover> = Op::new("query:media.cover.v1");
/// Lists the other copies of the given photos.
pub const MEDIA_COPIES: Op<CopiesInput, Copies> = Op::new("query:media.copies.v1");
/// Returns the date of one file.
pub const MEDIA_SHOW: Op<MediaShowInput, MediaItem> = Op::new("query:media.show.v1");
/// Corrects a file's capture date.
pub const MEDIA_SET_DATE: Op<SetDateInput, MediaItem> = Op::new("action:media.set_date.v1");
/// Lists the companion files of the given photos.
pub const MEDIA_COMPANIONS: Op<CompanionsInput, Companions> = Op::new("query:media.companions.v1");
