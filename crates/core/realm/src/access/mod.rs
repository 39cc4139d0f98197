//! What the gate asks of the grant table, besides a single grant: which items a caller may see, what a [`Grantee`] holds,
//! and the [`Privacy`] of paths.
//!
//! A grant for the prefix authorises a request, but there may be a private folder below the prefix. So a response holds
//! its items in a [`Visible`]. Adding an item requires a [`Clearance`], which only a [`ReadCheck`] can create.

mod grantee;
mod join_record;
mod joins;
mod links;
mod privacy;
mod visible;

pub use grantee::Grantee;
pub use join_record::record_joins;
pub(crate) use joins::JoinCache;
pub(crate) use links::AttachedLinks;
pub use links::LinkGrants;
pub use privacy::Privacy;
pub use visible::Visible;

use crate::{GrantTable, Realm};
use althing_machine::Subject;
use althing_operations::{Authority, Caller, Context};
use althing_protocol::{Error, PublicKey, RequiredGrant, Result, SYS, is_prefix};
use joins::Joins;
use privacy::READS;
use std::sync::Arc;

/// The prefix of node records, which include the events of all topics and the trash of all folders.
const NODE_RECORDS_PREFIX: &[u8] = b"/.althing/nodes/";

/// Proof that an item passed a [`ReadCheck`].
#[derive(Debug)]
pub struct Clearance(());

/// Decides which items a caller may see, based on a snapshot of the grants.
#[derive(Debug)]
pub struct ReadCheck {
    table: Arc<GrantTable>,
    now_us: u64,
    key: PublicKey,
    /// The method that each item requires, and the prefix of the request.
    asked: RequiredGrant,
    is_exempt: bool,
    /// Whether the caller may read the log, which exposes all history anyway.
    reads_log: bool,
    joins: Joins,
    /// The result of [`Self::since`] for the prefix, if nothing below it is private. Saves a table lookup per item.
    undivided: Option<u64>,
}

impl ReadCheck {
    /// Creates a check for listing the keys under `prefix`.
    pub fn of_list(realm: &Realm, context: &Context, prefix: impl Into<Vec<u8>>) -> Result<Self> {
        Self::of(realm, context, RequiredGrant::new(SYS, "list").at(prefix))
    }

    /// Creates a check that requires a grant for the method in `asked` on each item.
    pub fn of(realm: &Realm, context: &Context, asked: RequiredGrant) -> Result<Self> {
        Self::of_caller(realm, &*context.authority, &context.caller, asked)
    }

    /// Like [`Self::of`], but for streams.
    pub fn of_caller(
        realm: &Realm,
        authority: &dyn Authority,
        caller: &Caller,
        asked: RequiredGrant,
    ) -> Result<Self> {
        let key = caller.key;
        let (table, now_us) = realm.grants_for(&key)?;
        let is_exempt = authority.exempts(caller, &asked);
        let reads_log = table.allows(&key, &RequiredGrant::new(SYS, "log_read"), now_us);
        let joins = Joins::UNKNOWN;
        let undivided = None;
        Ok(Self { table, now_us, key, asked, is_exempt, reads_log, joins, undivided }.surveyed())
    }

    /// Prepares the check for historical items. Without this, roles grant no access to them.
    pub async fn with_past(mut self, realm: &Realm) -> Result<Self> {
        let has_role = (self.table.live_grants(Subject::Key(&self.key), self.now_us))
            .any(|(_, grant)| grant.subject.starts_with("role:"));
        if has_role && !self.reads_log && !self.is_exempt {
            self.joins = realm.joins.of(realm, &self.key).await?;
            return Ok(self.surveyed());
        }
        Ok(self)
    }

    fn surveyed(mut self) -> Self {
        let RequiredGrant { program, method, path } = &self.asked;
        let is_divided = [method, "get"].iter().any(|it| self.table.is_divided(program, it, path));
        self.undivided = if is_divided { None } else { self.since(path) };
        self
    }

    /// Checks access to the item currently at `path`.
    pub fn present(&self, path: impl AsRef<[u8]>) -> Option<Clearance> {
        self.past(path, u64::MAX)
    }

    /// Checks access to an item that entry `index` wrote or deleted at `path`.
    pub fn past(&self, path: impl AsRef<[u8]>, index: u64) -> Option<Clearance> {
        let path = path.as_ref();
        let is_later = |since| index > since;
        if !self.reads_log && !self.is_exempt && path.starts_with(NODE_RECORDS_PREFIX) {
            return None;
        }
        let is_plain = self.undivided.is_some_and(is_later) && is_prefix(&self.asked.path, path);
        (is_plain || self.since(path).is_some_and(is_later)).then_some(Clearance(()))
    }

    /// Keeps the current `items` that the caller may see.
    pub fn filter<T, P: AsRef<[u8]>>(
        &self,
        items: impl IntoIterator<Item = T>,
        path: impl Fn(&T) -> P,
    ) -> Visible<T> {
        items.into_iter().filter_map(|item| Some((self.present(path(&item))?, item))).collect()
    }

    /// Returns whether the caller may currently `get` `path`, regardless of the request's method and prefix.
    pub fn may_get(&self, path: &str) -> bool {
        let need = RequiredGrant::new(SYS, "get").at(path);
        self.is_exempt || self.table.allows(&self.key, &need, self.now_us)
    }

    /// Returns whether `path` is private and shares no reader with `folder`, so that nobody can move files between
    /// them.
    pub fn are_apart(&self, path: &str, folder: &str) -> bool {
        let needs = [path.to_owned(), format!("{folder}/")];
        let needs = needs.map(|path| RequiredGrant::new(SYS, "get").at(path));
        let reads_both = |subject: Subject<'_>| {
            needs.iter().all(|need| self.table.allows(subject, need, self.now_us))
        };
        Privacy::of(&self.table, self.now_us).is_private(path.as_bytes())
            && !self.table.subjects().any(reads_both)
    }

    /// Returns the innermost private folder containing `path`, without a trailing slash, or `None` if the caller may
    /// read `path`.
    pub fn closed_folder(&self, path: &str) -> Option<String> {
        if self.may_get(path) {
            return None;
        }
        let needs = READS.map(|method| RequiredGrant::new(SYS, method).at(path));
        let exclusive = self.table.exclusive_grants(self.now_us);
        let around = exclusive.filter(|grant| needs.iter().any(|need| grant.covers(need)));
        let innermost = around.max_by_key(|grant| grant.prefix.len())?;
        Some(String::from_utf8_lossy(&innermost.prefix).trim_end_matches('/').to_owned())
    }

    /// Returns the first log index visible to the caller under the prefix, if it is greater than `from`.
    pub fn later_start(&self, from: u64) -> Option<u64> {
        self.since(&self.asked.path).map(|since| since + 1).filter(|first| *first > from.max(1))
    }

    /// Returns the log index at which the caller gained access to `path`.
    fn since(&self, path: &[u8]) -> Option<u64> {
        if self.is_exempt {
            return Some(0);
        }
        let need = RequiredGrant::new(&self.asked.program, &self.asked.method).at(path);
        let since = shown_since(&self.table, (&self.key).into(), &need, self.now_us, &self.joins)?;
        Some(if self.reads_log { 0 } else { since })
    }
}

/// Applies the [`ReadCheck`] rule for current items to a subject, outside of a request.
pub fn is_shown<'a>(
    table: &GrantTable,
    subject: impl Into<Subject<'a>>,
    need: &RequiredGrant,
    now_us: u64,
) -> bool {
    shown_since(table, subject.into(), need, now_us, &Joins::UNKNOWN).is_some()
}

/// Applies the [`ReadCheck`] rule for node records to a read of the single key `path`.
///
/// # Errors
/// `denied` if the key is a node record and the caller may not read the log.
pub fn check_record_of_nodes(realm: &Realm, context: &Context, path: &[u8]) -> Result<()> {
    if !path.starts_with(NODE_RECORDS_PREFIX) {
        return Ok(());
    }
    let check = ReadCheck::of(realm, context, RequiredGrant::new(SYS, "get").at(path))?;
    check.present(path).map(drop).ok_or_else(|| {
        Error::denied(format!(
            "key {}: is a record of the nodes, which may contain other people's private data; only callers \
             with sys/log_read may read it",
            path.escape_ascii()
        ))
    })
}

fn shown_since(
    table: &GrantTable,
    subject: Subject<'_>,
    need: &RequiredGrant,
    now_us: u64,
    joins: &Joins,
) -> Option<u64> {
    let since = |need| table.held_since(subject, need, now_us, |role| joins.index(role));
    let granted = since(need)?;
    if need.program != SYS || need.method != "list" {
        return Some(granted);
    }
    // Lists include values, so they must omit keys that only others may `get`.
    let get = RequiredGrant::new(SYS, "get").at(need.path.clone());
    Some(if table.is_reserved(&get, now_us) { granted.max(since(&get)?) } else { granted })
}
