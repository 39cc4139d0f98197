//! Keeps the record of each alarm on needs and of each automation in a key, which the node writes.

use althing_outbound::stored;
use althing_protocol::{Error, Kind, Result, SecretKey, sys, v1};
use althing_realm::{Freshness, Realm, blocking, kv};
use parking_lot::Mutex;
use prost::Message as _;
use serde::{Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, sync::Arc};

/// A change is planned anew so often if another node writes in between.
const ATTEMPTS_MAX: usize = 8;

/// A kind of record.
pub(crate) trait Stored:
    Clone + Serialize + DeserializeOwned + Send + Sync + 'static
{
    /// Names the folder, and stands in errors.
    const NOUN: &str;

    /// Whether the two records differ in nothing that a person sets.
    fn is_set_as(&self, other: &Self) -> bool;

    fn is_finished(&self) -> bool {
        false
    }
}

pub(crate) struct Store<Record> {
    realm: Arc<Realm>,
    secret: SecretKey,
    changing: tokio::sync::Mutex<()>,
    /// Records for which the realm had no room, each with the revision that it replaces. A full disk is a need, and
    /// its notice cannot wait for a write.
    unwritten: Mutex<BTreeMap<String, (u64, Record)>>,
}

impl<Record: Stored> Store<Record> {
    pub(crate) fn new(realm: Arc<Realm>, secret: SecretKey) -> Self {
        Self { realm, secret, changing: Default::default(), unwritten: Mutex::default() }
    }

    pub(crate) async fn all(&self, read: Freshness) -> Result<BTreeMap<String, Record>> {
        let view = self.realm.view(read).await?;
        let all = blocking(move || kv::below(&view, &Self::key(""))).await?;
        let record = |(name, it): (String, _)| self.record(&name, &it).map(|record| (name, record));
        Ok(all.into_iter().filter_map(record).collect())
    }

    /// A value that somebody has spoilt counts as none. Setting the alarm replaces it.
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
        for _ in 0..ATTEMPTS_MAX {
            let (view, key) = (self.realm.view(Freshness::Linearizable).await?, Self::key(name));
            let found = blocking(move || kv::get(&view, &key)).await?;
            let revision = found.as_ref().map_or(0, |found| found.modify);
            let old = found.as_ref().and_then(|found| self.record(name, found));
            let new = plan(old.clone()).filter(|record| !record.is_finished());
            let value = new.as_ref().map(stored::encode).transpose()?;
            let is_same = value == found.map(|found| found.value);
            let written = if is_same { Ok(true) } else { self.write(name, revision, value).await };
            match (written, old, &new) {
                (Ok(false), ..) => continue,
                (Ok(true), ..) => self.unwritten.lock().remove(name),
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

    /// False if the key has another revision. So two leaders cannot both begin a need.
    async fn write(&self, name: &str, revision: u64, value: Option<Vec<u8>>) -> Result<bool> {
        let key = || Self::key(name);
        let condition = v1::Condition::unchanged(key(), revision);
        let op = value.map_or_else(|| v1::Op::delete(key()), |it| v1::Op::put(key(), it));
        let txn = v1::Txn { conditions: vec![condition], success: vec![op], failure: Vec::new() };
        let mut outcomes = self.realm.submit_as(&self.secret, vec![sys::txn(&txn)]).await?;
        let output = outcomes.pop().unwrap_or_default().into_output()?;
        Ok(v1::TxnResult::decode(output.as_slice()).is_ok_and(|result| result.succeeded))
    }

    fn key(name: &str) -> String {
        format!("/.althing/nodes/{}s/{name}", Record::NOUN)
    }
}
