//! Makes tiles before anyone asks for them. Each node does so for the photos on its own disk, one at a time.
//!
//! A photo that is skipped or fails here gets its tile on request, and is looked at again after a restart.

use super::{cached, render, request_for};
use crate::{Media, MediaKind, decoder::Member};
use althing_capsules::{CacheRoom, Found, WHOLE, collect};
use althing_context::{Wake, Worker};
use althing_media_kinds::is_clutter;
use althing_models_wire::{MediaRequest, ThumbnailSize};
use althing_ocr::limits::OUTPUT_BYTES_MAX;
use althing_operations::memory::Memory;
use althing_protocol::Result;
use althing_realm::Freshness;
use futures::{FutureExt, future};
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

/// Number of old paths that are checked between two looks at the uploads.
const SCAN_PATHS: usize = 64;
/// A smaller picture is hardly larger than its tile, and is decoded about as fast as the cache is read.
const FILE_BYTES_MIN: u64 = 32 << 10;
/// The cache space that a tile may need.
const TILE_BYTES: u64 = 256 << 10;
/// The memory that must stay free beside the node's and the worker's copies of a file.
const SPARE_MEMORY_BYTES: u64 = 128 << 20;
const IDLE_PAUSE: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, PartialEq)]
enum Origin {
    Upload,
    Scan,
}

impl Origin {
    /// Only an upload may evict. Otherwise a library that outgrows the cache would be decoded again at every start.
    fn may_use(self, room: CacheRoom) -> bool {
        match room {
            CacheRoom::Free => true,
            CacheRoom::AfterEviction => self == Self::Upload,
            CacheRoom::None => false,
        }
    }
}

/// A photo whose tile is not in the cache.
struct Missing {
    found: Found,
    request: MediaRequest,
}

/// Makes the tiles of new photos before anybody asks.
pub(crate) struct Maker {
    media: Arc<Media>,
    /// Where the scan resumes. None between scans.
    scan_from: Option<String>,
}

impl Worker for Maker {
    async fn round(&mut self) -> Result<Wake> {
        self.make_next().await?;
        Ok(if self.scan_from.is_some() {
            Wake::After(Duration::ZERO)
        } else {
            Wake::Poll(IDLE_PAUSE)
        })
    }
}

impl Maker {
    pub(crate) fn new(media: Arc<Media>) -> Self {
        Self { media, scan_from: None }
    }

    async fn make_next(&mut self) -> Result<()> {
        let capsules = &self.media.capsules;
        match capsules.take_written("tiles").await? {
            Some(paths) => self.make_all(paths, Origin::Upload).await,
            None => self.scan_from = Some(String::new()),
        }
        let Some(start) = self.scan_from.clone() else { return Ok(()) };
        let paths = capsules.inspect(Freshness::Local, move |capsules, _| {
            let has_room = Origin::Scan.may_use(capsules.cache_room(TILE_BYTES));
            Ok(if has_room { capsules.paths_from(&start, SCAN_PATHS) } else { Vec::new() })
        });
        let paths = paced(paths).await?;
        self.scan_from = paths.last().map(|last| format!("{last}\0"));
        self.make_all(paths, Origin::Scan).await;
        Ok(())
    }

    async fn make_all(&self, paths: Vec<String>, origin: Origin) {
        for path in paths.into_iter().filter(|path| is_photo(path)) {
            // The error may name a private file, so it is not noted. A request for the tile reports it.
            let _ = paced(self.make(path, origin)).await;
        }
    }

    async fn make(&self, path: String, origin: Origin) -> Result<()> {
        let Media { capsules, decoder, .. } = &*self.media;
        let Some(Missing { found, request }) = self.missing(path, origin).await? else {
            return Ok(());
        };
        if !capsules.keeps_on_disk(&found).await? {
            return Ok(());
        }
        let member = self.wait_for_decoder().await;
        // Decode outside the cache entry, or a request for this tile would wait for the low-priority worker.
        let file = capsules.read_as_node(&found, WHOLE);
        let tile = render(decoder, member.in_background(), request, file).await?;
        // The photo may have been destroyed meanwhile, and gc may already have cleared the cache.
        if !capsules.still_has(&found).await? {
            return Ok(());
        }
        let stored =
            capsules.product(&found, &cached::name(request), |_| future::ok(tile).boxed())?;
        collect("tile", stored, OUTPUT_BYTES_MAX).await.map(drop)
    }

    async fn missing(&self, path: String, origin: Origin) -> Result<Option<Missing>> {
        let node = self.media.node.as_caller(Freshness::Local);
        let missing = self.media.capsules.inspect(Freshness::Local, move |capsules, view| {
            let Some(found) = capsules.find(view, &path)? else { return Ok(None) };
            let file = found.show(&node);
            let request = request_for(&file, ThumbnailSize::Tile, 1)?;
            // With transforms, a tile must not show the original, and running them would take slots from readers.
            let is_wanted = file.transforms.is_empty()
                && file.size >= FILE_BYTES_MIN
                && !capsules.has_product(&found, &cached::name(request))
                && origin.may_use(capsules.cache_room(TILE_BYTES))
                && Memory::now()
                    .is_none_or(|it| it.free_bytes >= SPARE_MEMORY_BYTES + 2 * file.size);
            Ok(is_wanted.then_some(Missing { found, request }))
        });
        missing.await
    }

    /// Waits silently, because `althing-models` is optional.
    async fn wait_for_decoder(&self) -> Member {
        loop {
            match self.media.decoder.choose().await {
                Ok(member) => return member,
                Err(_) => sleep(RETRY_PAUSE).await,
            }
        }
    }
}

/// Goes by the name alone, so that other files cost no lookup.
fn is_photo(path: &str) -> bool {
    matches!(MediaKind::of_name(path), Some(MediaKind::Picture | MediaKind::Raw))
        && !is_clutter(path)
}

/// Rests as long as `work` took. The worker's low priority spares the processor, but not the disk or the network.
async fn paced<T>(work: impl Future<Output = T>) -> T {
    let begun = Instant::now();
    let output = work.await;
    sleep(begun.elapsed().min(RETRY_PAUSE)).await;
    output
}
