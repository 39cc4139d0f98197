//! Reads a file page by page. Each page comes from the cache or from the worker.

use crate::{
    Ocr,
    limits::{CALL_PAGES_MAX, FILE_BYTES_MAX, OUTPUT_BYTES_MAX},
    model::OCR,
    output::OcrOutput,
    queue::Queued,
    service::Question,
    worker::File,
};
use althing_capsules::{Body, collect};
use althing_models_wire::{Layer, Outline, Request, Sheet};
use althing_operations::task::spawn_blocking;
use althing_protocol::{Error, Hash, Result, without_subject};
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

/// A file in this node's memory, whose pages can be read one by one. It holds a place in the queue.
pub struct OpenFile<'a> {
    ocr: &'a Ocr,
    file: Arc<File>,
}

impl OpenFile<'_> {
    /// # Errors
    /// `invalid` if the file is damaged, locked or unsupported.
    pub async fn page_count(&self) -> Result<u32> {
        Ok(parse::<Outline>(&self.ask(Request::Open).await?)?.page_count)
    }

    /// Reads what a page gives without the model.
    ///
    /// # Errors
    /// `invalid` if the page is damaged or over a limit.
    pub async fn layer(&self, number: u32) -> Result<Layer> {
        parse(&self.ask(Request::Layer { number }).await?)
    }

    /// Reads a page with the model, which keeps a text layer unless the pixels contradict it.
    ///
    /// # Errors
    /// As [`Self::layer`], and `conflict` if the model is missing.
    pub async fn page(&self, number: u32) -> Result<Sheet> {
        parse(&self.ask(Request::Page { number, with_model: true }).await?)
    }

    async fn ask(&self, request: Request) -> Result<Bytes> {
        let Ocr { keeper, cache, .. } = self.ocr;
        let file = Arc::clone(&self.file);
        let key = (file.hash, request);
        let turn = keeper.turn().map(Ok);
        cache.get_or_make(key, turn, move |turn| turn.read(file, request).boxed()).await
    }
}

impl Ocr {
    /// Loads a file of `size` bytes, if that is known, to be read on this node. Errors do not name the file.
    ///
    /// # Errors
    /// `invalid` if it is too large, `exhausted` if the queue is full, or the error of `body`.
    pub async fn open(&self, size: Option<u64>, body: Body) -> Result<OpenFile<'_>> {
        const NAME: &str = "file";
        let load = async {
            let place = self.queue.enter(NAME, size.unwrap_or(FILE_BYTES_MAX as u64))?;
            self.open_queued((place, collect(NAME, body, FILE_BYTES_MAX).await?.into())).await
        };
        let unnamed =
            |it: Error| Error { message: without_subject(&it.message, NAME).into(), ..it };
        load.await.map_err(unnamed)
    }

    async fn open_queued(&self, (place, bytes): Queued) -> Result<OpenFile<'_>> {
        let file = spawn_blocking(|| File { hash: Hash::of(&bytes), bytes, _place: place });
        Ok(OpenFile { ocr: self, file: Arc::new(file.await.map_err(interrupted)?) })
    }

    /// Reads the requested pages on this node. Fails if any page fails.
    pub(crate) async fn read_here(&self, question: &Question, file: Queued) -> Result<OcrOutput> {
        let Question { name, pages, read } = question;
        let with_model = OCR.is_installed(&self.runner.capsules, *read).await?;
        let file = self.open_queued(file).await?;
        let outline = file.ask(Request::Open).await.map_err(|error| error.at(name))?;
        let mut output = OcrOutput::new(parse(&outline)?);
        let mut size = outline.len();
        for number in pages.among(output.page_count).map_err(|error| error.at(name))? {
            let page = match output.page_count {
                1 => name.to_owned(),
                _ => format!("{name}, page {number}"),
            };
            let request = Request::Page { number, with_model };
            let sheet = file.ask(request).await.map_err(|error| error.at(&page))?;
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
}

fn parse<T: DeserializeOwned>(result: &[u8]) -> Result<T> {
    serde_json::from_slice(result)
        .map_err(|error| Error::internal(format!("result of the OCR worker: {error}")))
}

/// The error for a task interrupted by node shutdown.
pub(crate) fn interrupted(reason: impl Display) -> Error {
    Error::unavailable(format!("OCR was interrupted ({reason}); try again"))
}
