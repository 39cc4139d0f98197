//! Fetches the program images needed to apply entries.

use super::Observer;
use althing_protocol::{Error, Hash, Result, limits};
use axum::body::Bytes;

impl Observer {
    /// Fetches an image's size and the part starting at `offset`, from the first node that has it.
    pub(super) async fn image(&self, hash: &Hash, offset: u64) -> Result<(u64, Bytes)> {
        let part = self.ask_in_turn(move |node, _| async move {
            let mut body = node.get_from(&format!("/v1/images/{hash}"), offset).await?;
            let rest = body.length().ok_or_else(|| Error::invalid("image: has no length"))?;
            let mut part = Vec::new();
            while part.len() < limits::CHUNK_BYTES_MAX
                && let Some(piece) = body.next().await?
            {
                part.extend_from_slice(&piece);
            }
            part.truncate(limits::CHUNK_BYTES_MAX);
            Ok((offset + rest, Bytes::from(part)))
        });
        part.await
    }
}
