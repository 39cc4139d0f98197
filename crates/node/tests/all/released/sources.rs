//! Compatibility checks for API items that can only be found by scanning the source.

use super::{ROOT, assert_none_lost, read};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

/// Asserts that each `PLACE: NAME` line in `list` still exists. `find` returns the names currently defined at a
/// location.
fn assert_each_found(list: &str, find: fn(&str) -> BTreeSet<String>) {
    let mut places = BTreeMap::new();
    assert_none_lost(list, |line| {
        let (place, name) = line.split_once(": ").unwrap();
        places.entry(place.to_owned()).or_insert_with(|| find(place)).contains(name)
    });
}

#[test]
fn released_wit_worlds_and_grpc_methods_still_exist() {
    assert_each_found("interfaces.txt", declarations);
}

#[test]
fn released_rust_methods_fields_and_variants_still_exist() {
    assert_each_found("rust-members.txt", |folder| members(&Path::new(ROOT).join(folder)));
}

/// Returns each line of a `.wit` or `.proto` file, prefixed with its enclosing blocks: `world board > import i2c`.
fn declarations(file: &str) -> BTreeSet<String> {
    let text = read(file);
    let mut blocks = Vec::new();
    let mut found = BTreeSet::new();
    for line in text.lines().map(|line| line.split("//").next().unwrap().trim()) {
        if line.starts_with('}') {
            blocks.pop();
        } else if let Some(block) = line.strip_suffix('{') {
            blocks.push(format!("{} > ", block.trim()));
        } else {
            found.insert(blocks.concat() + line.trim_end_matches([',', ';']));
        }
    }
    found
}

/// Returns `Type::member` for each public member under `path`. Relies on rustfmt's formatting.
fn members(path: &Path) -> BTreeSet<String> {
    if path.is_dir() {
        let entries = fs::read_dir(path).unwrap();
        return entries.flat_map(|entry| members(&entry.unwrap().path())).collect();
    }
    let text = fs::read_to_string(path).unwrap();
    let mut head = "";
    let mut found = BTreeSet::new();
    for line in text.lines() {
        if ["impl", "pub ", "}"].iter().any(|start| line.starts_with(start)) {
            head = line;
        }
        let inner = line.strip_prefix("    ").filter(|it| it.starts_with(char::is_alphabetic));
        let is_open = head.starts_with("pub enum") || head.starts_with("pub trait");
        let Some(inner) = inner.filter(|it| is_open || it.starts_with("pub ")) else { continue };
        let name = words(inner).find(|it| !["pub", "const", "async", "fn", "type"].contains(it));
        found.extend(words(head).map(|owner| format!("{owner}::{}", name.unwrap_or_default())));
    }
    found
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}
