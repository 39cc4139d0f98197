//! Limits, in bytes, what an app has written to its bodies and nobody has read yet.
//!
//! Some adapters, like jco-std's for Hono, write a whole body before they hand over the response, and fail if a chunk
//! needs several writes. So both large and many writes must fit. Wasmtime only limits their size and their number, and
//! the product of the two would be no useful bound.

use super::state::AppState;
use althing_operations::memory::{BUDGET, FREE_BYTES_MAX, Share};
use bytes::Bytes;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use wasmtime::{
    StoreContextMut,
    component::{Linker, Resource, ResourceTable},
    format_err,
};
use wasmtime_wasi::{
    async_trait,
    p2::{DynOutputStream, OutputStream, Pollable, StreamError, StreamResult},
};
use wasmtime_wasi_http::p2::{body::HostOutgoingBody, types::HostOutgoingResponse};

/// A body with this backlog makes its writer wait. Also the limit on one write.
pub(super) const BODY_BYTES: usize = 8 << 20;
/// The backlog of all bodies of an instance. A write beyond it traps.
pub(super) const INSTANCE_BYTES_MAX: usize = 64 << 20;
/// What a chunk costs besides its bytes.
const CHUNK_OVERHEAD_BYTES: usize = 128;
/// Wasmtime's queue allocates on demand, and with this length never fills first.
pub(super) const CHUNKS_MAX: usize = BODY_BYTES / CHUNK_OVERHEAD_BYTES;
/// Must have the exact version that wasmtime defines.
const TYPES: &str = "wasi:http/types@0.2.12";
const WRITE: &str = "[method]outgoing-body.write";

/// Replaces wasmtime's `outgoing-body.write` with one whose stream is metered.
pub(super) fn define(linker: &mut Linker<AppState>) -> wasmtime::Result<()> {
    let write = |mut store: StoreContextMut<'_, AppState>,
                 (body,): (Resource<HostOutgoingBody>,)| {
        let state = store.data_mut();
        let Some(inner) = state.table.get_mut(&body)?.take_output_stream() else {
            return Ok((Err(()),));
        };
        let stream: DynOutputStream = Box::new(Metered::new(inner, &state.backlog_room));
        wasmtime::Result::<_>::Ok((Ok(state.table.push_child(stream, &body)?),))
    };
    // Only a redefinition fails. If this succeeded, guests might still get the stream without a limit.
    let is_defined = linker.instance(TYPES)?.func_wrap(WRITE, write).is_err();
    wasmtime::ensure!(is_defined, "wasmtime does not define {TYPES}");
    linker.allow_shadowing(true).instance(TYPES)?.func_wrap(WRITE, write)?;
    linker.allow_shadowing(false);
    Ok(())
}

/// Explains why an instance is stuck, if it has filled a body and still holds its response.
pub(super) fn blockage(table: &mut ResourceTable, room: &Semaphore) -> Option<String> {
    let is_full = INSTANCE_BYTES_MAX - room.available_permits() >= BODY_BYTES;
    let holds_response = table.iter_mut().any(|entry| entry.is::<HostOutgoingResponse>());
    (is_full && holds_response).then(|| {
        format!(
            "it reached the limit of {} MiB for a body that is written before its response is handed over, as \
             with Hono on jco-std; send less, use a static file, or set the response-outparam first",
            BODY_BYTES >> 20
        )
    })
}

struct Metered {
    inner: DynOutputStream,
    backlog: watch::Sender<usize>,
    instance_room: Arc<Semaphore>,
}

impl Metered {
    fn new(inner: DynOutputStream, instance_room: &Arc<Semaphore>) -> Self {
        Self { inner, backlog: watch::Sender::new(0), instance_room: Arc::clone(instance_room) }
    }
}

impl OutputStream for Metered {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        let cost = u32::try_from(bytes.len() + CHUNK_OVERHEAD_BYTES).unwrap_or(u32::MAX);
        let room = Arc::clone(&self.instance_room).try_acquire_many_owned(cost).map_err(|_| {
            StreamError::Trap(format_err!(
                "held more than {INSTANCE_BYTES_MAX} bytes of unsent bodies at once"
            ))
        })?;
        // Only spare memory, because nothing takes these bytes back from a visitor who stops reading.
        let share = match *self.backlog.borrow() + room.num_permits() <= FREE_BYTES_MAX {
            true => Share::default(),
            false => BUDGET.take_spare(room.num_permits()).ok_or_else(|| {
                StreamError::Trap(format_err!("the node has no memory for more unsent bodies"))
            })?,
        };
        self.backlog.send_modify(|backlog| *backlog += room.num_permits());
        // Copy, because a spliced piece may keep a larger buffer alive.
        let chunk =
            Chunk { bytes: bytes.to_vec(), backlog: self.backlog.clone(), room, _share: share };
        self.inner.write(Bytes::from_owner(chunk))
    }

    fn flush(&mut self) -> StreamResult<()> {
        self.inner.flush()
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        let permitted = self.inner.check_write()?;
        Ok(if *self.backlog.borrow() < BODY_BYTES { permitted } else { 0 })
    }
}

#[async_trait]
impl Pollable for Metered {
    async fn ready(&mut self) {
        // A reader that leaves drops its chunks, which also ends the wait.
        let mut backlog = self.backlog.subscribe();
        drop(backlog.wait_for(|bytes| *bytes < BODY_BYTES).await);
        self.inner.ready().await;
    }
}

/// Counts as backlog until its reader drops it.
struct Chunk {
    bytes: Vec<u8>,
    backlog: watch::Sender<usize>,
    room: OwnedSemaphorePermit,
    _share: Share,
}

impl AsRef<[u8]> for Chunk {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Chunk {
    fn drop(&mut self) {
        self.backlog.send_modify(|backlog| *backlog -= self.room.num_permits());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use http_body_util::BodyExt;
    use wasmtime_wasi_http::{WasiBody, p2::body::StreamContext};

    fn body(room: &Arc<Semaphore>) -> (Metered, WasiBody) {
        let (mut body, reader) =
            HostOutgoingBody::new(StreamContext::Response, None, CHUNKS_MAX, BODY_BYTES);
        (Metered::new(body.take_output_stream().unwrap(), room), reader)
    }

    #[tokio::test]
    async fn many_chunks_fit_and_then_the_writer_waits_for_the_reader() {
        let (mut stream, mut reader) = body(&Arc::new(Semaphore::new(INSTANCE_BYTES_MAX)));
        for _ in 0..BODY_BYTES.div_ceil(100 + CHUNK_OVERHEAD_BYTES) {
            assert_eq!(stream.check_write().unwrap(), BODY_BYTES);
            stream.write(vec![0; 100].into()).unwrap();
        }
        assert_eq!(stream.check_write().unwrap(), 0);
        assert!(stream.ready().now_or_never().is_none());
        drop(reader.frame().await);
        assert!(stream.ready().now_or_never().is_some());
    }

    #[test]
    fn a_full_body_is_a_blockage_only_while_the_app_holds_the_response() {
        let room = Arc::new(Semaphore::new(INSTANCE_BYTES_MAX));
        let (mut stream, reader) = body(&room);
        let mut table = ResourceTable::new();
        let response = HostOutgoingResponse {
            status: http::StatusCode::OK,
            headers: Default::default(),
            body: Some(reader),
        };
        let handle = table.push(response).unwrap();
        assert_eq!(blockage(&mut table, &room), None);
        stream.write(vec![0; BODY_BYTES].into()).unwrap();
        assert!(blockage(&mut table, &room).unwrap().contains("8 MiB"));
        let _handed_over = table.delete(handle).unwrap();
        assert_eq!(blockage(&mut table, &room), None);
    }

    #[test]
    fn the_bodies_of_an_instance_share_a_limit() {
        let room = Arc::new(Semaphore::new(1_000));
        let (mut first, first_reader) = body(&room);
        let (mut second, _second_reader) = body(&room);
        first.write(vec![0; 500].into()).unwrap();
        assert!(matches!(second.write(vec![0; 500].into()), Err(StreamError::Trap(_))));
        drop(first_reader);
        second.write(vec![0; 500].into()).unwrap();
    }
}
