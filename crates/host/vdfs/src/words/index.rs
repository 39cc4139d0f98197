//! The in-memory index of words. It only yields candidates, which the caller must authorise and verify.

use super::{
    reading::FACT,
    state::{Gap, State},
};
use crate::{
    Tree,
    limits::WORD_INDEX_BYTES_MAX,
    mirror::Facts,
    names::{Blocks, Text, TextIndex},
};
use althing_capsules::{
    Capsules,
    attached::{self, WORDS},
};
use althing_media_kinds::may_be_paper;
use althing_operations::memory;
use althing_protocol::{Result, capsules::POLICIES};
use althing_realm::{Freshness, View, blocking};
use std::sync::Arc;

pub(crate) struct Papers {
    read: TextIndex,
    /// These hold paths without text. `scans` and `switched_off` are parts of `unread`.
    unread: TextIndex,
    scans: TextIndex,
    switched_off: TextIndex,
    unreadable: TextIndex,
    /// Once `read` has this size, it takes only paths, and each search reads their words from the state.
    bytes_max: usize,
}

/// A copy of [`Papers`] that can be searched without blocking others.
pub(super) struct Snapshot {
    pub(super) read: Arc<Blocks>,
    pub(super) unread: Arc<Blocks>,
    pub(super) scans: Arc<Blocks>,
    pub(super) switched_off: Arc<Blocks>,
    pub(super) unreadable: Arc<Blocks>,
}

impl Default for Papers {
    fn default() -> Self {
        Self {
            read: TextIndex::default(),
            unread: TextIndex::default(),
            scans: TextIndex::default(),
            switched_off: TextIndex::default(),
            unreadable: TextIndex::default(),
            bytes_max: memory::share(WORD_INDEX_BYTES_MAX),
        }
    }
}

impl Papers {
    fn set(&mut self, path: &str, state: State) -> Result<()> {
        if may_be_paper(path) {
            for (index, has_path) in [
                (&mut self.unread, state.is_unread()),
                (&mut self.scans, state.gap == Some(Gap::Scans)),
                (&mut self.switched_off, state.gap == Some(Gap::SwitchedOff)),
                (&mut self.unreadable, matches!(state.gap, Some(Gap::Fault(_)))),
            ] {
                index
                    .set(path, (state.is_paper && has_path).then(|| Text::Folded(String::new())))?;
            }
        }
        let text = match state.words {
            words if words.is_empty() => None,
            _ if self.read.bytes() >= self.bytes_max => Some(Text::Unknown),
            words => Some(Text::Folded(words)),
        };
        self.read.set(path, text)
    }
}

impl Facts for Papers {
    /// A policy determines the `hash` of each file below it, and thus whether its words are current.
    const SETTINGS: Option<&str> = Some(POLICIES);
    const FILE_FACT: Option<&str> = Some(FACT);

    fn note(&mut self, capsules: &Capsules, view: &View, path: &str) -> Result<()> {
        self.set(path, State::at(capsules, view, path))
    }

    /// Skips photos without any lookup, unless the scan reaches their words.
    fn meet(&mut self, capsules: &Capsules, view: &View, path: &str, key: &[u8]) -> Result<()> {
        let is_due = if may_be_paper(path) {
            key == path.as_bytes()
        } else {
            key == attached::key(path, WORDS).as_bytes() || !key.starts_with(path.as_bytes())
        };
        let state = is_due.then(|| State::at(capsules, view, path));
        // A scan starts empty, so it has nothing to remove.
        let state = state.filter(|it| it.is_paper || !it.words.is_empty());
        state.map_or(Ok(()), |state| self.set(path, state))
    }
}

impl Tree {
    /// Returns the index at the requested freshness. The first call builds it.
    pub(super) async fn papers(&self, read: Freshness) -> Result<Snapshot> {
        let mut papers = self.papers.facts(&self.capsules, read).await?;
        blocking(move || {
            Ok(Snapshot {
                read: papers.read.snapshot()?,
                unread: papers.unread.snapshot()?,
                scans: papers.scans.snapshot()?,
                switched_off: papers.switched_off.snapshot()?,
                unreadable: papers.unreadable.snapshot()?,
            })
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Hash;

    #[test]
    fn a_full_index_takes_only_paths_and_misses_no_paper() {
        let mut papers = Papers { bytes_max: 20_000, ..Papers::default() };
        let word = |number: u32| Hash::of(&number.to_le_bytes()).to_string();
        let path = |number: u32| format!("/{number}.pdf");
        for number in 0..100 {
            let words = (0..20).map(|at| word(100 * at + number) + " ").collect();
            papers.set(&path(number), State { words, ..State::default() }).unwrap();
            papers.read.snapshot().unwrap();
        }
        assert!(papers.read.bytes() < 23_000, "{}", papers.read.bytes());
        let blocks = papers.read.snapshot().unwrap();
        for number in 0..100 {
            let mut candidates = blocks.candidates("/", "", &[word(number)]);
            assert!(candidates.any(|it| it.unwrap() == path(number)), "{number}");
            papers.set(&path(number), State::default()).unwrap();
        }
        papers.read.snapshot().unwrap();
        assert_eq!(papers.read.bytes(), 0);
    }
}
