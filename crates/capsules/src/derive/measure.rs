//! Size and ETag of results. Lists of S3 need both before anybody reads, so the realm keeps them.

use super::Digest;
use crate::{Capsules, Change, Found, WHOLE, json, keys::Keys, path::RESULTS};
use althing_protocol::{Error, Hash, Kind, Result, limits::TXN_OPS_MAX};
use althing_realm::{Freshness, View, kv};
use futures::{TryStreamExt, future};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::HashSet, sync::Arc};

/// Size and ETag of the bytes that a read gives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Measure {
    /// The number of bytes.
    pub size: u64,
    /// The ETag for S3, without quotes.
    pub etag: String,
}

/// The outcome of a run.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Measured {
    Whole {
        size: u64,
        hash: String,
        md5: String,
    },
    /// A list must not wait for ever for a photo that is broken.
    Failed(String),
}

impl Measured {
    /// Blocks.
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
    /// Whether a read is known to give the original, or the bytes that the writer sent.
    pub fn is_lossless(&self) -> bool {
        let Some(Measured::Whole { hash, .. }) = &self.measured else {
            return self.result.is_none();
        };
        let details = &self.record.details;
        *hash == details.hash || details.sent.as_ref().is_some_and(|(sent, _)| sent == hash)
    }

    /// The measure, if it is known without running transforms.
    pub(crate) fn measure(&self) -> Option<Measure> {
        if self.result.is_some() {
            return self.measure_of(self.measured.clone()?).ok();
        }
        Some(Measure { size: self.record.size(), etag: self.record.details.etag.clone() })
    }

    /// If a read gives back the bytes that a client sent, the client expects the ETag of its put.
    fn measure_of(&self, measured: Measured) -> Result<Measure> {
        let details = &self.record.details;
        match (measured, &details.sent) {
            (Measured::Failed(reason), _) => {
                Err(Error::guest_failed(format!("capsule {}: {reason}", self.path)))
            }
            (Measured::Whole { size, hash, .. }, Some((sent, etag))) if hash == *sent => {
                Ok(Measure { size, etag: etag.clone() })
            }
            (Measured::Whole { size, hash, md5 }, _) => Ok(Measure {
                size,
                etag: if hash == details.hash { details.etag.clone() } else { md5 },
            }),
        }
    }
}

impl Capsules {
    /// Size and ETag of the bytes that a read gives. If they are not known, the transforms run.
    ///
    /// # Errors
    /// `guest-failed` when the transforms fail on this capsule.
    pub async fn measure(self: &Arc<Self>, found: &Found) -> Result<Measure> {
        if let Some(measure) = found.measure() {
            return Ok(measure);
        }
        let measured = self.run_to_end(found).await?;
        let is_news = found.measured.as_ref() != Some(&measured);
        if let Some(key) = found.result.as_ref().map(key).filter(|_| is_news) {
            let sealed = found.keys.seal(key.as_bytes(), &json::encode(&measured))?;
            let (this, change) = (Arc::clone(self), Change::default().put(&key, sealed));
            // If the realm takes no write now, the measure is right all the same.
            drop(self.tasks.spawn(async move { this.commit_as_node(change).await }).await);
        }
        found.measure_of(measured)
    }

    async fn run_to_end(self: &Arc<Self>, found: &Found) -> Result<Measured> {
        let (hash, md5) = (Digest::blake3(), Digest::md5());
        let count = async {
            let body = md5.watch(hash.watch(self.bytes(found, WHOLE).await?));
            body.try_fold(0, |size, piece| future::ok(size + piece.len() as u64)).await
        };
        match count.await {
            Ok(size) => Ok(Measured::Whole { size, hash: hash.hex(), md5: md5.hex() }),
            Err(error) if error.kind == Kind::GuestFailed => Ok(Measured::Failed(error.message)),
            Err(error) => Err(error),
        }
    }

    /// Deletes the measures of results that no capsule has any more.
    pub(crate) async fn prune_measures(self: &Arc<Self>) -> Result<()> {
        self.catch_up(Freshness::Local).await?;
        let unused = self.look(Freshness::Local, |this, view| {
            let all = kv::below(view, RESULTS)?.into_iter();
            let mut unused: HashSet<_> = all.map(|(name, _)| format!("{RESULTS}{name}")).collect();
            let paths = this.catalog.index().under("/");
            for path in paths {
                if let Ok(Some(Found { result: Some(result), .. })) = this.find(view, &path) {
                    unused.remove(&key(&result));
                }
            }
            Ok(Vec::from_iter(unused))
        });
        for keys in unused.await?.chunks(TXN_OPS_MAX) {
            let change = keys.iter().fold(Change::default(), |change, key| change.delete(key));
            self.commit_as_node(change).await?;
        }
        Ok(())
    }
}
