//! Finds phrases in text whose spaces, case and accents OCR may have lost.

use std::{cell::RefCell, collections::BTreeMap};

/// Phrases indexed by first byte, each with a flag for whether it may start mid-word.
type Index = Vec<Vec<(bool, &'static str)>>;

thread_local! {
    /// The index of each list, keyed by its address. Each label is matched against about a thousand phrases.
    static INDEXES: RefCell<BTreeMap<*const str, Index>> = RefCell::default();
}

/// Text normalised to lowercase letters without accents, plus its word boundaries.
#[derive(Clone, Debug, Default)]
pub(super) struct Words {
    letters: String,
    /// Ascending offsets into `letters`: the start of each word, and the end of the last.
    bounds: Vec<usize>,
}

impl Words {
    pub(super) fn of(text: &str) -> Self {
        let mut words = Self::default();
        let mut before = ' ';
        let mut chars = text.chars().peekable();
        while let Some(mut c) = chars.next() {
            // Fix OCR errors like T0TAL.
            if c == '0' && before.is_alphabetic() && chars.peek().is_some_and(|c| c.is_alphabetic())
            {
                c = if before.is_uppercase() { 'O' } else { 'o' };
            }
            if c.is_alphabetic() {
                if !before.is_alphabetic() || (before.is_lowercase() && c.is_uppercase()) {
                    words.bounds.push(words.letters.len());
                }
                // Lowercase İ has its dot as a second character.
                match c {
                    'ß' => words.letters.push_str("ss"),
                    _ => words.letters.extend(c.to_lowercase().take(1).map(plain)),
                }
            }
            before = c;
        }
        words.bounds.push(words.letters.len());
        words
    }

    pub(super) fn letters(&self) -> &str {
        &self.letters
    }

    pub(super) fn count(&self) -> usize {
        self.bounds.len().saturating_sub(1)
    }

    /// Whether one of `phrases` occurs.
    ///
    /// `|` and line breaks separate the phrases. A phrase matches at word boundaries, except on a side that has `*`.
    /// Spaces are ignored in both the phrase and the text.
    pub(super) fn has(&self, phrases: &'static str) -> bool {
        self.position(phrases).is_some()
    }

    /// The offset of the first of `phrases` that occurs.
    pub(super) fn position(&self, phrases: &'static str) -> Option<usize> {
        INDEXES.with_borrow_mut(|indexes| {
            let index =
                indexes.entry(std::ptr::from_ref(phrases)).or_insert_with(|| index(phrases));
            self.letters.bytes().enumerate().position(|(at, byte)| {
                let is_bound = self.bounds.binary_search(&at).is_ok();
                index[usize::from(byte)]
                    .iter()
                    .any(|(is_open, phrase)| (*is_open || is_bound) && self.is_at(phrase, at))
            })
        })
    }

    /// Whether the text is short and begins with one of `phrases`.
    pub(super) fn is_titled(&self, phrases: &'static str) -> bool {
        self.count() <= 4 && self.position(phrases) == Some(0)
    }

    /// Whether the whole text is one of `phrases`.
    pub(super) fn is(&self, phrases: &'static str) -> bool {
        self.is_titled(phrases)
            && split(phrases).any(|phrase| phrase.replace([' ', '*'], "") == self.letters)
    }

    /// Whether `other` occurs in this text as whole words.
    pub(super) fn contains(&self, other: &Self) -> bool {
        self.bounds.iter().any(|at| self.is_at(&other.letters, *at))
    }

    fn is_at(&self, phrase: &str, mut at: usize) -> bool {
        // Match short phrases exactly, since one look-alike letter could form a different word.
        let is_lenient = phrase.len() >= 5;
        let fits =
            |wanted: u8, read: u8| wanted == read || (is_lenient && is_misread(wanted, read));
        for byte in phrase.bytes() {
            match byte {
                b' ' => {}
                b'*' => return true,
                _ if self.letters.as_bytes().get(at).is_some_and(|read| fits(byte, *read)) => {
                    at += 1
                }
                _ => return false,
            }
        }
        self.bounds.binary_search(&at).is_ok()
    }
}

/// Parses a `;`-separated table. A missing column is empty, and `#` begins a comment.
pub(super) fn records<const N: usize>(table: &str) -> impl Iterator<Item = [&str; N]> {
    table.lines().filter(|line| !line.starts_with('#')).map(|line| {
        let mut columns = line.split("; ");
        std::array::from_fn(|_| columns.next().unwrap_or_default())
    })
}

fn index(phrases: &'static str) -> Index {
    let mut index = vec![Vec::new(); 256];
    for phrase in split(phrases) {
        let rest = phrase.trim_start_matches('*');
        let Some(first) = rest.bytes().next() else { continue };
        for read in (b'a'..=b'z').filter(|read| is_misread(first, *read)).chain([first]) {
            index[usize::from(read)].push((rest != phrase, rest));
        }
    }
    index
}

fn split(phrases: &str) -> impl Iterator<Item = &str> {
    phrases.lines().flat_map(|line| line.split('|'))
}

/// Whether OCR can mistake a worn `printed` letter for `read`.
fn is_misread(printed: u8, read: u8) -> bool {
    matches!(
        (printed, read),
        (b't', b'i' | b'l' | b'f') | (b'l', b'i') | (b'i', b'l') | (b'o', b'u')
    )
}

fn plain(letter: char) -> char {
    const MARKED: &str =
        "àáâãäåāăąçćčďđèéêëēėęěğģìíîïīįıķĺļľłñńņňòóôõöøőŕřśšşșţťțùúûüūůűųýźżžάέήίϊΐόύώς";
    const PLAIN: &str =
        "aaaaaaaaacccddeeeeeeeeggiiiiiiikllllnnnnooooooorrsssstttuuuuuuuuyzzzαεηιιιουωσ";
    if letter.is_ascii() {
        return letter;
    }
    MARKED.chars().zip(PLAIN.chars()).find(|pair| pair.0 == letter).map_or(letter, |pair| pair.1)
}
