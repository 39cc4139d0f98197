//! The text of a page, and the facts about its file.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Words that belong together, like a label or an amount.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OcrLine {
    /// The words, without control characters.
    pub text: String,
    /// The number of the page, from 1.
    pub page: u32,
    /// The index of the row in the whole text, from 0.
    pub row: u32,
    /// The place on the upright page.
    #[serde(rename = "box")]
    pub bounds: OcrBox,
    /// From 0 to 1: the mean probability of the characters.
    pub confidence: f64,
}

/// A rectangle, in pixels of a picture or in points of a PDF.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OcrBox {
    /// The distance from the left edge of the page.
    pub x: f64,
    /// The distance from the top edge of the page.
    pub y: f64,
    /// The width.
    pub width: f64,
    /// The height.
    pub height: f64,
}

/// A page that was read. A picture is one page.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OcrPage {
    /// The number in the file, from 1.
    pub number: u32,
    /// The width of the rectangle around the upright page, in the unit of the boxes.
    pub width: f64,
    /// The height of that rectangle.
    pub height: f64,
    /// Degrees by which OCR turned the page clockwise, starting from the page as a viewer shows it.
    pub rotation: f64,
    /// The origin of the text.
    pub source: OcrSource,
}

/// The origin of the text of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OcrSource {
    /// The text layer of a PDF.
    Text,
    /// The model read the pixels.
    Pixels,
}

/// An XML file inside a PDF.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OcrAttachment {
    /// The name that the PDF gives the file.
    pub name: String,
    /// The content.
    pub text: String,
}

/// The facts about a file that belong to no page.
#[derive(Debug, Serialize, Deserialize)]
pub struct Outline {
    /// The number of pages.
    pub page_count: u32,
    /// The XML files that a PDF embeds.
    pub attachments: Vec<OcrAttachment>,
}

/// One page. Its rows count from 0.
#[derive(Debug, Serialize, Deserialize)]
pub struct Sheet {
    /// Number, size and origin.
    pub page: OcrPage,
    /// The pieces of the rows, in the order of reading.
    pub lines: Vec<OcrLine>,
}
