//! Tests thumbnails and dates with a real node and its worker.

mod corrections;
mod dates;
mod edited;
mod following;
mod hidden_versions;
mod hiding;
mod named;
mod thumbnails;
mod timeline;

/// Taken on 12 June 1965, at 14:00.
const PHOTO: &[u8] = include_bytes!("1965.jpg");
/// An image without a capture date.
const UNDATED: &[u8] =
    include_bytes!("../../../../../packages/tasks/photo-thumbnails/tests/pictures/palette.png");
/// Taken on 5 March 2021, at 18:30.
const HEIC: &[u8] = include_bytes!("2021.heic");
