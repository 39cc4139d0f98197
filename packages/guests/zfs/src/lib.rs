//! A file tree with datasets, snapshots and clones. The contract keeps names, and capsules keep the bytes.
//!
//! Each dataset is a B+ tree of names in `db`. Trees share their nodes, so a snapshot is one more reference to a
//! root. Nodes of the realm show the files below `/zfs` through `get`, `list` and `write`, and check the caller's
//! grants at each path. A direct call has no such check, so a grant for a method reaches all datasets.
//!
//! ```text
//!   volume    datasets and snapshots      files, list, diff    paths
//!   tree      changes of a tree           cursor               reads of a tree
//!   shares    references, freeing         node                 stored bytes
//! ```

mod cursor;
mod diff;
mod files;
mod list;
mod node;
mod page;
mod shares;
mod tree;
mod volume;

pub use page::PAGE_ITEMS_MAX;
pub use volume::{NAME_BYTES_MAX, PATH_BYTES_MAX};

use althing_sdk::{Contract, Reply, Result, contract, ensure, methods, reply, serde_json::json};
use files::Changes;
use list::{List, Listed};
use serde::Deserialize;
use volume::Volume;

/// The maximum number of paths per `put` or `remove`. Each costs about 95,000 fuel, mostly for its hold.
pub const PATHS_MAX: usize = 2_500;
/// One `free` frees about this many slots. There is enough fuel even if all have capsules with large records.
const FREED_SLOTS: usize = 2_000;

/// A condition of `write`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// The path.
    pub path: String,
    /// The revision that the path must have. 0 means that it must not exist.
    pub revision: u64,
}

methods! {
    /// Instructions. A path is written in full, like `/zfs/photos/a.jpg`.
    pub enum Call {
        /// Links a capsule at the given paths, replacing existing files. A dataset's first file creates it. Replies
        /// with `{"files": paths written}`.
        Put {
            /// The id of a capsule that this program holds, or a path at which the program has `sys/get`.
            capsule: String,
            /// At most 2,500 paths.
            paths: Vec<String>,
        },
        /// Renames a file within its dataset. Replies like `put`.
        Move {
            /// The path of the file.
            from: String,
            /// The new path. A file that is there is replaced.
            to: String,
        },
        /// Removes files. Replies with `{"files": files removed}`.
        Remove {
            /// At most 2,500 paths. A missing path is ignored.
            paths: Vec<String>,
        },
        /// Saves a dataset's current files as the snapshot `DATASET@NAME`. Replies with the snapshot.
        Snapshot {
            /// The dataset, like `photos`.
            dataset: String,
            /// The snapshot's own name, like `monday`.
            name: String,
        },
        /// Makes a new dataset with the files of a snapshot. Replies with the dataset.
        Clone {
            /// The snapshot, like `photos@monday`.
            snapshot: String,
            /// The name of the new dataset.
            dataset: String,
        },
        /// Restores a dataset to one of its snapshots. All snapshots are kept. Replies like `free`.
        Rollback {
            /// The snapshot, like `photos@monday`.
            snapshot: String,
        },
        /// Removes a snapshot, or a dataset that has no snapshots. Clones are kept. Replies like `free`.
        Destroy {
            /// Like `photos` or `photos@monday`.
            name: String,
        },
        /// Releases some of the capsules that `rollback` and `destroy` have left without a name. Replies with
        /// `{"freeing": true}` if another call has more to release.
        Free {},
        /// The transaction of `sys/capsules.write` below `/zfs`. Replies with `{"succeeded": bool}`.
        Write {
            /// If one condition does not hold, nothing changes.
            expect: Vec<Expected>,
            /// Paths that have a new capsule during this call.
            put: Vec<String>,
            /// Paths to remove.
            delete: Vec<String>,
        },
    }
}

methods! {
    /// Queries. Those with a `limit` reply with `{"items", "next"}`. The last page has no `next`.
    pub enum Query {
        /// The file at a path, `{"path", "id", "size", "revision"}`, or `null`.
        Get {
            /// Like `/zfs/photos/a.jpg` or `/zfs/photos@monday/a.jpg`.
            path: String,
        },
        /// Files as in `get`, and folders as `{"path"}`, in the order of their paths.
        List {
            /// Only paths that begin with this text. Snapshots show only if the text has their `@`.
            prefix: String,
            /// Paths that contain this text after the prefix are grouped into a folder.
            #[serde(default)]
            delimiter: Option<String>,
            /// The `next` of the page before.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default)]
            limit: Option<usize>,
        },
        /// The files that differ, `{"name", "change"}`. A change is `added`, `removed` or `changed`.
        Diff {
            /// A snapshot or a dataset.
            from: String,
            /// A snapshot or a dataset.
            to: String,
            /// The `next` of the page before.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default)]
            limit: Option<usize>,
        },
        /// The datasets, `{"name", "files", "bytes", "created_us"}`. A clone also has its `origin`.
        Datasets {
            /// The `next` of the page before.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default)]
            limit: Option<usize>,
        },
        /// The snapshots of a dataset, in the form of `datasets`.
        Snapshots {
            /// The dataset.
            dataset: String,
            /// The `next` of the page before.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default)]
            limit: Option<usize>,
        },
    }
}

/// The contract.
pub struct Zfs;

impl Contract for Zfs {
    type Call = Call;
    type Query = Query;

    fn apply(call: Call) -> Result<Reply> {
        match call {
            Call::Put { capsule, paths } => {
                change(&paths, |changes, path| changes.put(path, &capsule).map(|()| true))
            }
            Call::Move { from, to } => rename(&from, to),
            Call::Remove { paths } => change(&paths, Changes::remove),
            Call::Snapshot { dataset, name } => volume::snapshot(&dataset, &name),
            Call::Clone { snapshot, dataset } => volume::clone(&snapshot, &dataset),
            Call::Rollback { snapshot } => volume::rollback(&snapshot).and_then(|()| free(0)),
            Call::Destroy { name } => volume::destroy(&name).and_then(|()| free(0)),
            Call::Free {} => free(FREED_SLOTS),
            Call::Write { expect, put, delete } => {
                reply(json!({ "succeeded": write(&expect, &put, &delete)? }))
            }
        }
    }

    fn query(query: Query) -> Result<Reply> {
        match query {
            Query::Get { path } => reply(files::find(&path)?.map(|file| Listed::file(path, &file))),
            Query::List { prefix, delimiter, after, limit } => {
                let list = List { prefix: &prefix, delimiter: delimiter.as_deref() };
                list.page(after.as_deref(), limit)
            }
            Query::Diff { from, to, after, limit } => {
                let roots = (Volume::require(&from)?.root, Volume::require(&to)?.root);
                diff::page(roots, after.as_deref(), limit)
            }
            Query::Datasets { after, limit } => volume::page("", after.as_deref(), limit),
            Query::Snapshots { dataset, after, limit } => {
                let prefix = format!("{}@", Volume::require(&dataset)?.name);
                volume::page(&prefix, after.as_deref(), limit)
            }
        }
    }
}

/// Runs `each` for all paths, and replies with the number for which it returned true.
fn change(paths: &[String], each: impl Fn(&mut Changes, &str) -> Result<bool>) -> Result<Reply> {
    let count = paths.len();
    ensure!(count <= PATHS_MAX, "paths: are {count}; name at most {PATHS_MAX} in one call");
    let (mut changes, mut files) = (Changes::default(), 0);
    for path in paths {
        files += u32::from(each(&mut changes, path)?);
    }
    changes.save()?;
    reply(json!({ "files": files }))
}

fn rename(from: &str, to: String) -> Result<Reply> {
    ensure!(from != to, "file {from}: is at this path already; name another path");
    // A node rewrites the data if the other dataset's policy requires it. A contract cannot.
    ensure!(
        files::place(from)?.0 == files::place(&to)?.0,
        "path {to}: lies in another dataset than {from}; use `althing zfs move`"
    );
    let file = files::require(from)?;
    change(&[to], |changes, to| {
        changes.put(to, file.capsule())?;
        changes.remove(from)
    })
}

fn write(expect: &[Expected], put: &[String], delete: &[String]) -> Result<bool> {
    for Expected { path, revision } in expect {
        if files::find(path)?.map_or(0, |file| file.revision) != *revision {
            return Ok(false);
        }
    }
    let mut changes = Changes::default();
    put.iter().try_for_each(|path| changes.put(path, path))?;
    delete.iter().try_for_each(|path| changes.remove(path).map(drop))?;
    changes.save().map(|()| true)
}

fn free(slots: usize) -> Result<Reply> {
    reply(json!({ "freeing": shares::free(slots)? }))
}

contract!(Zfs);
