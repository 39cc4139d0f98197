//! The lists of `words.txt`, by their names.

use std::{collections::BTreeMap, sync::LazyLock};

static LISTS: LazyLock<BTreeMap<&str, Vec<&str>>> = LazyLock::new(|| {
    let mut lists = BTreeMap::<_, Vec<_>>::new();
    let lines = include_str!("words.txt").lines().filter(|line| !line.starts_with('#'));
    for (name, words) in lines.filter_map(|line| line.split_once(": ")) {
        lists.entry(name).or_default().extend(words.split(", "));
    }
    lists
});

fn list(name: &str) -> &'static [&'static str] {
    LISTS.get(name).map_or(&[], Vec::as_slice)
}

/// The words of `text`.
pub(super) fn of(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// Whether the whole `text` is in the list.
pub(super) fn is(name: &str, text: &str) -> bool {
    list(name).contains(&text.to_lowercase().as_str())
}

/// Whether `text` has a word of the list.
pub(super) fn are_in(name: &str, text: &str) -> bool {
    let text = text.to_lowercase();
    let mut parts = list(name).iter().filter_map(|word| word.strip_prefix('*'));
    of(&text).any(|word| list(name).contains(&word)) || parts.any(|part| text.contains(part))
}

/// The rest of a `text` that begins with a word of the list.
pub(super) fn behind<'a>(name: &str, text: &'a str) -> Option<&'a str> {
    list(name).iter().find_map(|word| {
        let (head, rest) = text.split_at_checked(word.len())?;
        (head.eq_ignore_ascii_case(word) && !rest.starts_with(char::is_alphabetic)).then_some(rest)
    })
}
