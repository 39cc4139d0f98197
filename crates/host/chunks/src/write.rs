//! Writes a byte stream as durable chunks. Receiving and chunking are pipelined with encoding and sending.

use crate::{
    Chunk, Destination, Hold, LABEL, Store,
    chunk::{self, Link, Packing},
    limits::{CHUNK_BYTES_MAX, check_size},
    store::{BATCH_BYTES, BATCHES_MAX},
    tasks::turn,
    throttle::Step,
    workers::compute,
};
use althing_keys::Keys;
use althing_operations::memory::{BUDGET, Share};
use althing_protocol::{Error, Hash, Result};
use althing_transforms::Body;
use bytes::Bytes;
use fastcdc::v2020::FastCDC;
use futures::TryStreamExt;
use std::{
    collections::VecDeque,
    mem,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};
use tokio::time::{Instant, timeout_at};

/// Changing these sizes would shift chunk boundaries and break deduplication against existing capsules.
const CHUNK_BYTES_MIN: usize = 512 << 10;
const CHUNK_BYTES_USUAL: usize = 1 << 20;
/// A batch that has not filled in this time is stored as it is, so that a slow or paused sender holds little memory.
const FILL_WAIT: Duration = Duration::from_secs(2);
/// A record references up to this many chunks directly. Larger capsules use lists.
const RECORD_LINKS_MAX: usize = 8;
const LIST_LINKS_MAX: usize = 4_096;

/// Stored data not yet referenced by a record. Its chunks are pinned until this is dropped.
#[derive(Clone)]
pub struct Content {
    /// Its chunks, or lists of them.
    pub links: Vec<Link>,
    /// BLAKE3 of the bytes.
    pub hash: Hash,
    /// Keeps the chunks until a record refers to them.
    pub hold: Arc<Hold>,
    /// The keys that encrypted them.
    pub keys: Arc<Keys>,
}

impl Content {
    /// The number of bytes.
    pub fn size(&self) -> u64 {
        self.links.iter().map(|link| link.size).sum()
    }
}

impl Store {
    /// Stores all of `body`.
    pub async fn write(
        self: &Arc<Self>,
        keys: Arc<Keys>,
        packing: Packing,
        mut to: Destination,
        mut body: Body,
    ) -> Result<Content> {
        let _place = turn(&self.puts, "puts").await?;
        let mut cutter = Box::<Chunker>::default();
        cutter.fill(&mut body).await?;
        to.is_sized |= cutter.has_ended;
        let to = Arc::new(to);
        let hold = self.ledger.hold(&[]);
        let writer = Writer { store: Arc::clone(self), keys, packing, to, hold };
        let mut batches = VecDeque::new();
        let mut links = Vec::new();
        loop {
            let is_first = batches.is_empty();
            let step = match cutter.buffer.len() > CHUNK_BYTES_MIN {
                true => Some(self.batches.step(|| self.realm.log_ends(), is_first).await),
                false => None,
            };
            let share = mem::take(&mut cutter.share);
            let pieces;
            (pieces, cutter) =
                compute(cutter.buffer.len(), move || Ok((cutter.cut(), cutter))).await?;
            batches.push_back(self.tasks.spawn(writer.clone().store_batch(pieces, step, share)));
            let ahead = if cutter.has_ended { 0 } else { BATCHES_MAX - 1 };
            for batch in batches.drain(..batches.len().saturating_sub(ahead)) {
                links.extend(batch.await?);
            }
            if cutter.has_ended {
                break;
            }
            cutter.fill(&mut body).await?;
        }
        let links = writer.store_lists(links).await?;
        let hash = Hash(cutter.hasher.finalize().into());
        Ok(Content { links, hash, hold: writer.hold, keys: writer.keys })
    }

    /// Fails until this node's capsule label is published, because GC ignores holds on unlabelled members.
    pub fn check_is_known(&self) -> Result<()> {
        if self.placement()?.members.contains(&self.realm.me()) {
            return Ok(());
        }
        let error = Error::unavailable(format!(
            "node: has not reported its label `{LABEL}` to the realm yet; \
             try again, and if this persists, set fewer node.labels"
        ));
        Err(error.retry_after_ms(500))
    }
}

/// Splits a stream by content-defined chunking.
#[derive(Default)]
struct Chunker {
    buffer: Vec<u8>,
    share: Share,
    /// Received bytes that did not fit in the buffer.
    rest: Bytes,
    hasher: blake3::Hasher,
    has_ended: bool,
}

impl Chunker {
    async fn fill(&mut self, body: &mut Body) -> Result<()> {
        // The previous share has left with its batch.
        self.share = BUDGET.take(self.buffer.len()).await?;
        let deadline = Instant::now() + FILL_WAIT;
        let worth_cutting = self.buffer.len() + CHUNK_BYTES_USUAL;
        while self.buffer.len() < BATCH_BYTES && !self.has_ended {
            if self.buffer.len() < worth_cutting {
                self.add_piece(body).await?;
            } else if let Ok(added) = timeout_at(deadline, self.add_piece(body)).await {
                added?;
            } else {
                break;
            }
        }
        check_size(self.hasher.count() + self.buffer.len() as u64)
    }

    /// Cancel safe.
    async fn add_piece(&mut self, body: &mut Body) -> Result<()> {
        if self.rest.is_empty() {
            let piece = body.try_next().await?;
            self.has_ended = piece.is_none();
            self.rest = piece.unwrap_or_default();
        }
        let bytes = self.rest.len().min(BATCH_BYTES - self.buffer.len());
        BUDGET.grow(&mut self.share, bytes).await?;
        self.buffer.extend_from_slice(&self.rest.split_to(bytes));
        Ok(())
    }

    fn cut(&mut self) -> Vec<Bytes> {
        let all = Bytes::from(mem::take(&mut self.buffer));
        let cuts = FastCDC::new(&all, CHUNK_BYTES_MIN, CHUNK_BYTES_USUAL, CHUNK_BYTES_MAX);
        let mut pieces: Vec<_> =
            cuts.map(|cut| all.slice(cut.offset..cut.offset + cut.length)).collect();
        // The end of the buffer is not a content-defined boundary, so the last piece waits for more bytes.
        if !self.has_ended {
            if all.len() == BATCH_BYTES {
                self.buffer.reserve_exact(BATCH_BYTES);
            }
            self.buffer.extend_from_slice(&pieces.pop().unwrap_or_default());
        }
        self.hasher.update(&all[..all.len() - self.buffer.len()]);
        pieces
    }
}

/// State shared by all batches of one put.
#[derive(Clone)]
struct Writer {
    store: Arc<Store>,
    keys: Arc<Keys>,
    packing: Packing,
    to: Arc<Destination>,
    hold: Arc<Hold>,
}

impl Writer {
    async fn store_batch(
        self,
        pieces: Vec<Bytes>,
        mut step: Option<Step>,
        _share: Share,
    ) -> Result<Vec<Link>> {
        let mut links = Vec::new();
        let mut chunks = Vec::new();
        for piece in pieces {
            // Under load, send chunks one at a time so that log writes do not wait behind an entire batch.
            if let Some(step) = step.as_mut().filter(|step| step.is_alone && !chunks.is_empty()) {
                self.store.spread(&self.to, false, mem::take(&mut chunks)).await?;
                step.rest().await;
            }
            let (link, chunk) = self.chunk(piece).await?;
            if !links.contains(&link) {
                chunks.push(chunk);
            }
            links.push(link);
        }
        self.store.spread(&self.to, false, chunks).await?;
        self.hold.share(&links);
        let stored = links.iter().map(|link| link.size).sum();
        self.to.bytes_left.update(Relaxed, Relaxed, |left| left.saturating_sub(stored));
        Ok(links)
    }

    async fn chunk(&self, piece: Bytes) -> Result<(Link, Chunk)> {
        let keys = Arc::clone(&self.keys);
        let packing = self.packing;
        let size = piece.len() as u64;
        self.store.counters.put_bytes.add(size);
        let (print, keys, piece) =
            compute(piece.len(), move || Ok((packing.print(&keys, &piece), keys, piece))).await?;
        // Verify the existing chunk before reusing it, so that the new capsule does not inherit corruption.
        if let Some(link) = print.and_then(|print| self.hold.find(print, size))
            && let Ok(Some(bytes)) = self.store.get(link.name).await
        {
            self.store.counters.shared_bytes.add(size);
            return Ok((link, Chunk { name: link.name, bytes }));
        }
        let chunk =
            compute(piece.len(), move || packing.pack(&keys, &piece).map(Chunk::of)).await?;
        let link = Link { name: chunk.name, print, size, is_list: false };
        self.hold.add(link);
        Ok((link, chunk))
    }

    /// Returns the record's links, first moving them into list chunks if there are too many.
    async fn store_lists(&self, links: Vec<Link>) -> Result<Vec<Link>> {
        if links.len() <= RECORD_LINKS_MAX {
            return Ok(links);
        }
        let mut lists = Vec::new();
        for part in links.chunks(LIST_LINKS_MAX) {
            let chunk = Chunk::of(chunk::pack_list(part));
            let size = part.iter().map(|link| link.size).sum();
            let link = Link { name: chunk.name, print: None, size, is_list: true };
            self.hold.add(link);
            self.store.spread(&self.to, true, vec![chunk]).await?;
            lists.push(link);
        }
        Ok(lists)
    }
}
