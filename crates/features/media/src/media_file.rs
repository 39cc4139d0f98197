//! The compact description of a picture or video that is used for sorting, pairing and finding copies.

use crate::{
    MediaKind,
    dates::Dates,
    item::{DateSource, MediaItem},
    pair::Evidence,
};
use althing_capsules::Found;
use althing_models_wire::Moment;
use althing_operations::Context;
use althing_protocol::{Hash, Result};
use althing_realm::View;
use std::sync::Arc;

/// A picture or video as one caller sees it.
pub(crate) struct MediaFile {
    pub(crate) path: Arc<str>,
    /// The capsule's UUID.
    pub(crate) id: String,
    pub(crate) revision: u64,
    /// Equal for files that give this caller the same bytes.
    pub(crate) content: Hash,
    pub(crate) kind: MediaKind,
    pub(crate) taken: Moment,
    pub(crate) certainty: Certainty,
    pub(crate) is_pending: bool,
    pub(crate) evidence: Evidence,
}

/// How reliable a date is, the most reliable first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Certainty {
    Corrected,
    Recorded,
    Guessed,
}

impl MediaFile {
    /// Returns `None` if the file is not a picture or video. Blocks.
    pub(crate) fn of(view: &View, context: &Context, found: &Found) -> Result<Option<Self>> {
        let Some(item) = MediaItem::of(view, context, found)? else { return Ok(None) };
        let dates = Dates::get(view, found)?.unwrap_or_default();
        // Empty files are failed transfers of different photos, not copies of one.
        let content = if item.capsule.size == 0 { &item.capsule.path } else { &found.version() };
        Ok(Some(Self {
            content: Hash::of(content.as_bytes()),
            path: item.capsule.path.into(),
            id: item.capsule.id,
            revision: item.capsule.revision,
            kind: item.kind,
            taken: item.taken,
            certainty: match item.taken_from {
                DateSource::Person => Certainty::Corrected,
                DateSource::Camera | DateSource::Takeout | DateSource::Uploader => {
                    Certainty::Recorded
                }
                DateSource::FileTime | DateSource::UploadTime => Certainty::Guessed,
            },
            is_pending: item.pending,
            evidence: Evidence::from(dates),
        }))
    }
}
