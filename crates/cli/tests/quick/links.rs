//! Checks that all Markdown links resolve and that every docs page is linked from an index.

use althing_harness::page::{pages_in, read};
use althing_testing::checkout;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// Returns the lines outside code blocks.
fn prose(text: &str) -> impl Iterator<Item = &str> {
    let mut is_code = false;
    text.lines().filter(move |line| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    })
}

/// Returns a page's links within the repository, as pairs of file and anchor (possibly empty).
fn links(page: &str) -> Vec<(PathBuf, String)> {
    let text = read(page);
    let file = checkout().join(page);
    let targets = prose(&text).flat_map(|line| line.split("](").skip(1));
    let targets = targets.filter_map(|rest| Some(rest.split_once(')')?.0));
    let link = |target: &str| {
        let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
        (if path.is_empty() { file.clone() } else { file.with_file_name(path) }, anchor.to_owned())
    };
    targets.filter(|target| !target.contains("://")).map(link).collect()
}

/// Returns whether a heading in `file` has this anchor. Git hosts derive anchors from letters, digits and spaces.
fn has_anchor(file: &Path, anchor: &str) -> bool {
    let text = fs::read_to_string(file).unwrap();
    prose(&text).filter_map(|line| line.strip_prefix('#')).any(|heading| {
        let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        words.replace(|c: char| !c.is_alphanumeric() && c != '-' && c != '_', "") == anchor
    })
}

#[test]
fn no_link_is_dead() {
    let mut dead = Vec::new();
    let mut count = 0;
    for page in pages_in("") {
        for (file, anchor) in links(&page) {
            count += 1;
            if !file.exists() || !anchor.is_empty() && !has_anchor(&file, &anchor) {
                dead.push(format!("{page}: {}#{anchor}", file.display()));
            }
        }
    }
    assert!(count > 100 && dead.is_empty(), "of {count} links, these are dead: {dead:#?}");
}

#[test]
fn every_page_is_linked_from_an_index() {
    let named = ["docs/README.md", "ARCHITECTURE.md"].into_iter().flat_map(links);
    let named = BTreeSet::from_iter(named.map(|(file, _)| file));
    let mut pages = pages_in("docs");
    pages.retain(|page| page != "docs/README.md");
    pages.retain(|page| !named.contains(&checkout().join(page)));
    assert!(pages.is_empty(), "docs/README.md or, for internals, ARCHITECTURE.md lacks {pages:?}");
}
