//! The public handle for calls and pipes to peers.

use crate::{
    Handler, Kind, LinkQuality, PeerStats, Pipe, accept,
    dial::{connect, unreachable},
    frame::{FrameError, Tag, check_len, decode_failure},
    handler::RejectAll,
    header::{Form, Header},
    limits,
    link::{Channel, Link},
    shared::Shared,
    tls::Identity,
};
use althing_protocol::{Error, PublicKey, RealmId, Result, SecretKey};
use bytes::Bytes;
use std::{
    io,
    net::SocketAddr,
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};
use tokio::time::timeout_at;
use tokio_util::sync::DropGuard;

/// A node's key and address.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Peer {
    /// The key that it must authenticate with.
    pub key: PublicKey,
    /// The `host:port` to dial. Host names are resolved on every attempt.
    pub address: String,
}

/// This node's connections to its peers. Cheap to clone. All connections close when the last clone is dropped.
#[derive(Clone)]
pub struct Peers {
    shared: Arc<Shared>,
    local_addr: Arc<OnceLock<SocketAddr>>,
    _stop: Arc<DropGuard>,
}

impl Peers {
    /// Starts the peer service. Without `listen`, peers can only reach this node over connections that it dialled.
    /// Peers are dialled on demand.
    ///
    /// # Errors
    /// If the address cannot be bound.
    pub async fn start(
        listen: Option<SocketAddr>,
        key: &SecretKey,
        handler: Arc<dyn Handler>,
    ) -> Result<Self> {
        let shared = Arc::new(Shared::new(Identity::new(key)?, handler));
        let _stop = Arc::new(shared.stop.clone().drop_guard());
        let peers = Self { shared, local_addr: Arc::default(), _stop };
        if let Some(address) = listen {
            peers.listen(address).await?;
        }
        Ok(peers)
    }

    /// Starts listening on `address`, unless this node is already listening. Returns the bound address.
    ///
    /// # Errors
    /// If the address cannot be bound.
    pub async fn listen(&self, address: SocketAddr) -> Result<SocketAddr> {
        let failed = |error: io::Error| {
            let remedy = match error.kind() {
                io::ErrorKind::AddrNotAvailable => format!(
                    "this machine does not have that address; to listen on whichever address it has, run \
                     `althing config set peers.listen 0.0.0.0:{}`",
                    address.port()
                ),
                _ => "stop the program that is listening there, or set peers.listen".to_owned(),
            };
            Error::unavailable(format!("listening for nodes on {address}: {error}; {remedy}"))
        };
        let acceptor = self.shared.identity.acceptor()?;
        let listener = accept::bind(address).map_err(failed)?;
        let bound = listener.local_addr().map_err(failed)?;
        Ok(*self.local_addr.get_or_init(|| {
            self.shared.spawn(accept::listen(self.shared.clone(), listener, acceptor));
            bound
        }))
    }

    /// Creates a client-only handle, which does not listen and rejects every incoming message.
    ///
    /// # Errors
    /// TLS cannot use the key.
    pub async fn caller(key: &SecretKey) -> Result<Self> {
        Self::start(None, key, Arc::new(RejectAll)).await
    }

    /// The address that this node listens on.
    pub fn local_addr(&self) -> Option<SocketAddr> {
        self.local_addr.get().copied()
    }

    /// Connects to `to` ahead of a call, for a caller that must know whether its request may have been sent.
    ///
    /// # Errors
    /// `unavailable` when the peer was not reached before `deadline`, or the peer's refusal.
    pub async fn connect(&self, to: &Peer, deadline: Duration) -> Result<()> {
        let until = Instant::now() + deadline.min(limits::DEADLINE_MAX);
        let link = timeout_at(until.into(), self.shared.link(to, until)).await;
        link.map_err(|_| unreachable(to, &format!("no connection in {deadline:?}")))?.map(drop)
    }

    /// Calls `to` and waits for the response until `deadline`, capped at one hour, and longer on a slow link. After any
    /// failure other than a rejection by the peer, the call may or may not have taken effect.
    ///
    /// # Errors
    /// `unavailable` when the peer was not reached or did not answer, or the error of the peer's handler.
    pub async fn call(
        &self,
        to: &Peer,
        realm: &RealmId,
        kind: Kind,
        body: Bytes,
        deadline: Duration,
    ) -> Result<Bytes> {
        check_len(&body)?;
        let header = Header { form: Form::Call, kind, realm: *realm };
        Ok(self.converse(to, header, Some(body), deadline).await?.0)
    }

    /// Opens a pipe to `to`, and waits until it is accepted or `deadline` has passed. The pipe
    /// itself has no deadline.
    ///
    /// # Errors
    /// `unavailable` when the peer was not reached or did not answer, or the refusal of the peer's handler.
    pub async fn pipe(
        &self,
        to: &Peer,
        realm: &RealmId,
        kind: Kind,
        deadline: Duration,
    ) -> Result<Pipe> {
        let header = Header { form: Form::Pipe, kind, realm: *realm };
        let (_, link, channel) = self.converse(to, header, None, deadline).await?;
        Ok(Pipe::new(link, channel))
    }

    /// Opens a stream to `to`, sends `header` and `body`, and reads the answer, all before `deadline` has passed.
    async fn converse(
        &self,
        to: &Peer,
        header: Header,
        body: Option<Bytes>,
        deadline: Duration,
    ) -> Result<(Bytes, Arc<Link>, Channel)> {
        let until = Instant::now() + deadline.min(limits::DEADLINE_MAX);
        let late = |what: &str| unreachable(to, &format!("{what} in {deadline:?}"));
        let opened = timeout_at(until.into(), self.open(to, header.kind, until)).await;
        let (link, mut channel) =
            opened.map_err(|_| late("no connection, or no free stream on it,"))??;
        let travel = link.pace.quality().map(|it| it.slow_round_trip).unwrap_or_default();
        let until = until + limits::DEADLINE_ROUND_TRIPS * travel;
        channel.writer.lane = Some(link.lane(self.shared.handler.is_bulk(header.kind)));
        channel.writer.put(Tag::Data, &header.encode());
        if let Some(body) = &body {
            channel.writer.put(Tag::Data, body);
        }
        let answer = timeout_at(until.into(), exchange(&link, &mut channel)).await;
        Ok((answer.map_err(|_| late("no answer"))??, link, channel))
    }

    async fn open(&self, to: &Peer, kind: Kind, deadline: Instant) -> Result<(Arc<Link>, Channel)> {
        loop {
            let link = self.shared.link(to, deadline).await?;
            // If the connection ended meanwhile, nothing was sent, so a retry is safe.
            if let Some(channel) = link.open(self.shared.handler.is_urgent(kind)).await {
                return Ok((link, channel));
            }
        }
    }

    /// Whether the machine at `peer`'s address proves `peer`'s key. Sends nothing but the TLS handshake, and does not
    /// affect other connections, so the address may come from an untrusted source.
    pub async fn verify(&self, peer: &Peer) -> bool {
        self.probe(peer).await.is_ok()
    }

    /// Like [`Self::verify`], but gives the reason for a failure.
    ///
    /// # Errors
    /// `unavailable` if nothing responds at the address, or something else does.
    pub async fn probe(&self, peer: &Peer) -> Result<()> {
        let wait = limits::HANDSHAKE_MAX;
        let handshake = tokio::time::timeout(wait, connect(&self.shared, peer)).await;
        handshake.map_err(|_| unreachable(peer, &format!("no answer in {wait:?}")))?.map(drop)
    }

    /// Disconnects a removed member and forgets its key. The handler must already reject the key, or the peer can
    /// reconnect.
    pub fn drop_peer(&self, key: &PublicKey) {
        self.shared.table.lock().remove(key);
    }

    /// When the current connection with `key` began, if there is one.
    pub fn connected_since(&self, key: &PublicKey) -> Option<Instant> {
        Some(self.shared.table.lock().connection(key)?.since)
    }

    /// The quality of the connection with `key`, once it has been measured.
    pub fn quality(&self, key: &PublicKey) -> Option<LinkQuality> {
        self.shared.table.lock().connection(key)?.pace.quality()
    }

    /// Whether a second machine with `key` keeps trying to connect while the first is connected.
    pub fn has_twin(&self, key: &PublicKey) -> bool {
        self.shared.table.lock().has_twin(key)
    }

    /// Statistics of every known peer, connected or not, in the order of keys.
    pub fn stats(&self) -> Vec<PeerStats> {
        self.shared.table.lock().stats()
    }

    /// Ends all connections, and waits for their tasks.
    pub async fn shutdown(&self) {
        self.shared.stop.cancel();
        self.shared.tasks.close();
        if tokio::time::timeout(limits::SHUTDOWN_MAX, self.shared.tasks.wait()).await.is_err() {
            let error = Error::internal(
                "connections with peers: some did not close in time and were abandoned",
            );
            tracing::warn!("{error}");
        }
    }
}

/// Sends the frames buffered in `channel` and reads the response frame.
async fn exchange(link: &Link, channel: &mut Channel) -> Result<Bytes> {
    let answer = async {
        // Ignore write errors: a peer that rejects the call stops reading, but still sends the reason.
        let _ = channel.writer.flush().await;
        channel.reader.frame().await
    };
    let frame = tokio::select! {
        biased;
        frame = answer => frame,
        // When the multiplexer closes, it does not wake the tasks that wait on its streams.
        () = link.over.cancelled() => Err(FrameError::Cut),
    };
    let malformed = |reason: &str| Err(Error::internal(format!("node {}: {reason}", link.key)));
    match frame {
        Ok((Tag::Data, body)) => Ok(body),
        Ok((Tag::Failure, body)) => Err(decode_failure(&body)),
        Ok((Tag::End, _)) => malformed("it ended a call without an answer"),
        Err(FrameError::Cut) => Err(link.broken()),
        Err(error) => malformed(&error.to_string()),
    }
}
