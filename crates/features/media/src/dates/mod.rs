//! Extracts dates embedded in files. The leader reads each picture and video once, however it was uploaded.

mod follow;
mod read;

pub(crate) use follow::follow;

use althing_capsules::{Change, Found};
use althing_context::records::{self, Record};
use althing_models_wire::Moment;
use althing_protocol::Result;
use althing_realm::View;
use serde::{Deserialize, Serialize};

const FACT: &str = "dates";

/// The dates extracted from a file. Stored even if empty, so that the file is not read again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Dates {
    pub(crate) camera: Option<Moment>,
    pub(crate) takeout: Option<Moment>,
}

impl Record for Dates {
    const NOUN: &str = "dates of a picture";
    const VERSION: u32 = 1;
}

impl Dates {
    /// Returns the stored dates, or `None` if not yet extracted. They are derived data, so a corrupt record is rebuilt.
    /// Blocks.
    pub(crate) fn get(view: &View, found: &Found) -> Result<Option<Self>> {
        Ok(found.fact(view, FACT)?.and_then(|value| records::decode(&value).ok()))
    }

    fn note(&self, found: &Found) -> Result<Change> {
        found.note_fact(FACT, &records::encode(self)?)
    }
}
