//! Finds chunks and keys: on this node first, then on the others. Each function makes one attempt.

use super::{Supplier, serve::Request};
use althing_chunks::{
    Part,
    chunk::{self, Link},
    lost,
    wire::of_member,
};
use althing_keys::Keys;
use althing_protocol::{Error, Hash, Kind, PublicKey, Result};
use althing_realm::{Freshness, blocking, blocking_with};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::sync::{Arc, atomic::Ordering};

/// Source id for this node's own store. Never a valid member id.
const STORE: u64 = 0;

/// An observer's connection to the members.
pub trait Outside: Send + Sync {
    /// Fetches the stored chunk `name` of capsule `id`, and verifies its hash.
    fn chunk(&self, id: Hash, name: Hash) -> BoxFuture<'_, Result<Vec<u8>>>;

    /// Fetches the realm keys, wrapped for `node`. Returns `denied` only if the observer lacks the grant.
    fn keys(&self, node: PublicKey) -> BoxFuture<'_, Result<Vec<u8>>>;
}

/// Identifies the capsule for which chunks are fetched.
#[derive(Clone, Copy)]
pub(super) struct ChunkRequest {
    pub(super) id: Hash,
    /// Whether to retain the chunks locally because a log entry needs them.
    pub(super) stays: bool,
}

impl Supplier {
    /// Fetches and decodes a data chunk.
    pub(super) async fn plain(self: &Arc<Self>, wanted: ChunkRequest, link: Link) -> Result<Bytes> {
        // Decoding is in place, so retrying with other keys must reload the chunk.
        let mut stored = Some(self.stored(wanted, link).await?);
        let plain = self.with_keys(move |keys| {
            let this = Arc::clone(self);
            let stored = stored.take();
            async move {
                let stored = match stored {
                    Some(stored) => stored,
                    None => this.stored(wanted, link).await?,
                };
                blocking(move || Ok(chunk::unpack(&keys, stored, link.size).ok())).await
            }
        });
        plain.await?.ok_or_else(|| keyless().at(format_args!("chunk {}", link.name)))
    }

    /// Expands `link` into its data chunks.
    pub(super) async fn leaves(
        self: &Arc<Self>,
        wanted: ChunkRequest,
        link: Link,
    ) -> Result<Vec<Link>> {
        if !link.is_list {
            return Ok(vec![link]);
        }
        chunk::unpack_list(&self.stored(wanted, link).await?).ok_or_else(|| lost(&link))
    }

    async fn stored(self: &Arc<Self>, wanted: ChunkRequest, link: Link) -> Result<Vec<u8>> {
        let name = link.name;
        if let Some(stored) = self.stored_here(wanted, name).await? {
            return Ok(stored);
        }
        let stored = match &self.outside {
            Some(outside) => outside.chunk(wanted.id, name).await?,
            None => self.stored_elsewhere(wanted.id, name).await?.ok_or_else(|| lost(&link))?,
        };
        if !wanted.stays {
            return Ok(stored);
        }
        blocking_with(self, move |this| {
            this.folder.put(&wanted.id, &name, &stored).map(|()| stored)
        })
        .await
    }

    /// Reads a full copy of the chunk from the contents directory or the local store.
    pub(super) async fn stored_here(
        self: &Arc<Self>,
        ChunkRequest { id, stays }: ChunkRequest,
        name: Hash,
    ) -> Result<Option<Vec<u8>>> {
        blocking_with(self, move |this| {
            this.folder.touch(&id)?;
            if let Some(stored) = this.folder.get(&id, &name) {
                return Ok(Some(stored));
            }
            let part = Part::copy(name);
            let Ok(Some(stored)) = this.local_chunks.get(part) else { return Ok(None) };
            // Fall back to copying, since some file systems do not support hard links.
            if stays && this.folder.link(&id, &name, &this.local_chunks.file(part)).is_err() {
                this.folder.put(&id, &name, &stored)?;
            }
            Ok(Some(stored))
        })
        .await
    }

    /// Fetches a chunk from other members. Returns `None` only if all of them report it missing.
    async fn stored_elsewhere(&self, id: Hash, name: Hash) -> Result<Option<Vec<u8>>> {
        let mut sources = self.fellows.others();
        let last = self.source.load(Ordering::Relaxed);
        sources.insert(0, STORE);
        sources.sort_by_key(|source| *source != last);
        let mut answer = Ok(None);
        for source in sources {
            let fetched = match source {
                STORE => async { self.member()?.stored_chunk(name).await }.await,
                member => self.borrow(member, id, name).await.map_err(of_member(member)),
            };
            match fetched {
                Ok(Some(stored)) => {
                    self.source.store(source, Ordering::Relaxed);
                    return Ok(Some(stored));
                }
                Ok(None) => {}
                Err(error) => answer = Err(Error::unavailable(error.message)),
            }
        }
        answer
    }

    async fn borrow(&self, member: u64, id: Hash, name: Hash) -> Result<Option<Vec<u8>>> {
        let request = Request::Chunk { id: id.to_string(), name: name.to_string() };
        let stored = self.ask(member, &request).await?.frame().await?;
        blocking(move || Ok((Hash::of(&stored) == name).then(|| stored.into()))).await
    }

    /// Tries `work` with the known keys, then this node's keyring, then other nodes' keys. None if `work` returns None
    /// with all of the realm's keys.
    pub(super) async fn with_keys<T, F: Future<Output = Result<Option<T>>>>(
        self: &Arc<Self>,
        mut work: impl FnMut(Arc<Keys>) -> F,
    ) -> Result<Option<T>> {
        let mut trouble = None;
        for round in 0..3 {
            match round {
                0 => {}
                1 => self.learn_own_keys().await?,
                _ => trouble = self.learn_other_keys().await.err(),
            }
            if let Some(keys) = self.known.get()
                && let Some(done) = work(keys).await?
            {
                return Ok(Some(done));
            }
        }
        trouble.map_or(Ok(None), Err)
    }

    /// Returns a key set containing only key `id`, with salts derived from `seed`.
    pub(super) async fn key(self: &Arc<Self>, id: &[u8], seed: Hash) -> Result<Keys> {
        let found = self.with_keys(|keys| std::future::ready(Ok(keys.seeded(id, seed)))).await?;
        found.ok_or_else(keyless)
    }

    pub(super) async fn learn_own_keys(self: &Arc<Self>) -> Result<()> {
        let own = async {
            self.member()?.inspect(Freshness::Local, |this, view| this.keyring.get(view)).await
        };
        let own = own.await.ok().flatten();
        blocking_with(self, move |this| {
            let own =
                own.or_else(|| this.known.read(&this.local_chunks.spare_keys()).map(Arc::new));
            own.map_or(Ok(()), |keys| this.known.learn(&keys))
        })
        .await
    }

    /// Fetches keys from every member, because a lagging one may lack the newest key.
    async fn learn_other_keys(self: &Arc<Self>) -> Result<()> {
        if let Some(outside) = &self.outside {
            return self.learn_wrapped(outside.keys(self.known.node()).await?.into()).await;
        }
        let learn = |member| async move {
            let wrapped = async { self.ask(member, &Request::Keys).await?.frame().await };
            let learned = async { self.learn_wrapped(wrapped.await?).await };
            learned.await.map_err(of_member(member))
        };
        let answers = futures::future::join_all(self.fellows.others().into_iter().map(learn)).await;
        // Make every error retryable on a member, since only observers can proceed without the keys.
        let learned = answers.into_iter().collect::<Result<()>>();
        learned.map_err(|error| Error { kind: Kind::Unavailable, ..error })
    }

    async fn learn_wrapped(self: &Arc<Self>, wrapped: Bytes) -> Result<()> {
        blocking_with(self, move |this| {
            let keys = this.known.unwrap(&wrapped).ok_or_else(|| {
                Error::unavailable("realm keys: the other node does not know this node yet")
            })?;
            this.known.learn(&keys)
        })
        .await
    }
}

fn keyless() -> Error {
    Error::conflict("realm key: no member has it; run `althing realm-keys import FILE`")
}
