//! The interface through which a node serves its peers.

use crate::Pipe;
use althing_protocol::{Error, PublicKey, RealmId};
use bytes::Bytes;
use futures::future::BoxFuture;

/// The type of a message, one byte of a stream's header. The realm defines the values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Kind(pub u8);

/// How far this node trusts a peer's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerRole {
    /// A member of one of this node's realms.
    Member,
    /// An unknown key, perhaps of a machine with an invitation. It gets few connections, few streams, small calls, and
    /// only the kinds that [`Handler::admits`] allows.
    Stranger,
}

/// Serves the streams that peers open. The synchronous methods run on the runtime's threads, with locks held, so they
/// must not block.
pub trait Handler: Send + Sync + 'static {
    /// The role of `key`. Called when the peer connects, whenever it opens a stream, and periodically.
    ///
    /// # Errors
    /// When the key must not connect, for example after its removal. The peer gets the error.
    fn standing(&self, key: &PublicKey) -> Result<PeerRole, Error>;

    /// Checks whether `from` may send `kind` to `realm`. Called before the body is read.
    ///
    /// # Errors
    /// When the message is not allowed. The peer gets the error.
    fn admits(&self, from: &PublicKey, realm: &RealmId, kind: Kind) -> Result<(), Error>;

    /// Returns whether `kind` is sent on reserved streams that other kinds cannot exhaust. This is invisible to the
    /// peer.
    fn is_urgent(&self, _kind: Kind) -> bool {
        false
    }

    /// Returns whether `kind` carries bulk data, which yields to all other kinds on a busy connection.
    fn is_bulk(&self, _kind: Kind) -> bool {
        false
    }

    /// Answers a call. The future is dropped when the caller's deadline passes or its connection ends, so spawn any
    /// work that must finish.
    fn call(
        &self,
        from: PublicKey,
        realm: RealmId,
        kind: Kind,
        body: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, Error>>;

    /// Serves a pipe that the peer opened, until the future ends.
    fn pipe(
        &self,
        from: PublicKey,
        realm: RealmId,
        kind: Kind,
        pipe: Pipe,
    ) -> BoxFuture<'static, ()>;
}

/// A handler for client-only use that rejects every message.
pub(crate) struct RejectAll;

impl Handler for RejectAll {
    fn standing(&self, _: &PublicKey) -> Result<PeerRole, Error> {
        Ok(PeerRole::Stranger)
    }

    fn admits(&self, _: &PublicKey, _: &RealmId, kind: Kind) -> Result<(), Error> {
        Err(Error::unavailable(format!(
            "messages of kind {}: this machine is not a node yet; try another node",
            kind.0
        )))
    }

    fn call(
        &self,
        from: PublicKey,
        realm: RealmId,
        kind: Kind,
        _: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, Error>> {
        let refusal = self.admits(&from, &realm, kind).map(|()| Bytes::new());
        Box::pin(std::future::ready(refusal))
    }

    fn pipe(&self, _: PublicKey, _: RealmId, _: Kind, _: Pipe) -> BoxFuture<'static, ()> {
        Box::pin(std::future::ready(()))
    }
}
