//! Prepares images on this node before they are staged, and reports the progress.

use super::{blocking, need_sys};
use crate::api;
use althing_operations::{Context, Operation, text, with};
use althing_protocol::{Hash, Result};
use althing_realm::{ImageStatus, Realm};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    let example = json!({"image": Hash([0xab; 32]).to_string()});
    vec![
        Operation::needing(
            api::IMAGE_PREPARE,
            "Starts compiling an uploaded image on this node and all voters, and shows their progress.",
            need_sys("stage"),
            with(realm, prepare),
        )
        .example(example.clone()),
        Operation::needing(
            api::IMAGE_STATUS,
            "Shows the state of an image on this node: absent, present, compiling, ready or refused.",
            need_sys("programs"),
            with(realm, status),
        )
        .example(example),
    ]
}

/// An image.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImageInput {
    /// BLAKE3 of the component.
    pub image: String,
}

async fn prepare(realm: Arc<Realm>, _: Context, input: ImageInput) -> Result<ImageStatus> {
    let hash = text::hash("image", &input.image)?;
    realm.prepare_image(hash).await
}

async fn status(realm: Arc<Realm>, _: Context, input: ImageInput) -> Result<ImageStatus> {
    let hash = text::hash("image", &input.image)?;
    blocking(move || Ok(realm.image_status(&hash))).await
}
