//! `wasi:http/outgoing-handler`. The rules for what may be sent are in `althing_outbound`.

use super::backlog;
use crate::{
    Called,
    host_calls::{HostCalls, shown},
    shared_state::SharedState,
};
use althing_outbound::http::{
    Chunks, Guard,
    limits::{TIMEOUT_MS, TIMEOUT_MS_MAX},
};
use althing_plugins::Level;
use althing_protocol::{Error, Kind, Result};
use althing_realm::now_us;
use futures::{StreamExt, TryStreamExt, future::ready, stream};
use http::{Request, Response};
use http_body::{Body, Frame};
use http_body_util::{BodyExt, StreamBody};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};
use wasmtime_wasi_http::{Error as WasiError, RequestOptions, WasiBody, WasiHttpHooks};

/// The name of these requests in the journal.
const OPERATION: &str = "wasi:http/outgoing-handler";
/// Limit on one instance's requests that are queued, uploading, or waiting for a response.
const PENDING_MAX: usize = 32;

type WasiFuture<T> = Box<dyn Future<Output = Result<T, WasiError>> + Send>;

/// Sends the requests of one instance.
pub(super) struct Outgoing {
    calls: Arc<HostCalls>,
    pending: Arc<Semaphore>,
}

impl Outgoing {
    pub(super) fn new(calls: Arc<HostCalls>) -> Self {
        Self { calls, pending: Arc::new(Semaphore::new(PENDING_MAX)) }
    }

    fn admit(&self) -> Result<OwnedSemaphorePermit> {
        self.calls.code.take_call()?;
        Arc::clone(&self.pending).try_acquire_owned().map_err(|_| {
            Error::exhausted(format!(
                "{PENDING_MAX} requests are already pending; send fewer at once"
            ))
        })
    }
}

impl WasiHttpHooks for Outgoing {
    /// The node derives it from the address that it has checked.
    fn set_host_header(&mut self) -> bool {
        false
    }

    fn p2_outgoing_body_buffer_chunks(&mut self) -> usize {
        backlog::CHUNKS_MAX
    }

    fn p2_outgoing_body_chunk_size(&mut self) -> usize {
        backlog::BODY_BYTES
    }

    fn send_request(
        &mut self,
        request: Request<WasiBody>,
        options: Option<RequestOptions>,
        _: WasiFuture<()>,
    ) -> WasiFuture<(Response<WasiBody>, WasiFuture<()>)> {
        let mut report = Report::new(&self.calls.shared_state, &request);
        let permit = match self.admit() {
            Ok(permit) => permit,
            Err(error) => return Box::new(ready(Err(report.fail(error)))),
        };
        let calls = Arc::clone(&self.calls);
        let timeouts = Timeouts::of(options.unwrap_or_default());
        Box::new(async move {
            let sent = calls.on_node(send(Arc::clone(&calls), request, permit));
            let Ok(outcome) = timeout(timeouts.head, sent).await else {
                return Err(report.time_out(timeouts.head));
            };
            let response = outcome.map_err(|error| report.fail(error))?;
            report.succeed();
            // The node's runtime drives the connection, so wasmtime has nothing to run.
            let connection: WasiFuture<()> = Box::new(ready(Ok(())));
            Ok((response.map(|chunks| download(chunks, timeouts.between_chunks)), connection))
        })
    }
}

async fn send(
    calls: Arc<HostCalls>,
    request: Request<WasiBody>,
    permit: OwnedSemaphorePermit,
) -> Result<Response<Chunks>> {
    let permit = Arc::new(permit);
    let request = request.map(|body| upload(body, Arc::clone(&permit)));
    let context = calls.context().await?;
    calls.extensions.outbound.stream(&Guard::default(), &context, request).await
}

fn upload(body: WasiBody, permit: Arc<OwnedSemaphorePermit>) -> Option<Chunks> {
    if body.is_end_stream() {
        return None;
    }
    let chunks = TryStreamExt::map_err(body.into_data_stream(), move |_| {
        // A server may respond early, so the upload keeps the permit too.
        let _held = &permit;
        Error::invalid("the app did not finish the body of its request")
    });
    Some(StreamExt::boxed(chunks))
}

fn download(chunks: Chunks, between_chunks: Duration) -> WasiBody {
    let frames = stream::try_unfold(chunks, move |mut chunks| async move {
        match timeout(between_chunks, chunks.next()).await {
            Ok(Some(Ok(chunk))) => Ok(Some((Frame::data(chunk), chunks))),
            Ok(None) => Ok(None),
            Ok(Some(Err(error))) => Err(for_guest(&error)),
            Err(_) => Err(WasiError::ConnectionReadTimeout),
        }
    });
    WasiBody::new(StreamBody::new(frames))
}

fn for_guest(error: &Error) -> WasiError {
    match error.kind {
        Kind::Denied => WasiError::HttpRequestDenied,
        Kind::Exhausted => WasiError::ConnectionLimitReached,
        // Only this code carries a message.
        _ => WasiError::InternalError(Some(error.message.clone())),
    }
}

struct Timeouts {
    /// Until the response's headers have arrived.
    head: Duration,
    between_chunks: Duration,
}

impl Timeouts {
    fn of(options: RequestOptions) -> Self {
        let usual = Duration::from_millis(TIMEOUT_MS);
        let longest = Duration::from_millis(TIMEOUT_MS_MAX);
        let first_byte = options.first_byte_timeout.unwrap_or(usual);
        Self {
            head: first_byte
                .saturating_add(options.connect_timeout.unwrap_or_default())
                .min(longest),
            between_chunks: options.between_bytes_timeout.unwrap_or(usual).min(longest),
        }
    }
}

/// Enters a request in the journal when dropped, so that a guest cannot hide one by abandoning it.
struct Report {
    shared_state: Arc<SharedState>,
    /// The method and the host. The rest of the address may be secret.
    target: String,
    error: Option<Error>,
}

impl Report {
    fn new<B>(shared_state: &Arc<SharedState>, request: &Request<B>) -> Self {
        let host = request.uri().host().unwrap_or_default();
        Self {
            shared_state: Arc::clone(shared_state),
            target: format!("{} {}", shown(request.method().as_str()), shown(host)),
            error: Some(Error::unavailable("the app did not wait for the response")),
        }
    }

    fn succeed(mut self) {
        self.error = None;
    }

    /// Logs the reason and the remedy, for which the guest's error code has no room.
    fn fail(&mut self, error: Error) -> WasiError {
        self.shared_state.note(Level::Warn, &format!("{}: {}", self.target, error.message));
        for_guest(self.error.insert(error))
    }

    fn time_out(mut self, waited: Duration) -> WasiError {
        let seconds = waited.as_secs_f64();
        self.fail(Error::unavailable(format!(
            "no response within {seconds} s; check the server, and that the app reads or drops its earlier responses"
        )));
        WasiError::HttpResponseTimeout
    }
}

impl Drop for Report {
    fn drop(&mut self) {
        self.shared_state.journal.add(Called {
            time_us: now_us(),
            operation: OPERATION.to_owned(),
            target: Some(self.target.clone()),
            index: None,
            error: self.error.as_ref().map(Error::to_string),
            count: 1,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    #[test]
    fn every_request_is_journaled_and_a_denial_is_logged() {
        let state = Arc::new(SharedState::default());
        let request = Request::get("https://me:sesame@a.example/x?sesame").body(()).unwrap();
        Report::new(&state, &request).succeed();
        drop(Report::new(&state, &request));
        let code = Report::new(&state, &request).fail(Error::denied("run: COMMAND"));
        assert!(matches!(code, WasiError::HttpRequestDenied));
        assert_eq!(state.lines.last(1)[0].text, "[host] GET a.example: run: COMMAND");
        let calls = state.journal.audit().calls;
        let failed: Vec<_> = calls.iter().map(|call| call.error.is_some()).collect();
        assert_eq!(failed, [false, true, true]);
    }

    #[test]
    fn a_guest_cannot_lift_the_timeouts() {
        let endless = Some(Duration::MAX);
        let Timeouts { head, between_chunks } = Timeouts::of(RequestOptions {
            connect_timeout: endless,
            first_byte_timeout: endless,
            between_bytes_timeout: endless,
        });
        assert_eq!([head, between_chunks], [Duration::from_millis(TIMEOUT_MS_MAX); 2]);
    }

    #[tokio::test]
    async fn a_stalled_response_fails_after_the_bytes_that_arrived() {
        let chunks = stream::iter([Ok(Bytes::from("hi"))]).chain(stream::pending());
        let mut body = download(Box::pin(chunks), Duration::from_millis(1));
        assert_eq!(body.frame().await.unwrap().unwrap().into_data().unwrap(), "hi");
        assert!(matches!(body.frame().await, Some(Err(WasiError::ConnectionReadTimeout))));
    }
}
