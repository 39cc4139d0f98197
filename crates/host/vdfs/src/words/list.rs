//! The distinct words of a text.

use crate::{fold, limits::WORDS_BYTES_MAX};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// The hyphen, the soft hyphen, and the one that typesetters use.
const HYPHENS: [char; 3] = ['-', '\u{ad}', '\u{2010}'];

/// The distinct words of one version of an entry.
#[derive(Serialize, Deserialize)]
pub struct Words {
    /// The entry's `hash` when it was read. Once a read returns different bytes, for example because a new policy
    /// redacts them, the words are ignored.
    pub(super) content: String,
    /// Folded, each followed by a space, in order of first appearance.
    pub(super) words: String,
    /// Whether the end of the text is missing.
    pub is_cut: bool,
}

impl Words {
    /// Starts an empty list for the content that has the entry hash `content`.
    pub fn of(content: String) -> Self {
        Self { content, words: String::new(), is_cut: false }
    }

    /// Whether the last word of `line` may go on in the next.
    pub fn is_broken(line: &str) -> bool {
        stem(line).is_some()
    }

    /// Adds the new words of `text`, up to [`WORDS_BYTES_MAX`].
    pub fn add(&mut self, text: &str) {
        let mut known: HashSet<String> = self.words.split(' ').map(String::from).collect();
        for word in split(text).chain(rejoined(text)).filter(|word| known.insert(word.clone())) {
            if self.words.len() + word.len() >= WORDS_BYTES_MAX {
                self.is_cut = true;
                return;
            }
            self.words.push_str(&word);
            self.words.push(' ');
        }
    }
}

/// Splits `text` into folded words. Punctuation is kept, so that `ZX-448812` and `12,50` match only as written.
pub(super) fn split(text: &str) -> impl Iterator<Item = String> + use<'_> {
    let words = text.split(|it: char| it.is_whitespace() || it.is_control());
    words.filter(|word| !word.is_empty()).map(typed)
}

/// Typesetters use dashes, apostrophes and soft hyphens that keyboards lack.
fn typed(word: &str) -> String {
    let typed = word.chars().filter(|it| *it != '\u{ad}').map(|it| match it {
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        '\u{2019}' => '\'',
        other => other,
    });
    fold(&String::from_iter(typed))
}

/// Returns each word that is broken at a line's end, without and with its hyphen, which may belong to the word.
fn rejoined(text: &str) -> impl Iterator<Item = String> {
    let pairs = text.lines().zip(text.lines().skip(1));
    let halves = pairs.filter_map(|(line, next)| Some((stem(line)?, split(next).next()?)));
    halves.flat_map(|(stem, rest)| [format!("{stem}{rest}"), format!("{stem}-{rest}")])
}

/// The last word of `line` without its hyphen, if it ends in one.
fn stem(line: &str) -> Option<String> {
    let start = line.trim_end().strip_suffix(HYPHENS)?;
    start.ends_with(char::is_alphanumeric).then(|| split(start).last())?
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
    fn a_word_goes_on_only_after_a_hyphen_and_only_in_the_next_line() {
        let mut words = Words::of(String::new());
        words.add("Termi\u{2010} \r\nnation -\nsee-\n\nmore");
        assert_eq!(words.words, "termi- nation - see- more termination termi-nation ");
    }

    #[test]
    fn a_long_text_is_cut_at_the_limit() {
        let mut words = Words::of(String::new());
        words.add(&String::from_iter((0..WORDS_BYTES_MAX).map(|number| format!("{number} "))));
        assert!(words.is_cut);
        assert!((WORDS_BYTES_MAX - 6..=WORDS_BYTES_MAX).contains(&words.words.len()));
    }
}
