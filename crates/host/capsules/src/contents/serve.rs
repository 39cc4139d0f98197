//! Serves chunks and keys to other members and to observers.

use super::{Supplier, sources::ChunkRequest, stock::Order};
use althing_chunks::wire::Line;
use althing_peers::Pipe;
use althing_protocol::{Hash, PublicKey, Result};
use althing_realm::blocking_with;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A request, sent as the first frame on a peer stream.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) enum Request {
    /// Send a chunk of a capsule, or an empty frame.
    Chunk { id: String, name: String },
    /// Send the realm keys, wrapped for all members.
    Keys,
    /// Fetch these items, and report promptly whether they are available.
    Stock(Order),
}

pub(super) async fn serve(supplier: Arc<Supplier>, pipe: Pipe) {
    let mut line = supplier.line(pipe);
    let outcome = supplier.answer(&mut line).await;
    // Ignore errors, since the peer may have disconnected.
    drop(line.end(outcome).await);
}

impl Supplier {
    fn line(&self, pipe: Pipe) -> Line {
        let counters = self.member().map(|capsules| Arc::clone(&capsules.store.counters));
        Line::new(pipe, counters.unwrap_or_default())
    }

    /// Opens a connection to another member, and sends the request.
    pub(super) async fn ask(&self, member: u64, request: &Request) -> Result<Line> {
        let mut line = self.line(self.fellows.pipe(member).await?);
        line.say(request).await.map(|()| line)
    }

    async fn answer(self: &Arc<Self>, line: &mut Line) -> Result<()> {
        match line.hear().await? {
            Request::Chunk { id, name } => {
                let stored = self.lend_chunk(id.parse()?, name.parse()?).await?;
                line.send(stored.unwrap_or_default().into()).await
            }
            Request::Keys => {
                let members = self.member()?.keyring.members()?;
                line.send(self.lend_keys(members).await?.into()).await
            }
            Request::Stock(order) => line.say(&self.has_soon(&order).await?).await,
        }
    }

    /// Returns the stored chunk `name` of capsule `id`, or `None` if it is lost. The caller must check the grant.
    ///
    /// # Errors
    /// `unavailable` if the chunk may be on a member that is not responding.
    pub async fn lend_chunk(self: &Arc<Self>, id: Hash, name: Hash) -> Result<Option<Vec<u8>>> {
        match self.stored_here(ChunkRequest { id, stays: false }, name).await? {
            None => self.member()?.stored_chunk(name).await,
            stored => Ok(stored),
        }
    }

    /// Returns the realm keys, encrypted for `nodes`. The caller must check the grant.
    ///
    /// # Errors
    /// `unavailable` if this node has no keys.
    pub async fn lend_keys(self: &Arc<Self>, nodes: Vec<PublicKey>) -> Result<Vec<u8>> {
        self.learn_own_keys().await?;
        blocking_with(self, move |this| this.known.wrap(&nodes)).await
    }
}
