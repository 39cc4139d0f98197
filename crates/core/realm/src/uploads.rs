//! Images for a realm that cannot open without one.
//!
//! Before a realm takes requests, it runs the entries that its state lacks. If one of them calls a program whose image
//! was lost, only an upload of that image can help.

use crate::{blocking_with, images::NodeImages, operations::receive_blob};
use althing_blobs::Blobs;
use althing_operations::blob;
use althing_protocol::{Hash, Result};
use std::{sync::Arc, time::Duration};
use tokio::time::sleep;

/// How often `are_needed` checks for a missing image.
const LOOK: Duration = Duration::from_millis(200);

/// Takes images while the realm opens.
#[derive(Clone)]
pub struct Uploads {
    pub(crate) blobs: Arc<Blobs>,
    pub(crate) images: Arc<NodeImages>,
}

impl Uploads {
    /// Returns once the realm waits for an image that no node has.
    pub async fn are_needed(&self) -> Hash {
        loop {
            if let Some(hash) = self.images.nowhere() {
                return hash;
            }
            sleep(LOOK).await;
        }
    }

    /// Takes a chunk, as the operation [`blob::PUT`] does.
    ///
    /// # Errors
    /// As the operation.
    pub async fn put(&self, input: blob::PutInput) -> Result<blob::Progress> {
        blocking_with(&self.blobs, move |blobs| receive_blob(blobs, &input)).await
    }
}
