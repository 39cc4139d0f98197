//! Size and ETag of transform results. S3 listings need both before the first read, so the realm stores them.

use super::Results;
use crate::{
    Change, Found, WHOLE,
    path::RESULTS,
    records::{Path, Records},
};
use althing_context::json;
use althing_keys::Keys;
use althing_protocol::{Error, Hash, Kind, Result};
use althing_realm::{Freshness, View, kv};
use data_encoding::HEXLOWER;
use futures::TryStreamExt;
use md5::{Digest, Md5};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::HashSet, sync::Arc};

/// Size and ETag of the bytes that a read returns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Measure {
    /// The number of bytes.
    pub size: u64,
    /// The ETag for S3, without quotes.
    pub etag: String,
}

/// The outcome of running a capsule's transforms.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Measured {
    Whole {
        size: u64,
        hash: String,
        md5: String,
    },
    /// The transforms failed. Recorded so that listings do not wait forever on a corrupt file.
    Failed(String),
}

impl Measured {
    /// Loads the stored outcome for `result`. Blocks.
    pub(crate) fn get(view: &View, keys: &Keys, result: &Hash) -> Result<Option<Self>> {
        let key = key(result);
        let plain = kv::get(view, &key)?
            .and_then(|stored| keys.unseal(key.as_bytes(), &stored.value).ok()?);
        Ok(plain.and_then(|plain| json::decode(&key, &plain).ok()))
    }

    pub(crate) fn failure(&self) -> Option<String> {
        match self {
            Self::Failed(reason) => Some(reason.clone()),
            Self::Whole { .. } => None,
        }
    }
}

fn key(result: &Hash) -> String {
    format!("{RESULTS}{result}")
}

impl Found {
    /// Whether the result described by `measure` is identical to the stored original or to the uploaded bytes.
    pub fn is_lossless(&self, measure: &Measure) -> bool {
        let details = &self.record.details;
        measure.etag == details.etag
            || details.sent.as_ref().is_some_and(|sent| sent.1 == measure.etag)
    }

    /// Returns the size and ETag if they are known without running transforms.
    pub(crate) fn measure(&self) -> Option<Measure> {
        if self.result.is_some() {
            return self.measure_of(self.measured.clone()?).ok();
        }
        Some(Measure { size: self.record.size(), etag: self.record.details.etag.clone() })
    }

    /// Returns the upload's ETag if `hash` matches the uploaded bytes, since clients expect the same ETag on reads.
    fn etag_of_put(&self, hash: &str) -> Option<String> {
        let details = &self.record.details;
        match &details.sent {
            Some((sent, etag)) if sent == hash => Some(etag.clone()),
            _ => (details.hash == hash).then(|| details.etag.clone()),
        }
    }

    fn measure_of(&self, measured: Measured) -> Result<Measure> {
        match measured {
            Measured::Whole { size, hash, md5 } => {
                Ok(Measure { size, etag: self.etag_of_put(&hash).unwrap_or(md5) })
            }
            Measured::Failed(reason) => {
                Err(Error::guest_failed(format!("capsule {}: {reason}", self.path)))
            }
        }
    }
}

impl Results {
    /// Returns the result's size and ETag, running the transforms if necessary.
    pub(crate) async fn measure(self: &Arc<Self>, found: &Found) -> Result<Measure> {
        if let Some(measure) = found.measure() {
            return Ok(measure);
        }
        let measured = match self.run_to_end(found).await {
            Err(error) if error.kind == Kind::GuestFailed => Measured::Failed(error.message),
            measured => measured?,
        };
        let is_news = found.measured.as_ref() != Some(&measured);
        if let Some(key) = found.result.as_ref().map(key).filter(|_| is_news) {
            let sealed = found.keys.seal(key.as_bytes(), &json::encode(&measured))?;
            let this = Arc::clone(self);
            let change = Change::default().put(&key, sealed);
            // Ignore commit errors: the size and ETag are valid even if they cannot be stored.
            drop(self.records.tasks.spawn(async move { this.records.commit(change).await }).await);
        }
        found.measure_of(measured)
    }

    async fn run_to_end(self: &Arc<Self>, found: &Found) -> Result<Measured> {
        let mut hasher = Box::new(blake3::Hasher::new());
        let mut md5 = Md5::new();
        let mut body = self.bytes(found, WHOLE).await?;
        while let Some(piece) = body.try_next().await? {
            hasher.update(&piece);
            md5.update(&piece);
        }
        let hash = hasher.finalize().to_string();
        let md5 = HEXLOWER.encode(&md5.finalize());
        Ok(Measured::Whole { size: hasher.count(), hash, md5 })
    }

    /// Computes missing result sizes and ETags. A failing capsule stays in the backlog and does not block the others.
    pub(crate) async fn measure_backlog(self: Arc<Self>) -> Result<()> {
        if !self.records.realm.leads() {
            return Ok(());
        }
        let paths = self.records.index().to_measure.clone();
        if !paths.is_empty() {
            // Catch up first: after a restart, stale records may refer to garbage-collected chunks.
            self.records.realm.view(Freshness::Linearizable).await?;
        }
        let mut outcome = Ok(());
        for path in paths {
            outcome = self.measure_at(path).await.and(outcome);
        }
        outcome
    }

    async fn measure_at(self: &Arc<Self>, path: Path) -> Result<()> {
        let version = |found: &Found| (found.revision, found.result);
        let found = self.records.fetch(Freshness::Local, &path).await?;
        let before = found.as_ref().map(version);
        // Only transient errors are worth retrying. Readers see the permanent ones.
        if let Some(found) = found.filter(|found| found.measured.is_none())
            && let Err(error) = self.measure(&found).await
            && matches!(error.kind, Kind::Unavailable | Kind::Exhausted)
        {
            return Err(error);
        }
        // Dequeue the path only now, so that reports count it while in progress. A concurrent write requeues it.
        self.records.index().to_measure.remove(&path);
        if self.records.fetch(Freshness::Local, &path).await?.as_ref().map(version) != before {
            self.records.index().to_measure.insert(path);
        }
        Ok(())
    }
}

/// Deletes stored sizes and ETags that no capsule refers to.
pub(super) async fn prune_measures(records: &Arc<Records>) -> Result<()> {
    let unused = records.inspect(Freshness::Local, |records, view| {
        let all = kv::below(view, RESULTS)?.into_iter();
        let mut unused: HashSet<_> = all.map(|(name, _)| format!("{RESULTS}{name}")).collect();
        let paths = records.index().transformed("/");
        for path in paths {
            if let Ok(Some(Found { result: Some(result), .. })) = records.find(view, &path) {
                unused.remove(&key(&result));
            }
        }
        Ok(Vec::from_iter(unused))
    });
    records.delete(unused.await?).await
}
