//! `query:ai.ocr.v1`.

use crate::{
    OcrOutput, OcrPages,
    installed::is_installed,
    limits::FILE_BYTES_MAX,
    queue::Place,
    reader::{Reader, interrupted},
    worker::File,
};
use althing_capsules::{Capsules, Upload, WHOLE, collect, path::SCRATCH};
use althing_operations::{Context, GrantNeeded, Need, Operation, text, with};
use althing_protocol::{Error, Hash, Result};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use std::sync::Arc;
use tokio::task::spawn_blocking;

pub(super) fn operation(capsules: &Arc<Capsules>) -> Operation {
    Operation::query(
        "query:ai.ocr.v1",
        "Reads the text of a picture or PDF, in rows as printed.",
        GrantNeeded::new("node", "ocr"),
        |_: &OcrInput| Ok(Need::new("node", "ocr")),
        with(&Arc::new(Reader::new(capsules.clone())), read),
    )
    .example(json!({"path": "/receipts/bakery.jpg"}))
}

/// A JPEG, PNG, WebP or PDF. Give one of `path`, `data_base64` and `upload`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OcrInput {
    /// The path of a capsule. The caller needs `sys/get` there. The policy's transforms run first.
    path: Option<String>,
    /// The bytes, in base64.
    data_base64: Option<String>,
    /// Bytes that the caller has sent for the path `/.althing/scratch`.
    upload: Option<Upload>,
    /// The pages to read, at most 50. Default: all pages.
    pages: Option<OcrPages>,
}

async fn read(reader: Arc<Reader>, context: Context, input: OcrInput) -> Result<OcrOutput> {
    let name = input.path.clone().unwrap_or_else(|| "file".into());
    let pages = input.pages.unwrap_or_default();
    let with_model = is_installed(&reader.capsules, context.read).await?;
    let (place, bytes) = load(&reader, &context, &name, input).await?;
    let file =
        spawn_blocking(|| File { hash: Hash::of(&bytes), bytes: bytes.into(), _place: place });
    reader.read(&name, file.await.map_err(interrupted)?, pages, with_model).await
}

async fn load(
    reader: &Reader,
    context: &Context,
    name: &str,
    input: OcrInput,
) -> Result<(Place, Vec<u8>)> {
    let Reader { capsules, queue, .. } = reader;
    match (input.path, input.data_base64, input.upload) {
        (Some(path), None, None) => {
            let found = capsules.open(context, &path, false).await?;
            let place = queue.enter(name, found.size().unwrap_or(FILE_BYTES_MAX as u64))?;
            let body = capsules.read(context, &found, WHOLE).await?;
            Ok((place, collect(name, body, FILE_BYTES_MAX).await?))
        }
        (None, Some(data), None) => {
            let bytes = text::decode_base64("data", &data)?;
            Ok((queue.enter(name, bytes.len() as u64)?, bytes))
        }
        (None, None, Some(upload)) => {
            // If the queue is full, the upload stays for the next try.
            let place = queue.enter(name, upload.size)?;
            let received = capsules.uploaded(context, SCRATCH, &upload).await?;
            Ok((place, collect(name, capsules.received_bytes(&received), FILE_BYTES_MAX).await?))
        }
        _ => Err(Error::invalid("input: give exactly one of path, data_base64 and upload")),
    }
}
