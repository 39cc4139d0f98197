//! Capsule lookup and reads.

use crate::{
    Body, Capsules, FilePath, Measure, Rule, Versioning,
    access::{self, GET_RAW, need},
    derive::Measured,
    mount, path,
    record::Record,
    share::{self, Positions},
};
use althing_chunks::Store;
use althing_context::json;
use althing_keys::Keys;
use althing_operations::Context;
use althing_protocol::{Error, Hash, Result};
use althing_realm::{View, blocking_with};
use althing_transforms::Trigger;
use futures::{StreamExt, TryStreamExt, stream};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::Range, sync::Arc};
use uuid::Uuid;

/// A byte range that covers the entire file.
pub const WHOLE: Range<u64> = 0..u64::MAX;

/// A capsule at one of its paths.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Capsule {
    /// The path.
    pub path: String,
    /// The UUID. Copies and moves preserve it, unless the destination's policy requires rewriting the data.
    pub id: String,
    /// The size of the original, in bytes.
    pub size: u64,
    /// BLAKE3 of the original. Absent if the caller may not read the original.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hash: Option<String>,
    /// The media type, like `image/jpeg`.
    pub content_type: String,
    /// User-defined metadata.
    pub metadata: BTreeMap<String, String>,
    /// When the file was written, in microseconds since the Unix epoch.
    pub modified_us: u64,
    /// Index of the entry that wrote the record.
    pub revision: u64,
    /// Whether the chunks are encrypted.
    pub encrypted: bool,
    /// The prefix of the policy that applies. Absent where no policy is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<String>,
    /// Names of the transforms applied on read.
    pub transforms: Vec<String>,
    /// Size and ETag of the bytes that a read returns. Absent until the transforms have run, and if they fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<Measure>,
    /// The error of the transforms, if they failed on this capsule.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// S3 tags and checksum stored in the record. Not exposed by any operation.
    #[serde(skip)]
    pub notes: serde_json::Value,
}

/// A point-in-time view of a capsule and its policy, unaffected by later writes.
#[derive(Clone)]
pub struct Found {
    pub(crate) path: String,
    pub(crate) record: Record,
    pub(crate) revision: u64,
    /// Log index at which the capsule was looked up.
    pub(crate) index: u64,
    pub(crate) keys: Arc<Keys>,
    pub(crate) rule: Rule,
    pub(crate) trust: Result<()>,
    /// Identifies the result of the `on-read` transforms. None if a read returns the original.
    pub(crate) result: Option<Hash>,
    pub(crate) measured: Option<Measured>,
    /// For a capsule in a mount's snapshot, the corresponding live path, whose grants also apply.
    pub(crate) live: Option<String>,
    /// The path at which a mount's contract first held the capsule, if `rule` comes from that path.
    pub(crate) first_path: Option<String>,
    /// Whether location metadata is visible to the reader. See [`Capsules::for_reader`].
    pub(crate) positions: Positions,
    /// Whether the top-level folder is known to be unversioned. Only [`Capsules::open`] sets this.
    pub is_unversioned: bool,
}

impl Found {
    /// Combines a record with its policy and stored result metadata. Blocks.
    pub(crate) fn new(
        view: &View,
        keys: Arc<Keys>,
        path: &str,
        record: Record,
        revision: u64,
        rule: Rule,
    ) -> Result<Self> {
        // With dedupe off, mix in the UUID so that result hashes do not reveal identical originals.
        let input = (&record.details.hash, (!rule.policy.dedupe).then_some(record.details.id));
        // The hash covers input, modules, arguments and limits, so a policy change invalidates cached results.
        let result = rule.has(Trigger::OnRead).then(|| {
            keys.hash("result", &json::encode(&(input, rule.transforms(Trigger::OnRead))))
        });
        let measured =
            result.map(|result| Measured::get(view, &keys, &result)).transpose()?.flatten();
        Ok(Self {
            path: path.to_owned(),
            index: view.applied().index,
            trust: rule.check_trust(view),
            live: None,
            first_path: None,
            positions: Positions::Shown,
            is_unversioned: false,
            record,
            revision,
            keys,
            rule,
            result,
            measured,
        })
    }

    /// The path at which the capsule was found.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// The media type, like `image/jpeg`.
    pub fn content_type(&self) -> &str {
        &self.record.details.content_type
    }

    /// The paths at which a reader needs `sys/get`.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.path).chain(&self.live)
    }

    /// The paths at which a reader of the original needs `sys/get_raw`.
    fn raw_paths(&self) -> impl Iterator<Item = &String> {
        self.paths().chain(&self.first_path)
    }

    /// Describes the capsule, omitting fields that the caller may not see.
    pub fn show(&self, context: &Context) -> Capsule {
        let mut details = self.record.details.clone();
        let shows_positions = self.positions == Positions::Shown;
        details.metadata.retain(|name, _| shows_positions || !share::hides_metadata(name));
        let transforms = self.rule.transforms(Trigger::OnRead);
        // The hash would let a reader confirm guesses about redacted content.
        let shows_hash = transforms.is_empty()
            || self.raw_paths().all(|path| access::may(context, GET_RAW, path));
        Capsule {
            path: self.path.clone(),
            id: details.id.to_string(),
            size: self.record.size(),
            hash: (shows_hash && shows_positions).then_some(details.hash),
            content_type: details.content_type,
            metadata: details.metadata,
            modified_us: details.modified_us,
            revision: self.revision,
            encrypted: details.is_encrypted,
            policy: Some(self.rule.prefix.clone()).filter(|prefix| !prefix.is_empty()),
            transforms: transforms.into_iter().map(|transform| transform.name).collect(),
            result: self.measure().map(|measure| self.readers_measure(measure)),
            failure: self.measured.as_ref().and_then(Measured::failure),
            notes: details.notes,
        }
    }

    /// The number of bytes that a read returns, if known without running transforms.
    pub fn size(&self) -> Option<u64> {
        let measured = self.measure().map(|measure| measure.size);
        measured.or(self.rule.seekable.then(|| self.record.size()))
    }

    /// Identifies the bytes that a read returns. Unlike the S3 ETag, it is known before transforms run.
    pub fn version(&self) -> String {
        let source = self.source_version();
        match self.positions {
            Positions::Shown => source,
            Positions::Hidden => self.keys.hash("without positions", source.as_bytes()).to_string(),
        }
    }

    /// Whether `hash` is that of the stored content, or of the upload that a policy rewrote. Ignores the caller's rights.
    pub fn is_upload_of(&self, hash: &str) -> bool {
        let details = &self.record.details;
        details.hash == hash || details.sent.as_ref().is_some_and(|(sent, _)| sent == hash)
    }

    /// Identifies the content before location metadata is stripped. Must not be exposed to guests.
    pub(crate) fn source_version(&self) -> String {
        self.result.map_or_else(|| self.record.details.hash.clone(), |result| result.to_string())
    }

    fn readers_measure(&self, measure: Measure) -> Measure {
        match self.positions {
            Positions::Shown => measure,
            // The dash stops S3 clients from treating the ETag as an MD5.
            Positions::Hidden => Measure { etag: format!("{:.32}-1", self.version()), ..measure },
        }
    }

    pub(crate) fn named(&self, error: Error) -> Error {
        error.at(format_args!("file {}", self.path))
    }

    /// Streams `range` of the stored bytes without running transforms.
    pub(crate) fn original(&self, store: &Arc<Store>, range: Range<u64>) -> Body {
        // Use the initial layout as a hint, since most default-placement files never move.
        let placed = self.record.details.placed.as_ref().filter(|placed| placed.is_default());
        store.read(&self.keys, &self.record.links, placed.and_then(|it| it.layout.as_ref()), range)
    }

    /// Disables the `on-read` transforms, if the caller may read the original.
    pub(crate) async fn raw(self, context: &Context) -> Result<Self> {
        if self.result.is_some() {
            let needs: Vec<_> = self.raw_paths().map(|path| need(GET_RAW, path)).collect();
            for need in &needs {
                context.allow(need).await?;
            }
        }
        Ok(Self { result: None, measured: None, ..self })
    }
}

impl Capsules {
    /// Finds the capsule at `path`. With `raw`, reads return the original.
    ///
    /// # Errors
    /// `denied`; `not-found`; or if the realm keys are unavailable on this node.
    pub async fn open(self: &Arc<Self>, context: &Context, path: &str, raw: bool) -> Result<Found> {
        let path = FilePath::parse(path)?;
        context.allow(&need("get", &path)).await?;
        let caller = context.clone();
        let looked = self.inspect(context.read, move |this, view| {
            if this.is_withheld(&caller, view, &path)? {
                return Err(Error::not_found(format!(
                    "file {path}: a link shows no previews or deleted files, and no sidecar without its photo; ask \
                     for a link to this file"
                )));
            }
            let live = mount::of(view, &path)?.and_then(|mount| mount::live(&mount, &path));

            let is_unversioned = Versioning::of_folder(view, path.top_folder())?.is_none();
            Ok((live, this.records.require(view, &path).map(|it| Found { is_unversioned, ..it })))
        });
        let (live, found) = looked.await?;
        // Checked before `not-found`, which would reveal the names in a snapshot.
        if let Some(live) = live {
            context.allow(&need("get", &live)).await?;
        }
        let found = self.for_reader(context, found?)?;
        if raw { found.raw(context).await } else { Ok(found) }
    }

    /// Resolves a UUID to a path of its capsule. Any other `text` is taken as a path.
    pub(crate) async fn locate(&self, context: &Context, text: &str) -> Result<String> {
        let Some(id) = Uuid::try_parse(text).ok().filter(|_| text.contains('-')) else {
            return Ok(text.to_owned());
        };
        let paths = self.paths_of(context, id).await?;
        Ok(paths.into_iter().next().unwrap_or_else(|| text.to_owned()))
    }

    /// The paths of a capsule that the caller may read.
    pub(crate) async fn paths_of(&self, context: &Context, id: Uuid) -> Result<Vec<String>> {
        self.records.catch_up(context.read).await?;
        let paths = blocking_with(&self.records, move |records| Ok(records.index().paths_of(id)));
        let paths = paths.await?.into_iter().map(|path| path.to_string());
        Ok(paths.filter(|it| !path::is_reserved(it) && access::may(context, "get", it)).collect())
    }

    /// Streams `range` after transforms, with location metadata stripped for guests. Returns once the first bytes are
    /// ready. A later error ends the stream as its last item.
    ///
    /// # Errors
    /// `denied`, `guest-failed`, or a chunk that no node can supply.
    pub async fn read(&self, context: &Context, found: &Found, range: Range<u64>) -> Result<Body> {
        let context = context.clone();
        let path = found.path.clone();
        let needs: Vec<_> = found.paths().map(|path| need("get", path)).collect();
        for need in &needs {
            context.allow(need).await?;
        }
        self.maintenance.reads.note(&found.record);
        let named = move |error: Error| error.at(format_args!("file {path}"));
        let body = self.bytes_for(&context, found, range).await.map_err(&named)?.map_err(named);
        // Recheck on every buffer, so that revoking a token aborts its downloads.
        let allowed = body.map(move |piece| {
            needs.iter().try_for_each(|need| context.allow_now(need))?;
            piece
        });
        started(allowed.boxed()).await
    }

    /// Returns the size and ETag of the transformed content, running the transforms if necessary.
    ///
    /// # Errors
    /// `guest-failed` when the transforms fail on this capsule.
    pub async fn measure(&self, found: &Found) -> Result<Measure> {
        Ok(found.readers_measure(self.results.measure(found).await?))
    }

    /// The capsule at `path`, if there is one. Blocks.
    pub fn find(&self, view: &View, path: &str) -> Result<Option<Found>> {
        self.records.find(view, path)
    }
}

/// Wraps `body` for an HTTP response, holding `permit`. An error only breaks the connection, so the reason is logged.
pub fn download(body: Body, permit: tokio::sync::OwnedSemaphorePermit) -> Body {
    let logged = body.inspect_err(move |error| {
        let _until_the_stream_ends = &permit;
        tracing::warn!(reason = error.message, "a download was interrupted");
    });
    logged.boxed()
}

/// Waits for the first piece, so that an early failure is an ordinary error rather than a broken stream.
pub(crate) async fn started(body: Body) -> Result<Body> {
    let mut body = body.fuse();
    let first = body.try_next().await?;
    Ok(stream::iter(first.map(Ok)).chain(body).boxed())
}
