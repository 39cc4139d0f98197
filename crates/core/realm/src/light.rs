//! Light observers, which receive results instead of executing entries, and store only the configured keys.
//!
//! The voters sign the result chain, so a machine too small to run programs can still verify the results.

use crate::{FetchResults, LogEntry, changed_keys, halt::internal, supply::NodeContents};
use althing_machine::{
    Applied, EntryAt, Halt,
    sys::{Pair, decode_pair, encode_pair},
};
use althing_protocol::{Batch, Error, Result, SYS, decode, v1, verify};
use althing_state::{Key, Store, View, Writes};
use bytes::Bytes;
use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::OnceLock};

/// Local metadata key for a light observer's prefixes, separated by zero bytes.
const LIGHT: &str = "light";
/// Local metadata key for the reason why a full observer fell back to light mode.
const WENT_LIGHT: &str = "went light";
/// Prefix retained by an observer that fell back to light mode.
const ALL_PATHS: &[u8] = b"/";

/// Observer-only state. Empty on members.
pub(crate) struct Observer {
    /// Set in light mode. A full observer switches to it permanently if it lacks the realm keys.
    light: OnceLock<Light>,
    /// Fetches the results that the observer has not received.
    pub(crate) fetch_results: OnceLock<FetchResults>,
}

impl Observer {
    pub(crate) fn new(light: Option<Light>) -> Self {
        let light = light.map_or_else(OnceLock::new, OnceLock::from);
        Self { light, fetch_results: OnceLock::new() }
    }

    pub(crate) fn light(&self) -> Option<&Light> {
        self.light.get()
    }

    /// Switches to light mode from entry `index`, because the realm keys are unavailable.
    pub(crate) fn go_light(
        &self,
        store: &Store,
        index: u64,
        refusal: &Error,
    ) -> Result<&Light, Halt> {
        let reason = format!(
            "entry {index} needs the realm keys, so this observer continues as if started with --light; {}; then \
             remove the data directory and run `althing observe` again",
            refusal.message
        );
        store.meta_put(WENT_LIGHT, reason.as_bytes())?;
        tracing::warn!("{reason}");
        Ok(self.light.get_or_init(|| Light::because(reason)))
    }

    /// Returns an entry's result. It normally arrives before the entry, but must be fetched after a crash or a switch
    /// to light mode.
    pub(crate) fn result(
        &self,
        light: &Light,
        contents: &NodeContents,
        index: u64,
    ) -> Result<Vec<u8>, Halt> {
        let fetch = || async {
            let fetch = self.fetch_results.get();
            let fetch = fetch.ok_or_else(|| internal("an observer without a guide"))?;
            light.told(&mut fetch(index).await?);
            let told = light.take(index);
            told.ok_or_else(|| Error::unavailable("the other node has not run the entry"))
        };
        if let Some(result) = light.take(index) {
            return Ok(result);
        }
        let fetched = contents.patience().wait(&format!("the result of entry {index}"), fetch);
        fetched.map_err(|error| Halt::new(error.message))
    }
}

/// The keys that a light observer keeps, and the results that it has received.
pub(crate) struct Light {
    pub(crate) prefixes: Vec<Vec<u8>>,
    /// Why the observer fell back to light mode. `None` if it was configured that way.
    pub(crate) reason: Option<String>,
    told: Mutex<BTreeMap<u64, Vec<u8>>>,
}

impl Light {
    /// Loads the light-mode state, or returns `None` if this node executes entries. `wanted` holds the configured
    /// prefixes.
    ///
    /// # Errors
    /// `conflict` if the state was built in light mode with prefixes other than `wanted`.
    pub(crate) fn open(store: &Store, wanted: Option<Vec<Vec<u8>>>) -> Result<Option<Self>> {
        if let Some(reason) = store.meta_get(WENT_LIGHT).map_err(internal)? {
            return Ok(Some(Self::because(String::from_utf8_lossy(&reason).into())));
        }
        settle(store, wanted.as_deref())?;
        Ok(wanted.map(|prefixes| Self { prefixes, reason: None, told: Mutex::default() }))
    }

    fn because(reason: String) -> Self {
        Self { prefixes: vec![ALL_PATHS.into()], reason: Some(reason), told: Mutex::default() }
    }

    /// Extracts and buffers the results in `records` before their entries are appended.
    pub(crate) fn told(&self, records: &mut [v1::LogRecord]) {
        let mut told = self.told.lock();
        for record in records {
            if let Some(v1::log_record::Body::Entry(_)) = record.body {
                told.insert(record.index, std::mem::take(&mut record.result));
            }
        }
    }

    /// Returns whether a snapshot key should be retained.
    pub(crate) fn keeps_stored(&self, key: &Key) -> bool {
        key.keyspace() == SYS && self.keeps(key.key())
    }

    fn keeps(&self, key: &[u8]) -> bool {
        self.prefixes.iter().any(|prefix| key.starts_with(prefix))
    }

    /// Derives the writes of an entry from the result that a member sent.
    ///
    /// # Errors
    /// Fails if the result attributes an action to an author without a valid signature.
    pub(crate) fn apply(
        &self,
        view: &View,
        at: EntryAt<'_>,
        bytes: &Bytes,
        told: Vec<u8>,
    ) -> Result<Applied, Halt> {
        let halt = |error: althing_protocol::Error| Halt::new(error.message);
        let result: v1::Result = decode("result", &told).map_err(halt)?;
        let did =
            |outcome: &v1::Outcome| matches!(outcome.result, Some(v1::outcome::Result::Output(_)));
        if !at.is_verified && result.outcomes.iter().any(did) {
            check_signature(at.entry).map_err(halt)?;
        }
        let entry = Some(bytes.clone());
        let term = view.applied().term;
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
                    let create = create.unwrap_or(at.index);
                    let modify = at.index;
                    writes.put(key, encode_pair(&Pair { create, modify, value: &value }));
                }
            }
        }
        let timestamp_us = at.entry.timestamp_us.max(view.applied().timestamp_us);
        Ok(Applied {
            writes,
            result,
            timestamp_us,
            logs: Vec::new(),
            granted: Vec::new(),
            dropped: None,
        })
    }

    fn take(&self, index: u64) -> Option<Vec<u8>> {
        let mut told = self.told.lock();
        // Discard earlier results, since entries are applied in order.
        while told.first_key_value().is_some_and(|(first, _)| *first < index) {
            told.pop_first();
        }
        told.remove(&index)
    }
}

/// Persists the light-mode prefixes, because keys that were skipped are never backfilled.
///
/// # Errors
/// `conflict` if the state was built in light mode with prefixes other than `wanted`.
fn settle(store: &Store, wanted: Option<&[Vec<u8>]>) -> Result<()> {
    let kept = store.meta_get(LIGHT).map_err(internal)?.filter(|kept| !kept.is_empty());
    let wanted = wanted.map(|prefixes| prefixes.join(&0));
    if kept == wanted {
        return Ok(());
    }
    if let Some(kept) = kept {
        return Err(Error::conflict(format!(
            "observer: its state has only the keys under {}, but its configuration specifies others; remove the \
             data directory and run `althing observe` again",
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
