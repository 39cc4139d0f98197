//! Thumbnails. Each request opens the file first, so a thumbnail requires the same access as its picture.

use crate::{Media, MediaKind};
use althing_capsules::{Body, Capsule, WHOLE, collect};
use althing_models_wire::{MediaRequest, Thumbnail, ThumbnailSize};
use althing_ocr::{
    elsewhere::{decode, encode},
    limits::{FILE_BYTES_MAX, OUTPUT_BYTES_MAX},
};
use althing_operations::{Context, text::encode_base64};
use althing_protocol::{Error, Kind, Result};
use bytes::Bytes;
use futures::FutureExt;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tokio::sync::{Semaphore, SemaphorePermit};

/// Name of the sidecar that stores a file's tile-sized thumbnail.
pub const SIDECAR: &str = "thumbnail.jpg";
const SIDECAR_BYTES_MAX: usize = 512 << 10;
/// Maximum queued thumbnail requests per node. Queued requests have not loaded their files yet.
const WAITING_MAX: usize = 64;
/// Maximum files in memory: one loading while another is decoded.
const LOADED_MAX: usize = 2;

/// A thumbnail request.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ThumbnailInput {
    /// The path of a JPEG, PNG, WebP, HEIC, TIFF or PDF.
    pub path: String,
    /// Default: `tile`.
    #[serde(default)]
    pub size: ThumbnailSize,
    /// The page of a PDF or a TIFF. Default: 1.
    pub page: Option<u32>,
    /// The UUID of a version in the trash to use instead of the current file.
    pub deleted: Option<String>,
}

/// A cached result. Failures are cached too, so that a photo grid does not repeatedly decode a corrupt picture.
#[derive(Serialize, Deserialize)]
enum Cached {
    Made(Thumbnail),
    Refused(String),
}

pub(crate) async fn thumbnail(
    media: Arc<Media>,
    context: Context,
    input: ThumbnailInput,
) -> Result<Thumbnail> {
    let ThumbnailInput { path, size, page, deleted } = input;
    let capsules = Arc::clone(&media.capsules);
    let found = match &deleted {
        Some(id) => capsules.open_deleted(&context, &path, id).await?,
        None => capsules.open(&context, &path, false).await?,
    };
    let file = found.show(&context);
    if size == ThumbnailSize::Tile
        && page.is_none()
        && deleted.is_none()
        && let Some(jpeg) = from_sidecar(&media, &context, &file).await
    {
        return Ok(Thumbnail { data_base64: encode_base64(&jpeg), page_count: None });
    }
    let named = |error: Error| error.at(format_args!("file {}", file.path));
    check_is_decodable(&file).map_err(named)?;
    let page = page.unwrap_or(1);
    let request = MediaRequest::Thumbnail { size, page };
    let name = format!("thumbnail {size:?} {page}");
    let product = capsules.product(&found, &name, |bytes| make(media, request, bytes).boxed())?;
    let cached = collect("thumbnail", product, OUTPUT_BYTES_MAX).await.map_err(named)?;
    match decode(&cached)? {
        Cached::Made(thumbnail) => Ok(thumbnail),
        Cached::Refused(reason) => Err(named(Error::invalid(reason))),
    }
}

/// Reads a precomputed tile from the sidecar. Returns `None` on any problem, so that the node generates the tile.
async fn from_sidecar(media: &Media, context: &Context, file: &Capsule) -> Option<Vec<u8>> {
    // The sidecar could reveal content that the transforms hide.
    if !file.transforms.is_empty() {
        return None;
    }
    let sidecars = media.tree.sidecars(context, &file.path).await.ok()?;
    // Check both time and revision for staleness: a move bumps all revisions, and a copy preserves the time.
    let (_, current) = sidecars.into_iter().find(|(sidecar, found)| {
        sidecar.name == SIDECAR
            && sidecar.modified_us >= file.modified_us
            && found.show(context).revision >= file.revision
    })?;
    let body = media.capsules.read(context, &current, WHOLE).await.ok()?;
    let bytes = collect(SIDECAR, body, SIDECAR_BYTES_MAX).await.ok()?;
    bytes.starts_with(b"\xff\xd8\xff").then_some(bytes)
}

fn check_is_decodable(file: &Capsule) -> Result<()> {
    let reason = match MediaKind::of(&file.path, &file.content_type) {
        Some(MediaKind::Video) => "is a video".to_owned(),
        Some(MediaKind::Raw) => "is a camera's raw file".to_owned(),
        _ if file.size > FILE_BYTES_MAX as u64 => {
            format!("has more than {} MiB", FILE_BYTES_MAX >> 20)
        }
        _ => return Ok(()),
    };
    Err(Error::invalid(format!(
        "{reason}, so the node makes no thumbnail of it; you can store one as the sidecar {SIDECAR}"
    )))
}

async fn make(media: Arc<Media>, request: MediaRequest, bytes: Body) -> Result<Bytes> {
    let _turn = media.thumbnails.turn().await?;
    let member = media.decoder.choose().await?;
    let file = collect("picture", bytes, FILE_BYTES_MAX).await?;
    let cached = match media.decoder.ask(member, request, file.into()).await {
        Ok(thumbnail) => Cached::Made(thumbnail),
        Err(error) if error.kind == Kind::Invalid => Cached::Refused(error.message),
        Err(error) => return Err(error),
    };
    encode(&cached)
}

/// Limits concurrent thumbnail generation.
pub(crate) struct Queue {
    waiting: Semaphore,
    loaded: Semaphore,
}

impl Queue {
    pub(crate) fn new() -> Self {
        Self { waiting: Semaphore::new(WAITING_MAX), loaded: Semaphore::new(LOADED_MAX) }
    }

    async fn turn(&self) -> Result<SemaphorePermit<'_>> {
        let full = || {
            Error::exhausted("too many thumbnails are waiting on this node; try again")
                .retry_after_ms(1_000)
        };
        let _place = self.waiting.try_acquire().map_err(|_| full())?;
        self.loaded.acquire().await.map_err(|_| full())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_rejects_immediately_and_slots_are_released() {
        let queue = Queue::new();
        let mut turns: Vec<_> =
            (0..LOADED_MAX + WAITING_MAX).map(|_| queue.turn().boxed()).collect();
        let loaded: Vec<_> = turns.iter_mut().filter_map(FutureExt::now_or_never).collect();
        assert_eq!(loaded.len(), LOADED_MAX);
        let refusal = queue.turn().now_or_never().and_then(Result::err);
        assert_eq!(refusal.map(|error| error.kind), Some(Kind::Exhausted));
        drop((turns, loaded));
        assert!(matches!(queue.turn().now_or_never(), Some(Ok(_))));
    }
}
