//! The first phase of a write: storing the data and sealing its record.

use crate::{
    Announced, Body, Capsules, Change, Content, FilePath, WHOLE, correction,
    limits::{METADATA_BYTES_MAX, TYPE_BYTES_MAX},
    placement::Plan,
    record::{Details, Record},
    target::{Site, Target},
};
use althing_chunks::{Destination, tasks::timed};
use althing_media_kinds::Format;
use althing_operations::Context;
use althing_protocol::{Cause, Error, Result};
use althing_realm::now_us;
use althing_transforms::{Policy, Trigger};
use data_encoding::HEXLOWER;
use futures::{StreamExt, TryStreamExt};
use md5::{Digest, Md5};
use parking_lot::Mutex;
use std::{collections::BTreeMap, io, sync::Arc};

/// The attributes that a writer sets on a capsule.
#[derive(Clone, Debug, Default)]
pub struct Attributes {
    /// The media type. Defaults to detection by the first bytes, then by the file extension.
    pub content_type: Option<String>,
    /// User-defined metadata.
    pub metadata: BTreeMap<String, String>,
    /// The unquoted ETag that an S3 client expects for its upload.
    pub etag: Option<String>,
}

impl Attributes {
    /// Validates the attributes. Call this before receiving the body to fail early.
    ///
    /// # Errors
    /// `invalid`, naming the attribute.
    pub fn check(&self) -> Result<()> {
        let fits_header = |text: &String| {
            text.len() <= TYPE_BYTES_MAX
                && text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic())
        };
        if !self.content_type.as_ref().is_none_or(fits_header) {
            return Err(Error::invalid(format!(
                "type: expected at most {TYPE_BYTES_MAX} printable ASCII characters, like image/jpeg"
            )));
        }
        // A corrected file must stay copyable, even if its metadata was full before.
        let own = self.metadata.iter().filter(|(name, value)| !correction::is_field(name, value));
        let bytes: usize = own.map(|(name, value)| name.len() + value.len()).sum();
        if bytes > METADATA_BYTES_MAX {
            return Err(Error::invalid(format!(
                "metadata: has {bytes} bytes; use at most {METADATA_BYTES_MAX}"
            )));
        }
        Ok(())
    }

    pub(crate) fn content_type(&self, path: &str, head: &[u8]) -> String {
        let given = self.content_type.as_deref().filter(|given| !given.is_empty());
        // Most camera raw formats have a TIFF header, so use the extension for those.
        let seen = Format::of(path, head).filter(|it| *it != Format::Tiff).map(Format::media_type);
        let guessed = || mime_guess::from_path(path).first_or_octet_stream().to_string();
        given.or(seen).map_or_else(guessed, str::to_owned)
    }
}

/// Uploaded data, transformed and flushed to disk. Invisible to readers until [`Capsules::seal`] and a commit.
#[derive(Clone)]
pub struct Received {
    pub(crate) target: Target,
    pub(crate) content: Content,
    /// If transforms ran: BLAKE3 of their input, and MD5 of their output.
    transformed: Option<(String, String)>,
    /// If transforms ran: the size of their input.
    sent_bytes: Option<u64>,
    plan: Option<Plan>,
    pub(crate) head: Arc<[u8]>,
}

impl Received {
    /// Changes the destination path. [`Capsules::seal`] fails if the new path has a different policy.
    pub fn at(mut self, path: &FilePath) -> Self {
        path.clone_into(&mut self.target.path);
        self
    }

    pub(crate) fn record(&self, attributes: Attributes) -> Record {
        self.record_at(&self.target.path, attributes)
    }

    /// Builds the record for `key`, which may be longer than a file path if it belongs to a sidecar.
    pub(crate) fn record_at(&self, key: &str, attributes: Attributes) -> Record {
        let hash = self.content.hash.to_string();
        let content_type = attributes.content_type(key, &self.head);
        // MD5 would be the slowest stage of a put. S3 clients do not treat an ETag with a dash as an MD5.
        let etag_of = |hash: &str| attributes.etag.unwrap_or_else(|| format!("{}-1", &hash[..32]));
        let (etag, sent) = match &self.transformed {
            Some((sent, md5)) if *sent != hash => {
                (md5.clone(), Some((sent.clone(), etag_of(sent))))
            }
            _ => (etag_of(&hash), None),
        };
        let plan = self.plan.as_ref();
        let new_id = uuid::Builder::from_random_bytes(rand::random());
        let details = Details {
            id: plan.map_or(new_id.into_uuid(), |plan| plan.id),
            hash,
            etag,
            content_type,
            metadata: attributes.metadata,
            modified_us: now_us(),
            is_encrypted: plan.map_or(self.target.packing(), |plan| plan.packing).encrypts(),
            written_by: self.target.rule.writer(),
            sent,
            placed: plan.map(|plan| plan.placed.clone()),
            ..Details::default()
        };
        Record { links: self.content.links.clone(), details }
    }
}

impl Capsules {
    /// Stores `body` according to the policy at `path`. `raw` skips the `on-write` transforms.
    ///
    /// # Errors
    /// Any error from `body`; `denied`; `guest-failed`; `invalid` for bad attributes; `exhausted` for a full disk;
    /// `unavailable` for too few keepers.
    pub async fn receive(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        raw: bool,
        announced: Announced,
        body: Body,
    ) -> Result<Received> {
        announced.check()?;
        let target = Target { announced, ..self.target(context, path, raw).await? };
        self.store_for(target, timed(body)).await
    }

    /// Stores one part of a multipart upload to `path`, without running transforms.
    pub async fn receive_part(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        announced: Announced,
        body: Body,
    ) -> Result<Content> {
        let mut target = Target { announced, ..self.target(context, path, false).await? };
        // Bytes that a transform has yet to redact are never stored unencrypted.
        if target.transforms() {
            target.rule.policy = Policy::default();
        }
        Ok(self.store_placed(&target, timed(body)).await?.0)
    }

    /// Streams an uploaded part. The assembled file reuses most of its chunks.
    pub fn read_part(&self, part: &Content) -> Body {
        self.store.read(&part.keys, &part.links, None, WHOLE)
    }

    /// Builds a change that creates a capsule from received data.
    ///
    /// # Errors
    /// `invalid` for bad attributes; `conflict` if the policy changed during the upload.
    pub async fn seal(
        self: &Arc<Self>,
        context: &Context,
        received: &Received,
        attributes: Attributes,
    ) -> Result<Change> {
        attributes.check()?;
        let before = &received.target;
        self.admit_write(context, &before.path).await?;
        let (path, mut record) = (before.path.clone(), received.record(attributes));
        let planned = self.at_site(context, move |site| {
            let Site { records, view, .. } = &site;
            record.details.identity = records.predecessor(view, &path).map(|it| it.identity);
            records.keep_correction(view, &path, &mut record.details)?;
            Ok((site.target(path, false)?, record))
        });
        let (now, record) = planned.await?;
        if (now.rule.writer(), now.packing()) != (before.rule.writer(), before.packing()) {
            return Err(Error::conflict(format!(
                "capsule {}: its policy changed during the put; put it again",
                now.path
            )));
        }
        let mut change = now.write(&record)?.holding(Arc::clone(&received.content.hold));
        change.is_upload = true;
        change.sent_bytes = received.sent_bytes;
        Ok(change)
    }

    pub(crate) async fn store_for(&self, target: Target, mut body: Body) -> Result<Received> {
        let sent = Arc::new(Mutex::new(blake3::Hasher::new()));
        let made = Arc::new(Mutex::new(Md5::new()));
        if target.transforms() {
            let sent = Arc::clone(&sent);
            let made = Arc::clone(&made);
            let chain = self.chains.chain(&target.rule, Trigger::OnWrite).await?;
            let input = body.inspect_ok(move |piece| _ = sent.lock().update(piece)).boxed();
            let output = self.chains.run(&chain, Trigger::OnWrite, input).await?;
            body = output.inspect_ok(move |piece| made.lock().update(piece)).boxed();
        }
        let head = Arc::new(Mutex::new(io::Cursor::new([0; Format::HEAD_BYTES])));
        let seen = Arc::clone(&head);
        let body = body.inspect_ok(move |piece| _ = io::Write::write(&mut *seen.lock(), piece));
        let (content, plan) = self.store_placed(&target, body.boxed()).await?;
        let md5 = || HEXLOWER.encode(&made.lock().finalize_reset());
        let transformed = target.transforms().then(|| (sent.lock().finalize().to_string(), md5()));
        let sent_bytes = target.transforms().then(|| sent.lock().count());
        Ok(Received {
            target,
            content,
            transformed,
            sent_bytes,
            plan,
            head: head.lock().get_ref().as_slice().into(),
        })
    }

    /// Places and stores `body`. The returned plan is `None` if the data goes to the first keepers.
    async fn store_placed(&self, target: &Target, body: Body) -> Result<(Content, Option<Plan>)> {
        // The declared size does not apply to transformed output.
        let known_size = target.announced.size.filter(|_| !target.transforms());
        // A completed multipart upload shares most chunks with its parts.
        let new_bytes = known_size.filter(|_| target.announced.upload.is_none()).unwrap_or(0);
        self.maintenance.repair.await_prints().await;
        let (_place, mut plan, mut body) = match target.rule.policy.placement {
            Some(_) => self.decisions.plan(target, known_size, body).await?,
            None => (None, None, body),
        };
        let is_default = plan.as_ref().is_none_or(|plan| plan.placed.is_default());
        // Only default placement needs a space check, since program layouts already exclude full members.
        if is_default {
            let trash_bytes = self.records.index().trash.bytes;
            self.store.check_room(new_bytes, trash_bytes).await?;
        }
        if is_default && target.rooms.has_choice() {
            let (chosen, whole) =
                self.decisions.plan_default(target, plan, new_bytes, body).await?;
            (plan, body) = (Some(chosen), whole);
        }
        let packing = plan.as_ref().map_or(target.packing(), |plan| plan.packing);
        let to = Destination {
            layout: target
                .rooms
                .fleet
                .resolve(plan.as_ref().and_then(|it| it.placed.layout.as_ref())),
            is_default,
            bytes_left: target.announced.size.unwrap_or(0).into(),
            is_sized: target.announced.size.is_some(),
            is_multipart: target.announced.upload.is_some(),
            reclaim: self.maintenance.collector.clone(),
        };
        let written = self.store.write(Arc::clone(&target.keys), packing, to, body).await;
        if written.as_ref().is_err_and(|error| error.is(Cause::DiskFull)) {
            self.maintenance.collector.note_refusal();
        }
        Ok((written?, plan))
    }
}
