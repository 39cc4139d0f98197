//! Stores the words of papers, and finds papers by them. The text is extracted elsewhere.
//!
//! The words are a sealed value attached to the entry, so they are replicated, moved and deleted with it. Only the
//! in-memory index holds them as plaintext.

mod index;
mod search;

pub(crate) use index::Papers;
pub use search::{WordMatches, WordsInput};

use crate::{EntryPage, Tree, entry::Loaded, fold, limits::WORDS_BYTES_MAX, walk::Walk};
use althing_capsules::{
    Capsules, Change, FolderPath,
    attached::{self, KEYS_MAX, WORDS},
    path,
};
use althing_context::json::encode;
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use index::State;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// Files with these extensions are expected to have text, so a search reports them until they are read.
const PAPER_EXTENSIONS: [&str; 3] = ["pdf", "tif", "tiff"];
/// The other formats that OCR reads. Most such files are photos without text.
const PICTURE_EXTENSIONS: [&str; 6] = ["heic", "heif", "jpeg", "jpg", "png", "webp"];

/// The distinct words of one version of an entry.
#[derive(PartialEq, Serialize, Deserialize)]
pub struct Words {
    /// The entry's `hash` when it was read. Once a read returns different bytes, for example because a new policy
    /// redacts them, the words are ignored.
    content: String,
    /// Folded, each followed by a space, in order of first appearance.
    words: String,
    /// Whether the end of the text is missing.
    pub is_cut: bool,
    /// Whether OCR rejected the content, so that reading it again is pointless.
    is_unreadable: bool,
}

impl Words {
    /// Starts an empty list for the content that has the entry hash `content`.
    pub fn of(content: String) -> Self {
        Self { content, words: String::new(), is_cut: false, is_unreadable: false }
    }

    /// Records that the content with the entry hash `content` cannot be read.
    pub fn unreadable(content: String) -> Self {
        Self { is_unreadable: true, ..Self::of(content) }
    }

    /// Adds the new words of `text`, up to [`WORDS_BYTES_MAX`].
    pub fn add(&mut self, text: &str) {
        let mut known: HashSet<String> = self.words.split(' ').map(String::from).collect();
        for word in split(text).filter(|word| known.insert(word.clone())) {
            if self.words.len() + word.len() >= WORDS_BYTES_MAX {
                self.is_cut = true;
                return;
            }
            self.words.push_str(&word);
            self.words.push(' ');
        }
    }

    fn contains_all(&self, wanted: &[String]) -> bool {
        wanted.iter().all(|word| self.words.contains(word))
    }

    /// Returns the words of the content that a read of `entry` currently returns. Blocks.
    fn read(capsules: &Capsules, view: &View, entry: &Loaded) -> Result<Option<Self>> {
        let key = attached::key(&entry.path, WORDS);
        let stored = kv::get(view, &key)?.filter(|stored| stored.modify >= entry.content.create);
        let Some(stored) = stored else { return Ok(None) };
        let plain = capsules.keyring.unseal_value(view, &key, &stored.value)?;
        // The paper can be read again, so an unknown format only makes it unread.
        let words = plain.and_then(|plain| serde_json::from_slice::<Self>(&plain).ok());
        Ok(words.filter(|words| words.content == entry.hash()))
    }

    /// Builds a change that attaches the words to `path`. The same transaction must write the entry's header.
    pub(crate) async fn write(&self, capsules: &Capsules, path: &str) -> Result<Change> {
        capsules.seal_value(&attached::key(path, WORDS), &encode(self)).await
    }
}

/// Splits `text` into folded words. Punctuation is kept, so that `ZX-448812` and `12,50` match only as written.
fn split(text: &str) -> impl Iterator<Item = String> {
    let words = text.split(|it: char| it.is_whitespace() || it.is_control());
    words.filter(|word| !word.is_empty()).map(|word| {
        // Typesetters use dashes, apostrophes and soft hyphens that keyboards lack.
        let typed = word.chars().filter(|it| *it != '\u{ad}').map(|it| match it {
            '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
            '\u{2019}' => '\'',
            other => other,
        });
        fold(&String::from_iter(typed))
    })
}

fn is_paper(path: &str) -> bool {
    has_extension(path, &PAPER_EXTENSIONS)
}

/// Hidden files are excluded, since macOS stores the attributes of `a.pdf` as `._a.pdf`.
fn has_extension(path: &str, extensions: &[&str]) -> bool {
    let Some((_, own)) = path.rsplit_once('.') else { return false };
    extensions.iter().any(|it| it.eq_ignore_ascii_case(own)) && !path::name(path).starts_with('.')
}

/// The files of a folder whose words are wanted.
#[derive(Clone, Copy)]
pub enum Formats {
    /// PDFs and TIFFs.
    Papers,
    /// All formats that OCR reads.
    PapersAndPictures,
}

impl Tree {
    /// Returns a page with the next file below `folder` whose words are not stored.
    ///
    /// # Errors
    /// `conflict` for a folder in a mount.
    pub async fn next_unread(
        &self,
        context: &Context,
        folder: FolderPath,
        formats: Formats,
        after: Option<String>,
    ) -> Result<EntryPage> {
        let index = match formats {
            Formats::Papers => Some(self.papers(context.read).await?.unread),
            Formats::PapersAndPictures => None,
        };
        let walk = Walk {
            folder: folder.into(),
            is_recursive: true,
            after,
            limit: Some(1),
            index,
            ..Walk::default()
        };
        let context = context.clone();
        let page = self.capsules.inspect(context.read, move |capsules, view| {
            walk.page(capsules, view, &context, |entry, _| {
                (is_paper(&entry.path) || has_extension(&entry.path, &PICTURE_EXTENSIONS))
                    && matches!(State::at(capsules, view, &entry.path), State::Unread)
            })
        });
        page.await
    }

    /// Stores `words` for the entry at `path`. The caller needs `sys/get` and `sys/put`.
    ///
    /// # Errors
    /// `denied`; `not-found`; `conflict` if the content has changed, or the entry has no room for another attached key.
    pub async fn set_words(&self, context: &Context, path: &str, words: &Words) -> Result<()> {
        let place = self.place(context, path, &["put"]).await?;
        let prepare = || async {
            let found = self.inspect(&place, Freshness::Linearizable, |capsules, view, entry| {
                check_room(view, &entry)?;
                Ok((Words::read(capsules, view, &entry)?, entry))
            });
            let (old, entry) = found.await?;
            if entry.hash() != words.content {
                return Err(Error::conflict(format!(
                    "file {path}: changed while it was being read; read it again"
                )));
            }
            // A sidecar may have supplied the words of a file that OCR rejects.
            if old.is_some_and(|old| old == *words || words.is_unreadable) {
                return Ok((Change::default(), ()));
            }
            let head = entry.head.write(&self.capsules, &entry.path).await?;
            let words = words.write(&self.capsules, &entry.path).await?;
            Ok((entry.guard().and(head).and(words), ()))
        };
        self.change(context, prepare).await.map(drop)
    }
}

/// A move or a deletion would leave an attached key beyond the limit behind. Blocks.
fn check_room(view: &View, entry: &Loaded) -> Result<()> {
    let names = attached::names(view, &entry.path, entry.content.create)?;
    if names.iter().filter(|name| *name != WORDS).count() < KEYS_MAX {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "file {}: has so many sidecars that its words do not fit; delete one with `althing kv del`",
        entry.path
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_stored_once_and_as_they_are_typed() {
        let mut words = Words::of(String::new());
        words.add("Nr. ZX\u{2011}448812\tMu\u{308}ller\0O\u{fb03}ce");
        words.add("MÜLLER Rech\u{ad}nung");
        assert_eq!(words.words, "nr. zx-448812 müller office rechnung ");
        assert!(!words.is_cut);
    }

    #[test]
    fn a_long_text_is_cut_at_the_limit() {
        let mut words = Words::of(String::new());
        words.add(&String::from_iter((0..WORDS_BYTES_MAX).map(|number| format!("{number} "))));
        assert!(words.is_cut);
        assert!((WORDS_BYTES_MAX - 6..=WORDS_BYTES_MAX).contains(&words.words.len()));
    }
}
