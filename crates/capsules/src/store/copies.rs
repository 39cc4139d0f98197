//! Copies of chunks: a put sends them to the keepers, and a read fetches them from any member.

use super::{BATCH_BYTES, BATCHES_MAX, Chunk, Store, workers::compute};
use crate::{
    tasks::{lock, turn},
    wire::{Line, Request, of_member},
};
use althing_protocol::{Error, Hash, Result};
use futures::{StreamExt, stream::FuturesUnordered};
use std::sync::{Arc, atomic::Ordering};
use tokio::sync::Semaphore;

/// Chunks that a node fetches at once. Pipes share the connection of the log, so their number is bounded.
pub(super) const FETCHES_MAX: usize = 8;
/// Bytes on their way to one keeper.
const LANE_BYTES_MAX: usize = BATCHES_MAX * BATCH_BYTES;
/// Batches on their way to one keeper, however small they are.
const LANE_BATCHES_MAX: usize = 32;

impl Store {
    /// Returns once a majority of the keepers has flushed `chunks`. A slow keeper fetches them later.
    pub(super) async fn spread(self: &Arc<Self>, chunks: Vec<Chunk>) -> Result<()> {
        let keepers = self.placement()?.keepers;
        let needed = keepers.len() / 2 + 1;
        let mut sends: FuturesUnordered<_> =
            keepers.iter().map(|keeper| self.send_in_turn(*keeper, chunks.clone())).collect();
        let mut flushed = 0;
        let mut last = Error::conflict("no member keeps capsules; set capsules.keep = true on one");
        while let Some(sent) = sends.next().await {
            match sent {
                Ok(()) => flushed += 1,
                Err(error) => last = error,
            }
            if flushed == needed {
                return Ok(());
            }
        }
        if keepers.len() > 1 {
            let all = keepers.len();
            last.message = format!(
                "copies: a put needs {needed} of {all}, and got {flushed}: {}",
                last.message
            );
        }
        Err(last)
    }

    /// A send that has its turn goes on when the put no longer waits for it. A send that still waits is dropped.
    async fn send_in_turn(self: &Arc<Self>, keeper: u64, chunks: Vec<Chunk>) -> Result<()> {
        let new_lane = || Arc::new(Semaphore::new(LANE_BYTES_MAX));
        let lane = Arc::clone(lock(&self.lanes).entry(keeper).or_insert_with(new_lane));
        let bytes: usize = chunks.iter().map(|chunk| chunk.bytes.len()).sum();
        let cost = bytes.clamp(LANE_BYTES_MAX / LANE_BATCHES_MAX, BATCH_BYTES);
        let (place, this) = (lane.acquire_many_owned(cost as u32).await, Arc::clone(self));
        let send = async move {
            let _place = place;
            match keeper == this.realm.me() {
                true => this.keep_new(chunks).await,
                false => this.send(keeper, chunks).await.map_err(of_member(keeper)),
            }
        };
        self.tasks.spawn(send).await
    }

    async fn keep_new(&self, mut chunks: Vec<Chunk>) -> Result<()> {
        let lacking = self.shelf.lacking(names(&chunks)).await?;
        chunks.retain(|chunk| lacking.contains(&chunk.name));
        self.keep(chunks).await
    }

    async fn keep(&self, chunks: Vec<Chunk>) -> Result<()> {
        let bytes = chunks.iter().map(|chunk| chunk.bytes.len() as u64).sum();
        self.shelf.put(chunks).await.map(|()| self.counters.stored_bytes.add(bytes))
    }

    async fn send(&self, keeper: u64, chunks: Vec<Chunk>) -> Result<()> {
        let mut line = self.ask(keeper, &Request::Keep).await?;
        line.send_names(&names(&chunks)).await?;
        let lacking = line.names().await?;
        for chunk in chunks.into_iter().filter(|chunk| lacking.contains(&chunk.name)) {
            line.send(chunk.bytes).await?;
        }
        line.hear().await
    }

    /// The keeper's side of [`send`](Self::send).
    pub(crate) async fn serve_keep(&self, line: &mut Line) -> Result<()> {
        let lacking = self.shelf.lacking(line.names().await?).await?;
        line.send_names(&lacking).await?;
        let (mut chunks, mut bytes) = (Vec::new(), 0);
        for name in lacking {
            let chunk = receive(line, name).await?;
            let chunk = chunk.ok_or_else(|| {
                Error::unavailable(format!("chunk {name}: came damaged; try again"))
            })?;
            bytes += chunk.bytes.len();
            if bytes > LANE_BYTES_MAX {
                return Err(Error::invalid(format!(
                    "batch of chunks: has more than {LANE_BYTES_MAX} bytes"
                )));
            }
            chunks.push(chunk);
        }
        self.keep(chunks).await?;
        line.say(&()).await
    }

    /// The stored bytes of a chunk, checked. None if all members say that they have no whole copy.
    pub(crate) async fn get(&self, name: Hash) -> Result<Option<Vec<u8>>> {
        let here = self.shelf.get(name).await;
        if matches!(here, Ok(Some(_))) {
            return here;
        }
        let Some(chunk) = self.fetch(name).await? else { return here };
        // A reader gets the bytes even if this disk does not take them.
        if self.is_keeper()? && self.keep(vec![chunk.clone()]).await.is_ok() {
            self.counters.mended_chunks.add(1);
        }
        Ok(Some(chunk.bytes.into()))
    }

    /// Replaces this node's copy by the copy of another member, and gives its size. None if there is no whole copy.
    pub(crate) async fn mend(&self, name: Hash) -> Result<Option<u64>> {
        let Some(chunk) = self.fetch(name).await? else { return Ok(None) };
        let bytes = chunk.bytes.len() as u64;
        self.keep(vec![chunk]).await?;
        self.counters.mended_chunks.add(1);
        Ok(Some(bytes))
    }

    async fn fetch(&self, name: Hash) -> Result<Option<Chunk>> {
        let (mut others, source) = (self.placement()?.members, self.source.load(Ordering::Relaxed));
        others.retain(|member| *member != self.realm.me());
        others.sort_by_key(|member| *member != source);
        let mut answer = Ok(None);
        for member in others {
            match self.fetch_from(member, name).await {
                Ok(Some(chunk)) => {
                    self.source.store(member, Ordering::Relaxed);
                    return Ok(Some(chunk));
                }
                Ok(None) => {}
                Err(error) => answer = Err(error),
            }
        }
        answer
    }

    pub(crate) async fn fetch_from(&self, member: u64, name: Hash) -> Result<Option<Chunk>> {
        let _place = turn(&self.fetches, "fetches of chunks").await?;
        let request = Request::Fetch { name: name.to_string() };
        let fetch = async { receive(&mut self.ask(member, &request).await?, name).await };
        fetch.await.map_err(of_member(member))
    }
}

fn names(chunks: &[Chunk]) -> Vec<Hash> {
    chunks.iter().map(|chunk| chunk.name).collect()
}

/// The next frame, if it is the chunk of this name.
async fn receive(line: &mut Line, name: Hash) -> Result<Option<Chunk>> {
    let bytes = line.frame().await?;
    compute(move || Ok(Some(Chunk::of(bytes)).filter(|chunk| chunk.name == name))).await
}
