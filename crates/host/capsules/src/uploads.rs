//! Resumable uploads. The client picks a name and sends the data in any number of requests.
//!
//! An upload is an ordinary put whose body is a channel. It lives in the memory of one node, because the state of an
//! `on-write` transform cannot be saved.

use crate::{
    Announced, Body, Capsules, FilePath, Received, access,
    limits::{IDLE_MAX, SCRATCH_BYTES_MAX, STALL_MAX, UPLOADS_EACH_MAX, UPLOADS_MAX},
    path,
    target::Target,
};
use althing_chunks::tasks::{Task, timed};
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result};
use bytes::Bytes;
use futures::{FutureExt, StreamExt, TryStreamExt, future::Shared, stream};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use std::{collections::HashMap, sync::Arc, time::Instant};
use tokio::sync::mpsc;

const NAME_BYTES_MAX: usize = 128;
/// Capacity of the channel from requests to the put task.
const PIECES_MAX: usize = 16;
const TAKEN_OVER: &str = "another request has ended it; send it again from offset 0";

/// Identifies an upload. Other callers cannot access it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UploadId {
    caller: PublicKey,
    path: FilePath,
    name: String,
}

impl UploadId {
    /// Creates the id for the caller's upload `name` to `path`.
    ///
    /// # Errors
    /// `invalid` if the path or name is malformed.
    pub fn new(context: &Context, path: &str, name: &str) -> Result<Self> {
        if !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            return Err(Error::invalid(format!(
                "upload: expected a name of 1 to {NAME_BYTES_MAX} bytes"
            )));
        }
        Ok(Self { caller: context.caller.key, path: FilePath::parse(path)?, name: name.to_owned() })
    }

    fn conflict(&self, reason: &str) -> Error {
        Error::conflict(format!("upload for {}: {reason}", self.path))
    }
}

/// Sends upload data, with `None` as EOF. Closing the channel without it fails the put.
type Pieces = mpsc::Sender<Option<Bytes>>;

struct Upload {
    pieces: Pieces,
    put: Shared<Task<Received>>,
    offset: u64,
    is_complete: bool,
    touched: Instant,
}

#[derive(Default)]
pub(crate) struct Uploads(Mutex<HashMap<UploadId, Upload>>);

impl Uploads {
    /// Returns the bytes received so far, or 0 for an unknown upload.
    pub(crate) fn offset(&self, id: &UploadId) -> u64 {
        self.0.lock().get(id).map_or(0, |upload| upload.offset)
    }

    pub(crate) fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// Keeps an extension from using all of the node's upload slots.
    pub(crate) fn check_share(&self, new: &UploadId) -> Result<()> {
        let all = self.0.lock();
        let others = all.iter().filter(|(id, _)| id.caller == new.caller && *id != new);
        let running = others.filter(|(_, upload)| upload.touched.elapsed() < STALL_MAX);
        if running.count() < UPLOADS_EACH_MAX {
            return Ok(());
        }
        let full = format!(
            "uploads: the caller already has {UPLOADS_EACH_MAX} in progress on this node; finish one, or try again"
        );
        Err(Error::exhausted(full).retry_after_ms(1_000))
    }

    pub(crate) fn forget(&self, id: &UploadId) {
        self.0.lock().remove(id);
    }

    pub(crate) fn expire(&self) {
        self.0.lock().retain(|_, upload| upload.touched.elapsed() < IDLE_MAX);
    }

    /// Looks up upload `id` and checks that it is at `offset`.
    fn at(&self, id: &UploadId, offset: u64) -> Result<MappedMutexGuard<'_, Upload>> {
        let mut upload = MutexGuard::try_map(self.0.lock(), |all| all.get_mut(id))
            .map_err(|_| id.conflict("is not on this node; send it again from offset 0"))?;
        upload.touched = Instant::now();
        let has = upload.offset;
        if has != offset {
            return Err(id.conflict(&format!(
                "this node has {has} bytes of it, not {offset}; resume at offset {has}"
            )));
        }
        Ok(upload)
    }

    /// Returns the upload's sender and put task, after checking that it is at `offset`.
    fn resume(&self, id: &UploadId, offset: u64) -> Result<(Pieces, Shared<Task<Received>>)> {
        self.at(id, offset).map(|upload| (upload.pieces.clone(), upload.put.clone()))
    }

    /// Appends one buffer if `offset` still matches. A stalled request therefore neither blocks a retry nor writes
    /// after being superseded.
    fn push(
        &self,
        id: &UploadId,
        offset: u64,
        place: mpsc::OwnedPermit<Option<Bytes>>,
        piece: Option<Bytes>,
    ) -> Result<()> {
        let mut upload = self.at(id, offset)?;
        let is_replaced = !place.same_channel_as_sender(&upload.pieces);
        if is_replaced || (upload.is_complete && piece.is_some()) {
            return Err(id.conflict(TAKEN_OVER));
        }
        upload.offset += piece.as_ref().map_or(0, |piece| piece.len() as u64);
        upload.is_complete = piece.is_none();
        place.send(piece);
        Ok(())
    }

    /// Completes an upload of `size` bytes and waits until it is flushed. Idempotent.
    pub(crate) async fn finish(&self, id: &UploadId, size: u64) -> Result<Received> {
        let (pieces, put) = self.resume(id, size)?;
        if let Ok(place) = pieces.reserve_owned().await {
            self.push(id, size, place, None)?;
        }
        put.await.inspect_err(|_| self.forget(id))
    }
}

impl Capsules {
    /// Appends `body` to an upload at `offset`, and returns the next offset. Offset 0 restarts the upload; `raw` and
    /// `announced` apply only then. If `body` fails, the bytes received so far are kept.
    ///
    /// # Errors
    /// `conflict` if the offset differs from the node's; the errors of [`receive`](Self::receive).
    pub async fn append(
        self: &Arc<Self>,
        context: &Context,
        id: &UploadId,
        raw: bool,
        announced: Announced,
        mut offset: u64,
        body: Body,
    ) -> Result<u64> {
        announced.check()?;
        if offset == 0 {
            self.begin(id, Target { announced, ..self.target(context, &id.path, raw).await? })?;
        } else {
            access::allow_preparing(&self.realm, context, "put", &id.path).await?;
        }
        let ((pieces, put), mut body) = (self.uploads.resume(id, offset)?, timed(body));
        while let Some(piece) = body.try_next().await? {
            let Ok(place) = pieces.clone().reserve_owned().await else {
                put.await.inspect_err(|_| self.uploads.forget(id))?;
                return Err(id.conflict(TAKEN_OVER));
            };
            let length = piece.len() as u64;
            if id.path.as_str() == path::SCRATCH && offset + length > SCRATCH_BYTES_MAX {
                self.uploads.forget(id);
                return Err(Error::invalid(format!(
                    "upload: is larger than {} MiB; use a smaller file",
                    SCRATCH_BYTES_MAX >> 20
                )));
            }
            self.uploads.push(id, offset, place, Some(piece))?;
            offset += length;
        }
        Ok(offset)
    }

    fn begin(self: &Arc<Self>, id: &UploadId, target: Target) -> Result<()> {
        let mut all = self.uploads.0.lock();
        all.remove(id);
        if all.len() >= UPLOADS_MAX {
            // Abandoned uploads must not lock out active ones.
            all.retain(|_, upload| upload.touched.elapsed() < STALL_MAX);
        }
        if all.len() >= UPLOADS_MAX {
            let full =
                format!("uploads: {UPLOADS_MAX} are already running on this node; try again");
            return Err(Error::exhausted(full).retry_after_ms(1_000));
        }
        let (pieces, received) = mpsc::channel(PIECES_MAX);
        let next = |mut received: mpsc::Receiver<Option<Bytes>>| async move {
            let given_up = || Error::unavailable("upload: was abandoned");
            Ok(received.recv().await.ok_or_else(given_up)?.map(|piece| (piece, received)))
        };
        let this = Arc::clone(self);
        let body = stream::try_unfold(received, next).boxed();
        let put = self.tasks.spawn(async move { this.store_for(target, body).await }).shared();
        let touched = Instant::now();
        all.insert(id.clone(), Upload { pieces, put, offset: 0, is_complete: false, touched });
        Ok(())
    }
}
