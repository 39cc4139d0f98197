//! The operation that reads the text of a file.

use crate::{
    Ocr, OcrOutput, OcrPages, api,
    limits::FILE_BYTES_MAX,
    service::{Question, need},
};
use althing_capsules::{Upload, collect, path::SCRATCH};
use althing_operations::{Context, Operation, text, with};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operation(ocr: &Arc<Ocr>) -> Operation {
    Operation::needing(
        api::AI_OCR,
        "Reads the text of a picture or PDF, in rows as printed.",
        need(),
        with(ocr, read),
    )
    .paths(&["path"])
    .example(json!({"path": "/receipts/bakery.jpg"}))
}

/// A JPEG, PNG, WebP, HEIC, TIFF or PDF. Give one of `path`, `data_base64` and `upload`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OcrInput {
    /// The path of a file. Requires `sys/get` there. The policy's transforms run first.
    pub path: Option<String>,
    /// The bytes, in base64.
    pub data_base64: Option<String>,
    /// Data that the caller has uploaded to `/.althing/scratch`.
    pub upload: Option<Upload>,
    /// The pages to read, at most 50. Default: all pages.
    pub pages: Option<OcrPages>,
}

async fn read(ocr: Arc<Ocr>, context: Context, input: OcrInput) -> Result<OcrOutput> {
    let name = input.path.clone().unwrap_or_else(|| "file".into());
    let question = Question { name, pages: input.pages.unwrap_or_default(), read: context.read };
    let ocr = &ocr;
    let question = &question;
    let capsules = &ocr.runner.capsules;
    let queue = &ocr.queue;
    let name = &question.name;
    let file = match (input.path, input.data_base64, input.upload) {
        (Some(path), None, None) => {
            let found = capsules.open(&context, &path, false).await?;
            ocr.load(&context, &path, &found).await?
        }
        (None, Some(data), None) => {
            let bytes = text::decode_base64("data", &data)?;
            (queue.enter(name, bytes.len() as u64)?, bytes.into())
        }
        (None, None, Some(upload)) => {
            let place = queue.enter(name, upload.size)?;
            let read = |received| async move {
                let bytes =
                    collect(name, capsules.received_bytes(&received), FILE_BYTES_MAX).await?;
                ocr.read(question, (place, bytes.into())).await
            };
            return capsules.with_upload(&context, SCRATCH, &upload, read).await;
        }
        _ => return Err(Error::invalid("input: give exactly one of path, data_base64 and upload")),
    };
    ocr.read(question, file).await
}
