//! Uploading content-addressed files to this node, in verified chunks.

use super::{blocking, need_sys};
use althing_operations::{Context, Operation, blob, text, with};
use althing_protocol::{Hash, Result};
use althing_realm::Realm;
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    let hash = Hash::of(b"hi").to_string();
    vec![
        Operation::needing(
            blob::PUT,
            "Uploads one chunk of a blob; send the chunks in order, also to resume an upload.",
            need_sys("blob_put"),
            with(realm, put),
        )
        .works_alone()
        .example(json!({"hash": hash, "size": 2, "offset": 0, "chunk_base64": "aGk=", "chunk_hash": hash})),
        Operation::needing(
            blob::STAT,
            "Shows how much of a blob this node has.",
            need_sys("blob_stat"),
            with(realm, stat),
        )
        .example(json!({"hash": "00".repeat(32)})),
    ]
}

async fn put(realm: Arc<Realm>, _: Context, input: blob::PutInput) -> Result<blob::Progress> {
    realm.put_blob(input).await
}

async fn stat(realm: Arc<Realm>, _: Context, input: blob::StatInput) -> Result<blob::Progress> {
    let hash = text::hash("hash", &input.hash)?;
    blocking(move || realm.blob_progress(&hash)).await
}
