//! Rebuilds missing or corrupt copies and shards. Rebuilding is deterministic and needs no keys.

use crate::{Chunk, Part, Store, gather::Purpose, layout::Form, workers::compute};
use althing_protocol::Result;

impl Store {
    /// Rebuilds a part on this node, and returns its size. None if the chunk is lost.
    pub async fn obtain(&self, part: Part) -> Result<Option<u64>> {
        let claim = self.arrivals.claim(vec![part]).await;
        if claim.has_waited
            && let Ok(Some(size)) = self.local_chunks.read_back(part).await
        {
            return Ok(Some(size));
        }
        let found = self.gather(&self.trail, part.name, Purpose::Repair).await?;
        let Some(found) = found else { return Ok(None) };
        let chunk = Chunk { name: part.name, bytes: found.bytes };
        self.mend(chunk, vec![part.form]).await.map(Some)
    }

    /// Writes the given copies or shards of `chunk` locally and returns their total size.
    pub(crate) async fn mend(&self, chunk: Chunk, forms: Vec<Form>) -> Result<u64> {
        let parts = compute(chunk.bytes.len(), move || chunk.parts(&forms)).await?;
        let sum = parts.iter().map(|(_, bytes)| bytes.len() as u64).sum();
        self.keep(parts).await?;
        self.counters.mended_chunks.add(1);
        Ok(sum)
    }
}
