//! Decodes, shrinks and turns pictures, for the transform `resize` and the task `photo-thumbnails`.

mod format;
pub mod jpeg;
mod pixels;
mod size;

pub use format::Format;
pub use pixels::{PIXELS_MAX, Pixels, profile};
pub use size::Size;
