//! Chunked reads and uploads over JSON, for callers without HTTP access, such as extensions.

use super::{capsule::Uploaded, on_sys, with};
use crate::{
    Announced, Capsules, Found, UploadId, access::need, api, body_of, collect, path::rooted,
};
use althing_operations::{Context, Operation, RequiredGrant, text};
use althing_protocol::{Result, limits::within};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// Maximum bytes returned by one read.
pub const PIECE_BYTES_MAX: usize = 1 << 20;

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::CAPSULE_READ,
            "Reads a piece of a file, after the transforms of its policy.",
            on_sys("get").at("path"),
            |input: &ReadInput| Ok(need("get", &rooted(&input.path))),
            with(capsules, read),
        )
        .paths(&["path"])
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::local_action(
            "action:capsule.append.v1",
            "Adds a piece to an upload, as PUT /v1/capsules/PATH?upload=NAME does.",
            on_sys("put").at("path"),
            // `Capsules::append` checks permissions itself, since either of two grants suffices.
            |_: &AppendInput| Ok(None::<RequiredGrant>),
            with(capsules, append),
        )
        .works_alone()
        .paths(&["path"])
        .example(json!({"path": "/notes/a.txt", "upload": "first", "data_base64": "aGk="})),
    ]
}

/// The byte range to read from a capsule.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadInput {
    /// The path of the capsule.
    pub path: String,
    /// The byte offset to start at. Default: 0.
    #[serde(default)]
    pub offset: u64,
    /// The maximum number of bytes to return, up to 1 MiB, which is the default.
    pub length: Option<usize>,
}

/// Data read from a capsule or sidecar.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Piece {
    /// The bytes, in base64.
    pub data_base64: String,
    /// Identifies the full content. If it differs between two reads, the content changed in between.
    pub hash: String,
    /// The `offset` for the next read, if more data follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}

impl Capsules {
    /// Reads up to `length` bytes starting at `offset`.
    ///
    /// # Errors
    /// `invalid` if `length` is out of range; any error from [`read`](Self::read).
    pub async fn piece(
        self: &Arc<Self>,
        context: &Context,
        found: &Found,
        offset: u64,
        length: Option<usize>,
    ) -> Result<Piece> {
        let length = within("length", length.unwrap_or(PIECE_BYTES_MAX), 1..=PIECE_BYTES_MAX)?;
        // The transformed size may be unknown, so read one extra byte to detect EOF.
        let end = offset.saturating_add(length as u64);
        let found = &self.for_reader(context, found.clone())?;
        let body = self.read(context, found, offset..end.saturating_add(1)).await?;
        let mut bytes = collect("piece", body, length + 1).await?;
        let next = (bytes.len() > length).then_some(end);
        bytes.truncate(length);
        Ok(Piece { data_base64: text::encode_base64(&bytes), hash: found.version(), next })
    }
}

async fn read(capsules: Arc<Capsules>, context: Context, input: ReadInput) -> Result<Piece> {
    let found = capsules.open(&context, &input.path, false).await?;
    capsules.piece(&context, &found, input.offset, input.length).await
}

/// Data to append to an upload.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AppendInput {
    /// The destination path.
    path: String,
    /// An upload name chosen by the caller.
    upload: String,
    /// The number of bytes already sent. The default, 0, restarts the upload.
    #[serde(default)]
    offset: u64,
    /// The bytes, in base64.
    data_base64: String,
}

async fn append(capsules: Arc<Capsules>, context: Context, input: AppendInput) -> Result<Uploaded> {
    let id = UploadId::new(&context, &input.path, &input.upload)?;
    capsules.uploads.check_share(&id)?;
    let body = body_of(text::decode_base64("data", &input.data_base64)?);
    let offset = capsules.append(&context, &id, false, Announced::default(), input.offset, body);
    Ok(Uploaded { offset: offset.await? })
}
