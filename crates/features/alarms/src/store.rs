//! Keeps the record of each alarm on needs and of each automation in a key, which the node writes.

use althing_capsules::{Capsules, Change};
use althing_outbound::stored;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, kv};
use parking_lot::Mutex;
use serde::{Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, sync::Arc};

/// A change is planned anew so often if another node writes in between.
const ATTEMPTS_MAX: usize = 8;

/// A kind of record.
pub(crate) trait Stored:
    Clone + Serialize + DeserializeOwned + Send + Sync + 'static
{
    /// Stands in errors.
    const NOUN: &str;
    const FOLDER: &str;

    /// Whether the two records differ in nothing that a person sets.
    fn is_set_as(&self, other: &Self) -> bool;

    fn is_finished(&self) -> bool {
        false
    }
}

pub(crate) struct Store<Record> {
    capsules: Arc<Capsules>,
    changing: tokio::sync::Mutex<()>,
    /// Records for which the realm had no room, each with the revision that it replaces. A full disk is a need, and
    /// its notice cannot wait for a write.
    unwritten: Mutex<BTreeMap<String, (u64, Record)>>,
}

impl<Record: Stored> Store<Record> {
    pub(crate) fn new(capsules: Arc<Capsules>) -> Self {
        Self { capsules, changing: Default::default(), unwritten: Mutex::default() }
    }

    /// The records that can be read. [`Self::unreadable`] names the others.
    pub(crate) async fn all(&self, read: Freshness) -> Result<BTreeMap<String, Record>> {
        let record = |(name, it): (String, _)| self.record(&name, &it).map(|record| (name, record));
        Ok(self.stored(read).await?.into_iter().filter_map(record).collect())
    }

    /// The names of the records that this version cannot decode. They stay until a person replaces or discards them.
    pub(crate) async fn unreadable(&self, read: Freshness) -> Result<Vec<String>> {
        let mut all = self.stored(read).await?;
        all.retain(|(name, stored)| self.record(name, stored).is_none());
        Ok(all.into_iter().map(|(name, _)| name).collect())
    }

    pub(crate) async fn is_unreadable(&self, name: &str, read: Freshness) -> Result<bool> {
        Ok(self.unreadable(read).await?.iter().any(|other| other == name))
    }

    /// Refuses a record that cannot be decoded, so that nobody is told that it does not exist.
    pub(crate) async fn check_is_readable(&self, name: &str, read: Freshness) -> Result<()> {
        if !self.is_unreadable(name, read).await? {
            return Ok(());
        }
        Err(Error::conflict(format!(
            "{} {}: its record cannot be read, so it has no effect; if `althing members` shows a newer version, \
             upgrade this machine; otherwise set it again, or remove it",
            Record::NOUN,
            stored::quoted(name)
        )))
    }

    /// Deletes the record `name`, whether it can be read or not.
    pub(crate) async fn discard(&self, name: &str) -> Result<()> {
        let _changing = self.changing.lock().await;
        self.capsules.commit_as_node(Change::default().delete(&Self::key(name))).await?;
        self.unwritten.lock().remove(name);
        Ok(())
    }

    fn key(name: &str) -> String {
        format!("{}{name}", Record::FOLDER)
    }

    async fn stored(&self, read: Freshness) -> Result<Vec<(String, kv::Stored)>> {
        self.capsules.look(read, |_, view| kv::below(view, Record::FOLDER)).await
    }

    /// None if the value cannot be decoded.
    fn record(&self, name: &str, stored: &kv::Stored) -> Option<Record> {
        match self.unwritten.lock().get(name) {
            Some((revision, record)) if *revision == stored.modify => Some(record.clone()),
            _ => serde_json::from_slice(&stored.value).ok(),
        }
    }

    pub(crate) async fn update(
        &self,
        name: &str,
        mut change: impl FnMut(&mut Record) + Send,
    ) -> Result<()> {
        let mut plan = |mut record: Option<Record>| {
            record.iter_mut().for_each(&mut change);
            record
        };
        self.replace(name, &mut plan).await.map(drop)
    }

    /// Replaces the record `name` by the result of `plan`, and gives that result. A finished record is deleted.
    pub(crate) async fn replace(
        &self,
        name: &str,
        plan: &mut (dyn FnMut(Option<Record>) -> Option<Record> + Send),
    ) -> Result<Option<Record>> {
        let _changing = self.changing.lock().await;
        let key = Self::key(name);
        for _ in 0..ATTEMPTS_MAX {
            let at = key.clone();
            let found = self.capsules.look(Freshness::Linearizable, move |_, it| kv::get(it, &at));
            let found = found.await?;
            let revision = found.as_ref().map_or(0, |found| found.modify);
            let old = found.as_ref().and_then(|found| self.record(name, found));
            let new = plan(old.clone()).filter(|record| !record.is_finished());
            // A newer version may understand the record that this one cannot read.
            if old.is_none() && new.is_none() {
                return Ok(None);
            }
            // With this condition, two leaders cannot both begin a need.
            let change = Change::default().expect(&key, Some(revision));
            let change = match new.as_ref().map(stored::encode).transpose()? {
                value if value == found.map(|found| found.value) => change,
                Some(value) => change.put(&key, value),
                None => change.delete(&key),
            };
            match (self.capsules.commit_as_node(change).await, old, &new) {
                (Err(error), ..) if error.kind == Kind::Conflict => continue,
                (Ok(()), ..) => self.unwritten.lock().remove(name),
                // A person's change must not seem stored.
                (Err(error), Some(old), Some(new))
                    if error.kind == Kind::Exhausted && old.is_set_as(new) =>
                {
                    self.unwritten.lock().insert(name.to_owned(), (revision, new.clone()))
                }
                (Err(error), ..) => return Err(error),
            };
            return Ok(new);
        }
        let noun = Record::NOUN;
        Err(Error::unavailable(format!("{noun} {name}: another node keeps changing it; try again")))
    }
}
