//! Extracts dates from files and their companions. The leader reads each picture and video once, however it was
//! uploaded.

mod exported;
mod follow;
mod name;
mod on_demand;
mod read;
mod subject;
mod xmp;

pub use exported::ExportedXmp;
pub(crate) use follow::Reader;
pub(crate) use name::date_in_name;
pub(crate) use on_demand::read_now;
pub use xmp::{XMP_SUFFIXES, xmp_paths};

use althing_capsules::{FileFacts, Found};
use althing_context::records::{self, Record};
use althing_models_wire::{Capture, Moment};
use althing_protocol::Result;
use althing_realm::View;
use serde::{Deserialize, Serialize};

/// The fact that all copies of a file share.
const FACT: &str = "dates";
/// Raise this when the worker learns to find more, so that stored files are read again.
const PARSER_VERSION: u32 = 1;

/// What was extracted for a file. Stored even if empty, so that the file is not read again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Dates {
    #[serde(flatten)]
    pub(crate) capture: Capture,
    pub(crate) takeout: Option<Moment>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) xmp: Option<Moment>,
    /// The [`PARSER_VERSION`] that produced `capture`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) parser: Option<u32>,
    /// The UUIDs of the Takeout and XMP files that were read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) companions: Vec<String>,
}

impl Record for Dates {
    const NOUN: &str = "dates of a picture";
    const VERSION: u32 = 1;
}

impl Dates {
    /// Returns the stored dates, or `None` if not yet extracted. Blocks.
    pub(crate) fn get(view: &View, found: &Found) -> Result<Option<Self>> {
        Self::among(found.facts(view))
    }

    /// Like [`Self::get`], for any version of a file. Blocks.
    pub(crate) fn among(facts: FileFacts) -> Result<Option<Self>> {
        match Self::in_fact(facts, &facts.name_for_copy(FACT))? {
            None => Self::in_fact(facts, FACT),
            own => Ok(own),
        }
    }

    /// Dates are derived data, so a corrupt record counts as missing and is rebuilt.
    fn in_fact(facts: FileFacts, name: &str) -> Result<Option<Self>> {
        Ok(facts.get(name)?.and_then(|value| records::decode(&value).ok()))
    }

    pub(crate) fn is_current(&self) -> bool {
        self.parser >= Some(PARSER_VERSION)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_record_keeps_its_dates_and_is_outdated() {
        let stored = br#"{"version": 1, "camera": "2019-07-01T12:30:00", "takeout": null}"#;
        let dates: Dates = records::decode(stored).unwrap();
        assert_eq!(dates.capture.taken, Some("2019-07-01T12:30".parse().unwrap()));
        assert!(!dates.is_current());
    }
}
