//! Frees disk space as a last resort when too few members can store a put.

use super::{Destination, Missed};
use crate::{Chunk, Store};
use althing_protocol::Result;
use futures::future::{BoxFuture, join_all};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, atomic::Ordering};

/// The space that a put needs freed on one member.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Shortage {
    /// The space that is needed.
    pub bytes: u64,
    /// Whether trash may be evicted early. If false, the member only checks that eviction would free enough.
    pub may_expire: bool,
}

/// Frees space on a member. Implemented outside the store, which does not track which chunks are live.
pub trait Reclaim: Send + Sync {
    /// Frees space on `member`, or fails.
    fn reclaim(self: Arc<Self>, member: u64, shortage: Shortage) -> BoxFuture<'static, Result<()>>;
}

impl Store {
    /// Frees space and retries. Runs GC on all full members first, then evicts trash one member at a time.
    pub(super) async fn retry_with_room(
        self: &Arc<Self>,
        to: &Destination,
        is_list: bool,
        chunks: Vec<Chunk>,
        Missed { mut error, full, needed }: Missed,
    ) -> Result<()> {
        let Some(needed) = needed else { return Err(error) };
        let batch_bytes = chunks.iter().map(|chunk| chunk.bytes.len() as u64).sum();
        let shares = to.layout.stripe.map_or(1, |stripe| u64::from(stripe.data));
        let ask = |member, may_expire| {
            let bytes = (to.bytes_left.load(Ordering::Relaxed) / shares).max(batch_bytes);
            Arc::clone(&to.reclaim).reclaim(member, Shortage { bytes, may_expire })
        };
        let answers =
            join_all(full.iter().map(|member| ask(*member, false)).collect::<Vec<_>>()).await;
        let mut able: Vec<_> =
            full.into_iter().zip(answers).filter_map(|(id, it)| it.ok().map(|()| id)).collect();
        let is_promising = able.len() >= needed;
        while let Some(missed) = self.send_batch(to, is_list, chunks.clone()).await? {
            error = missed.error;
            able.retain(|member| missed.full.contains(member));
            let Some(member) = able.pop().filter(|_| is_promising && missed.needed.is_some())
            else {
                return Err(error);
            };
            if !to.is_sized || to.is_multipart {
                error.message +=
                    ". The trash makes room only for a file whose whole size is announced";
                return Err(error);
            }
            if let Err(error) = ask(member, true).await {
                tracing::debug!(member, %error, "trash: could not free room for a put");
            }
        }
        Ok(())
    }
}
