//! Objects in an S3 bucket.

use super::{Group, Medium, Object};
use crate::archive::{Place, Retry, S3};
use althing_capsules::BucketOptions;
use althing_protocol::{Backoff, Error, Result};
use futures::TryStreamExt;
use object_store::{
    ClientOptions, ObjectStore, ObjectStoreExt, PutPayload, aws::AmazonS3, client::HttpError,
    path::Path,
};
use std::{
    ops::Range,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::{Duration, Instant},
};
use tokio::runtime::{Builder, Runtime};

/// The request timeout, excluding transfer time.
const ANSWER_WAIT: Duration = Duration::from_secs(30);
/// Below this rate, the bucket counts as unreachable.
const BYTES_PER_SECOND_MIN: u64 = 16 << 10;
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(30));
/// Age at which an unrenewed in-progress marker is stale. Buckets have no locks to detect a dead writer.
const MARK_SECONDS_MAX: i64 = 6 * 3_600;
/// A probe object written to read the server's time, avoiding reliance on members' clocks.
const CLOCK: &str = "clock";

pub(super) struct Bucket {
    place: Place,
    client: AmazonS3,
    folder: String,
    /// Runs requests for synchronous callers. `None` only during `drop`.
    runtime: Option<Runtime>,
    retry: Retry,
    /// Whether the server has ever responded. Until then, a failure more likely means a wrong URL than an outage.
    has_answered: AtomicBool,
}

/// The error from one request attempt.
struct Fault {
    reason: String,
    may_pass: bool,
}

impl Bucket {
    pub(super) fn open(path: &str, s3: &S3, retry: &Retry) -> Result<Self> {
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
        let runtime = Some(runtime.map_err(|error| Error::internal(format!("{place}: {error}")))?);
        let retry = Retry { time: retry.time, stop: retry.stop.child_token() };
        Ok(Self { place, client, folder, runtime, retry, has_answered: false.into() })
    }

    fn object(&self, group: Group, name: &str) -> Path {
        format!("{}/{}/{name}", self.folder, group.name()).into()
    }

    /// Runs a request that transfers `bytes`. Returns `None` if the object does not exist.
    fn ask<T>(
        &self,
        bytes: u64,
        request: impl AsyncFn() -> object_store::Result<T>,
    ) -> Result<Option<T>> {
        self.repeat(async || self.once(bytes, request()).await)
    }

    /// Runs `attempt` until it succeeds, fails permanently, or the retry time is up.
    fn repeat<T>(&self, attempt: impl AsyncFn() -> Result<T, Fault>) -> Result<T> {
        let runtime = self.runtime.as_ref().ok_or_else(|| self.failed("is closed"))?;
        let (Retry { time, stop }, mut pauses, mut since) = (&self.retry, RETRY_DELAYS, None);
        loop {
            let Fault { reason, may_pass } = match runtime.block_on(attempt()) {
                Ok(answer) => return Ok(answer),
                Err(fault) => fault,
            };
            if since.get_or_insert_with(Instant::now).elapsed() >= *time {
                // Disable retries, so cleanup requests fail fast.
                stop.cancel();
            }
            if !may_pass || stop.is_cancelled() {
                return Err(self.failed(&reason));
            }
            let pause = pauses.pause();
            tracing::warn!("bucket {}: {reason}; trying again in {pause:?}", self.place);
            let pause = stop.run_until_cancelled(async { tokio::time::sleep(pause).await });
            runtime.block_on(pause).ok_or_else(|| self.failed(&reason))?;
        }
    }

    async fn once<T>(
        &self,
        bytes: u64,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<Option<T>, Fault> {
        let wait = ANSWER_WAIT + Duration::from_secs(bytes / BYTES_PER_SECOND_MIN);
        let has_answered = self.has_answered.load(Relaxed);
        let answer = match tokio::time::timeout(wait, request).await {
            Ok(Ok(answer)) => Ok(Some(answer)),
            Ok(Err(object_store::Error::NotFound { .. })) => Ok(None),
            Ok(Err(error)) => Err(Fault::of(&error, has_answered)),
            Err(_) => {
                let reason = format!("no answer within {} s", wait.as_secs());
                Err(Fault { reason, may_pass: has_answered })
            }
        };
        self.has_answered.fetch_or(answer.as_ref().err().is_none_or(|it| it.may_pass), Relaxed);
        answer
    }

    fn failed(&self, why: &str) -> Error {
        Error::unavailable(format!(
            "bucket {}: {why}; check that the bucket exists and is reachable, and check its endpoint and credentials",
            self.place
        ))
    }

    fn written_at_seconds(&self, name: &str) -> Result<Option<i64>> {
        let head = async || self.client.head(&self.object(Group::Running, name)).await;
        Ok(self.ask(0, head)?.map(|object| object.last_modified.timestamp()))
    }
}

impl Fault {
    fn of(error: &object_store::Error, has_answered: bool) -> Self {
        let first: &(dyn std::error::Error + 'static) = error;
        let causes = || std::iter::successors(Some(first), |&it| it.source());
        // The innermost cause is the most useful: "Connection refused", or the server's message.
        let text = causes().last().map(ToString::to_string).unwrap_or_default();
        let between = |start, end| Some(text.split_once(start)?.1.split_once(end)?.0);
        // Parse the status from the message, since the library's error type is private.
        let status = between("status code: ", " ");
        let code = between("<Code>", "</Code>");
        let may_pass = match status.and_then(|status| status.parse::<u16>().ok()) {
            Some(408 | 429 | 500 | 502..=504 | 520..) => true,
            Some(_) => code == Some("RequestTimeout"),
            None => has_answered && causes().any(|cause| cause.is::<HttpError>()),
        };
        let reason =
            code.map_or_else(|| text.clone(), |code| format!("the server returned {code}"));
        Self { reason, may_pass }
    }
}

impl Drop for Bucket {
    fn drop(&mut self) {
        // A plain drop would panic in an asynchronous task.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Medium for Bucket {
    fn place(&self) -> &Place {
        &self.place
    }

    fn list(&self, group: Group) -> Result<Vec<Object>> {
        let folder = self.object(group, "");
        let listed = self.repeat(async || {
            let mut listing = self.client.list(Some(&folder));
            let mut objects = Vec::new();
            while let Some(next) = self.once(0, listing.try_next()).await? {
                let Some(object) = next else { return Ok(Some(objects)) };
                let name = object.location.filename().unwrap_or_default();
                // Skip nested objects, which may belong to another archive.
                if object.location == self.object(group, name) {
                    objects.push(Object { name: name.into(), bytes: object.size });
                }
            }
            Ok(None)
        });
        listed?.ok_or_else(|| self.failed("does not exist"))
    }

    fn get(&self, group: Group, name: &str, range: Range<u64>) -> Result<Vec<u8>> {
        if range.is_empty() {
            return Ok(Vec::new());
        }
        let object = self.object(group, name);
        let get = async || self.client.get_range(&object, range.clone()).await;
        let bytes = self.ask(range.end - range.start, get)?;
        bytes.map(Vec::from).ok_or_else(|| {
            Error::not_found(format!("bucket {}: {object} is gone; try again", self.place))
        })
    }

    fn put(&self, group: Group, name: &str, bytes: Vec<u8>) -> Result<()> {
        let object = self.object(group, name);
        let length = bytes.len() as u64;
        let bytes = PutPayload::from(bytes);
        let put = self.ask(length, async || self.client.put(&object, bytes.clone()).await)?;
        put.map(drop).ok_or_else(|| self.failed("does not exist"))
    }

    fn remove(&self, group: Group, name: &str) -> Result<()> {
        self.ask(0, async || self.client.delete(&self.object(group, name)).await).map(drop)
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
