//! OCR results: page text and document metadata.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A contiguous run of text, such as a label or an amount.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OcrLine {
    /// The words, without control characters.
    pub text: String,
    /// The 1-based page number.
    pub page: u32,
    /// The 0-based row index in the full text.
    pub row: u32,
    /// The bounding box, after rotating the page upright.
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

/// A page processed by OCR. An image counts as one page.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OcrPage {
    /// The 1-based page number.
    pub number: u32,
    /// The width of the upright page's bounding box, in the same unit as the text boxes.
    pub width: f64,
    /// The height of the upright page's bounding box.
    pub height: f64,
    /// The clockwise rotation that OCR applied, in degrees, relative to how a viewer displays the page.
    pub rotation: f64,
    /// The origin of the text.
    pub source: OcrSource,
}

/// How a page's text was extracted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OcrSource {
    /// The text layer of a PDF.
    Text,
    /// Recognised from the image by the OCR model.
    Pixels,
}

/// An XML file inside a PDF.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OcrAttachment {
    /// The attachment's file name.
    pub name: String,
    /// The content.
    pub text: String,
}

/// Document-level metadata.
#[derive(Debug, Serialize, Deserialize)]
pub struct Outline {
    /// The number of pages.
    pub page_count: u32,
    /// The XML files that a PDF embeds.
    pub attachments: Vec<OcrAttachment>,
}

/// The OCR result for one page, with rows numbered from 0.
#[derive(Debug, Serialize, Deserialize)]
pub struct Sheet {
    /// The page's number, size and text source.
    pub page: OcrPage,
    /// Text runs in reading order.
    pub lines: Vec<OcrLine>,
}

/// What a page gives without the model.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Layer {
    /// Text runs in reading order.
    pub lines: Vec<OcrLine>,
    /// Whether they can stand for the page. Otherwise they are missing, garbled, or only the caption of a scan.
    pub is_whole: bool,
}
