//! Write locks, which are stored in the realm, and so hold on every member and after a restart.
//!
//! A lock counts only where both its holder and the caller may write. So a lock on a folder does not reach into
//! somebody else's private folder, and a lock in there cannot be detected from outside. Only WebDAV obeys locks.

mod lock;
mod system;
mod table;

pub(crate) use table::Decoded;

use crate::drive::Drive;
use althing_capsules::{FilePath, need, path::check_is_free};
use althing_protocol::{Error, PublicKey, Result};
use dav_server::davpath::DavPath;
use lock::{Lock, Owner, Scope};
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use table::{DELETED_MAX, Edit, Table};
use tokio::sync::OnceCell;
use uuid::Uuid;

/// Maximum locks in a realm.
const LOCKS_MAX: usize = 8_192;
/// Maximum locks of one holder. davfs2 locks all files of a copy before it uploads the first.
const HELD_MAX: usize = 4_096;
/// A lock that is not refreshed ends after this time, so a crashed program blocks nobody for long.
const LIFETIME_MAX: Duration = Duration::from_secs(600);

/// The locks, as the caller of one request may use them.
#[derive(Clone)]
pub(crate) struct Locks {
    drive: Drive,
    /// The caller's key.
    caller: String,
    /// See [`Lock::mac`].
    mac: Option<String>,
    decoded: Arc<Decoded>,
    /// Read once, however many files the request lists.
    table: Arc<OnceCell<Result<Table>>>,
    failure: Arc<Mutex<Option<Error>>>,
}

/// The lock that a client asks for.
struct Wanted {
    owner: Option<Owner>,
    lifetime: Duration,
    is_shared: bool,
    is_deep: bool,
}

impl Locks {
    pub(crate) fn new(drive: Drive, decoded: Arc<Decoded>, mac: Option<String>) -> Self {
        let caller = drive.context.caller.key.to_string();
        Self { drive, caller, mac, decoded, table: Arc::default(), failure: Arc::default() }
    }

    /// The library reports every failure as a conflict with a lock. This returns the real reason, if it was another.
    pub(crate) fn take_failure(&self) -> Option<Error> {
        self.failure.lock().take()
    }

    /// Whether the realm certainly has no lock. This is much cheaper than reading the table.
    pub(crate) fn are_absent(&self) -> Result<bool> {
        Table::is_empty(&self.drive.capsules)
    }

    /// Whether the lock with this `token` is known to last.
    pub(crate) async fn is_live(&self, token: &str) -> bool {
        self.table().await.is_ok_and(|table| table.live().any(|lock| lock.token == token))
    }

    async fn table(&self) -> Result<&Table> {
        let read = || Table::read(&self.drive.capsules, &self.decoded, self.drive.context.read);
        self.table.get_or_init(read).await.as_ref().map_err(Clone::clone)
    }

    async fn scope(&self, path: &DavPath, is_deep: bool) -> Result<Scope> {
        let Drive { capsules, context, .. } = &self.drive;
        Ok(Scope::new(capsules.resolve(context, &text_of(path)).await?, is_deep))
    }

    fn may_change(&self, scope: &Scope) -> bool {
        ["put", "delete"].iter().any(|method| self.drive.context.may(&need(method, &scope.path)))
    }

    /// Whether the holder of `lock` may write at `scope` now. In doubt, the lock holds.
    fn reaches(&self, lock: &Lock, scope: &Scope) -> bool {
        let Ok(key) = lock.holder.parse::<PublicKey>() else { return true };
        let Ok(holder) = self.drive.capsules.realm().grantee(&key) else {
            return true;
        };
        lock.holder == self.caller || holder.may(&need("put", &scope.path))
    }

    /// The locks that stand in the way of a change to `scope`.
    fn obstacles<'t>(&self, table: &'t Table, scope: &Scope) -> Vec<&'t Lock> {
        let counts = |lock: &&Lock| {
            let overlap = lock.scope.overlap(scope);
            overlap.is_some_and(|inner| self.may_change(inner) && self.reaches(lock, inner))
        };
        // A Mac forgets its lock if one renewal fails, and could then not save until that lock ends.
        let is_of_this_mac =
            |lock: &&Lock| self.mac.is_some() && lock.mac == self.mac && lock.holder == self.caller;
        table.live().filter(counts).filter(|lock| !is_of_this_mac(lock)).collect()
    }

    /// The caller's own lock with this `token`, if it covers `scope`.
    fn held<'t>(&self, table: &'t Table, scope: &Scope, token: &str) -> Option<&'t Lock> {
        let lock = table.live().find(|lock| lock.token == token);
        lock.filter(|lock| lock.holder == self.caller && lock.scope.covers(scope))
    }

    /// Returns `None` if another lock conflicts.
    async fn acquire(&self, path: &DavPath, wanted: Wanted) -> Result<Option<Lock>> {
        let scope = self.scope(path, wanted.is_deep).await?;
        if scope.path != "/" {
            check_is_free(&FilePath::parse(&scope.path)?)?;
        }
        self.drive.context.allow(&need("put", &scope.path)).await?;
        let edit = Table::edit(&self.drive.capsules, &self.decoded, |table| {
            let obstacles = self.obstacles(table, &scope);
            if !obstacles.iter().all(|lock| lock.is_shared && wanted.is_shared) {
                return Ok(Edit::Keep);
            }
            check_room(table.live(), &self.caller)?;
            Ok(Edit::Write(Lock {
                name: random_id().to_string(),
                token: format!("opaquelocktoken:{}", random_id()),
                holder: self.caller.clone(),
                mac: self.mac.clone(),
                scope: scope.clone(),
                href: path.with_prefix().as_url_string(),
                owner: wanted.owner.clone(),
                is_shared: wanted.is_shared,
                ends_us: end_us(table, wanted.lifetime),
            }))
        });
        edit.await.map(written)
    }

    /// Returns `None` unless the caller holds the lock.
    async fn extend(
        &self,
        path: &DavPath,
        token: &str,
        lifetime: Duration,
    ) -> Result<Option<Lock>> {
        let scope = self.scope(path, false).await?;
        self.drive.context.allow(&need("put", &scope.path)).await?;
        let edit = Table::edit(&self.drive.capsules, &self.decoded, |table| {
            let Some(lock) = self.held(table, &scope, token) else { return Ok(Edit::Keep) };
            Ok(Edit::Write(Lock { ends_us: end_us(table, lifetime), ..lock.clone() }))
        });
        edit.await.map(written)
    }

    /// Returns whether the caller held the lock.
    async fn release(&self, path: &DavPath, token: &str) -> Result<bool> {
        let scope = Scope::new(text_of(path), false);
        let edit = Table::edit(&self.drive.capsules, &self.decoded, |table| {
            let lock = self.held(table, &scope, token);
            Ok(lock.map_or(Edit::Keep, |lock| Edit::Delete(vec![lock.clone()])))
        });
        Ok(matches!(edit.await?, Edit::Delete(_)))
    }

    /// Ends the locks on what this request has deleted or moved away. Those taken since it began remain.
    async fn release_below(&self, path: &DavPath) -> Result<()> {
        let scope = Scope::new(text_of(path), true);
        let is_gone = |lock: &&Lock| scope.covers(&lock.scope) && self.may_change(&lock.scope);
        let gone = Vec::from_iter(self.table().await?.live().filter(is_gone).cloned());
        for locks in gone.chunks(DELETED_MAX) {
            Table::edit(&self.drive.capsules, &self.decoded, |_| Ok(Edit::Delete(locks.to_vec())))
                .await?;
        }
        Ok(())
    }

    /// Whether `tokens` open every lock in the way. Among shared locks on a resource, one is enough.
    async fn admits(&self, path: &DavPath, is_deep: bool, tokens: &[String]) -> Result<bool> {
        let table = self.table().await?;
        if table.live().next().is_none() {
            return Ok(true);
        }
        let scope = self.scope(path, is_deep).await?;
        let is_opened = |lock: &&Lock| lock.holder == self.caller && tokens.contains(&lock.token);
        let (opened, closed): (Vec<_>, Vec<_>) =
            self.obstacles(table, &scope).into_iter().partition(is_opened);
        Ok(closed.iter().all(|lock| {
            let inner = lock.scope.overlap(&scope).unwrap_or(&scope);
            lock.is_shared && opened.iter().any(|own| own.scope.covers(inner))
        }))
    }

    /// Evaluates a token in an `If` header. An ended lock must fail it, since others may have written meanwhile.
    async fn holds(&self, path: &DavPath, tokens: &[String]) -> Result<bool> {
        let table = self.table().await?;
        let scope = Scope::new(text_of(path), false);
        Ok(tokens.iter().any(|token| self.held(table, &scope, token).is_some()))
    }
}

fn check_room<'a>(live: impl Iterator<Item = &'a Lock> + Clone, holder: &str) -> Result<()> {
    let held = live.clone().filter(|lock| lock.holder == holder).count();
    if held >= HELD_MAX || live.count() >= LOCKS_MAX {
        return Err(Error::exhausted(format!(
            "locks: you may hold {HELD_MAX}, and the realm {LOCKS_MAX}; close some files"
        )));
    }
    Ok(())
}

fn text_of(path: &DavPath) -> String {
    String::from_utf8_lossy(path.as_bytes()).into_owned()
}

fn random_id() -> Uuid {
    uuid::Builder::from_random_bytes(rand::random()).into_uuid()
}

fn end_us(table: &Table, lifetime: Duration) -> u64 {
    table.now_us.saturating_add(lifetime.as_secs() * 1_000_000)
}

fn written(edit: Edit) -> Option<Lock> {
    match edit {
        Edit::Write(lock) => Some(lock),
        Edit::Keep | Edit::Delete(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::iter::repeat_n;

    #[test]
    fn one_person_cannot_take_all_locks() {
        let lock = Lock {
            name: String::new(),
            token: String::new(),
            holder: "ann".into(),
            mac: None,
            scope: Scope::new("/a".into(), false),
            href: String::new(),
            owner: None,
            is_shared: true,
            ends_us: 0,
        };
        let has_room = |count, holder| check_room(repeat_n(&lock, count), holder).is_ok();
        assert!(has_room(HELD_MAX - 1, "ann") && !has_room(HELD_MAX, "ann"));
        assert!(has_room(HELD_MAX, "ben") && !has_room(LOCKS_MAX, "ben"));
    }
}
