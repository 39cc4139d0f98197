//! Reads a file page by page. Each page comes from the cache or from the worker.

use crate::{
    Runner,
    cache::Cache,
    limits::{CACHE_BYTES_MAX, CALL_PAGES_MAX, OUTPUT_BYTES_MAX},
    model::OCR,
    output::OcrOutput,
    queue::Queue,
    worker::{File, Keeper},
};
use althing_models_wire::Request;
use althing_operations::task::spawn;
use althing_protocol::{Error, Hash, Result};
use bytes::Bytes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{fmt::Display, ops::RangeInclusive, sync::Arc};
use tokio::sync::Mutex;

/// A range of pages. Pages count from 1.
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
        let (first, last) = (self.first.unwrap_or(1), self.last.unwrap_or(count).min(count));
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

/// The OCR of one node.
pub(crate) struct Reader {
    pub(crate) queue: Queue,
    /// An executable pins one model. So the request, which says whether the model is used, names it.
    cache: Mutex<Cache<(Hash, Request)>>,
    keeper: Keeper,
}

impl Reader {
    pub(crate) fn new(runner: &Arc<Runner>) -> Self {
        let cache = Mutex::new(Cache::new(althing_operations::memory::share(CACHE_BYTES_MAX)));
        Self { queue: Queue::new(), cache, keeper: Keeper::new(runner, &OCR) }
    }

    /// Reads all of `pages`, or fails. Errors begin with `name`.
    pub(crate) async fn read(
        self: &Arc<Self>,
        name: &str,
        file: File,
        pages: OcrPages,
        with_model: bool,
    ) -> Result<OcrOutput> {
        let file = Arc::new(file);
        let outline = self.ask(&file, Request::Open).await.map_err(|error| error.at(name))?;
        let (mut output, mut size) = (OcrOutput::new(parse(&outline)?), outline.len());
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
                    "{page}: the output grows beyond {} MiB; read fewer pages in one call",
                    OUTPUT_BYTES_MAX >> 20
                )));
            }
            output.push(parse(&sheet)?);
        }
        Ok(output)
    }

    async fn ask(self: &Arc<Self>, file: &Arc<File>, request: Request) -> Result<Bytes> {
        let key = (file.hash, request);
        if let Some(result) = self.cache.lock().await.get(&key) {
            return Ok(result);
        }
        let mut turn = self.keeper.turn().await;
        // A call further ahead in the queue may have had the same file.
        if let Some(result) = self.cache.lock().await.get(&key) {
            return Ok(result);
        }
        // The task outlives a caller that gives up. So each new try gets further than the last.
        let (this, file) = (self.clone(), file.clone());
        let task = spawn(async move {
            let result = turn.read(&file, request).await?;
            this.cache.lock().await.insert(key, result.clone());
            Ok(result)
        });
        task.await.map_err(interrupted)?
    }
}

fn parse<T: DeserializeOwned>(result: &[u8]) -> Result<T> {
    serde_json::from_slice(result)
        .map_err(|error| Error::internal(format!("result of the OCR worker: {error}")))
}

/// The error of a task that did not come to its end, because the node stops.
pub(crate) fn interrupted(reason: impl Display) -> Error {
    Error::unavailable(format!("OCR was interrupted ({reason}); try again"))
}
