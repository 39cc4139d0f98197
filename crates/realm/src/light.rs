//! An observer that runs no entry. It is told the results, and keeps the keys that it was asked to keep.
//!
//! The results are in the chain of results, and the voters sign that chain. So a small machine without room for
//! programs can still compare the results.

use crate::{LogEntry, changed_keys, halt::internal};
use althing_machine::{
    Applied, EntryAt, Halt,
    sys::{Pair, decode_pair, encode_pair},
};
use althing_protocol::{Batch, Error, Result, SYS, decode, v1, verify};
use althing_state::{Key, Store, View, Writes};
use bytes::Bytes;
use std::{
    collections::BTreeMap,
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
};

/// Key of the store's local table: the prefixes of a light observer, with zeros between them.
const LIGHT: &str = "light";

/// The keys that a light observer keeps, and the results that it was told.
pub(crate) struct Light {
    prefixes: Vec<Vec<u8>>,
    told: Mutex<Told>,
    news: Condvar,
}

#[derive(Default)]
struct Told {
    results: BTreeMap<u64, Vec<u8>>,
    is_closed: bool,
}

impl Light {
    pub(crate) fn new(prefixes: Vec<Vec<u8>>) -> Self {
        Self { prefixes, told: Mutex::default(), news: Condvar::new() }
    }

    pub(crate) fn prefixes(&self) -> &[Vec<u8>] {
        &self.prefixes
    }

    /// Takes the results out of records, before the log has their entries.
    pub(crate) fn told(&self, records: &mut [v1::LogRecord]) {
        let mut told = self.lock();
        for record in records {
            if let Some(v1::log_record::Body::Entry(_)) = record.body {
                told.results.insert(record.index, std::mem::take(&mut record.result));
            }
        }
        drop(told);
        self.news.notify_all();
    }

    /// Nobody tells anything any more.
    pub(crate) fn close(&self) {
        self.lock().is_closed = true;
        self.news.notify_all();
    }

    /// Whether a key of a snapshot is to be kept.
    pub(crate) fn keeps_stored(&self, key: &Key) -> bool {
        key.keyspace() == SYS && self.keeps(key.key())
    }

    fn keeps(&self, key: &[u8]) -> bool {
        self.prefixes.iter().any(|prefix| key.starts_with(prefix))
    }

    /// The writes of an entry, by the result that was told; waits for it.
    ///
    /// # Errors
    /// When the result says that an author did something which the author did not sign.
    pub(crate) fn apply(
        &self,
        view: &View,
        at: EntryAt<'_>,
        bytes: &Bytes,
    ) -> Result<Applied, Halt> {
        let halt = |error: althing_protocol::Error| Halt::new(error.message);
        let told = self.result(at.index)?;
        let result: v1::Result = decode("result", &told).map_err(halt)?;
        let did =
            |outcome: &v1::Outcome| matches!(outcome.result, Some(v1::outcome::Result::Output(_)));
        if !at.is_verified && result.outcomes.iter().any(did) {
            check_signature(at.entry).map_err(halt)?;
        }
        let (entry, term) = (Some(bytes.clone()), view.applied().term);
        let entry = LogEntry { index: at.index, term, entry, result: Some(told) };
        let mut writes = Writes::new();
        for changed in changed_keys(&entry).map_err(halt)? {
            if !self.keeps(&changed.key) {
                continue;
            }
            let key = Key::new(SYS, &changed.key);
            match changed.value {
                None => writes.delete(key),
                Some(value) => {
                    let old = view.get(&key).map_err(|error| Halt::new(error.to_string()))?;
                    let create =
                        old.map(|old| decode_pair(&old).map(|old| old.create)).transpose()?;
                    let (create, modify) = (create.unwrap_or(at.index), at.index);
                    writes.put(key, encode_pair(&Pair { create, modify, value: &value }));
                }
            }
        }
        let timestamp_us = at.entry.timestamp_us.max(view.applied().timestamp_us);
        Ok(Applied { writes, result, timestamp_us, logs: Vec::new() })
    }

    fn result(&self, index: u64) -> Result<Vec<u8>, Halt> {
        let mut told = self.lock();
        loop {
            if let Some(result) = told.results.remove(&index) {
                // Nobody asks for earlier ones.
                told.results = told.results.split_off(&index);
                return Ok(result);
            }
            if told.is_closed {
                return Err(Halt::new("the node stops, and nobody tells results any more"));
            }
            told = self.news.wait(told).unwrap_or_else(PoisonError::into_inner);
        }
    }

    // A value is whole at all times, so a panic elsewhere leaves nothing half done.
    fn lock(&self) -> MutexGuard<'_, Told> {
        self.told.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Notes in the state that it is a light observer's. Keys that were left out once do not come back by themselves.
///
/// # Errors
/// `conflict` when the state has less than is to be kept from now on.
pub(crate) fn settle(store: &Store, wanted: Option<&[Vec<u8>]>) -> Result<()> {
    let kept = store.meta_get(LIGHT).map_err(internal)?.filter(|kept| !kept.is_empty());
    let wanted = wanted.map(|prefixes| prefixes.join(&0));
    if kept == wanted {
        return Ok(());
    }
    if let Some(kept) = kept {
        return Err(Error::conflict(format!(
            "observer: its state has only the keys under {}, and its configuration wants others; remove the data \
             directory and run `althing observe` again",
            String::from_utf8_lossy(&kept).replace('\0', ", ")
        )));
    }
    store.meta_put(LIGHT, &wanted.unwrap_or_default()).map_err(internal)
}

fn check_signature(entry: &v1::Entry) -> Result<()> {
    let Some(v1::entry::Kind::Signed(signed)) = &entry.kind else { return Ok(()) };
    let envelope = signed.envelope.clone().unwrap_or_default();
    verify(&envelope, &Batch::decode(&envelope)?.author)
}
