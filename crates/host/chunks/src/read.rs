//! Streams file content from a list of chunk links.

use crate::{
    Disk, Part, Store,
    chunk::{self, Link},
    gather::LocationHint,
    layout::Layout,
    reader::{self, Source},
};
use althing_keys::Keys;
use althing_protocol::{Error, Result};
use althing_realm::{blocking, blocking_with};
use althing_transforms::Body;
use bytes::Bytes;
use std::{ops::Range, sync::Arc};
use tokio::sync::Notify;

/// Notified whenever a chunk is streamed to a reader or peer, so that the allocator retains the buffers for reuse.
pub static STREAMED: Notify = Notify::const_new();
/// Minimum chunk size that notifies [`STREAMED`]. The allocator reuses smaller buffers anyway.
const STREAMED_BYTES_MIN: usize = 512 << 10;

pub(crate) fn note_streamed(chunk: &[u8]) {
    if chunk.len() >= STREAMED_BYTES_MIN {
        STREAMED.notify_one();
    }
}

impl Store {
    /// Streams `range` of the content in `links`, reading only the overlapping chunks. Tries the members in `likely`
    /// first.
    pub fn read(
        self: &Arc<Self>,
        keys: &Arc<Keys>,
        links: &[Link],
        likely: Option<&Layout>,
        range: Range<u64>,
    ) -> Body {
        // Use a separate location hint per read, since concurrent reads may have different layouts.
        let trail = likely
            .map_or_else(|| self.trail.branch(), |it| LocationHint::along(it, self.realm.me()));
        let source = Source {
            store: Arc::clone(self),
            keys: Arc::clone(keys),
            links: links.to_vec(),
            trail,
            _hold: self.ledger.hold(links),
        };
        reader::read(source, range)
    }

    /// Fetches and decodes a data chunk. An intact local copy costs only one thread switch.
    pub(crate) async fn plain(
        &self,
        keys: Arc<Keys>,
        trail: &LocationHint,
        link: Link,
    ) -> Result<Bytes> {
        self.counters.decoded_bytes.add(link.size);
        let unpack = move |stored: Bytes| {
            chunk::unpack(&keys, stored, link.size).inspect(|plain| note_streamed(plain))
        };
        let unpack_here = unpack.clone();
        let here = blocking_with(&self.local_chunks.disk, move |disk: &Disk| {
            let stored = disk.get(Part::copy(link.name)).ok().flatten();
            stored.map(Bytes::from).map(unpack_here).transpose()
        });
        if let Some(plain) = here.await? {
            return Ok(plain);
        }
        let stored = self.get_along(trail, link.name).await?.ok_or_else(|| lost(&link))?;
        blocking(move || unpack(stored)).await
    }

    /// Expands `link` into data chunk links. Returns `None` if it refers to a lost list chunk.
    pub async fn leaves(&self, link: Link) -> Result<Option<Vec<Link>>> {
        match link.is_list {
            true => Ok(self.get(link.name).await?.and_then(|stored| chunk::unpack_list(&stored))),
            false => Ok(Some(vec![link])),
        }
    }
}

/// Returns the links that overlap `range`, each with the overlap relative to its start.
pub fn within(links: &[Link], range: &Range<u64>) -> Vec<(Link, Range<u64>)> {
    let mut start = 0;
    let part = |link: &Link| {
        let inside =
            range.start.saturating_sub(start)..range.end.saturating_sub(start).min(link.size);
        start += link.size;
        (!inside.is_empty()).then_some((*link, inside))
    };
    links.iter().filter_map(part).collect()
}

/// Builds the error for a lost chunk. Avoids `not-found`, which sync clients would treat as a deletion.
pub fn lost(link: &Link) -> Error {
    Error::internal(format!(
        "chunk {}: is missing or damaged on every node, or too many of its shards are; if a disk is missing, mount it. \
         Otherwise get the file from a backup (`althing restore --path`), put it again, and run `althing file verify`",
        link.name
    ))
}
