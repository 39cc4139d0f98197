//! A file tree with datasets, snapshots and clones. The contract stores file names, and capsules store the contents.
//!
//! Each dataset is a B+ tree of names in `db`. Trees share nodes, so a snapshot is just another reference to a root.
//! The realm serves the files under `/zfs` through `get`, `list` and `write`, checking the caller's grants for each
//! path. Direct calls skip that check, so a grant for a method applies to all datasets.
//!
//! ```text
//!   volume    datasets and snapshots      files, list, diff    paths
//!   tree      tree updates                cursor               tree iteration
//!   shares    reference counting          node                 node encoding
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
/// Approximate number of slots freed per `free` call. Fits the fuel limit even if every capsule has a large record.
const FREED_SLOTS: usize = 2_000;

/// A precondition for `write`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// The path.
    pub path: String,
    /// The revision that the path must have. 0 means that it must not exist.
    pub revision: u64,
}

methods! {
    /// Instructions. Paths are absolute, like `/zfs/photos/a.jpg`.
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
            /// The destination path. An existing file is replaced.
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
        /// Creates a dataset from a snapshot. Replies with the dataset.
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
            /// The dataset or snapshot, like `photos` or `photos@monday`.
            name: String,
        },
        /// Releases a batch of capsules orphaned by `rollback` or `destroy`. Replies with `{"freeing": true}` if more
        /// remain.
        Free {},
        /// Handles a `sys/capsules.write` transaction under `/zfs`. Replies with `{"succeeded": bool}`.
        Write {
            /// Preconditions. If any fails, nothing changes.
            expect: Vec<Expected>,
            /// Paths for which this transaction provides a new capsule.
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
            /// An absolute path, like `/zfs/photos/a.jpg` or `/zfs/photos@monday/a.jpg`.
            path: String,
        },
        /// Lists files (formatted as in `get`) and folders (as `{"path"}`), sorted by path.
        List {
            /// Path prefix to filter by. Snapshots are listed only if it includes their `@`.
            prefix: String,
            /// Paths that contain this text after the prefix are grouped into a folder.
            #[serde(default)]
            delimiter: Option<String>,
            /// The `next` cursor from the previous page.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default)]
            limit: Option<usize>,
        },
        /// Lists differing files as `{"name", "change"}`, where `change` is `added`, `removed` or `changed`.
        Diff {
            /// A snapshot or a dataset.
            from: String,
            /// A snapshot or a dataset.
            to: String,
            /// The `next` cursor from the previous page.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default)]
            limit: Option<usize>,
        },
        /// Lists datasets as `{"name", "files", "bytes", "created_us"}`. Clones also include `origin`.
        Datasets {
            /// The `next` cursor from the previous page.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default)]
            limit: Option<usize>,
        },
        /// Lists a dataset's snapshots, in the same format as `datasets`.
        Snapshots {
            /// The dataset.
            dataset: String,
            /// The `next` cursor from the previous page.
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
    // Reject moves between datasets. The target's policy may require rewriting the data, which only a node can do.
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
