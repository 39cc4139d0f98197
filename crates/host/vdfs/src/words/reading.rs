//! What the nodes have read of a file. It is a fact of the file, so they need no grant in private folders.

use super::Words;
use althing_capsules::{Change, Found};
use althing_context::records::{self, Record};
use althing_protocol::Result;
use althing_realm::View;
use serde::{Deserialize, Serialize};

pub(super) const FACT: &str = "words";

/// The words of a file so far. Its pages are read twice: first their text layers, and then with the OCR model.
#[derive(Serialize, Deserialize)]
pub struct Reading {
    /// The words of the pages that were read.
    #[serde(flatten)]
    pub words: Words,
    /// Where to go on. None at the end.
    pub next: Option<Position>,
    /// Whether a page has no usable text layer.
    pub has_scans: bool,
    /// Why words are missing for good, and what to do about it.
    pub fault: Option<String>,
    /// How often the page `next` was begun without a result, for example for lack of memory.
    pub attempts: u8,
}

/// A page in one of the two passes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The page, counting from 1.
    pub page: u32,
    /// Whether this is the second pass.
    pub with_model: bool,
}

impl Record for Reading {
    const NOUN: &str = "words of a paper";
    const VERSION: u32 = 1;
}

impl Reading {
    /// Starts at the first page, and adds to `words`.
    pub fn after(words: Words) -> Self {
        let next = Some(Position { page: 1, with_model: false });
        Self { words, next, has_scans: false, fault: None, attempts: 0 }
    }

    /// Returns the reading of the bytes that a read of `found` returns. It may not have begun. Blocks.
    pub fn of(view: &View, found: &Found) -> Result<Self> {
        let stored = found.facts(view).get(&found.name_for_result(FACT))?;
        // The file can be read again, so an unknown format only makes it unread.
        let stored = stored.and_then(|value| records::decode::<Self>(&value).ok());
        let current = stored.filter(|it| it.words.content == found.version());
        Ok(current.unwrap_or_else(|| Self::after(Words::of(found.version()))))
    }

    /// Builds the change that stores this reading of `found`.
    pub fn note(&self, found: &Found) -> Result<Change> {
        found.note_fact(&found.name_for_result(FACT), &records::encode(self)?)
    }

    /// Whether some pages have given no words yet. Otherwise, the model only checks the text layers.
    pub fn lacks_pages(&self) -> bool {
        self.next.is_some_and(|next| !next.with_model || self.has_scans)
    }
}
