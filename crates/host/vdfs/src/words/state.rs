//! What a search knows about the words at a path.

use super::{Reading, Words};
use crate::entry::Loaded;
use althing_capsules::{Capsules, Found};
use althing_media_kinds::is_paper;
use althing_protocol::Result;
use althing_realm::View;

#[derive(Default)]
pub(super) struct State {
    /// Folded, each followed by a space.
    pub(super) words: String,
    pub(super) gap: Option<Gap>,
    pub(super) is_paper: bool,
}

/// Why a search may miss words of a file.
#[derive(PartialEq)]
pub(super) enum Gap {
    /// Its text layers are yet to be read.
    Waiting,
    /// It has pages that only the model can read.
    Scans,
    /// Its policy forbids automatic reading.
    SwitchedOff,
    /// It cannot be read to the end, for this reason.
    Fault(String),
}

impl State {
    /// A damaged entry counts as unread, so that it fails an attempt to read it rather than every search. Blocks.
    pub(super) fn at(capsules: &Capsules, view: &View, path: &str) -> Self {
        let state = Loaded::at(capsules, view, path).and_then(|entry| {
            entry.map_or(Ok(Self::default()), |entry| Self::of(capsules, view, &entry))
        });
        state.unwrap_or_else(|_| Self {
            gap: Some(Gap::Waiting),
            is_paper: is_paper(path, ""),
            ..Self::default()
        })
    }

    /// Blocks.
    pub(super) fn of(capsules: &Capsules, view: &View, entry: &Loaded) -> Result<Self> {
        let mut state = Self::default();
        if let Some(found) = &entry.capsule {
            let reading = Reading::of(view, found)?;
            state.is_paper = is_paper(&entry.path, found.content_type());
            state.gap = Gap::of(&reading, found);
            state.words = reading.words.words;
        }
        if let Some(supplied) = Words::supplied(capsules, view, entry)? {
            state.gap = None;
            state.add(&supplied.words);
        }
        Ok(state)
    }

    /// Both lists usually come from the same text, and the index should hold it once.
    fn add(&mut self, words: &str) {
        let mut all = Vec::from_iter(self.words.split_inclusive(' '));
        all.extend(words.split_inclusive(' '));
        all.sort_unstable();
        all.dedup();
        self.words = all.concat();
    }

    pub(super) fn is_unread(&self) -> bool {
        matches!(self.gap, Some(Gap::Waiting | Gap::Scans | Gap::SwitchedOff))
    }
}

impl Gap {
    fn of(reading: &Reading, found: &Found) -> Option<Self> {
        let Some(next) = reading.next.filter(|_| reading.lacks_pages()) else {
            return reading.fault.clone().map(Self::Fault);
        };
        Some(match (found.is_read_automatically(), next.with_model) {
            (false, _) => Self::SwitchedOff,
            (true, false) => Self::Waiting,
            (true, true) => Self::Scans,
        })
    }
}
