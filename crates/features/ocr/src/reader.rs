//! Reads a file page by page. Each page comes from the cache or from the worker.

use crate::{
    Ocr,
    limits::{CALL_PAGES_MAX, OUTPUT_BYTES_MAX},
    model::OCR,
    output::OcrOutput,
    queue::Queued,
    service::Question,
    worker::File,
};
use althing_models_wire::Request;
use althing_operations::task::spawn_blocking;
use althing_protocol::{Error, Hash, Result};
use bytes::Bytes;
use futures::FutureExt;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{fmt::Display, ops::RangeInclusive, sync::Arc};

/// A range of pages, numbered from 1.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OcrPages {
    /// The first page to read. Default: 1.
    pub first: Option<u32>,
    /// The last page to read. If this is absent or beyond the end, OCR reads to the end.
    pub last: Option<u32>,
}

impl OcrPages {
    fn among(self, count: u32) -> Result<RangeInclusive<u32>> {
        let first = self.first.unwrap_or(1);
        let last = self.last.unwrap_or(count).min(count);
        if !(1..=last).contains(&first) {
            return Err(Error::invalid(format!(
                "has no such range of pages; choose pages from 1 to {count}, the lower one first"
            )));
        }
        if last - first >= CALL_PAGES_MAX {
            return Err(Error::invalid(format!(
                "has {count} pages, and one call reads at most {CALL_PAGES_MAX}; choose a range \
                 with `pages`, or with `althing ocr --pages 1-{CALL_PAGES_MAX}`"
            )));
        }
        Ok(first..=last)
    }
}

impl Ocr {
    /// Reads the requested pages on this node. Fails if any page fails.
    pub(crate) async fn read_here(&self, question: &Question, file: Queued) -> Result<OcrOutput> {
        let (Question { name, pages, read }, (place, bytes)) = (question, file);
        let with_model = OCR.is_installed(&self.runner.capsules, *read).await?;
        let file = spawn_blocking(|| File { hash: Hash::of(&bytes), bytes, _place: place });
        let file = Arc::new(file.await.map_err(interrupted)?);
        let outline = self.ask(&file, Request::Open).await.map_err(|error| error.at(name))?;
        let mut output = OcrOutput::new(parse(&outline)?);
        let mut size = outline.len();
        for number in pages.among(output.page_count).map_err(|error| error.at(name))? {
            let page = match output.page_count {
                1 => name.to_owned(),
                _ => format!("{name}, page {number}"),
            };
            let request = Request::Page { number, with_model };
            let sheet = self.ask(&file, request).await.map_err(|error| error.at(&page))?;
            size += sheet.len();
            if size > OUTPUT_BYTES_MAX {
                return Err(Error::invalid(format!(
                    "{page}: the output exceeds {} MiB; read fewer pages in one call",
                    OUTPUT_BYTES_MAX >> 20
                )));
            }
            output.push(parse(&sheet)?);
        }
        Ok(output)
    }

    async fn ask(&self, file: &Arc<File>, request: Request) -> Result<Bytes> {
        let key = (file.hash, request);
        let file = Arc::clone(file);
        let turn = self.keeper.turn().map(Ok);
        self.cache.get_or_make(key, turn, move |turn| turn.read(file, request).boxed()).await
    }
}

fn parse<T: DeserializeOwned>(result: &[u8]) -> Result<T> {
    serde_json::from_slice(result)
        .map_err(|error| Error::internal(format!("result of the OCR worker: {error}")))
}

/// The error for a task interrupted by node shutdown.
pub(crate) fn interrupted(reason: impl Display) -> Error {
    Error::unavailable(format!("OCR was interrupted ({reason}); try again"))
}
