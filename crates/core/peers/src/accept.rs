//! Accepts incoming connections.

use crate::{
    Peer,
    greeting::{self, Greeting, GreetingError, Verdict},
    limits,
    link::Link,
    pulse::Watched,
    shared::Shared,
    source::Source,
    tls::{self, TlsStream},
};
use althing_protocol::{Error, PublicKey};
use std::{
    collections::HashMap,
    io,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    io::AsyncWriteExt,
    net::{TcpListener, TcpSocket, TcpStream},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};
use tokio_rustls::TlsAcceptor;

/// The pause after a failed `accept`. The likely cause is a lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
const BACKLOG: u32 = 1_024;

/// Opens a listener. `[::]` accepts IPv4 too, whatever the system's default is.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    if address.is_ipv6() {
        socket2::SockRef::from(&socket).set_only_v6(false)?;
    }
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Accepts connections until the node stops.
pub(crate) async fn listen(shared: Arc<Shared>, listener: TcpListener, acceptor: TlsAcceptor) {
    let handshakes = Arc::new(Semaphore::new(limits::HANDSHAKES_MAX));
    let mut crowd = HandshakeLimiter::default();
    while let Ok(of_all) = handshakes.clone().acquire_owned().await {
        match listener.accept().await {
            Ok((tcp, mut from)) => {
                from.set_ip(from.ip().to_canonical());
                let Some(of_source) = crowd.enter(from.into()) else {
                    refused(&shared, from, &Refusal::HandshakeLimiter);
                    continue;
                };
                let shared = shared.clone();
                let acceptor = acceptor.clone();
                shared.clone().tasks.spawn(async move {
                    let places = [of_all, of_source];
                    if let Err(refusal) = receive(&shared, &acceptor, tcp, from, places).await {
                        refused(&shared, from, &refusal);
                    }
                });
            }
            Err(error) => {
                shared.notices.say(format_args!("cannot accept connections from nodes: {error}"));
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

fn refused(shared: &Shared, from: SocketAddr, refusal: &Refusal) {
    // Members probe each other's ports regularly, and hang up after the TLS handshake.
    if matches!(refusal, Refusal::Greeting(_, GreetingError::Io(_))) {
        return;
    }
    shared.notices.say(format_args!("refused a connection from {from}: {refusal}"));
}

/// Limits concurrent handshakes per source address.
#[derive(Default)]
struct HandshakeLimiter(HashMap<Source, Arc<Semaphore>>);

impl HandshakeLimiter {
    /// A permit for one more handshake; `None` when `source` is at its limit.
    fn enter(&mut self, source: Source) -> Option<OwnedSemaphorePermit> {
        self.0.retain(|_, places| Arc::strong_count(places) > 1);
        let places = || Arc::new(Semaphore::new(limits::HANDSHAKES_PER_SOURCE_MAX));
        self.0.entry(source).or_insert_with(places).clone().try_acquire_owned().ok()
    }
}

#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error(
        "{} other connections from that address have not authenticated yet",
        limits::HANDSHAKES_PER_SOURCE_MAX
    )]
    HandshakeLimiter,
    #[error("TLS: {0}")]
    Tls(#[from] io::Error),
    #[error("it did not authenticate")]
    Nobody,
    #[error("node {0}: {1}")]
    Greeting(PublicKey, GreetingError),
    #[error("node {0}: {1}")]
    Unwelcome(PublicKey, Error),
    #[error("it did not authenticate within {:?}", limits::HANDSHAKE_MAX)]
    Slow,
}

/// Authenticates one connection, and runs it until it ends.
async fn receive(
    shared: &Arc<Shared>,
    acceptor: &TlsAcceptor,
    tcp: TcpStream,
    from: SocketAddr,
    places: [OwnedSemaphorePermit; 2],
) -> Result<(), Refusal> {
    let visitor = timeout(limits::HANDSHAKE_MAX, introduce(shared, acceptor, tcp));
    let Some(visitor) = shared.stop.run_until_cancelled(visitor).await else { return Ok(()) };
    let (key, boot, mut stream) = visitor.map_err(|_| Refusal::Slow)??;
    let peer = Peer { key, address: from.to_string() };
    let source = from.into();
    let mut made = None;
    let make = |traffic| {
        let pulse = stream.get_ref().0.pulse.clone();
        let over = shared.stop.child_token();
        let (link, opens) = Link::new(peer.clone(), boot, Some(source), pulse, traffic, over);
        made = Some((link.clone(), opens));
        link
    };
    let verdict = shared.table.lock().accept(&peer, source, boot, &*shared.handler, make);
    let said = answer(shared, &mut stream, verdict.clone()).await;
    drop(places);
    match (verdict, made) {
        (Verdict::Welcome, Some((link, opens))) if said => {
            shared.drive(link, stream, opens).await;
        }
        (_, Some((link, _opens))) => {
            link.cut("it disconnected during the handshake");
            shared.table.lock().lost(&link, Instant::now(), &*shared.handler);
        }
        (Verdict::Refused(error), None) => return Err(Refusal::Unwelcome(key, error)),
        (_, None) => {}
    }
    Ok(())
}

/// Runs the TLS handshake, and reads the peer's greeting. Returns the peer's authenticated key and its boot number.
async fn introduce(
    shared: &Shared,
    acceptor: &TlsAcceptor,
    tcp: TcpStream,
) -> Result<(PublicKey, u64, TlsStream), Refusal> {
    tcp.set_nodelay(true)?;
    let stream = acceptor.accept(Watched::new(tcp)).await?;
    let key = tls::peer_key(stream.get_ref().1).ok_or(Refusal::Nobody)?;
    let mut stream = TlsStream::from(stream);
    match greeting::read(&mut stream).await {
        Ok(greeting) => Ok((key, greeting.boot, stream)),
        Err(error) => {
            let text = format!("node {key}: {error}");
            answer(shared, &mut stream, Verdict::Refused(Error::unavailable(text))).await;
            Err(Refusal::Greeting(key, error))
        }
    }
}

/// Sends the verdict, and returns whether that succeeded.
async fn answer(shared: &Shared, stream: &mut TlsStream, verdict: Verdict) -> bool {
    let stays = verdict == Verdict::Welcome;
    let said = async {
        greeting::write(stream, &Greeting { boot: shared.boot, verdict }).await?;
        if stays { Ok(()) } else { stream.shutdown().await }
    };
    timeout(limits::CLOSE_MAX, said).await.is_ok_and(|said| said.is_ok())
}
