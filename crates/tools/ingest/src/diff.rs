//! Diffs a tree against its records in the realm by merging two key-ordered streams, buffering one item of each.

use super::{
    guard,
    walk::{Problem, Record, Walked, is_mount},
};
use althing_capsules::{claimed_size, path::is_reserved};
use althing_protocol::{Error, Result};
use futures::{Stream, StreamExt as _, stream::Peekable};
use std::{cmp::Ordering, path::Path, pin::Pin};

/// A key-value pair stored in the realm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredPair {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
}

impl StoredPair {
    /// An ingest never replaces or deletes a capsule. Only the format is checked, because a node may lack the realm
    /// keys.
    fn is_capsule(&self) -> bool {
        claimed_size(&self.value).is_some()
    }
}

/// One step of the comparison.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// In the tree only.
    Added(Record),
    /// In both the tree and the realm, but different.
    Changed(Record),
    /// In the realm only.
    Deleted(Vec<u8>),
    /// Identical in the tree and the realm.
    Unchanged(Record),
    /// Left untouched in the realm: a capsule, an attached key, or a key whose local path was unreadable.
    Withheld,
    /// A file that could not be ingested.
    Problem(Problem),
}

/// A streaming diff. Both inputs must be in strictly ascending key order.
pub(crate) struct Diff<W: Stream, K: Stream> {
    walked: Pin<Box<Peekable<W>>>,
    kept: Pin<Box<Peekable<K>>>,
    /// The key of an unreadable path. With a trailing slash, it covers the whole subtree.
    unreadable: Option<String>,
    /// The last key from each side. Out-of-order input would make us delete the records of existing files.
    last_walked: Option<String>,
    last_kept: Option<Vec<u8>>,
    /// Whether the records of an unmounted disk may be deleted.
    pub allows_unmounted: bool,
}

impl<W: Stream<Item = Walked>, K: Stream<Item = Result<StoredPair>>> Diff<W, K> {
    pub(crate) fn new(walked: W, kept: K) -> Self {
        Self {
            walked: Box::pin(walked.peekable()),
            kept: Box::pin(kept.peekable()),
            unreadable: None,
            last_walked: None,
            last_kept: None,
            allows_unmounted: false,
        }
    }

    /// Returns the next change, or `None` once both sides are exhausted.
    ///
    /// # Errors
    /// Errors from reading the realm; `internal` if its keys are out of order; `conflict` for an unmounted disk.
    ///
    /// # Panics
    /// If the tree's keys are out of order.
    pub(crate) async fn next(&mut self) -> Result<Option<Change>> {
        loop {
            let kept = match self.kept.as_mut().peek().await {
                Some(Ok(kept)) => Some(kept.key.as_slice()),
                Some(Err(e)) => return Err(e.clone()),
                None => None,
            };
            let order =
                match (self.walked.as_mut().peek().await, kept) {
                    (None, None) => return Ok(None),
                    (None, Some(_)) => Ordering::Greater,
                    (Some(Walked::Skipped(_)), _) | (Some(_), None) => Ordering::Less,
                    (Some(Walked::Found(record)), Some(kept)) => record.key.as_bytes().cmp(kept),
                    // The marker covers the keys after it, so handle earlier keys first.
                    (Some(Walked::Unreadable { key, .. }), Some(kept)) => {
                        if key.as_bytes() <= kept { Ordering::Less } else { Ordering::Greater }
                    }
                };
            let step = match order {
                Ordering::Less => self.only_walked().await,
                Ordering::Equal => self.both().await?,
                Ordering::Greater => self.only_kept().await?,
            };
            if step.is_some() {
                return Ok(step);
            }
        }
    }

    async fn only_walked(&mut self) -> Option<Change> {
        Some(match self.walked.next().await? {
            Walked::Found(record) => {
                self.note_walked(&record.key);
                Change::Added(record)
            }
            Walked::Skipped(problem) => Change::Problem(problem),
            Walked::Unreadable { key, problem } => {
                if !self.unreadable.as_deref().is_some_and(|known| covers(known, key.as_bytes())) {
                    self.unreadable = Some(key);
                }
                Change::Problem(problem)
            }
        })
    }

    async fn both(&mut self) -> Result<Option<Change>> {
        let Some(Walked::Found(record)) = self.walked.next().await else { return Ok(None) };
        self.note_walked(&record.key);
        let Some(kept) = self.next_kept().await? else { return Ok(None) };
        if kept.is_capsule() {
            let reason =
                "its key holds a capsule; move the capsule, or use another --prefix".into();
            return Ok(Some(Change::Problem(Problem { path: record.file.path, reason })));
        }
        if !is_mount(&record.value) {
            self.check_was_no_mount(&kept)?;
        }
        let same = kept.value == record.value;
        Ok(Some(if same { Change::Unchanged(record) } else { Change::Changed(record) }))
    }

    async fn only_kept(&mut self) -> Result<Option<Change>> {
        let Some(kept) = self.next_kept().await? else { return Ok(None) };
        if kept.is_capsule()
            || is_reserved(&String::from_utf8_lossy(&kept.key))
            || self.unreadable.as_deref().is_some_and(|known| covers(known, &kept.key))
        {
            return Ok(Some(Change::Withheld));
        }
        self.check_was_no_mount(&kept)?;
        Ok(Some(Change::Deleted(kept.key)))
    }

    fn check_was_no_mount(&self, kept: &StoredPair) -> Result<()> {
        if self.allows_unmounted || !is_mount(&kept.value) {
            return Ok(());
        }
        let record: serde_json::Value = serde_json::from_slice(&kept.value).unwrap_or_default();
        let folder = Path::new(record["path"].as_str().unwrap_or_default());
        Err(guard::refusal(folder, "had a disk of its own at the last ingest, and has none now"))
    }

    async fn next_kept(&mut self) -> Result<Option<StoredPair>> {
        let Some(kept) = self.kept.next().await.transpose()? else { return Ok(None) };
        if self.last_kept.as_ref() >= Some(&kept.key) {
            return Err(Error::internal(format!(
                "listing from the realm: key {} is out of order; nothing after it was compared",
                kept.key.escape_ascii()
            )));
        }
        self.last_kept = Some(kept.key.clone());
        Ok(Some(kept))
    }

    fn note_walked(&mut self, key: &str) {
        assert!(self.last_walked.as_deref() < Some(key), "files out of order: {key}");
        self.last_walked = Some(key.to_owned());
    }
}

fn covers(unreadable: &str, key: &[u8]) -> bool {
    let unreadable = unreadable.as_bytes();
    if unreadable.ends_with(b"/") { key.starts_with(unreadable) } else { key == unreadable }
}

#[cfg(test)]
mod tests {
    use super::super::walk::{File, FileKind};
    use super::*;
    use futures::{executor::block_on, stream};
    use proptest::prelude::*;
    use std::collections::{BTreeMap, BTreeSet};

    fn record(key: &str, value: u8) -> Record {
        let file =
            File { path: key.into(), kind: FileKind::File, size: 0, modified_us: 0, mode: 0 };
        Record { key: key.into(), value: vec![value], file }
    }

    fn found(key: &str, value: u8) -> Walked {
        Walked::Found(record(key, value))
    }

    fn unreadable(key: &str) -> Walked {
        Walked::Unreadable { key: key.into(), problem: problem(key) }
    }

    fn problem(path: &str) -> Problem {
        Problem { path: path.into(), reason: "no".into() }
    }

    fn kept(key: &str, value: u8) -> Result<StoredPair> {
        Ok(StoredPair { key: key.into(), value: vec![value] })
    }

    fn diff(walked: Vec<Walked>, kept: Vec<Result<StoredPair>>) -> Result<Vec<Change>> {
        block_on(async {
            let mut diff = Diff::new(stream::iter(walked), stream::iter(kept));
            let mut changes = Vec::new();
            while let Some(change) = diff.next().await? {
                changes.push(change);
            }
            Ok(changes)
        })
    }

    fn deleted(key: &str) -> Change {
        Change::Deleted(key.into())
    }

    #[test]
    fn records_of_unreadable_paths_are_not_deleted() {
        let walked = vec![found("a/", 1), unreadable("a/"), unreadable("b"), found("d", 1)];
        let realm = vec![
            kept("a/", 1),
            kept("a/x", 1),
            kept("a0", 1),
            kept("b", 1),
            kept("b.c", 1),
            kept("c", 1),
        ];
        assert_eq!(
            diff(walked, realm).unwrap(),
            [
                Change::Unchanged(record("a/", 1)),
                Change::Problem(problem("a/")),
                Change::Withheld,
                deleted("a0"),
                Change::Problem(problem("b")),
                Change::Withheld,
                deleted("b.c"),
                deleted("c"),
                Change::Added(record("d", 1)),
            ]
        );
    }

    #[test]
    fn an_unreadable_root_protects_its_whole_subtree() {
        let walked = vec![unreadable("/"), unreadable("/a/"), found("/c", 1)];
        let realm = vec![kept("/a/x", 1), kept("/b", 1), kept("/d", 1)];
        let changes = diff(walked, realm).unwrap();
        assert!(!changes.iter().any(|change| matches!(change, Change::Deleted(_))), "{changes:?}");
    }

    #[test]
    fn realm_read_error_aborts_the_diff() {
        let error = Error::unavailable("gone");
        assert_eq!(diff(vec![found("a", 1)], vec![Err(error.clone())]), Err(error));
    }

    #[test]
    fn unsorted_realm_keys_are_rejected() {
        let error = diff(vec![], vec![kept("b", 1), kept("a", 1)]).unwrap_err();
        assert_eq!(error.kind, althing_protocol::Kind::Internal);
    }

    #[test]
    #[should_panic(expected = "out of order")]
    fn unsorted_tree_keys_are_rejected() {
        let _ = diff(vec![found("b", 1), found("a", 1)], vec![]);
    }

    fn sides() -> impl Strategy<Value = BTreeMap<String, u8>> {
        proptest::collection::btree_map("[a-c./]{1,3}", 0u8..3, 0..24)
    }

    proptest! {
        #[test]
        fn applying_the_changes_makes_the_realm_match_the_tree(tree in sides(), realm in sides()) {
            let walked = tree.iter().map(|(key, value)| found(key, *value)).collect();
            let pairs = realm.iter().map(|(key, value)| kept(key, *value)).collect();
            let mut result = realm.clone();
            let mut touched = BTreeSet::new();
            for change in diff(walked, pairs).unwrap() {
                let key = match change {
                    Change::Added(r) => {
                        prop_assert_eq!(result.insert(r.key.clone(), r.value[0]), None);
                        r.key
                    }
                    Change::Changed(r) => {
                        prop_assert_ne!(result.insert(r.key.clone(), r.value[0]), Some(r.value[0]));
                        r.key
                    }
                    Change::Deleted(key) => {
                        let key = String::from_utf8(key).unwrap();
                        prop_assert!(result.remove(&key).is_some());
                        key
                    }
                    Change::Unchanged(r) => {
                        prop_assert_eq!(result.get(&r.key), Some(&r.value[0]));
                        r.key
                    }
                    other => return Err(TestCaseError::fail(format!("{other:?}"))),
                };
                prop_assert!(touched.insert(key), "a key twice");
            }
            prop_assert_eq!(result, tree);
        }
    }
}
