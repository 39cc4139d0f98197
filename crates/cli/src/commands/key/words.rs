//! Shows and reads the 24 words of a recovery key.

use crate::commands::credentials::secret;
use althing_protocol::{Error, Result, SecretKey};
use bip39::{Language, Mnemonic};
use std::io::{IsTerminal as _, stdin};
use zeroize::Zeroizing;

const WORDS: usize = 24;
const WORDS_PER_LINE: usize = 4;
/// Shortest accepted abbreviation. It identifies a BIP-39 word, and is all that fits on metal backup plates.
const LETTERS_MIN: usize = 4;
/// Maximum edit distance for suggesting a word.
const TYPOS_MAX: usize = 2;

/// Formats the words as a numbered grid for writing down.
pub(super) fn sheet(words: &[&str]) -> Zeroizing<String> {
    let cells = Vec::from_iter((1..).zip(words).map(|(n, word)| format!("{n:>4}. {word:<8}")));
    let lines = cells.chunks(WORDS_PER_LINE).map(|line| line.concat().trim_end().to_owned());
    Zeroizing::new(Vec::from_iter(lines).join("\n"))
}

/// Reads the words from `file`. Without a file, or with `-`, asks on the terminal or reads stdin.
pub(crate) fn read(file: Option<&str>) -> Result<SecretKey> {
    let file = file.filter(|file| *file != "-");
    if file.is_some_and(|file| file.split_whitespace().count() >= WORDS) {
        return Err(Error::invalid(
            "recovery words: other users can read a command line; name a file, or - to type the words",
        ));
    }
    let text = match file {
        None if stdin().is_terminal() => ask()?,
        _ => Zeroizing::new(secret::read(file.map(str::to_owned), "")?),
    };
    if file.is_none() && text.trim().is_empty() {
        return Err(Error::invalid(
            "recovery words: none were given; type them in a terminal, or give the file that holds them (see --help)",
        ));
    }
    let source = file.map_or_else(String::new, |file| format!(" in {file}"));
    parse(&text).map_err(|reason| Error::invalid(format!("recovery words{source}: {reason}")))
}

/// Prompts until all words are read, so that the rest of a multi-line paste does not reach the shell. Two empty lines
/// end the input.
fn ask() -> Result<Zeroizing<String>> {
    let mut text = Zeroizing::new(String::new());
    let mut was_empty = false;
    loop {
        let count = entries(&text).len();
        if count >= WORDS {
            return Ok(text);
        }
        let prompt = format!("Recovery words {} to {WORDS}", count + 1);
        let line = Zeroizing::new(secret::read(None, &prompt)?);
        if line.is_empty() && was_empty {
            return Ok(text);
        }
        was_empty = line.is_empty();
        text.push_str(&line);
        text.push('\n');
    }
}

/// Splits `text` into words with their optional numbers. Skips lines starting with `#`.
fn entries(text: &str) -> Vec<(Option<usize>, &str)> {
    let lines = text.split(['\n', '\r']).filter(|line| !line.trim_start().starts_with('#'));
    let mut entries = Vec::new();
    let mut number = None;
    for piece in lines.flat_map(|line| line.split(|c: char| !c.is_alphanumeric())) {
        let word = piece.trim_start_matches(|c: char| c.is_ascii_digit());
        number = piece[..piece.len() - word.len()].parse().ok().or(number);
        if !word.is_empty() {
            entries.push((number.take(), word));
        }
    }
    entries
}

fn parse(text: &str) -> Result<SecretKey, String> {
    let mut entries = entries(text);
    if entries.len() != WORDS {
        let count = entries.len();
        return Err(format!(
            "expected {WORDS} words, got {count}; give the words of `althing key recovery`, and no other text"
        ));
    }
    // Sort by number, since the words may be laid out in columns.
    if (1..=WORDS).all(|n| entries.iter().any(|(number, _)| *number == Some(n))) {
        entries.sort_by_key(|(number, _)| *number);
    }
    let words = (1..).zip(entries).map(|(n, (_, word))| listed(n, &word.to_lowercase()));
    let phrase = Zeroizing::new(words.collect::<Result<Vec<_>, _>>()?.join(" "));
    let words = Mnemonic::parse_in_normalized(Language::English, &phrase).map_err(|_| {
        "the checksum does not match, so a word is wrong or in the wrong place; compare each word with \
         your paper"
    })?;
    let bytes = Zeroizing::new(words.to_entropy_array().0);
    let [seed @ .., _] = &*bytes;
    Ok(SecretKey::from_seed(seed))
}

/// Looks up `typed`, which may be abbreviated, in the word list. `n` is its position, for error messages.
fn listed(n: usize, typed: &str) -> Result<&'static str, String> {
    let list = Language::English.word_list().iter().copied();
    let is_meant =
        |word: &&str| *word == typed || (typed.len() >= LETTERS_MIN && word.starts_with(typed));
    if let Some(word) = list.clone().find(is_meant) {
        return Ok(word);
    }
    let typos = |word: &str| strsim::damerau_levenshtein(typed, word);
    let near = list.filter(|word| word.len().abs_diff(typed.len()) <= TYPOS_MAX);
    let near = Vec::from_iter(near.map(|word| (typos(word), word)));
    let fewest = near.iter().map(|(typos, _)| *typos).min().filter(|typos| *typos <= TYPOS_MAX);
    let nearest = near.iter().filter(|(typos, _)| Some(*typos) == fewest).map(|(_, word)| *word);
    let remedy = match Vec::from_iter(nearest).join(" or ").as_str() {
        "" => "compare it with your paper".to_owned(),
        nearest => format!("did you mean {nearest}?"),
    };
    Err(format!("word {n} is not in the list of words; {remedy}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_backup::recovery;

    fn public(text: &str) -> Result<String, String> {
        parse(text).map(|key| key.public().to_string())
    }

    #[test]
    fn the_words_match_bip39() {
        let words = recovery::words(&SecretKey::from_seed(&[0; 32])).unwrap();
        assert_eq!(words, [vec!["abandon"; 23], vec!["art"]].concat());
    }

    #[test]
    fn all_input_formats_yield_the_same_key() {
        for seed in 0..20 {
            let key = SecretKey::from_seed(blake3::hash(&[seed]).as_bytes());
            let words = recovery::words(&key).unwrap();
            let columns =
                (0..12).map(|n| format!("{}) {}\t{}{}", n + 1, words[n], n + 13, words[n + 12]));
            let short = words.iter().map(|word| word.get(..LETTERS_MIN).unwrap_or(word));
            for text in [
                sheet(&words).to_string(),
                words.join(", ").to_uppercase(),
                format!("# my 2 houses\r{}", words.join("\r")),
                Vec::from_iter(columns).join("\r\n"),
                Vec::from_iter(short).join("\u{a0}"),
            ] {
                assert_eq!(public(&text), Ok(key.public().to_string()), "{text}");
            }
        }
    }

    #[test]
    fn errors_identify_the_mistake() {
        let with = |last: &str| public(&format!("{}{last}", "abandon ".repeat(23))).unwrap_err();
        assert!(with("").starts_with("expected 24 words, got 23"));
        assert!(with("art art").starts_with("expected 24 words, got 25"));
        assert!(with("zoo").starts_with("the checksum does not match"));
        assert_eq!(with("abnadon"), "word 24 is not in the list of words; did you mean abandon?");
        assert!(with(&"ä".repeat(5_000)).ends_with("compare it with your paper"));
    }
}
