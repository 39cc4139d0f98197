//! Sets up a connection, detecting TLS or plaintext from its first byte.

use crate::reach::{Certified, ConnectionInfo, Tls};
use rustls::server::Acceptor;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::{LazyConfigAcceptor, server::TlsStream};
use tokio_util::{either::Either, sync::CancellationToken};

/// The first byte of a TLS handshake. No HTTP request starts with it.
const HANDSHAKE: u8 = 0x16;

/// The underlying TCP or TLS stream.
pub(super) type Stream = Either<TcpStream, TlsStream<TcpStream>>;

/// Closes a request's connection. Ending a response would not do, since a client that does not read never gets its end.
#[derive(Clone, Default)]
pub(crate) struct Hangup(pub(crate) CancellationToken);

/// An established connection.
pub(super) struct Opened {
    pub(super) stream: Stream,
    pub(super) way: ConnectionInfo,
    /// The certificate presented to the client.
    pub(super) shown: Option<Arc<Certified>>,
}

/// Performs the TLS handshake if the client starts one.
///
/// # Errors
/// When the network or the handshake fails.
pub(super) async fn open(stream: TcpStream, tls: Option<&Tls>) -> io::Result<Opened> {
    let way = way(&stream)?;
    let plain = |stream| Ok(Opened { stream: Either::Left(stream), way, shown: None });
    let Some(tls) = tls else { return plain(stream) };
    let mut first = [0];
    if stream.peek(&mut first).await? == 0 || first != [HANDSHAKE] {
        return plain(stream);
    }
    let handshake = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
    let shown = Arc::clone(tls.current().choose(handshake.client_hello().server_name(), way.local));
    let stream = Either::Right(handshake.into_stream(Arc::clone(&shown.config)).await?);
    Ok(Opened { stream, way: ConnectionInfo { is_encrypted: true, ..way }, shown: Some(shown) })
}

/// Describes a plaintext connection. A local client's source address equals the address it connected to.
///
/// # Errors
/// If the client has disconnected.
pub(super) fn way(stream: &TcpStream) -> io::Result<ConnectionInfo> {
    let ip = |address: SocketAddr| address.ip().to_canonical();
    let local = ip(stream.local_addr()?);
    let peer = ip(stream.peer_addr()?);
    let is_from_here = peer.is_loopback() || peer == local;
    Ok(ConnectionInfo { is_encrypted: false, is_from_here, local })
}
