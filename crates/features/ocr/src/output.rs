//! The result of `query:ai.ocr.v1`.

use crate::model;
use althing_models_wire::{OcrAttachment, OcrLine, OcrPage, OcrSource, Outline, Sheet};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The text of a picture or PDF.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct OcrOutput {
    /// The text, row by row as printed. Segments in a row are joined by a space, and pages are separated by a blank
    /// line.
    pub text: String,
    /// The individual text segments, in the same order as in `text`.
    pub lines: Vec<OcrLine>,
    /// The pages that were read.
    pub pages: Vec<OcrPage>,
    /// The number of pages in the file.
    pub page_count: u32,
    /// `local`: the node read the file itself.
    pub provider: String,
    /// The OCR model used, or `none` if all text comes from a text layer.
    pub model: String,
    /// XML files embedded in a PDF, such as ZUGFeRD or Factur-X invoices.
    pub attachments: Vec<OcrAttachment>,
}

impl OcrOutput {
    pub(crate) fn new(Outline { page_count, attachments, .. }: Outline) -> Self {
        let provider = "local".into();
        let model = "none".into();
        Self { page_count, attachments, provider, model, ..Self::default() }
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
