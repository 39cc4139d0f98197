//! The dates in the files themselves. The leader reads each picture and video once, whichever route it came by.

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

/// What the leader has found. A file without any date has a record too, so that it is not read again.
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
    /// None until the leader has read the file. No person has set this record, so an unreadable one is made again. Blocks.
    pub(crate) fn get(view: &View, found: &Found) -> Result<Option<Self>> {
        Ok(found.fact(view, FACT)?.and_then(|value| records::decode(&value).ok()))
    }

    fn note(&self, found: &Found) -> Result<Change> {
        found.note_fact(FACT, &records::encode(self)?)
    }
}
