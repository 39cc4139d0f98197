//! Image decoding, scaling and rotation for the `resize` transform and the `photo-thumbnails` task.

mod format;
pub mod jpeg;
mod pixels;
mod size;

pub use format::Format;
pub use pixels::{PIXELS_MAX, Pixels, profile};
pub use size::Size;
