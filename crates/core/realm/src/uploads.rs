//! Blob uploads, including images that a realm needs in order to start.
//!
//! A realm replays unapplied entries before accepting requests. If one of them calls a program whose image was lost,
//! startup blocks until the image is uploaded.

use crate::{Realm, blocking_with, images::NodeImages};
use althing_blobs::{BlobError, Blobs, Chunk};
use althing_operations::{blob, text};
use althing_protocol::{Hash, Result};
use bytes::Bytes;
use std::{sync::Arc, time::Duration};
use tokio::time::sleep;

/// How often `are_needed` checks for a missing image.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Accepts image uploads while the realm opens.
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
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Stores a chunk, like the [`blob::PUT`] operation.
    ///
    /// # Errors
    /// Same as [`blob::PUT`].
    pub async fn put(&self, input: blob::PutInput) -> Result<blob::Progress> {
        blocking_with(&self.blobs, move |blobs| receive(blobs, &input)).await
    }
}

impl Realm {
    /// Stores a chunk of a blob on this node.
    ///
    /// # Errors
    /// When the disk is nearly full, or the chunk is malformed or out of order.
    pub async fn put_blob(&self, input: blob::PutInput) -> Result<blob::Progress> {
        self.core.disk.check(&self.core.cluster)?;
        blocking_with(self.blobs(), move |blobs| receive(blobs, &input)).await
    }

    /// Stores a whole image on this node, and returns its hash.
    ///
    /// # Errors
    /// When the disk is nearly full.
    pub async fn put_image(&self, bytes: Bytes) -> Result<Hash> {
        self.core.disk.check(&self.core.cluster)?;
        blocking_with(self.blobs(), move |blobs| Ok(blobs.put(&bytes)?)).await
    }

    /// Returns a blob's upload progress. Reads from disk.
    pub fn blob_progress(&self, hash: &Hash) -> Result<blob::Progress> {
        progress(self.blobs().stat(hash))
    }
}

/// Stores a chunk.
fn receive(blobs: &Blobs, input: &blob::PutInput) -> Result<blob::Progress> {
    let hash = text::hash("hash", &input.hash)?;
    let chunk_hash = text::hash("chunk_hash", &input.chunk_hash)?;
    let bytes = text::decode_base64("chunk_base64", &input.chunk_base64)?;
    let chunk = Chunk { offset: input.offset, bytes: &bytes, hash: chunk_hash };
    progress(blobs.receive(&hash, input.size, chunk))
}

fn progress(received: Result<althing_blobs::Received, BlobError>) -> Result<blob::Progress> {
    let received = received.map_err(althing_protocol::Error::from)?;
    Ok(blob::Progress { received: received.received, complete: received.complete })
}
