//! The result of `query:ai.ocr.v1`, and the parts that it is made of.

use crate::model;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The text of a picture or PDF.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OcrOutput {
    /// The rows as printed. One space joins the lines of a row. An empty row parts two pages.
    pub text: String,
    /// The pieces of the rows, in the order of `text`.
    pub lines: Vec<OcrLine>,
    /// The pages that were read.
    pub pages: Vec<OcrPage>,
    /// The number of pages in the file.
    pub page_count: u32,
    /// `local`: the node read the file itself.
    pub provider: String,
    /// The model that read the pixels, or `none` if all text comes from a text layer.
    pub model: String,
    /// The XML files that a PDF embeds, like the invoice of ZUGFeRD or Factur-X.
    pub attachments: Vec<OcrAttachment>,
}

/// Words that stand together, like a label or an amount.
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
pub(crate) struct Outline {
    pub(crate) page_count: u32,
    pub(crate) attachments: Vec<OcrAttachment>,
}

/// One page. Its rows count from 0.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Sheet {
    pub(crate) page: OcrPage,
    pub(crate) lines: Vec<OcrLine>,
}

impl OcrOutput {
    pub(crate) fn new(outline: Outline) -> Self {
        Self {
            text: String::new(),
            lines: Vec::new(),
            pages: Vec::new(),
            page_count: outline.page_count,
            provider: "local".into(),
            model: "none".into(),
            attachments: outline.attachments,
        }
    }

    pub(crate) fn push(&mut self, sheet: Sheet) {
        let first_row = self.lines.last().map_or(0, |line| line.row + 2);
        for mut line in sheet.lines {
            line.row += first_row;
            match self.lines.last() {
                Some(last) if last.row == line.row => self.text.push(' '),
                Some(last) if last.page == line.page => self.text.push('\n'),
                Some(_) => self.text.push_str("\n\n"),
                None => {}
            }
            self.text.push_str(&line.text);
            self.lines.push(line);
        }
        if sheet.page.source == OcrSource::Pixels {
            self.model = model::OCR.title.into();
        }
        self.pages.push(sheet.page);
    }
}
