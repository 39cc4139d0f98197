//! Reads the dates of one file.

use super::{Dates, ExportedXmp, FACT, PARSER_VERSION, subject::Subject, xmp};
use crate::{Media, MediaKind, decoder::Member, takeout};
use althing_capsules::{Capsules, Change, Found, collect};
use althing_context::records;
use althing_models_wire::{Capture, CaptureSearch, Excerpt, MediaRequest, Moment};
use althing_operations::Context;
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, View};
use bytes::Bytes;

/// Successive read sizes, tried until the metadata is complete. Their total fits in one peer message.
const PART_BYTES: [usize; 6] = [128 << 10, 256 << 10, 512 << 10, 1 << 20, 4 << 20, 8 << 20];
/// How much of a Takeout or XMP file is read.
const COMPANION_BYTES_MAX: usize = 1 << 20;

/// A picture or video with dates still to be read.
pub(super) struct Unread {
    found: Found,
    size: u64,
    /// The name of the fact to write.
    fact: String,
    known: Option<Dates>,
    json_files: Vec<Found>,
    xmp_files: Vec<Found>,
    /// The UUIDs of `json_files` and `xmp_files`.
    companions: Vec<String>,
}

impl Unread {
    /// Looks up a file whose dates still need extracting. Blocks.
    pub(super) fn at(
        capsules: &Capsules,
        view: &View,
        node: &Context,
        path: &str,
    ) -> Result<Option<Self>> {
        let Some(found) = capsules.find(view, path)? else { return Ok(None) };
        let file = found.show(node);
        let Some(kind) = MediaKind::of(path, &file.content_type) else { return Ok(None) };
        let existing = |paths: Vec<String>| -> Result<Vec<Found>> {
            paths.iter().filter_map(|path| capsules.find(view, path).transpose()).collect()
        };
        let json_files = existing(takeout::json_paths(path))?;
        let xmp_files = existing(xmp::dating_paths(path, kind))?;
        let companions =
            Vec::from_iter(json_files.iter().chain(&xmp_files).map(|it| it.show(node).id));
        let known = Dates::get(view, &found)?;
        if let Some(known) = &known
            && known.is_current()
            && companions.iter().all(|id| known.companions.contains(id))
        {
            return Ok(None);
        }
        // A companion must not change the date of a copy in another folder, which may have other readers and writers.
        let own_fact = found.facts(view).name_for_copy(FACT);
        let differs_from_copies = found.facts(view).get(&own_fact)?.is_some()
            || (!companions.is_empty() && capsules.has_copies(&found));
        let fact = if differs_from_copies { own_fact } else { FACT.into() };
        Ok(Some(Self { found, size: file.size, fact, known, json_files, xmp_files, companions }))
    }

    /// Returns the change that records the dates. A known date outlives the companion that it came from.
    pub(super) async fn read(&self, media: &Media, member: Member) -> Result<Change> {
        let mut dates = self.known.clone().unwrap_or_default();
        if !dates.is_current() {
            let capture = self.search(media, member).await?;
            dates.capture = Capture { taken: capture.taken.or(dates.capture.taken), ..capture };
            dates.parser = Some(PARSER_VERSION);
        }
        let takeout = first_date(media, member, MediaRequest::TakeoutDate, &self.json_files);
        dates.takeout = takeout.await?.or(dates.takeout);
        let (xmp_files, claims) = self.claim_xmp_files(media, dates.capture.taken).await?;
        if !xmp_files.is_empty() {
            dates.xmp = first_date(media, member, MediaRequest::XmpDate, &xmp_files).await?;
        }
        dates.companions.clone_from(&self.companions);
        Ok(self.note(&dates)?.and(claims))
    }

    /// Returns the XMP files that describe no other picture, and the change that ties them to this one.
    async fn claim_xmp_files(
        &self,
        media: &Media,
        camera: Option<Moment>,
    ) -> Result<(Vec<Found>, Change)> {
        let picture = Subject::new(&self.found, camera);
        let mut candidates = Vec::new();
        for xmp in &self.xmp_files {
            let start = read_part(media, xmp, 0, ExportedXmp::BYTES_MAX).await?;
            if ExportedXmp::parse(&start).is_none_or(|it| self.found.is_upload_of(it.hash)) {
                candidates.push(xmp.clone());
            }
        }
        let claimed = media.capsules.inspect(Freshness::Local, move |_, view| {
            let mut files = Vec::new();
            let mut claims = Change::default();
            for xmp in candidates {
                if Subject::of(view, &xmp)?.is_none_or(|it| it.is_same_picture(&picture)) {
                    claims = claims.and(picture.note(&xmp)?);
                    files.push(xmp);
                }
            }
            Ok((files, claims))
        });
        claimed.await
    }

    fn note(&self, dates: &Dates) -> Result<Change> {
        if self.known.as_ref() == Some(dates) {
            return Ok(Change::default());
        }
        self.found.note_fact(&self.fact, &records::encode(dates)?)
    }

    /// Sends the worker the parts of the file that it asks for.
    async fn search(&self, media: &Media, member: Member) -> Result<Capture> {
        let mut excerpt = Excerpt::new(self.size);
        let mut search = CaptureSearch { needs: Some(0), ..CaptureSearch::default() };
        for length in PART_BYTES {
            let Some(start) = search.needs else { break };
            excerpt.add(start, &read_part(media, &self.found, start, length).await?);
            let sent = Bytes::copy_from_slice(excerpt.as_bytes());
            match none_if_damaged(media.decoder.ask(member, MediaRequest::Capture, sent).await)? {
                Some(reply) => search = reply,
                None => break,
            }
        }
        Ok(search.capture)
    }
}

async fn first_date(
    media: &Media,
    member: Member,
    request: MediaRequest,
    companions: &[Found],
) -> Result<Option<Moment>> {
    for companion in companions {
        let bytes = read_part(media, companion, 0, COMPANION_BYTES_MAX).await?;
        let date = none_if_damaged(media.decoder.ask(member, request, bytes.into()).await)?;
        if date.is_some() {
            return Ok(date);
        }
    }
    Ok(None)
}

async fn read_part(media: &Media, file: &Found, start: u64, length: usize) -> Result<Vec<u8>> {
    let part = media.capsules.read_as_node(file, start..start.saturating_add(length as u64));
    collect("part of a file", part, length).await
}

/// Treats a corrupt file as having no metadata, since retrying would not help.
fn none_if_damaged<T>(reply: Result<Option<T>>) -> Result<Option<T>> {
    match reply {
        Err(error) if error.kind == Kind::Invalid => Ok(None),
        reply => reply,
    }
}
