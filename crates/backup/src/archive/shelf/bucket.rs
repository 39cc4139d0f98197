//! Objects in a bucket of S3.

use super::{Group, Object, Shelf};
use crate::archive::{Place, S3};
use althing_capsules::BucketOptions;
use althing_protocol::{Error, Result};
use futures::TryStreamExt;
use object_store::{ClientOptions, ObjectStore, ObjectStoreExt, aws::AmazonS3, path::Path};
use std::{ops::Range, time::Duration};
use tokio::runtime::{Builder, Runtime};

/// The bucket has this long for an answer, plus the time of the bytes.
const ANSWER_WAIT: Duration = Duration::from_secs(30);
/// A slower transfer counts as a bucket that is away.
const BYTES_PER_SECOND_MIN: u64 = 16 << 10;
/// A bucket has no locks. If a mark was not renewed for this long, its writer counts as dead.
const MARK_SECONDS_MAX: i64 = 6 * 3_600;
/// Writing this object tells the bucket's time. So the clocks of the members do not matter.
const CLOCK: &str = "clock";

pub(super) struct Bucket {
    place: Place,
    client: AmazonS3,
    folder: String,
    /// The callers are plain threads. Only `drop` takes the runtime.
    runtime: Option<Runtime>,
}

impl Bucket {
    pub(super) fn open(path: &str, s3: &S3) -> Result<Self> {
        let place = Place::Bucket { path: path.into(), s3: s3.clone() };
        let options = BucketOptions {
            url: format!("{}/{path}", s3.endpoint.trim_end_matches('/')),
            region: if s3.region.is_empty() { "us-east-1".into() } else { s3.region.clone() },
            access_key: s3.access_key.clone(),
            secret_key: s3.secret_key.clone(),
        };
        let connected = options.connect("backup", ClientOptions::new().with_timeout_disabled());
        let (client, folder) =
            connected.map_err(|why| Error::invalid(format!("{place}: {why}")))?;
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.map_err(|error| Error::internal(format!("{place}: {error}")))?;
        Ok(Self { place, client, folder, runtime: Some(runtime) })
    }

    fn object(&self, group: Group, name: &str) -> Path {
        format!("{}/{}/{name}", self.folder, group.name()).into()
    }

    /// Waits for a request that moves `bytes`. None if the object does not exist.
    fn ask<T>(
        &self,
        bytes: u64,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<Option<T>> {
        let wait = ANSWER_WAIT + Duration::from_secs(bytes / BYTES_PER_SECOND_MIN);
        let runtime = self.runtime.as_ref().ok_or_else(|| self.failed("is closed"))?;
        match runtime.block_on(async { tokio::time::timeout(wait, request).await }) {
            Ok(Ok(answer)) => Ok(Some(answer)),
            Ok(Err(object_store::Error::NotFound { .. })) => Ok(None),
            Ok(Err(error)) => Err(self.failed(&reason(&error))),
            Err(_) => Err(self.failed(&format!("no answer within {} s", wait.as_secs()))),
        }
    }

    fn failed(&self, why: &str) -> Error {
        Error::unavailable(format!(
            "bucket {}: {why}; check that the bucket exists and answers, and check its endpoint and credentials",
            self.place
        ))
    }

    fn written_at_seconds(&self, name: &str) -> Result<Option<i64>> {
        let object = self.ask(0, self.client.head(&self.object(Group::Running, name)))?;
        Ok(object.map(|object| object.last_modified.timestamp()))
    }
}

/// The innermost cause says most: "Connection refused", or the server's own words.
fn reason(error: &object_store::Error) -> String {
    let causes = std::iter::successors(Some(error as &dyn std::error::Error), |it| it.source());
    let text = causes.last().map(ToString::to_string).unwrap_or_default();
    let code = text.split_once("<Code>").and_then(|(_, rest)| rest.split_once("</Code>"));
    code.map_or_else(|| text.clone(), |(code, _)| format!("the server answers {code}"))
}

impl Drop for Bucket {
    fn drop(&mut self) {
        // A plain drop would panic in an asynchronous task.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Shelf for Bucket {
    fn place(&self) -> &Place {
        &self.place
    }

    fn list(&self, group: Group) -> Result<Vec<Object>> {
        let folder = self.object(group, "");
        let (mut listing, mut objects) = (self.client.list(Some(&folder)), Vec::new());
        while let Some(object) =
            self.ask(0, listing.try_next())?.ok_or_else(|| self.failed("does not exist"))?
        {
            let name = object.location.filename().unwrap_or_default();
            // A deeper object may belong to another archive.
            if object.location == self.object(group, name) {
                objects.push(Object { name: name.into(), bytes: object.size });
            }
        }
        Ok(objects)
    }

    fn get(&self, group: Group, name: &str, range: Range<u64>) -> Result<Vec<u8>> {
        if range.is_empty() {
            return Ok(Vec::new());
        }
        let object = self.object(group, name);
        let bytes = self.ask(range.end - range.start, self.client.get_range(&object, range))?;
        bytes.map(Vec::from).ok_or_else(|| {
            Error::not_found(format!("bucket {}: {object} is gone; try again", self.place))
        })
    }

    fn put(&self, group: Group, name: &str, bytes: Vec<u8>) -> Result<()> {
        let object = self.object(group, name);
        let put = self.ask(bytes.len() as u64, self.client.put(&object, bytes.into()))?;
        put.map(drop).ok_or_else(|| self.failed("does not exist"))
    }

    fn remove(&self, group: Group, name: &str) -> Result<()> {
        self.ask(0, self.client.delete(&self.object(group, name))).map(drop)
    }

    fn mark(&self, run: &str) -> Result<()> {
        self.put(Group::Running, run, run.into())
    }

    fn is_running(&self, run: &str) -> Result<bool> {
        let Some(marked) = self.written_at_seconds(run)? else { return Ok(false) };
        self.mark(CLOCK)?;
        let now = self.written_at_seconds(CLOCK)?;
        self.remove(Group::Running, CLOCK)?;
        Ok(now.is_none_or(|now| now - marked < MARK_SECONDS_MAX))
    }
}
