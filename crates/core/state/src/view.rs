//! Immutable views of the state, for readers.

use crate::{
    Applied, Fingerprint, Key, Range, Result, Value, Writes,
    digest::StateSum,
    disk::Disk,
    gaps::{Gaps, Run},
    merge::{Layer, Merge},
    range::Span,
};
use althing_protocol::Hash;
use imbl::OrdMap;
use std::{cell::RefCell, fmt, ops::Bound, sync::Arc};

/// Unflushed results, by entry index.
pub(crate) type Results = OrdMap<u64, Arc<EntryRecord>>;

/// Node-local data for one entry, not covered by the state hash.
pub(crate) struct EntryRecord {
    /// Both chain hashes, followed by the encoded result.
    pub(crate) row: Vec<u8>,
    pub(crate) note: Option<Vec<u8>>,
    pub(crate) dropped: Option<Vec<u8>>,
}

impl EntryRecord {
    pub(crate) fn bytes(&self) -> usize {
        self.row.len() + self.note.iter().chain(&self.dropped).map(Vec::len).sum::<usize>()
    }
}

/// An immutable layer of changes being flushed. It ends on an entry boundary.
pub(crate) struct Frozen {
    pub(crate) writes: Layer,
    pub(crate) results: Results,
    pub(crate) applied: Arc<Applied>,
}

/// The lower layers of every view: the disk, and the frozen part.
#[derive(Clone)]
pub(crate) struct Base {
    pub(crate) disk: Arc<Disk>,
    pub(crate) frozen: Option<Arc<Frozen>>,
}

/// The layers of a view. A newer layer hides an older one.
pub(crate) struct Layers {
    pub(crate) base: Base,
    pub(crate) fresh: Layer,
    pub(crate) results: Results,
    pub(crate) applied: Arc<Applied>,
}

impl Layers {
    /// Wraps `base` with an empty write layer.
    pub(crate) fn of(base: Base) -> Self {
        let applied = Arc::clone(&base.disk.applied);
        Self { base, fresh: Layer::new(), results: Results::new(), applied }
    }
}

/// The whole state after one entry. It never changes, and cloning it is cheap.
///
/// A live view prevents page reuse, so the file grows. Hold it for one query only, or limit its lifetime with
/// [`Store::expire_views`](crate::Store::expire_views).
#[derive(Clone)]
pub struct View(pub(crate) Arc<Layers>);

/// Part of an ordered scan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// Key-value pairs in scan order, without the keyspace prefix.
    pub pairs: Vec<(Vec<u8>, Value)>,
    /// Whether there is more after the last pair.
    pub more: bool,
}

impl View {
    /// The value of `key`.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn get(&self, key: &Key) -> Result<Option<Value>> {
        self.in_memory(key).map_or_else(|| self.0.base.disk.get(key), Ok)
    }

    /// Like [`get`](Self::get), for the few keys that nearly every entry reads and few entries write. Between two
    /// flushes, only the first read of such a key searches the file.
    pub fn get_often(&self, key: &Key) -> Result<Option<Value>> {
        self.in_memory(key).map_or_else(|| self.0.base.disk.get_often(key), Ok)
    }

    /// The newest write to `key` that is not on disk yet.
    fn in_memory(&self, key: &Key) -> Option<Option<Value>> {
        let Layers { base, fresh, .. } = &*self.0;
        fresh.get(key).or_else(|| base.frozen.as_ref()?.writes.get(key)).cloned()
    }

    /// The pairs of `keyspace` whose keys begin with `prefix`, from `start` on.
    ///
    /// Returns at most `limit_pairs` pairs and `limit_bytes` bytes of keys and values, but always includes the first
    /// match unless `limit_pairs` is 0. To continue, pass the last key as [`Bound::Excluded`].
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn scan(
        &self,
        keyspace: &str,
        start: Bound<&[u8]>,
        prefix: &[u8],
        limit_pairs: usize,
        limit_bytes: usize,
    ) -> Result<Page> {
        let range = Range { start, ..Range::of_prefix(prefix) };
        self.range(keyspace, range, limit_pairs, limit_bytes)
    }

    /// The pairs of `keyspace` in `range`, in its order. Pages are limited as in [`scan`](Self::scan). To continue a
    /// descending scan, set the end to just before the last key.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn range(
        &self,
        keyspace: &str,
        range: Range<'_>,
        limit_pairs: usize,
        limit_bytes: usize,
    ) -> Result<Page> {
        self.page(None, range.within(keyspace), limit_pairs, limit_bytes)
    }

    /// Reads a page. `overlay` holds a scope's pending writes and its cached ranges of deleted keys.
    pub(crate) fn page(
        &self,
        overlay: Option<(&Writes, &RefCell<Gaps>)>,
        span: Option<Span>,
        limit_pairs: usize,
        limit_bytes: usize,
    ) -> Result<Page> {
        let mut page = Page::default();
        let mut bytes = 0;
        let Some(mut span) = span else { return Ok(page) };
        let (writes, gaps) = overlay.unzip();
        let mut walk = self.merge(writes, &span)?;
        let mut run: Option<Run> = None;
        while let Some(pair) = walk.next().transpose()? {
            let (key, value) = pair;
            let Some(value) = value else {
                let Some(gaps) = gaps else { continue };
                run.get_or_insert_with(|| Run::new(key.as_bytes())).step();
                let gaps = gaps.borrow();
                if let Some(gap) = gaps.around(key.as_bytes()) {
                    if !span.jump(gap) {
                        break;
                    }
                    walk = self.merge(writes, &span)?;
                }
                continue;
            };
            if let (Some(run), Some(gaps)) = (run.take(), gaps) {
                run.end_with(Bound::Excluded(key.as_bytes()), span.order, &mut gaps.borrow_mut());
            }
            let key = key.key();
            bytes += key.len() + value.len();
            let full = page.pairs.len() >= limit_pairs || bytes > limit_bytes;
            if full && (limit_pairs == 0 || !page.pairs.is_empty()) {
                page.more = true;
                return Ok(page);
            }
            page.pairs.push((key.to_vec(), value));
        }
        if let (Some(run), Some(gaps)) = (run, gaps) {
            run.end_with(span.end(), span.order, &mut gaps.borrow_mut());
        }
        Ok(page)
    }

    fn merge<'a>(&'a self, overlay: Option<&'a Writes>, span: &Span) -> Result<Merge<'a>> {
        let Layers { base, fresh, .. } = &*self.0;
        let mut merge = Merge::new(base.disk.rows(span)?, span.order)?;
        if let Some(overlay) = overlay {
            merge.overlay(overlay.map(), span);
        }
        merge.layer(fresh, span);
        if let Some(frozen) = &base.frozen {
            merge.layer(&frozen.writes, span);
        }
        Ok(merge)
    }

    /// Every pair, in key order.
    pub(crate) fn pairs(&self) -> Result<impl Iterator<Item = Result<(Key, Value)>> + '_> {
        let live = |pair: Result<(Key, Option<Value>)>| {
            pair.map(|(key, value)| Some((key, value?))).transpose()
        };
        Ok(self.merge(None, &Span::everything())?.filter_map(live))
    }

    /// The position and chains of the last entry this view contains.
    pub fn applied(&self) -> &Applied {
        &self.0.applied
    }

    /// The realm's encoded genesis.
    pub fn genesis(&self) -> &[u8] {
        &self.0.base.disk.genesis
    }

    /// The encoded result of the entry at `index`, if it is kept.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn result(&self, index: u64) -> Result<Option<Vec<u8>>> {
        match self.kept_in_memory(index) {
            Some(kept) => Ok(Some(Fingerprint::split(index, &kept.row)?.1.to_vec())),
            None => self.0.base.disk.result(index),
        }
    }

    /// The [note](crate::Tip::record_noted) beside the result of the entry at `index`, if it has one.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn note(&self, index: u64) -> Result<Option<Vec<u8>>> {
        match self.kept_in_memory(index) {
            Some(kept) => Ok(kept.note.clone()),
            None => self.0.base.disk.note(index),
        }
    }

    /// Returns the index and [dropped values](crate::Tip::record_dropped) of the first entry at or after `index` that
    /// has any.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn dropped_from(&self, index: u64) -> Result<Option<(u64, Vec<u8>)>> {
        let Layers { base, results, .. } = &*self.0;
        let layers = base.frozen.iter().map(|frozen| &frozen.results).chain([results]);
        let mut in_memory = layers.flat_map(|results| results.range(index..));
        let on_disk = base.disk.dropped_from(index)?;
        Ok(on_disk.or_else(|| in_memory.find_map(|(at, kept)| Some((*at, kept.dropped.clone()?)))))
    }

    fn kept_in_memory(&self, index: u64) -> Option<&Arc<EntryRecord>> {
        let Layers { base, results, .. } = &*self.0;
        results.get(&index).or_else(|| base.frozen.as_ref()?.results.get(&index))
    }

    /// Both chains after the entry at `index`. `None` if this view is older than that entry, or has no result at or
    /// before it.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn fingerprint(&self, index: u64) -> Result<Option<Fingerprint>> {
        let Layers { base, results, applied, .. } = &*self.0;
        if index > applied.index {
            return Ok(None);
        }
        // The consensus engine's own entries have no result, and advance neither chain.
        let frozen = || base.frozen.as_ref().and_then(|frozen| frozen.results.get_prev(&index));
        match results.get_prev(&index).or_else(frozen) {
            Some((at, kept)) => Ok(Some(Fingerprint::split(*at, &kept.row)?.0)),
            None => base.disk.fingerprint(index),
        }
    }

    /// The state hash at [`applied`](Self::applied).
    ///
    /// It starts from the sum on disk. Each key written since costs one read of its old value and two lattice hashes of
    /// about 1.4 us, so 100,000 keys take nearly half a second. Do not call it on the apply thread. A flush computes
    /// the same hash for its boundary.
    ///
    /// # Errors
    /// When the disk fails, or the store closed this view.
    pub fn state_hash(&self) -> Result<Hash> {
        Ok(self.tally()?.0.hash())
    }

    /// Computes the homomorphic sum and the number of pairs.
    pub(crate) fn tally(&self) -> Result<(StateSum, u64)> {
        let Layers { base, fresh, .. } = &*self.0;
        let mut sum = base.disk.sum.clone();
        let mut pairs = base.disk.pairs()?;
        let frozen = base.frozen.iter().flat_map(|frozen| frozen.writes.iter());
        let hidden = |key: &Key| fresh.contains_key(key);
        for (key, new) in fresh.iter().chain(frozen.filter(|(key, _)| !hidden(key))) {
            let old = base.disk.get(key)?;
            sum.change(key, old.as_deref(), new.as_deref());
            pairs += u64::from(new.is_some());
            pairs -= u64::from(old.is_some());
        }
        Ok((sum, pairs))
    }

    /// The number of flushes before this view. Views of one generation share a read transaction.
    pub fn generation(&self) -> u64 {
        self.0.base.disk.generation
    }
}

impl fmt::Debug for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let index = self.applied().index;
        let generation = self.generation();
        write!(f, "View {{ index: {index}, generation: {generation} }}")
    }
}
