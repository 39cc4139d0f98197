//! Chunks as objects in a bucket of S3.

use super::Chunk;
use crate::chunk::STORED_BYTES_MAX;
use althing_protocol::{Error, Hash, RealmId, Result};
use futures::{TryStreamExt, future};
use object_store::{
    ObjectStore, ObjectStoreExt, RetryConfig,
    aws::{AmazonS3, AmazonS3Builder},
    path::Path,
};
use std::time::Duration;

/// A bucket that holds the chunks of a node in place of its disk.
#[derive(Clone)]
pub struct BucketOptions {
    /// `https://HOST/BUCKET`, perhaps with a folder behind it.
    pub url: String,
    /// The region of the bucket.
    pub region: String,
    /// The public half of the credentials.
    pub access_key: String,
    /// The secret half.
    pub secret_key: String,
}

pub(crate) struct Bucket {
    client: AmazonS3,
    url: String,
    folder: String,
}

impl Bucket {
    /// Each member has its own folder, so no node deletes the copy of another node.
    pub(super) fn open(options: &BucketOptions, realm: &RealmId, member: u64) -> Result<Self> {
        let url = options.url.trim_end_matches('/');
        let refused =
            |why: &dyn std::fmt::Display| Error::invalid(format!("bucket.url {url:?}: {why}"));
        let parts: Vec<_> = url.split('/').collect();
        let [scheme @ ("http:" | "https:"), "", host, bucket, folder @ ..] = &parts[..] else {
            return Err(refused(&"names no bucket; write it like https://s3.example.org/BUCKET"));
        };
        // Without credentials, the library would ask the network for some.
        if options.access_key.is_empty() || options.secret_key.is_empty() {
            return Err(refused(&"needs credentials; set bucket.access_key and bucket.secret_key"));
        }
        // This fails only if a provider is installed already.
        #[expect(deprecated, reason = "the other provider needs cmake")]
        let _ = rustls::crypto::ring::default_provider().install_default();
        let retry = RetryConfig {
            max_retries: 3,
            retry_timeout: Duration::from_secs(20),
            ..RetryConfig::default()
        };
        let builder = AmazonS3Builder::new()
            .with_endpoint(format!("{scheme}//{host}"))
            .with_allow_http(*scheme == "http:")
            .with_bucket_name(*bucket)
            .with_region(&options.region)
            .with_access_key_id(&options.access_key)
            .with_secret_access_key(&options.secret_key)
            .with_retry(retry);
        let folder = format!("{}/{realm}/{member}", folder.join("/"));
        Ok(Self {
            client: builder.build().map_err(|error| refused(&error))?,
            url: url.to_owned(),
            folder,
        })
    }

    fn object(&self, name: &Hash) -> Path {
        format!("{}/{name}", self.folder).into()
    }

    fn failed(&self, error: &object_store::Error) -> Error {
        Error::unavailable(format!(
            "bucket {}: {error}; check the section [bucket] of the configuration",
            self.url
        ))
    }

    fn found<T>(&self, result: object_store::Result<T>) -> Result<Option<T>> {
        match result {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            result => result.map(Some).map_err(|error| self.failed(&error)),
        }
    }

    pub(super) async fn put(&self, chunks: Vec<Chunk>) -> Result<()> {
        let put = |chunk: Chunk| async move {
            self.client.put(&self.object(&chunk.name), chunk.bytes.into()).await
        };
        future::try_join_all(chunks.into_iter().map(put))
            .await
            .map(drop)
            .map_err(|error| self.failed(&error))
    }

    pub(super) async fn get(&self, name: &Hash) -> Result<Option<Vec<u8>>> {
        match self.found(self.client.get(&self.object(name)).await)? {
            Some(object) if object.meta.size <= STORED_BYTES_MAX as u64 => {
                self.found(object.bytes().await.map(Vec::from))
            }
            _ => Ok(None),
        }
    }

    pub(super) async fn has(&self, name: &Hash) -> Result<bool> {
        Ok(self.found(self.client.head(&self.object(name)).await)?.is_some())
    }

    pub(super) async fn remove(&self, name: &Hash) -> Result<()> {
        self.found(self.client.delete(&self.object(name)).await).map(drop)
    }

    pub(super) async fn list(&self) -> Result<Vec<(Hash, u64)>> {
        let chunks =
            self.client.list(Some(&self.folder.as_str().into())).try_filter_map(|object| {
                let name = object.location.filename().and_then(|name| name.parse().ok());
                future::ok(name.map(|name| (name, object.size)))
            });
        chunks.try_collect().await.map_err(|error| self.failed(&error))
    }
}
