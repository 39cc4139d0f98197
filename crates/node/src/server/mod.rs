//! The listener: accepts, limits and closes connections.

mod admitted;
mod app_connections;
mod apple_profile;
mod apps;
pub(crate) mod board;
mod bodies;
mod calls;
mod capsules;
mod connection;
mod cross_origin;
mod downloads;
mod etag;
mod events;
mod follow;
mod gateway;
mod grpc;
mod guard;
mod http;
pub(crate) mod identity;
mod lending;
mod lingering;
mod live;
mod log;
mod mcp;
mod openapi;
mod own_pages;
mod page;
mod proxy;
mod push;
mod refusal;
mod s3;
mod sign_in;
mod source;
pub(crate) mod waiting;
mod watch;
mod webdav;

pub(crate) use connection::Hangup;
pub(crate) use watch::refused as refused_event;

use crate::host::Host;
use althing_operations::task::spawn;
use app_connections::{AppConnections, Slot};
use axum::Router;
use axum::extract::ConnectInfo;
use axum::http::Request;
use axum::middleware::from_fn_with_state;
use futures::future::OptionFuture;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use hyper_util::service::TowerToHyperService;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout_at};
use tower::util::{MapRequest, MapResponse};

/// Maximum concurrent streams per HTTP/2 connection.
const HTTP2_STREAMS_MAX: u32 = 512;
/// The maximum size of a request's headers, in bytes.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// The HTTP/2 keep-alive interval.
const HTTP2_PING: Duration = Duration::from_secs(30);
/// Retry delay after `accept` fails, for example with too many open files.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);
/// The response to a connection over the limit.
const FULL: &[u8] = b"HTTP/1.1 503 Service Unavailable\r\nretry-after: 1\r\nconnection: close\r\n\
    content-length: 0\r\n\r\n";

/// Serves until shutdown, then waits for in-flight requests.
pub(crate) async fn run(listener: TcpListener, s3: Option<TcpListener>, host: Arc<Host>) {
    let s3 = OptionFuture::from(s3.map(|listener| s3::run(listener, &host)));
    tokio::join!(accept(listener, router(&host), &host), s3);
}

/// Serves one port. Each port has its own connection limit.
async fn accept(listener: TcpListener, router: Router, host: &Arc<Host>) {
    let settings = &host.settings.http;
    let room = Arc::new(Semaphore::new(settings.connections_max));
    let of_apps = AppConnections::new(settings.connections_max);
    let graceful = GracefulShutdown::new();
    let mut connections = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            Some(_) = connections.join_next() => continue,
            () = host.stopping.cancelled() => break,
        };
        match (accepted, Arc::clone(&room).try_acquire_owned()) {
            (Ok((stream, _)), Ok(place)) => {
                let host = Arc::clone(host);
                let router = router.clone();
                let watcher = graceful.watcher();
                let slot = of_apps.slot();
                connections.spawn(async move {
                    host.metrics.connections.inc();
                    tokio::select! {
                        () = serve(&host, router, stream, watcher, Arc::clone(&slot)) => {}
                        () = slot.turned_away() => {}
                    }
                    host.metrics.connections.dec();
                    drop(place);
                });
            }
            (Ok((stream, _)), Err(_)) => {
                host.metrics.connections_refused.inc();
                refuse(stream);
            }
            (Err(error), _) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_RETRY).await;
            }
        }
    }
    drop(listener);
    let patience = Duration::from_millis(settings.shutdown_timeout_ms);
    if tokio::time::timeout(patience, graceful.shutdown()).await.is_err() {
        tracing::warn!(
            connections = connections.len(),
            "requests did not finish in time; closing them"
        );
    }
    connections.shutdown().await;
}

fn router(host: &Arc<Host>) -> Router {
    let http = http::routes(Arc::clone(host)).with_state(Arc::clone(host));
    let grpc = grpc::routes(grpc::Grpc { host: Arc::clone(host) })
        .route_layer(from_fn_with_state(Arc::clone(host), bodies::send_in_pieces))
        .route_layer(from_fn_with_state(Arc::clone(host), bodies::meter_messages));
    // The guard runs before every route, including unknown paths.
    http.merge(grpc).layer(from_fn_with_state(Arc::clone(host), guard::watch))
}

fn builder(head_timeout: Duration) -> Builder<TokioExecutor> {
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(head_timeout)
        .max_buf_size(HEAD_BYTES_MAX);
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(HTTP2_STREAMS_MAX)
        .max_header_list_size(HEAD_BYTES_MAX as u32)
        .keep_alive_interval(HTTP2_PING);
    builder
}

/// Sends a 503 and closes the connection, without waiting.
fn refuse(mut stream: TcpStream) {
    let _ = stream.try_write(FULL);
    spawn(async move {
        let _ = tokio::time::timeout(Duration::from_secs(1), stream.shutdown()).await;
    });
}

/// Serves one connection, closing it if the first request does not arrive in time. The builder's own timeout starts
/// only after the HTTP version is detected.
async fn serve(host: &Host, router: Router, stream: TcpStream, watcher: Watcher, slot: Arc<Slot>) {
    let _ = stream.set_nodelay(true);
    let Ok(peer) = stream.peer_addr() else { return };
    let head_timeout = Duration::from_millis(host.settings.http.head_timeout_ms);
    let until = Instant::now() + head_timeout;
    let opened = timeout_at(until, connection::open(stream, host.reach.tls.as_deref())).await;
    let connection::Opened { stream, way, shown } = match opened {
        Ok(Ok(opened)) => opened,
        Ok(Err(error)) => return tracing::debug!(%error, "connection did not begin"),
        Err(_) => return,
    };
    let way = host.reach.classify(way);
    let asked = Arc::new(AtomicBool::new(false));
    let noted = Arc::clone(&asked);
    let hangup = Hangup::default();
    let hung_up = hangup.0.clone();
    let note = move |mut request: Request<_>| {
        noted.store(true, Ordering::Relaxed);
        // Pass the connection details to the authentication middleware.
        request.extensions_mut().insert(way);
        request.extensions_mut().insert(ConnectInfo(peer));
        request.extensions_mut().insert(Arc::clone(&slot));
        request.extensions_mut().insert(hangup.clone());
        if request.uri().path() == identity::IDENTITY {
            request.extensions_mut().insert(identity::Shown(shown.clone()));
        }
        request
    };
    let router = MapResponse::new(router, proxy::disable_buffering);
    let service = TowerToHyperService::new(MapRequest::new(router, note));
    let connection =
        builder(head_timeout).serve_connection(TokioIo::new(stream), service).into_owned();
    let mut connection = std::pin::pin!(hung_up.run_until_cancelled(watcher.watch(connection)));
    let served = tokio::select! {
        served = &mut connection => served,
        () = sleep_until(until) => {
            if !asked.load(Ordering::Relaxed) {
                return;
            }
            connection.await
        }
    };
    if let Some(Err(error)) = served {
        tracing::debug!(%error, "connection ended");
    }
}
