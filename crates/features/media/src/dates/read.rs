//! Reads the dates of one file.

use super::Dates;
use crate::{Media, MediaKind, decoder::Member, takeout};
use althing_capsules::{Capsules, Change, Found, WHOLE, collect};
use althing_models_wire::{DateSearch, Excerpt, MediaRequest, Moment};
use althing_operations::Context;
use althing_protocol::{Kind, Result};
use althing_realm::View;
use bytes::Bytes;

/// Successive read sizes, tried until a date is found. Their total fits in one peer message.
const PART_BYTES: [usize; 6] = [128 << 10, 256 << 10, 512 << 10, 1 << 20, 4 << 20, 8 << 20];
const JSON_BYTES_MAX: usize = 1 << 20;

/// A picture or video with dates still to be read.
pub(super) struct Unread {
    found: Found,
    size: u64,
    known: Option<Dates>,
    takeout_json: Option<Found>,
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
        if MediaKind::of(path, &file.content_type).is_none() {
            return Ok(None);
        }
        let known = Dates::get(view, &found)?;
        if known.is_some_and(|known| known.takeout.is_some()) {
            return Ok(None);
        }
        let paths = takeout::json_paths(path);
        let takeout_json =
            paths.iter().find_map(|path| capsules.find(view, path).transpose()).transpose()?;
        let has_news = known.is_none() || takeout_json.is_some();
        Ok(has_news.then_some(Self { found, size: file.size, known, takeout_json }))
    }

    /// Returns the change that records the dates. It is empty if they were already known.
    pub(super) async fn read(&self, media: &Media, member: Member) -> Result<Change> {
        let camera = match self.known {
            Some(known) => known.camera,
            None => none_if_damaged(self.camera_date(media, member).await)?,
        };
        let takeout = none_if_damaged(self.takeout_date(media, member).await)?;
        let dates = Dates { camera, takeout };
        if self.known == Some(dates) { Ok(Change::default()) } else { dates.note(&self.found) }
    }

    async fn camera_date(&self, media: &Media, member: Member) -> Result<Option<Moment>> {
        let mut excerpt = Excerpt::new(self.size);
        let mut start = 0_u64;
        for length in PART_BYTES {
            let part = media
                .capsules
                .read_as_node(&self.found, start..start.saturating_add(length as u64));
            excerpt.add(start, &collect("part of a file", part, length).await?);
            let sent = Bytes::copy_from_slice(excerpt.as_bytes());
            match media.decoder.ask(member, MediaRequest::CameraDate, sent).await? {
                DateSearch::Found(moment) => return Ok(Some(moment)),
                DateSearch::Absent => break,
                DateSearch::Needs { offset } => start = offset,
            }
        }
        Ok(None)
    }

    async fn takeout_date(&self, media: &Media, member: Member) -> Result<Option<Moment>> {
        let Some(json) = &self.takeout_json else { return Ok(None) };
        let bytes =
            collect("JSON file", media.capsules.read_as_node(json, WHOLE), JSON_BYTES_MAX).await?;
        media.decoder.ask(member, MediaRequest::TakeoutDate, bytes.into()).await
    }
}

/// Treats a corrupt file as having no date, since retrying would not help.
fn none_if_damaged(date: Result<Option<Moment>>) -> Result<Option<Moment>> {
    match date {
        Err(error) if error.kind == Kind::Invalid => Ok(None),
        date => date,
    }
}
