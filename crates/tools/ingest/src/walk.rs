//! Walks a directory tree, yielding records in key order.

use super::name::{self, Prefix};
use althing_capsules::{attached::PART, path::is_reserved};
use althing_operations::task::spawn_blocking;
use althing_protocol::limits;
use futures::{Stream, StreamExt as _, stream};
use serde::Serialize;
use std::{
    io,
    path::{Path, PathBuf},
};
use tokio::sync::mpsc;
use walkdir::{DirEntry, IntoIter, Metadata, WalkDir, os::unix::MetadataExt as _};

/// The suffix of a mount point's value. This field is not sent to tagger.
const MOUNT: &[u8] = br#","mount":true}"#;

/// Metadata of a file: the value under its key, as compact JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct File {
    /// The absolute path, escaped as in [`name`].
    pub path: String,
    pub kind: FileKind,
    /// In bytes. 0 for a directory, whose size depends on the file system.
    pub size: u64,
    /// Microseconds since the epoch.
    pub modified_us: i64,
    /// Permission bits.
    pub mode: u32,
}

/// The type of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum FileKind {
    File,
    Directory,
    Symlink,
    /// A socket, a pipe, a device.
    Other,
}

/// A file's key and value as stored in the realm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub key: String,
    pub value: Vec<u8>,
    pub file: File,
}

/// One item from a walk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Walked {
    Found(Record),
    /// The path with this key (with a trailing slash, its subtree) could not be read, so it may or may not exist.
    Unreadable {
        key: String,
        problem: Problem,
    },
    /// The path and its subtree cannot be stored in the realm.
    Skipped(Problem),
}

/// A file that could not be ingested, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Problem {
    /// The local path.
    pub path: String,
    /// A human-readable reason.
    pub reason: String,
}

/// Walks a path, recursively if it is a directory. Does not follow symlinks. A missing path yields nothing.
pub(crate) struct Walk {
    prefix: Prefix,
    top: PathBuf,
    /// An excluded subtree: the node's own data, which every ingest changes.
    without: Option<PathBuf>,
    entries: IntoIter,
}

impl Walk {
    /// `top` is absolute.
    pub(crate) fn new(
        prefix: Prefix,
        top: &Path,
        depth_max: usize,
        without: Option<PathBuf>,
    ) -> Self {
        let entries = WalkDir::new(top)
            .follow_links(false)
            .follow_root_links(false)
            .max_depth(depth_max)
            .sort_by(|a, b| segment(a).cmp(&segment(b)))
            .into_iter();
        Self { prefix, top: top.to_owned(), without, entries }
    }

    /// Streams the records, reading ahead on a blocking thread.
    pub(crate) fn stream(mut self) -> impl Stream<Item = Walked> {
        const CHUNK: usize = 256;
        let (sender, mut receiver) = mpsc::channel(4);
        spawn_blocking(move || {
            loop {
                let chunk: Vec<Walked> = self.by_ref().take(CHUNK).collect();
                let last = chunk.len() < CHUNK;
                if sender.blocking_send(chunk).is_err() || last {
                    return;
                }
            }
        });
        stream::poll_fn(move |context| receiver.poll_recv(context)).flat_map(stream::iter)
    }

    fn entry(&mut self, entry: &DirEntry) -> Option<Walked> {
        let directory = entry.file_type().is_dir();
        let key = self.prefix.key(entry.path(), directory);
        let path = name::path(entry.path());
        if let Some(reason) = refusal(&key) {
            if directory {
                self.entries.skip_current_dir();
            }
            return Some(Walked::Skipped(Problem { path, reason }));
        }
        match entry.metadata() {
            Ok(metadata) => Some(Walked::Found(record(key, path, entry, &metadata))),
            Err(e) => self.error(key, path, &e),
        }
    }

    /// A file that vanished after its directory was read is not an error.
    fn error(&self, key: String, path: String, error: &walkdir::Error) -> Option<Walked> {
        let cause = error.io_error();
        if cause.is_some_and(|e| e.kind() == io::ErrorKind::NotFound) {
            return None;
        }
        let reason = cause.map_or_else(|| error.to_string(), ToString::to_string);
        Some(Walked::Unreadable { key, problem: Problem { path, reason } })
    }
}

impl Iterator for Walk {
    type Item = Walked;

    fn next(&mut self) -> Option<Walked> {
        loop {
            let walked = match self.entries.next()? {
                Ok(entry) if self.without.as_deref() == Some(entry.path()) => {
                    self.entries.skip_current_dir();
                    None
                }
                Ok(entry) => self.entry(&entry),
                // Only directories fail here. If the error has no path, it could be any of them.
                Err(e) => {
                    let path = e.path().unwrap_or(&self.top);
                    self.error(self.prefix.key(path, true), name::path(path), &e)
                }
            };
            if walked.is_some() {
                return walked;
            }
        }
    }
}

/// Returns why `key` cannot be stored, if it cannot.
fn refusal(key: &str) -> Option<String> {
    let bytes = key.len();
    let limit = limits::KEY_BYTES_MAX;
    if bytes > limit {
        return Some(format!("its key has {bytes} bytes, the limit is {limit}"));
    }
    is_reserved(key).then(|| format!("the name {PART} is reserved for sidecars; rename it"))
}

fn segment(entry: &DirEntry) -> String {
    name::segment(entry.file_name(), entry.file_type().is_dir())
}

fn record(key: String, path: String, entry: &DirEntry, metadata: &Metadata) -> Record {
    let kind = match entry.file_type() {
        t if t.is_dir() => FileKind::Directory,
        t if t.is_symlink() => FileKind::Symlink,
        t if t.is_file() => FileKind::File,
        _ => FileKind::Other,
    };
    let file = File {
        path,
        kind,
        size: if kind == FileKind::Directory { 0 } else { metadata.size() },
        modified_us: metadata
            .mtime()
            .saturating_mul(1_000_000)
            .saturating_add(metadata.mtime_nsec() / 1_000),
        mode: metadata.mode() & 0o7777,
    };
    // Serialising a struct of strings and numbers cannot fail.
    let mut value = serde_json::to_vec(&file).unwrap_or_default();
    let above = || walkdir::metadata(entry.path().parent()?).ok();
    if kind == FileKind::Directory && above().is_some_and(|above| above.dev() != metadata.dev()) {
        value.pop();
        value.extend(MOUNT);
    }
    Record { key, value, file }
}

/// Whether `value` is the record of a directory on which a disk was mounted.
pub(super) fn is_mount(value: &[u8]) -> bool {
    value.ends_with(MOUNT)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::{collections::BTreeSet, ffi::OsStr, fs, os::unix::ffi::OsStrExt as _};

    fn walk(top: &Path) -> Vec<Walked> {
        Walk::new(Prefix::new("/files").unwrap(), top, usize::MAX, None).collect()
    }

    fn records(top: &Path) -> Vec<Record> {
        let found = |walked| match walked {
            Walked::Found(record) => record,
            other => panic!("{other:?}"),
        };
        walk(top).into_iter().map(found).collect()
    }

    #[test]
    fn only_mount_points_have_the_mount_flag() {
        let value = |top| match Walk::new(Prefix::new("/files").unwrap(), top, 0, None).next() {
            Some(Walked::Found(record)) => record.value,
            other => panic!("{other:?}"),
        };
        let mounted = value(Path::new("/dev"));
        assert!(is_mount(&mounted) && !is_mount(&value(Path::new(env!("CARGO_MANIFEST_DIR")))));
        assert_eq!(serde_json::from_slice::<serde_json::Value>(&mounted).unwrap()["mount"], true);
    }

    #[test]
    fn a_record_contains_the_file_metadata() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        fs::write(root.join("a.txt"), "hello").unwrap();
        std::os::unix::fs::symlink("/nowhere", root.join("link")).unwrap();
        let records = records(&root);
        let kinds: Vec<FileKind> = records.iter().map(|r| r.file.kind).collect();
        assert_eq!(kinds, [FileKind::Directory, FileKind::File, FileKind::Symlink]);
        assert_eq!(records[0].key, format!("/files{}/", root.display()));
        assert_eq!(records[0].file.size, 0);
        assert_eq!(records[1].file.size, 5);
        assert!(records[1].file.modified_us > 1_600_000_000_000_000);
        assert_eq!(records[1].file.path, format!("{}/a.txt", root.display()));
    }

    #[test]
    fn a_missing_path_yields_nothing() {
        assert_eq!(walk(Path::new("/no/such/path")), []);
    }

    #[test]
    fn symlink_at_the_root_is_not_followed() {
        let dir = tempfile::tempdir().unwrap();
        let link = dir.path().canonicalize().unwrap().join("link");
        std::os::unix::fs::symlink("/", &link).unwrap();
        let records = records(&link);
        assert_eq!(records.len(), 1);
        assert_eq!(records[0].file.kind, FileKind::Symlink);
    }

    #[test]
    fn node_data_directory_is_excluded() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        fs::create_dir_all(root.join("data/realm")).unwrap();
        fs::write(root.join("x"), "").unwrap();
        let prefix = Prefix::new("/files").unwrap();
        let walk = Walk::new(prefix, &root, usize::MAX, Some(root.join("data")));
        assert_eq!(walk.count(), 2);
    }

    #[test]
    fn an_overlong_key_is_reported_and_its_subtree_skipped() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        // Control characters escape to four bytes, so the key exceeds its limit while the path stays valid.
        let segment = "\x01".repeat(250);
        let deep = (0..5).fold(root.clone(), |path, _| path.join(&segment));
        fs::create_dir_all(deep.join("below")).unwrap();
        let walked = walk(&root);
        assert_eq!(walked.len(), 6, "the root, four that fit, and the one that does not");
        let Some(Walked::Skipped(problem)) = walked.last() else { panic!("{walked:?}") };
        assert!(problem.reason.contains("4096"), "{problem:?}");
    }

    /// Generates paths whose key order differs from directory order.
    fn trees() -> impl Strategy<Value = Vec<Vec<Vec<u8>>>> {
        let byte = prop_oneof![
            Just(b'a'),
            Just(b'-'),
            Just(b'0'),
            Just(b'.'),
            Just(0xff),
            Just(b'\\'),
            Just(1),
            Just(b'~')
        ];
        let name = proptest::collection::vec(byte, 1..3).prop_map(|mut name| {
            if name == b"." || name == b".." {
                name.push(b'a');
            }
            name
        });
        proptest::collection::vec(proptest::collection::vec(name, 1..5), 0..12)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

        #[test]
        fn walk_yields_all_keys_in_byte_order(tree in trees()) {
            let dir = tempfile::tempdir().unwrap();
            let root = dir.path().canonicalize().unwrap();
            let prefix = Prefix::new("/files").unwrap();
            let mut expected = BTreeSet::from([prefix.key(&root, true)]);
            for names in &tree {
                let mut path = root.clone();
                for name in names {
                    path.push(OsStr::from_bytes(name));
                    // An existing file stays a file, so the rest of this path cannot be created.
                    let last = std::ptr::eq(name, names.last().unwrap());
                    if last && !path.exists() {
                        fs::write(&path, "").unwrap();
                    } else if !path.exists() {
                        fs::create_dir(&path).unwrap();
                    }
                    expected.insert(prefix.key(&path, path.is_dir()));
                    if !path.is_dir() {
                        break;
                    }
                }
            }
            let keys: Vec<String> = records(&root).into_iter().map(|record| record.key).collect();
            prop_assert_eq!(keys, expected.into_iter().collect::<Vec<_>>());
        }
    }
}
