//! Before a node deletes parts, other members act as witnesses by tracking the chunks that their operations use.
//!
//! The node registers the witnesses, reads the records, and then collects their reports, so it misses no hold in
//! between.

use super::Collector;
use crate::maintenance::saved;
use althing_chunks::{
    Held, Store, Witness,
    chunk::Link,
    wire::{Line, Request},
};
use althing_protocol::{Error, Hash, Result};
use althing_realm::{Freshness, blocking, blocking_with};
use std::{collections::HashSet, sync::Arc};

/// For GC, a log index and the chunks unreferenced at that index. `None` when removing surplus parts.
pub(crate) type Unrecorded<'a> = Option<(u64, &'a [Hash])>;

/// Asks `member` to track chunks in use until its report is read or the connection is dropped.
pub(crate) async fn call(store: &Store, member: u64) -> Result<Line> {
    let mut line = store.ask(member, &Request::Witness).await?;
    line.hear::<()>().await.map(|()| line)
}

/// Fetches the links in use from the member connected on `line`.
pub(crate) async fn hear(mut line: Line, unrecorded: Unrecorded<'_>) -> Result<Vec<Link>> {
    let (index, names) = unrecorded.unzip();
    line.say(&index).await?;
    line.send_list(names.unwrap_or_default().iter().flat_map(|it| it.0).collect::<Vec<_>>())
        .await?;
    line.await_reply::<()>().await?;
    let links = Link::decode_all(&line.list().await?);
    links.ok_or_else(|| Error::invalid("list of chunks: is truncated"))
}

impl Collector {
    /// The server side of [`call`] and [`hear`].
    pub(crate) async fn serve_witness(self: &Arc<Self>, line: &mut Line) -> Result<()> {
        let witness = self.store.ledger.witness();
        line.say(&()).await?;
        let (index, list): (Option<u64>, _) = (line.await_reply().await?, line.list().await?);
        let names = list.chunks(size_of::<Hash>()).map(Hash::try_from);
        let names = names.collect::<Result<Vec<_>>>()?;
        let held = self.testify(witness, index.zip(Some(&names[..]))).await?;
        let links = blocking(move || match index {
            Some(_) => Ok(Vec::from_iter(held.links_to(&HashSet::from_iter(names)))),
            // Surplus removal does not send candidate chunks, so report all held links.
            None => held.all_links(),
        });
        let links = links.await?;
        line.say(&()).await?;
        line.send_list(Link::encode_all(&links)).await
    }

    /// Returns the chunks in use on this node. For GC, also includes those in snapshots and recent deletions.
    pub(crate) async fn testify(
        self: &Arc<Self>,
        witness: Witness,
        unrecorded: Unrecorded<'_>,
    ) -> Result<Held> {
        let Some((index, names)) = unrecorded else {
            return Ok(witness.retire(&HashSet::new(), 0));
        };
        let names = names.iter().copied().collect();
        // Catch up to `index`, so that any snapshot saved later only contains records that GC has seen.
        let view = self.records.realm.view(Freshness::AtLeast(index)).await?;
        let testify = blocking_with(self, move |this| {
            let mut links = this.trash.new_links(&view, index)?;
            drop(view);
            this.records.realm.wait_for_snapshots();
            links.extend(saved::links(&this.snapshot_dirs)?);
            let mut held = witness.retire(&names, index);
            held.links.extend(links);
            Ok(held)
        });
        testify.await
    }
}
