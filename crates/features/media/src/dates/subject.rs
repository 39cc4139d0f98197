//! Ties an XMP file to the first picture that it dated, so that a later picture of the same name does not inherit it.

use althing_capsules::{Change, Found};
use althing_context::records::{self, Record};
use althing_models_wire::Moment;
use althing_protocol::Result;
use althing_realm::View;
use serde::{Deserialize, Serialize};

const FACT: &str = "subject";

/// The picture that an XMP file describes. Stored as a fact of the XMP file.
#[derive(Serialize, Deserialize)]
pub(super) struct Subject {
    content: String,
    camera: Option<Moment>,
}

impl Record for Subject {
    const NOUN: &str = "subject of an XMP file";
    const VERSION: u32 = 1;
}

impl Subject {
    pub(super) fn new(picture: &Found, camera: Option<Moment>) -> Self {
        Self { content: picture.version(), camera }
    }

    /// Returns `None` if `xmp` has not dated a picture yet. Blocks.
    pub(super) fn of(view: &View, xmp: &Found) -> Result<Option<Self>> {
        Ok(xmp.facts(view).get(FACT)?.and_then(|value| records::decode(&value).ok()))
    }

    pub(super) fn note(&self, xmp: &Found) -> Result<Change> {
        xmp.note_fact(FACT, &records::encode(self)?)
    }

    /// A raw file, its JPEG and their edits differ in content, but share the camera's date.
    pub(super) fn is_same_picture(&self, other: &Self) -> bool {
        self.content == other.content || (self.camera.is_some() && self.camera == other.camera)
    }
}
