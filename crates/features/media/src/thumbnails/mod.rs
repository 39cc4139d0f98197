//! Thumbnails. Each request opens the file first, so a thumbnail requires the same access as its picture.

mod ahead;
mod cached;

pub(crate) use ahead::Maker;

use crate::{
    Media, MediaKind,
    decoder::{Decoder, Member},
};
use althing_capsules::{Body, Capsule, Found, WHOLE, collect};
use althing_models_wire::{MediaRequest, Thumbnail, ThumbnailSize};
use althing_ocr::limits::{FILE_BYTES_MAX, OUTPUT_BYTES_MAX, SENT_BYTES_MAX};
use althing_operations::{Context, text::encode_base64};
use althing_protocol::{Error, Kind, Result};
use bytes::Bytes;
use cached::Cached;
use futures::{FutureExt, TryStreamExt};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{sync::Arc, time::SystemTime};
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
    /// The path of a JPEG, PNG, WebP, HEIC, TIFF, PDF or raw file.
    pub path: String,
    /// Default: `tile`.
    #[serde(default)]
    pub size: ThumbnailSize,
    /// The page of a PDF or a TIFF. Default: 1.
    pub page: Option<u32>,
    /// The UUID of a version in the trash to use instead of the current file.
    pub deleted: Option<String>,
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
    let request = request_for(&file, size, page.unwrap_or(1)).map_err(named)?;
    let mut cached = get_or_make(&media, &found, request).await.map_err(named)?;
    if cached.is_expired() {
        capsules.forget_product(&found, &cached::name(request)).await?;
        cached = get_or_make(&media, &found, request).await.map_err(named)?;
    }
    cached.into_thumbnail().map_err(named)
}

async fn get_or_make(media: &Arc<Media>, found: &Found, request: MediaRequest) -> Result<Cached> {
    let make = |bytes| make(Arc::clone(media), request, bytes).boxed();
    let product = media.capsules.product(found, &cached::name(request), make)?;
    Cached::decode(&collect("thumbnail", product, OUTPUT_BYTES_MAX).await?)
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

fn request_for(file: &Capsule, size: ThumbnailSize, page: u32) -> Result<MediaRequest> {
    let reason = match MediaKind::of(&file.path, &file.content_type) {
        Some(MediaKind::Video) => "is a video".to_owned(),
        Some(MediaKind::Raw) if page != 1 => {
            return Err(Error::invalid(format!("has no page {page}; choose page 1")));
        }
        Some(MediaKind::Raw) => return Ok(MediaRequest::RawThumbnail { size }),
        _ if file.size > FILE_BYTES_MAX as u64 => {
            format!("has more than {} MiB", FILE_BYTES_MAX >> 20)
        }
        _ => return Ok(MediaRequest::Thumbnail { size, page }),
    };
    Err(Error::invalid(format!(
        "{reason}, so the node makes no thumbnail of it; you can store one as the sidecar {SIDECAR}"
    )))
}

async fn make(media: Arc<Media>, request: MediaRequest, bytes: Body) -> Result<Bytes> {
    let _turn = media.thumbnails.turn().await?;
    let member = media.decoder.choose().await?;
    render(&media.decoder, member, request, bytes).await
}

/// Has `member` make a thumbnail, and returns what to cache.
async fn render(
    decoder: &Decoder,
    member: Member,
    request: MediaRequest,
    bytes: Body,
) -> Result<Bytes> {
    let is_local = decoder.is_local(member);
    let file = match request {
        // A raw file may exceed the limits, but its preview usually comes before the sensor data.
        MediaRequest::RawThumbnail { .. } => {
            head(bytes, if is_local { FILE_BYTES_MAX } else { SENT_BYTES_MAX }).await?
        }
        _ => collect("picture", bytes, FILE_BYTES_MAX).await?,
    };
    match decoder.ask(member, request, file.into()).await {
        Ok(thumbnail) => Cached::made(thumbnail)?.encode(),
        // Another member's refusal is not final: the file may only have been too large to send.
        Err(error) if error.kind == Kind::Invalid && is_local => {
            Cached::Refused { reason: error.message, at: SystemTime::now() }.encode()
        }
        Err(error) => Err(error),
    }
}

async fn head(mut body: Body, bytes_max: usize) -> Result<Vec<u8>> {
    let mut head = Vec::new();
    while head.len() < bytes_max
        && let Some(piece) = body.try_next().await?
    {
        head.extend_from_slice(&piece[..piece.len().min(bytes_max - head.len())]);
    }
    Ok(head)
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
