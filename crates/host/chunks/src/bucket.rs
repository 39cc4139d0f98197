//! Stores copies and shards in an S3 bucket, as `NAME` and `shards/NAME/FORM`.

use crate::{Part, layout::Form, part::PART_BYTES_MAX};
use althing_protocol::{Error, Hash, RealmId, Result};
use bytes::Bytes;
use futures::{TryStreamExt, future};
use object_store::{
    ClientOptions, ObjectStore, ObjectStoreExt, RetryConfig,
    aws::{AmazonS3, AmazonS3Builder},
    path::Path,
};
use std::time::Duration;

/// Settings for storing a node's chunks in an S3 bucket instead of on disk.
#[derive(Clone)]
pub struct BucketOptions {
    /// `https://HOST/BUCKET`, optionally followed by a folder.
    pub url: String,
    /// The region of the bucket.
    pub region: String,
    /// The access key id.
    pub access_key: String,
    /// The secret access key.
    pub secret_key: String,
}

impl BucketOptions {
    /// Returns an S3 client and the folder given in the URL. Makes no requests.
    ///
    /// # Errors
    /// A message that explains the problem and which keys in the config `section` to fix.
    pub fn connect(
        &self,
        section: &str,
        http: ClientOptions,
    ) -> Result<(AmazonS3, String), String> {
        let parts: Vec<_> = self.url.trim_end_matches('/').split('/').collect();
        let [scheme @ ("http:" | "https:"), "", host, bucket, folder @ ..] = &parts[..] else {
            return Err("names no bucket; write it like https://s3.example.org/BUCKET".into());
        };
        // Without explicit credentials, the library would try to discover them over the network.
        if self.access_key.is_empty() || self.secret_key.is_empty() {
            return Err(format!(
                "requires credentials; set {section}.access_key and {section}.secret_key"
            ));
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
            .with_client_options(http)
            .with_endpoint(format!("{scheme}//{host}"))
            .with_allow_http(*scheme == "http:")
            .with_bucket_name(*bucket)
            .with_region(&self.region)
            .with_access_key_id(&self.access_key)
            .with_secret_access_key(&self.secret_key)
            .with_retry(retry);
        Ok((builder.build().map_err(|error| error.to_string())?, folder.join("/")))
    }
}

pub(crate) struct Bucket {
    client: AmazonS3,
    url: String,
    folder: String,
}

impl Bucket {
    /// Opens the bucket with a per-member folder, so that nodes never delete each other's copies.
    pub(crate) fn open(options: &BucketOptions, realm: &RealmId, member: u64) -> Result<Self> {
        let url = options.url.trim_end_matches('/');
        let connected = options.connect("bucket", ClientOptions::new());
        let (client, folder) =
            connected.map_err(|why| Error::invalid(format!("bucket.url {url:?}: {why}")))?;
        Ok(Self { client, url: url.to_owned(), folder: format!("{folder}/{realm}/{member}") })
    }

    /// Some servers read a `+` in a key as a space, so `-` is used instead.
    fn object(&self, Part { name, form }: Part) -> Path {
        let shard =
            || format!("{}/{}", self.shards_folder(name), form.to_string().replace('+', "-"));
        Path::from(if form == Form::Copy { format!("{}/{name}", self.folder) } else { shard() })
    }

    fn shards_folder(&self, name: Hash) -> String {
        format!("{}/shards/{name}", self.folder)
    }

    fn failed(&self, error: &object_store::Error) -> Error {
        let words = althing_protocol::tls_failure(error, "the machine's certificates");
        let other = || format!("{error}; check the section [bucket] of the configuration");
        Error::unavailable(format!("bucket {}: {}", self.url, words.unwrap_or_else(other)))
    }

    fn found<T>(&self, result: object_store::Result<T>) -> Result<Option<T>> {
        match result {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            result => result.map(Some).map_err(|error| self.failed(&error)),
        }
    }

    pub(crate) async fn put(&self, parts: Vec<(Part, Bytes)>) -> Result<()> {
        let put = |(part, bytes): (Part, Bytes)| async move {
            self.client.put(&self.object(part), bytes.into()).await
        };
        let done = future::try_join_all(parts.into_iter().map(put)).await;
        done.map(drop).map_err(|error| self.failed(&error))
    }

    pub(crate) async fn get(&self, part: Part) -> Result<Option<Vec<u8>>> {
        match self.found(self.client.get(&self.object(part)).await)? {
            Some(object) if object.meta.size <= PART_BYTES_MAX as u64 => {
                self.found(object.bytes().await.map(Vec::from))
            }
            _ => Ok(None),
        }
    }

    pub(crate) async fn has(&self, part: Part) -> Result<bool> {
        Ok(self.found(self.client.head(&self.object(part)).await)?.is_some())
    }

    pub(crate) async fn forms(&self, name: Hash) -> Result<Vec<Form>> {
        let mut shards = Vec::new();
        let list = self.each_in(self.shards_folder(name), |part, _| shards.push(part.form));
        let (has_copy, ()) = future::try_join(self.has(Part::copy(name)), list).await?;
        Ok(has_copy.then_some(Form::Copy).into_iter().chain(shards).collect())
    }

    pub(crate) async fn remove(&self, part: Part) -> Result<()> {
        self.found(self.client.delete(&self.object(part)).await).map(drop)
    }

    /// Calls `take` with each part and its size.
    pub(crate) async fn each(&self, take: impl FnMut(Part, u64)) -> Result<()> {
        self.each_in(self.folder.clone(), take).await
    }

    async fn each_in(&self, folder: String, mut take: impl FnMut(Part, u64)) -> Result<()> {
        let mut objects = self.client.list(Some(&folder.into()));
        while let Some(object) = objects.try_next().await.map_err(|error| self.failed(&error))? {
            if let Some(part) = part_at(object.location.as_ref()) {
                take(part, object.size);
            }
        }
        Ok(())
    }
}

fn part_at(key: &str) -> Option<Part> {
    let mut steps = key.rsplit('/');
    let last = steps.next()?;
    match Form::of_shard(&last.replace('-', "+")) {
        Some(form) => Some(Part { name: steps.next()?.parse().ok()?, form }),
        None => last.parse().ok().map(Part::copy),
    }
}
