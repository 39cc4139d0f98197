//! One reader's way through a file. Its decoded chunks are charged to the node's budget, and a reader that pauses gives
//! them back.

use crate::{Hold, Store, chunk::Link, gather::LocationHint, lost, tasks::Task, within};
use althing_keys::Keys;
use althing_operations::memory::{BUDGET, Parking, Share};
use althing_protocol::{Error, Result};
use althing_transforms::Body;
use bytes::Bytes;
use futures::{
    StreamExt, TryStreamExt,
    stream::{self, BoxStream},
};
use std::{collections::VecDeque, ops::Range, sync::Arc, time::Duration};

/// Read-ahead in chunks: two for each of three members.
const AHEAD_MAX: usize = 6;
/// A reader gets copies of this size. A slice would keep its whole chunk alive in the buffer of a stalled connection.
const PIECE_BYTES: usize = 128 << 10;
/// A reader that takes no piece for this long loses its chunks, and reads them again when it goes on.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// A data chunk, and the range of it that is wanted.
type Leaf = (Link, Range<u64>);

/// What is read, and from where.
pub(crate) struct Source {
    pub(crate) store: Arc<Store>,
    pub(crate) keys: Arc<Keys>,
    pub(crate) links: Vec<Link>,
    pub(crate) trail: LocationHint,
    pub(crate) _hold: Arc<Hold>,
}

struct Reader {
    source: Arc<Source>,
    left: Range<u64>,
    parking: Option<Parking<Window>>,
}

/// Streams `range` of `source`.
pub(crate) fn read(source: Source, range: Range<u64>) -> Body {
    let size = source.links.iter().map(|link| link.size).sum();
    let left = range.start..range.end.min(size);
    let reader = Reader { source: Arc::new(source), left, parking: None };
    stream::try_unfold(reader, Reader::next).boxed()
}

impl Reader {
    async fn next(mut self) -> Result<Option<(Bytes, Self)>> {
        if self.left.is_empty() {
            return Ok(None);
        }
        let parked = self.parking.take().and_then(|parking| Some((parking.take()?, Some(parking))));
        let (mut window, parking) = parked.unwrap_or_else(|| (self.window(), None));
        let Some(piece) = window.piece().await? else { return Ok(None) };
        self.source.store.counters.read_bytes.add(piece.len() as u64);
        self.left.start += piece.len() as u64;
        if !self.left.is_empty() {
            self.parking = Some(match parking {
                Some(parking) => {
                    parking.put_back(window);
                    parking
                }
                None => Parking::new(window, PAUSE_MAX),
            });
        }
        Ok(Some((piece, self)))
    }

    fn window(&self) -> Window {
        let store = Arc::clone(&self.source.store);
        let lists =
            stream::iter(within(&self.source.links, &self.left)).then(move |(link, range)| {
                let store = Arc::clone(&store);
                async move {
                    let leaves = store.leaves(link).await?.ok_or_else(|| lost(&link))?;
                    Ok::<_, Error>(stream::iter(within(&leaves, &range)).map(Ok))
                }
            });
        Window {
            source: Arc::clone(&self.source),
            leaves: lists.try_flatten().fuse().boxed(),
            deferred: None,
            loads: VecDeque::new(),
            ahead: 1,
            current: Loaded::default(),
        }
    }
}

/// The chunk that is being read, and those that are loading behind it.
struct Window {
    source: Arc<Source>,
    leaves: BoxStream<'static, Result<Leaf>>,
    /// The next leaf, if there was no memory to load it ahead.
    deferred: Option<Leaf>,
    loads: VecDeque<Task<Loaded>>,
    /// Grows with each chunk, because many readers want only the start of a file.
    ahead: usize,
    current: Loaded,
}

/// The unread part of a decoded chunk.
#[derive(Default)]
struct Loaded {
    rest: Bytes,
    chunk_bytes: usize,
    _share: Share,
}

impl Window {
    async fn piece(&mut self) -> Result<Option<Bytes>> {
        if self.current.rest.is_empty() {
            // Return the share before waiting for the next one.
            self.current = Loaded::default();
            self.load_more().await?;
            let Some(load) = self.loads.pop_front() else { return Ok(None) };
            self.current = load.await?;
            self.ahead = AHEAD_MAX.min(2 * self.ahead);
        }
        let Loaded { rest, chunk_bytes, .. } = &mut self.current;
        let piece = rest.split_to(rest.len().min(PIECE_BYTES));
        Ok(Some(if *chunk_bytes <= PIECE_BYTES { piece } else { Bytes::copy_from_slice(&piece) }))
    }

    /// Starts to load the next chunk, and those behind it for which there is spare memory.
    async fn load_more(&mut self) -> Result<()> {
        while self.loads.len() <= self.ahead {
            let leaf = match self.deferred.take() {
                Some(leaf) => Some(leaf),
                None => self.leaves.try_next().await?,
            };
            let Some(leaf) = leaf else { break };
            let bytes = leaf.0.size as usize;
            let share = match self.loads.is_empty() {
                true => Some(BUDGET.take(bytes).await?),
                false => BUDGET.take_spare(bytes),
            };
            let Some(share) = share else {
                self.deferred = Some(leaf);
                break;
            };
            let source = Arc::clone(&self.source);
            self.loads.push_back(self.source.store.tasks.spawn(source.load(leaf, share)));
        }
        Ok(())
    }
}

impl Source {
    async fn load(self: Arc<Self>, (link, range): Leaf, share: Share) -> Result<Loaded> {
        let Self { store, keys, trail, .. } = &*self;
        let is_partial = range != (0..link.size);
        let plain = match is_partial.then(|| store.decoded.get(link.name)).flatten() {
            Some(plain) => plain,
            None => {
                let plain = store.plain(Arc::clone(keys), trail, link).await?;
                if is_partial && plain.len() > PIECE_BYTES {
                    store.decoded.keep(link.name, plain.clone());
                }
                plain
            }
        };
        let rest = plain.slice(range.start as usize..range.end as usize);
        Ok(Loaded { rest, chunk_bytes: plain.len(), _share: share })
    }
}
