//! The last resort of a put for which too few members have room.

use super::{Destination, Missed};
use crate::store::{Chunk, Store};
use althing_protocol::Result;
use futures::future::{BoxFuture, join_all};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, atomic::Ordering};

/// The room that a put needs on one member.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Shortage {
    pub(crate) bytes: u64,
    /// Whether versions may leave the trash early for it.
    pub(crate) may_expire: bool,
}

/// Has a member free some room. The store itself does not know which chunks are needed.
pub(crate) trait Reclaim: Send + Sync {
    fn reclaim(self: Arc<Self>, member: u64, shortage: Shortage) -> BoxFuture<'static, Result<()>>;
}

impl Store {
    /// First all full members delete their unused chunks. Only then does the trash give way, on one member at a time.
    pub(super) async fn retry_with_room(
        self: &Arc<Self>,
        to: &Destination,
        is_list: bool,
        chunks: Vec<Chunk>,
        Missed { mut error, full }: Missed,
    ) -> Result<()> {
        let batch_bytes = chunks.iter().map(|chunk| chunk.bytes.len() as u64).sum();
        let shares = to.layout.stripe.map_or(1, |stripe| u64::from(stripe.data));
        let one_by_one = full.chunks(1).map(|member| (member, true));
        let steps = Vec::from_iter([(&full[..], false)].into_iter().chain(one_by_one));
        for (members, may_expire) in steps {
            let bytes = (to.bytes_left.load(Ordering::Relaxed) / shares).max(batch_bytes);
            let ask =
                |member| Arc::clone(&to.reclaim).reclaim(member, Shortage { bytes, may_expire });
            let asked = Vec::from_iter(members.iter().copied().map(ask));
            if join_all(asked).await.iter().all(Result::is_err) {
                continue;
            }
            match self.send_batch(to, is_list, chunks.clone()).await? {
                None => return Ok(()),
                Some(missed) if missed.full.is_empty() => return Err(missed.error),
                Some(missed) => error = missed.error,
            }
        }
        Err(error)
    }
}
