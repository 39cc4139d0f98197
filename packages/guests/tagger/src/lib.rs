//! Tags file metadata by rules, and finds files by tag.
//!
//! A rule selects the files that get a tag. Set rules first, then send files in batches; both may change at any time.
//! When a rule changes, known files are retagged in bounded steps. `set_rule` and `remove_rule` run the first step and
//! return how many files remain; `retag` runs the next. Until that finishes, queries may return stale tags.
//!
//! A `files` batch may have 1,000 changes in total. The fuel in the manifest is sized for that.

pub mod file;
mod page;
pub mod rule;
mod store;

use althing_sdk::{Contract, Reply, Result, contract, db, ensure, methods, reply};
use file::File;
use page::{Item, Page};
use rule::Rule;
use store::Store;

/// The maximum number of upserts and removals per call.
pub const FILES_MAX: usize = 1_000;
/// The number of files that `set_rule` and `remove_rule` retag before they reply.
const FIRST_STEP: u32 = 200;

methods! {
    /// Instructions.
    pub enum Call {
        /// Sets or replaces the rule that selects the files for `tag`. Replies with `{"remaining": files to retag}`.
        SetRule {
            /// 1 to 64 bytes, without control characters.
            tag: String,
            /// The files to match.
            rule: Rule,
        },
        /// Removes the tag's rule and untags its files. Replies like `set_rule`.
        RemoveRule {
            /// The tag.
            tag: String,
        },
        /// Retags the next files. Replies like `set_rule`.
        Retag {
            /// The number of files to retag, up to 1,000.
            #[serde(default = "files_max")]
            limit: u32,
            /// Restarts from the first file. Age-based rules need this periodically.
            #[serde(default)]
            restart: bool,
        },
        /// Adds, updates and removes files. Replies with the counts `{"added", "changed", "unchanged", "removed"}`, and
        /// in `skipped` the paths that are too long to store.
        Files {
            /// New files, and files that changed.
            #[serde(default)]
            upserts: Vec<File>,
            /// Paths of deleted files. Unknown paths are ignored.
            #[serde(default)]
            removes: Vec<String>,
        },
    }
}

methods! {
    /// Queries. Those with a `limit` reply with a page, `{"items", "more"}`, sorted by the key used for `after`.
    pub enum Query {
        /// Paths of the files that have `tag`.
        ByTag {
            /// The tag.
            tag: String,
            /// Start after this path.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default = "page_default")]
            limit: u32,
        },
        /// Lists the tags in use as `{"tag", "files"}`.
        Tags {
            /// Start after this tag.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default = "page_default")]
            limit: u32,
        },
        /// Lists the rules as `{"tag", "rule"}`.
        Rules {
            /// Start after this tag.
            #[serde(default)]
            after: Option<String>,
            /// The page size, up to 1,000.
            #[serde(default = "page_default")]
            limit: u32,
        },
        /// The metadata and tags of the file at `path`, or `null` if it is unknown.
        File {
            /// The path.
            path: String,
        },
        /// `{"files", "remaining"}`: the number of files, and how many still need retagging.
        Status {},
    }
}

fn files_max() -> u32 {
    FILES_MAX as u32
}

fn page_default() -> u32 {
    100
}

/// The contract.
pub struct Tagger;

impl Contract for Tagger {
    type Call = Call;
    type Query = Query;

    fn apply(call: Call) -> Result<Reply> {
        let mut store = Store::load()?;
        let reply = match call {
            Call::SetRule { tag, rule } => {
                store.set_rule(&tag, rule)?;
                reply(store.retag(FIRST_STEP)?)
            }
            Call::RemoveRule { tag } => {
                store.remove_rule(&tag)?;
                reply(store.retag(FIRST_STEP)?)
            }
            Call::Retag { limit, restart } => {
                if restart {
                    store.restart();
                }
                reply(store.retag(limit.min(files_max()))?)
            }
            Call::Files { upserts, removes } => {
                let count = upserts.len() + removes.len();
                ensure!(count <= FILES_MAX, "files: {count} changes, a call may have {FILES_MAX}");
                for file in upserts {
                    store.upsert(file)?;
                }
                for path in removes {
                    store.remove(&path)?;
                }
                reply(store.done())
            }
        };
        store.save()?;
        reply
    }

    fn query(query: Query) -> Result<Reply> {
        match query {
            Query::ByTag { tag, after, limit } => {
                let prefix = store::tagged_key(&tag, "");
                Page::of(&prefix, after.as_deref(), limit, |path, _| Ok(Item::plain(path)))
            }
            Query::Tags { after, limit } => {
                Page::of(store::COUNTS.as_bytes(), after.as_deref(), limit, |tag, value| {
                    Ok(Item::Count { tag, files: store::count(value)? })
                })
            }
            Query::Rules { after, limit } => {
                Page::of(store::RULES.as_bytes(), after.as_deref(), limit, |tag, value| {
                    let rule = db::decode(tag.as_bytes(), value)?;
                    Ok(Item::Rule { tag, rule })
                })
            }
            Query::File { path } => reply(store::file(&path)?),
            Query::Status {} => reply(store::status()?),
        }
    }
}

contract!(Tagger);
