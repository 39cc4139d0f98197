//! Derives series names from CSV titles and labels.
//!
//! Users re-import files as they grow, so the name for a given text must never change.

use crate::series::NAME_BYTES_MAX;
use althing_context::titles::id_of;
use althing_protocol::Hash;
use unicode_normalization::UnicodeNormalization as _;

/// The last character of Unicode's main blocks for Latin.
const LAST_LATIN: char = '\u{24f}';

/// Returns the name for `text`, without checking for collisions.
pub(super) fn of(text: &str) -> String {
    slug(&in_latin(&without_accents(text), []))
}

/// Turns `Île` into `ile`, in either Unicode form.
pub(super) fn without_accents(text: &str) -> String {
    let is_accented = |c: char| matches!(c, 'À'..=LAST_LATIN) && c.is_alphabetic();
    text.nfc().map(|c| if is_accented(c) { id_of(&c.to_string()) } else { c.to_string() }).collect()
}

/// Keeps Latin letters and digits, and replaces everything else with dashes.
pub(super) fn slug(text: &str) -> String {
    let mut name = String::new();
    for c in text.to_lowercase().chars() {
        match c {
            'a'..='z' | '0'..='9' => name.push(c),
            'ä' | 'á' | 'à' | 'â' | 'å' => name.push('a'),
            'é' | 'è' | 'ê' => name.push('e'),
            'ö' | 'ó' | 'ô' | 'ø' => name.push('o'),
            'ü' | 'ú' | 'ù' => name.push('u'),
            'ß' => name.push_str("ss"),
            _ if name.is_empty() || name.ends_with('-') => {}
            _ => name.push('-'),
        }
    }
    name.truncate(NAME_BYTES_MAX);
    name.trim_end_matches('-').into()
}

/// Transliterates `text` if [`slug`] would discard it. Appends a hash on a collision with `neighbours`, since a counter
/// would depend on row order.
pub(super) fn in_latin<'a>(text: &str, neighbours: impl IntoIterator<Item = &'a str>) -> String {
    if !is_lost_in_slug(text) {
        return text.into();
    }
    let text = text.to_lowercase();
    let id = id_of(&text);
    let mut neighbours = neighbours.into_iter().map(str::to_lowercase);
    if id.is_empty() || neighbours.any(|other| other != text && id_of(&other) == id) {
        // The id is shortened, so that the hash fits within the limit for names.
        return format!("{id:.40} {}", short_hash(&text));
    }
    id
}

/// Appends a hash to keep labels like `T Кухня` distinct, since [`slug`] drops non-Latin letters.
pub(super) fn with_hash_if_non_latin(label: &str) -> String {
    if !has_non_latin_letter(label) {
        return label.into();
    }
    format!("{label} {}", short_hash(&label.to_lowercase()))
}

/// Returns `text` as a display title, or `None` if it adds nothing to the series name.
pub(super) fn title(text: &str) -> Option<String> {
    let is_kept_in_name = |c: char| c.is_ascii_alphanumeric() || " _-".contains(c);
    let title = text.split_whitespace().collect::<Vec<_>>().join(" ");
    (!title.chars().all(is_kept_in_name)).then_some(title)
}

fn is_lost_in_slug(text: &str) -> bool {
    let slug = slug(text);
    if slug.is_empty() {
        return text.contains(|c| c > LAST_LATIN);
    }
    has_non_latin_letter(text) && !slug.contains(char::is_alphabetic)
}

fn has_non_latin_letter(text: &str) -> bool {
    text.contains(|c: char| c.is_alphabetic() && c > LAST_LATIN)
}

fn short_hash(text: &str) -> String {
    format!("{:.8}", Hash::of(text.as_bytes()).to_string())
}
