//! Reads and changes the records that the node itself writes.

use super::{Entry, Record, Unreadable, encode};
use crate::{NodeContext, Retries, Transaction, words::quoted};
use althing_protocol::{Error, Kind, Result, sys, v1};
use althing_realm::{Freshness, blocking, kv};
use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::Arc};

/// The records below one prefix. The feature must limit their number, because all of them are cached.
pub struct Records<T> {
    node: NodeContext,
    prefix: &'static str,
    cache: Mutex<Arc<Snapshot<T>>>,
    changing: tokio::sync::Mutex<()>,
    /// Updates kept in memory because the disk is full. Reporting a full disk must not depend on a successful write.
    unwritten: Mutex<BTreeMap<String, Unwritten<T>>>,
}

/// All records at one index of the log.
struct Snapshot<T> {
    /// The log index, or `None` before the first read.
    index: Option<u64>,
    entries: BTreeMap<String, Arc<Entry<T>>>,
}

struct Unwritten<T> {
    /// The revision of the stored record that this one replaces.
    revision: u64,
    record: T,
}

impl<T: Record + Clone> Records<T> {
    pub(crate) fn new(node: NodeContext, prefix: &'static str) -> Self {
        let cache = Mutex::new(Arc::new(Snapshot { index: None, entries: BTreeMap::new() }));
        Self { node, prefix, cache, changing: Default::default(), unwritten: Mutex::default() }
    }

    /// Returns all readable records by name. See [`Self::unreadable`] for the rest.
    pub async fn all(&self, read: Freshness) -> Result<BTreeMap<String, T>> {
        let mut all = BTreeMap::new();
        for (name, entry) in &self.snapshot(read).await?.entries {
            if let Ok(record) = self.current(name, entry) {
                all.insert(name.clone(), record);
            }
        }
        Ok(all)
    }

    /// Returns the record `name`, if it exists.
    ///
    /// # Errors
    /// `conflict` if the record exists but cannot be decoded.
    pub async fn get(&self, name: &str, read: Freshness) -> Result<Option<T>> {
        let snapshot = self.snapshot(read).await?;
        let Some(entry) = snapshot.entries.get(name) else { return Ok(None) };
        match self.current(name, entry) {
            Ok(record) => Ok(Some(record)),
            Err(reason) => Err(unreadable_error(T::NOUN, name, &reason)),
        }
    }

    /// Returns the names of undecodable records. They persist until a user replaces or removes them.
    pub async fn unreadable(&self, read: Freshness) -> Result<Vec<String>> {
        let snapshot = self.snapshot(read).await?;
        let unreadable = snapshot.entries.iter().filter(|(_, entry)| entry.record.is_err());
        Ok(unreadable.map(|(name, _)| name.clone()).collect())
    }

    /// Whether the record `name` exists but cannot be read.
    pub async fn is_unreadable(&self, name: &str, read: Freshness) -> Result<bool> {
        let snapshot = self.snapshot(read).await?;
        Ok(snapshot.entries.get(name).is_some_and(|entry| entry.record.is_err()))
    }

    /// Changes the record `name`. Does nothing if it is missing or unreadable.
    pub async fn update(&self, name: &str, mut change: impl FnMut(&mut T) + Send) -> Result<()> {
        let mut plan = |old: Option<T>| {
            let mut record = old?;
            change(&mut record);
            Some(record)
        };
        self.replace(name, &mut plan).await.map(drop)
    }

    /// Replaces the record `name` with the result of `plan`, and returns that result. None deletes a readable record.
    /// If another node writes in between, `plan` is called again.
    pub async fn replace(
        &self,
        name: &str,
        plan: &mut (dyn FnMut(Option<T>) -> Option<T> + Send),
    ) -> Result<Option<T>> {
        self.try_replace(name, &mut |old| Ok(plan(old)), &Transaction::default()).await
    }

    /// Like [`Self::replace`], but `plan` may refuse, and `along` is committed in the same entry.
    pub async fn try_replace(
        &self,
        name: &str,
        plan: &mut (dyn FnMut(Option<T>) -> Result<Option<T>> + Send),
        along: &Transaction,
    ) -> Result<Option<T>> {
        let _changing = self.changing.lock().await;
        let mut retries = Retries::default();
        loop {
            let snapshot = self.snapshot(Freshness::Linearizable).await?;
            let entry = snapshot.entries.get(name).map(Arc::as_ref);
            let old = entry.and_then(|entry| self.current(name, entry).ok());
            let new = plan(old.clone())?.filter(|record| !record.is_finished());
            // This leaves an unreadable record alone, because a newer version may understand it.
            if old.is_none() && new.is_none() {
                return Ok(None);
            }
            let Err(error) = self.write(name, entry, new.as_ref(), along).await else {
                self.unwritten.lock().remove(name);
                return Ok(new);
            };
            if error.kind == Kind::Conflict {
                retries.wait_or_give_up(format!("{} {name}", T::NOUN)).await?;
                continue;
            }
            // Only node-maintained state may fall back to memory. A user's change must fail rather than appear saved.
            if error.kind == Kind::Exhausted
                && along.writes.is_empty()
                && let (Some(entry), Some(old), Some(new)) = (entry, old, new)
                && old.has_same_settings(&new)
            {
                let unwritten = Unwritten { revision: entry.revision, record: new.clone() };
                self.unwritten.lock().insert(name.to_owned(), unwritten);
                return Ok(Some(new));
            }
            return Err(error);
        }
    }

    /// Replaces `old` with `new`. Returns false, and stores nothing, if somebody has changed the record in the meantime.
    pub async fn swap(&self, name: &str, old: &T, new: &T) -> Result<bool>
    where
        T: PartialEq,
    {
        let mut plan = |current: Option<T>| {
            if current.as_ref() == Some(old) { Some(new.clone()) } else { current }
        };
        Ok(old == new || self.replace(name, &mut plan).await?.as_ref() == Some(new))
    }

    /// Deletes the record `name`, whether it can be read or not.
    pub async fn remove(&self, name: &str) -> Result<()> {
        let _changing = self.changing.lock().await;
        self.commit(Transaction::default().delete(&self.key(name))).await?;
        self.unwritten.lock().remove(name);
        Ok(())
    }

    /// Adds the new record `name` to `transaction`, which then fails if one exists.
    pub fn create(&self, transaction: Transaction, name: &str, record: &T) -> Result<Transaction> {
        let key = self.key(name);
        Ok(transaction.expect(&key, Some(0)).put(&key, encode(record)?))
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// Returns the pending in-memory update if there is one, otherwise the stored record.
    fn current(&self, name: &str, entry: &Entry<T>) -> Result<T, Unreadable> {
        match self.unwritten.lock().get(name) {
            Some(unwritten) if unwritten.revision == entry.revision => Ok(unwritten.record.clone()),
            _ => entry.record.clone(),
        }
    }

    /// Decodes only the records that have changed since the last call.
    async fn snapshot(&self, read: Freshness) -> Result<Arc<Snapshot<T>>> {
        let view = self.node.realm.view(read).await?;
        let index = Some(view.applied().index);
        let cached = Arc::clone(&self.cache.lock());
        if cached.index == index {
            return Ok(cached);
        }
        let prefix = self.prefix;
        let snapshot = blocking(move || {
            let mut entries = BTreeMap::new();
            for (name, stored) in kv::below(&view, prefix)? {
                let entry = match cached.entries.get(&name) {
                    Some(known) if known.revision == stored.modify => Arc::clone(known),
                    _ => Arc::new(Entry::decode(&stored)),
                };
                entries.insert(name, entry);
            }
            Ok(Arc::new(Snapshot { index, entries }))
        })
        .await?;
        *self.cache.lock() = Arc::clone(&snapshot);
        Ok(snapshot)
    }

    /// Compare-and-swaps `stored` with `new`, so that two leaders cannot both act on the same state.
    async fn write(
        &self,
        name: &str,
        stored: Option<&Entry<T>>,
        new: Option<&T>,
        along: &Transaction,
    ) -> Result<()> {
        let stored_record = stored.and_then(|entry| entry.record.as_ref().ok());
        let value = new.map(encode).transpose()?;
        // Comparing with the stored bytes would rewrite a record only to add its version.
        if value == stored_record.map(encode).transpose()? && along.writes.is_empty() {
            return Ok(());
        }
        let key = self.key(name);
        let revision = stored.map_or(0, |entry| entry.revision);
        let mut transaction = along.clone().expect(&key, Some(revision));
        transaction.writes.insert(key, value);
        self.commit(transaction).await
    }

    async fn commit(&self, transaction: Transaction) -> Result<()> {
        let txn = transaction.message();
        let mut outcomes = self.node.realm.submit_as(&self.node.key, vec![sys::txn(&txn)]).await?;
        let output = outcomes.pop().unwrap_or_default().into_output()?;
        if althing_protocol::decode::<v1::TxnResult>("output of sys/txn", &output)?.succeeded {
            return Ok(());
        }
        Err(Error::conflict(format!("{}: was changed by another node; try again", T::NOUN)))
    }
}

fn unreadable_error(noun: &str, name: &str, reason: &Unreadable) -> Error {
    // The decoder's text may quote the record, which the caller may not be allowed to read.
    let remedy = match reason {
        Unreadable::TooNew { .. } => "a newer version of althing stored it; upgrade this machine",
        Unreadable::Malformed(_) => {
            "if `althing members` shows a newer version, upgrade this machine; otherwise set it again, or remove it"
        }
    };
    let name = quoted(name);
    Error::conflict(format!(
        "{noun} {name}: its record cannot be read, so it has no effect; {remedy}"
    ))
}
