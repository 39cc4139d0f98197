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

/// What a picture or video records about its capture.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Capture {
    /// The time at which it was taken.
    #[serde(rename = "camera")]
    pub taken: Option<Moment>,
    /// The camera's make and model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub camera_name: Option<String>,
    /// The identifier that Apple writes into both halves of a Live Photo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content_id: Option<String>,
    /// The length of an MP4 or QuickTime video.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration_ms: Option<u64>,
}

/// The outcome of reading the metadata in an excerpt.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct CaptureSearch {
    /// What has been found so far.
    pub capture: Capture,
    /// The file offset of metadata that the excerpt lacks.
    pub needs: Option<u64>,
}
