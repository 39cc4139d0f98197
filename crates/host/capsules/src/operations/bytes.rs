//! The bytes of capsules in JSON, piece by piece: for callers without HTTP, such as extensions.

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
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::local_action(
            "action:capsule.append.v1",
            "Adds a piece to an upload, as PUT /v1/capsules/PATH?upload=NAME does.",
            on_sys("put").at("path"),
            // `Capsules::append` takes either of two grants.
            |_: &AppendInput| Ok(None::<RequiredGrant>),
            with(capsules, append),
        )
        .example(json!({"path": "/notes/a.txt", "upload": "first", "data_base64": "aGk="})),
    ]
}

/// A piece of a capsule.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadInput {
    /// The path of the capsule.
    pub path: String,
    /// The first byte. Default: 0.
    #[serde(default)]
    pub offset: u64,
    /// The maximum number of bytes to return, up to 1 MiB, which is the default.
    pub length: Option<usize>,
}

/// Some bytes of a capsule or a sidecar.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Piece {
    /// The bytes, in base64.
    pub data_base64: String,
    /// Identifies the whole content. If two pieces differ here, the content changed between the reads.
    pub hash: String,
    /// If more bytes follow, their `offset`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}

impl Capsules {
    /// Up to `length` bytes from `offset` on.
    ///
    /// # Errors
    /// `invalid` for the length; those of [`read`](Self::read).
    pub async fn piece(
        self: &Arc<Self>,
        context: &Context,
        found: &Found,
        offset: u64,
        length: Option<usize>,
    ) -> Result<Piece> {
        let length = within("length", length.unwrap_or(PIECE_BYTES_MAX), 1..=PIECE_BYTES_MAX)?;
        // The size of a transformed capsule may be unknown. One byte more tells whether the piece is the last one.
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

/// The next piece of an upload.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AppendInput {
    /// The path for which the bytes are sent.
    path: String,
    /// A name of the caller's choice.
    upload: String,
    /// The number of bytes that were sent before. 0, the default, restarts the upload.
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
