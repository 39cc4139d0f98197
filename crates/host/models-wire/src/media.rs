//! Result types for image and video requests.

use crate::Moment;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Thumbnail size. Smaller images are not upscaled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ThumbnailSize {
    /// For a grid: 256 pixels on the shorter side, and at most 1,024 on the longer one.
    #[default]
    Tile,
    /// For a viewer: 1,600 pixels on the longer side.
    Screen,
}

/// A thumbnail of an image or document page.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Thumbnail {
    /// An upright JPEG, in base64.
    pub data_base64: String,
    /// The number of pages of a PDF or a TIFF.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub page_count: Option<u32>,
}

/// The outcome of looking for a date in an excerpt.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum DateSearch {
    /// The time at which the picture or video was taken.
    Found(Moment),
    /// The file has no date, is damaged, or has an unknown format.
    Absent,
    /// The search needs bytes that the excerpt lacks.
    Needs {
        /// File offset of the missing data.
        offset: u64,
    },
}
