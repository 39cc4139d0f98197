//! Thumbnail generation and date extraction for pictures and videos.

mod capture;
mod takeout;
mod thumbnail;
mod written_date;
mod xmp;

pub(crate) use capture::capture;
pub(crate) use takeout::takeout_date;
pub(crate) use thumbnail::{raw_thumbnail, thumbnail};
pub(crate) use xmp::xmp_date;
