//! One connection from its first byte on: plain or encrypted.

use crate::reach::{Tls, Way};
use std::io;
use std::net::SocketAddr;
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;

/// How a client begins TLS. No HTTP begins so.
const HANDSHAKE: u8 = 0x16;

/// The connection under HTTP.
pub(super) type Stream = Either<TcpStream, TlsStream<TcpStream>>;

/// Shakes hands if the client wants it.
///
/// # Errors
/// When the network or the handshake fails.
pub(super) async fn open(stream: TcpStream, tls: Option<&Tls>) -> io::Result<(Stream, Way)> {
    let way = way(&stream)?;
    let Some(tls) = tls else { return Ok((Either::Left(stream), way)) };
    let mut first = [0];
    if stream.peek(&mut first).await? == 0 || first != [HANDSHAKE] {
        return Ok((Either::Left(stream), way));
    }
    let stream = tls.current().acceptor.accept(stream).await?;
    Ok((Either::Right(stream), Way { is_encrypted: true, ..way }))
}

/// Where a plain connection comes from. A machine reaches each of its own addresses from that address.
///
/// # Errors
/// When the client has gone.
pub(super) fn way(stream: &TcpStream) -> io::Result<Way> {
    let ip = |address: SocketAddr| address.ip().to_canonical();
    let (local, peer) = (ip(stream.local_addr()?), ip(stream.peer_addr()?));
    let is_from_here = peer.is_loopback() || peer == local;
    Ok(Way { is_encrypted: false, is_from_here, local })
}
