//! Uploading a blob in chunks.

use crate::Client;
use althing_operations::{Freshness, api, blob, text::encode_base64};
use althing_protocol::{Error, Hash, Kind, Result, limits};

/// Maximum number of restarts after the node discards a partial upload.
const RESTARTS_MAX: u32 = 3;

impl Client {
    /// Uploads `bytes` unless the node already has them, and returns their hash. Resumes an earlier upload. `progress`
    /// is called with the number of bytes that the node has.
    ///
    /// # Errors
    /// The errors of `action:blob.put.v1`.
    pub async fn upload(&self, bytes: &[u8], mut progress: impl FnMut(u64)) -> Result<Hash> {
        let hash = Hash::of(bytes);
        let mut start = 0;
        let mut restarts = 0;
        loop {
            let chunk = &bytes[start..bytes.len().min(start + limits::CHUNK_BYTES_MAX)];
            let input = blob::PutInput {
                hash: hash.to_string(),
                size: bytes.len() as u64,
                offset: start as u64,
                chunk_base64: encode_base64(chunk),
                chunk_hash: Hash::of(chunk).to_string(),
            };
            // Chunk uploads are idempotent, so they can be retried.
            match self.send_repeatable(api::BLOB_PUT, &input, Freshness::default()).await {
                Ok(sent) => {
                    progress(sent.received);
                    if sent.complete {
                        return Ok(hash);
                    }
                    start = next_start(start, sent.received, bytes.len())?;
                }
                // The node lost its partial data, or had wrong bytes from another upload.
                Err(error)
                    if matches!(error.kind, Kind::Conflict | Kind::Invalid)
                        && start > 0
                        && restarts < RESTARTS_MAX =>
                {
                    restarts += 1;
                    start = 0;
                }
                Err(error) => return Err(error),
            }
        }
    }
}

/// The offset of the next chunk. It must advance and stay within the blob.
fn next_start(start: usize, received: u64, size: usize) -> Result<usize> {
    usize::try_from(received).ok().filter(|next| *next > start && *next < size).ok_or_else(|| {
        Error::internal(format!("node has {received} bytes after a chunk at byte {start}"))
    })
}
