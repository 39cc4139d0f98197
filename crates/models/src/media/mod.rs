//! Thumbnail generation and date extraction for pictures and videos.

mod camera;
mod takeout;
mod thumbnail;

pub(crate) use camera::camera_date;
pub(crate) use takeout::takeout_date;
pub(crate) use thumbnail::thumbnail;
