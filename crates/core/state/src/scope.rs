//! The reads and writes of one instruction.

use crate::{
    Applied, Key, Page, Range, Result, Value, View, Writes, gaps::Gaps, key::shown, writes::weight,
};
use althing_protocol::{Error, limits};
use std::{cell::RefCell, collections::BTreeMap, ops::Bound};

/// Maximum total size of old values saved by one scope. Deletions are small writes, so no other limit bounds this.
const ASIDE_BYTES_MAX: usize = 64 << 20;

/// A view with an instruction's own writes over it. Reads see the writes first.
///
/// It borrows nothing, so it can move into a guest's store and back. Dropping it undoes everything.
/// [`into_writes`](Self::into_writes) returns the writes to merge into the [`Tip`](crate::Tip).
pub struct Scope {
    view: View,
    writes: Writes,
    /// Undo log with one map per open savepoint, innermost last. Maps each written key to its previous write.
    undo: Vec<BTreeMap<Key, Option<Option<Value>>>>,
    /// The ranges of deleted keys that scans have found.
    gaps: RefCell<Gaps>,
    bytes_max: usize,
    /// Each old value that was set aside, with the running total of bytes.
    aside: Vec<(Key, Value, usize)>,
}

/// A point to roll back to. Savepoints nest and must be closed in reverse order.
#[derive(Debug)]
#[must_use = "a savepoint ends with `rollback` or `release`"]
pub struct Savepoint {
    depth: usize,
    aside: usize,
}

/// A key that was written, with its value before and after.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The key.
    pub key: Key,
    /// The old value, or `None` if the key did not exist.
    pub old: Option<Value>,
    /// The new value, or `None` if the key was deleted.
    pub new: Option<Value>,
}

impl Scope {
    /// A scope over `view` without writes.
    pub fn new(view: View) -> Self {
        let bytes_max = limits::SCOPE_WRITES_BYTES_MAX;
        let undo = Vec::new();
        let aside = Vec::new();
        Self { view, writes: Writes::new(), undo, gaps: RefCell::default(), bytes_max, aside }
    }

    /// Raises the write limit to `bytes` above [`limits::SCOPE_WRITES_BYTES_MAX`], for bookkeeping that must succeed
    /// even if the instruction has reached the limit.
    pub fn allow_more(&mut self, bytes: usize) {
        self.bytes_max = limits::SCOPE_WRITES_BYTES_MAX + bytes;
    }

    /// The value of `key`.
    pub fn get(&self, key: &Key) -> Result<Option<Value>> {
        match self.writes.get(key) {
            Some(value) => Ok(value.cloned()),
            None => self.view.get(key),
        }
    }

    /// Like [`get`](Self::get), with a cache; see [`View::get_often`].
    pub fn get_often(&self, key: &Key) -> Result<Option<Value>> {
        match self.writes.get(key) {
            Some(value) => Ok(value.cloned()),
            None => self.view.get_often(key),
        }
    }

    /// Part of an ordered scan; see [`View::scan`].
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

    /// The pairs of `keyspace` in `range`; see [`View::range`].
    pub fn range(
        &self,
        keyspace: &str,
        range: Range<'_>,
        limit_pairs: usize,
        limit_bytes: usize,
    ) -> Result<Page> {
        let overlay = Some((&self.writes, &self.gaps));
        self.view.page(overlay, range.within(keyspace), limit_pairs, limit_bytes)
    }

    /// Writes `value` to `key`.
    ///
    /// # Errors
    /// `invalid` when the key or the value is too long; `exhausted` when the scope's writes exceed their limit.
    pub fn put(&mut self, key: Key, value: impl Into<Value>) -> Result<(), Error> {
        self.write(key, Some(value.into()))
    }

    /// Deletes `key`, if it is there.
    ///
    /// # Errors
    /// `invalid` when the key is too long; `exhausted` when the scope's writes exceed their limit.
    pub fn delete(&mut self, key: Key) -> Result<(), Error> {
        self.write(key, None)
    }

    fn write(&mut self, key: Key, value: Option<Value>) -> Result<(), Error> {
        check_pair(&key, value.as_deref())?;
        let replaced = self.writes.get(&key).map_or(0, |old| weight(&key, old));
        let bytes = self.writes.bytes() - replaced + weight(&key, value.as_ref());
        if bytes > self.bytes_max {
            return Err(Error::exhausted(format!(
                "writes of the instruction: {bytes} bytes, the limit is {}; write less at once",
                self.bytes_max
            )));
        }
        if value.is_some() {
            self.gaps.get_mut().split(key.as_bytes());
        }
        match self.undo.last_mut() {
            None => drop(self.writes.set(key, value)),
            Some(undo) => {
                let old = self.writes.set(key.clone(), value);
                undo.entry(key).or_insert(old);
            }
        }
        Ok(())
    }

    /// Saves `key`'s old value before it is overwritten or deleted. The copy is invisible to reads, is not hashed, and
    /// is discarded on rollback.
    pub fn set_aside(&mut self, key: &Key, old: Value) {
        let bytes = self.aside.last().map_or(0, |(.., bytes)| *bytes) + weight(key, Some(&old));
        if bytes <= ASIDE_BYTES_MAX {
            self.aside.push((key.clone(), old, bytes));
        }
    }

    /// The values that were [set aside](Self::set_aside), in that order.
    pub fn aside(&self) -> impl Iterator<Item = (&Key, &Value)> {
        self.aside.iter().map(|(key, old, _)| (key, old))
    }

    /// Opens a savepoint. It costs one extra map entry per key written while it is open.
    pub fn savepoint(&mut self) -> Savepoint {
        self.undo.push(BTreeMap::new());
        Savepoint { depth: self.undo.len(), aside: self.aside.len() }
    }

    /// Undoes all writes since `savepoint`.
    ///
    /// # Panics
    /// When a savepoint taken later is still open.
    pub fn rollback(&mut self, savepoint: Savepoint) {
        self.aside.truncate(savepoint.aside);
        for (key, old) in self.close(savepoint) {
            self.gaps.get_mut().split(key.as_bytes());
            match old {
                Some(old) => drop(self.writes.set(key, old)),
                None => self.writes.unset(&key),
            }
        }
    }

    /// Keeps all writes since `savepoint`.
    ///
    /// # Panics
    /// When a savepoint taken later is still open.
    pub fn release(&mut self, savepoint: Savepoint) {
        let inner = self.close(savepoint);
        if let Some(outer) = self.undo.last_mut() {
            for (key, old) in inner {
                outer.entry(key).or_insert(old);
            }
        }
    }

    /// The changes since the innermost savepoint, in key order.
    pub fn changes(&self) -> Result<Vec<Change>> {
        let since = self.undo.last().into_iter().flatten();
        since
            .map(|(key, before)| {
                let old = match before {
                    Some(value) => value.clone(),
                    None => self.view.get(key)?,
                };
                let new = self.writes.get(key).flatten().cloned();
                Ok(Change { key: key.clone(), old, new })
            })
            .collect()
    }

    fn close(&mut self, savepoint: Savepoint) -> BTreeMap<Key, Option<Option<Value>>> {
        assert_eq!(savepoint.depth, self.undo.len(), "savepoints end in reverse order");
        self.undo.pop().unwrap_or_default()
    }

    /// The writes so far.
    pub fn writes(&self) -> &Writes {
        &self.writes
    }

    /// The position of the underlying view.
    pub fn applied(&self) -> &Applied {
        self.view.applied()
    }

    /// The underlying view, without the writes.
    pub fn view(&self) -> &View {
        &self.view
    }

    /// Drops the view and returns the writes. The view must be gone before the writes are merged, because a shared map
    /// is copied on write.
    ///
    /// # Panics
    /// When a savepoint is open.
    pub fn into_writes(self) -> Writes {
        assert!(self.undo.is_empty(), "a savepoint is open");
        let Self { view, writes, .. } = self;
        drop(view);
        writes
    }
}

/// Checks the size limits for a key and, unless it is being deleted, its value.
pub(crate) fn check_pair(key: &Key, value: Option<&[u8]>) -> Result<(), Error> {
    let bytes = key.key().len();
    if bytes > limits::KEY_BYTES_MAX {
        return Err(Error::invalid(format!(
            "key of {}: {bytes} bytes, the limit is {}",
            key.keyspace(),
            limits::KEY_BYTES_MAX
        )));
    }
    match value.map(<[u8]>::len) {
        Some(bytes) if bytes > limits::STORED_VALUE_BYTES_MAX => Err(Error::invalid(format!(
            "value of key {}: {bytes} bytes, the limit is {}",
            shown(key.key()),
            limits::STORED_VALUE_BYTES_MAX
        ))),
        _ => Ok(()),
    }
}
