//! Adapts the locks to the library's interface, which has no errors. Every failure becomes a refusal.

use super::{
    LIFETIME_MAX, Locks, Wanted,
    lock::{Owner, Scope, refusal},
    text_of,
};
use althing_protocol::Error;
use dav_server::{
    davpath::DavPath,
    ls::{DavLock, DavLockSystem, LsFuture},
};
use std::{fmt, time::Duration};
use xmltree::Element;

impl Locks {
    /// Turns an error into `false` or `None`, and keeps it for the response.
    fn or_refuse<T: Default>(&self, result: Result<T, Error>) -> T {
        result.unwrap_or_else(|error| {
            *self.failure.lock() = Some(error);
            T::default()
        })
    }
}

impl fmt::Debug for Locks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Locks").finish_non_exhaustive()
    }
}

#[allow(clippy::result_large_err, reason = "the library determines the error type")]
impl DavLockSystem for Locks {
    fn lock(
        &self,
        path: &DavPath,
        _principal: Option<&str>,
        owner: Option<&Element>,
        timeout: Option<Duration>,
        is_shared: bool,
        is_deep: bool,
    ) -> LsFuture<'_, Result<DavLock, DavLock>> {
        let path = path.clone();
        let lifetime = bounded(timeout);
        let wanted = Wanted { owner: owner.map(Owner::of), lifetime, is_shared, is_deep };
        Box::pin(async move {
            match self.or_refuse(self.acquire(&path, wanted).await) {
                Some(lock) => Ok(lock.show(&self.caller, &path, lifetime)),
                None => Err(refusal(&path)),
            }
        })
    }

    fn unlock(&self, path: &DavPath, token: &str) -> LsFuture<'_, Result<(), ()>> {
        let path = path.clone();
        let token = token.to_owned();
        Box::pin(async move {
            let was_held = self.or_refuse(self.release(&path, &token).await);
            if was_held { Ok(()) } else { Err(()) }
        })
    }

    fn refresh(
        &self,
        path: &DavPath,
        token: &str,
        timeout: Option<Duration>,
    ) -> LsFuture<'_, Result<DavLock, ()>> {
        let path = path.clone();
        let token = token.to_owned();
        let lifetime = bounded(timeout);
        Box::pin(async move {
            let lock = self.or_refuse(self.extend(&path, &token, lifetime).await);
            lock.map(|lock| lock.show(&self.caller, &path, lifetime)).ok_or(())
        })
    }

    fn check(
        &self,
        path: &DavPath,
        _principal: Option<&str>,
        ignore_principal: bool,
        is_deep: bool,
        tokens: &[String],
    ) -> LsFuture<'_, Result<(), DavLock>> {
        let path = path.clone();
        let tokens = tokens.to_vec();
        Box::pin(async move {
            // The library sets this flag only to evaluate an `If` header.
            let verdict = if ignore_principal {
                self.holds(&path, &tokens).await
            } else {
                self.admits(&path, is_deep, &tokens).await
            };
            if self.or_refuse(verdict) { Ok(()) } else { Err(refusal(&path)) }
        })
    }

    fn discover(&self, path: &DavPath) -> LsFuture<'_, Vec<DavLock>> {
        let path = path.clone();
        Box::pin(async move {
            // A listing only informs, so it need not fail with the table.
            let Ok(table) = self.table().await else { return Vec::new() };
            let scope = Scope::new(text_of(&path), false);
            let mut shown = Vec::new();
            for lock in table.live() {
                if lock.scope.covers(&scope)
                    && self.may_change(&scope)
                    && self.reaches(lock, &scope)
                {
                    let left = Duration::from_micros(lock.ends_us - table.now_us);
                    shown.push(lock.show(&self.caller, &path, left));
                }
            }
            shown
        })
    }

    fn delete(&self, path: &DavPath) -> LsFuture<'_, Result<(), ()>> {
        let path = path.clone();
        // The files are gone by now, so a failure leaves their locks to expire.
        Box::pin(async move { self.release_below(&path).await.map_err(drop) })
    }
}

fn bounded(timeout: Option<Duration>) -> Duration {
    timeout.unwrap_or(LIFETIME_MAX).clamp(Duration::from_secs(1), LIFETIME_MAX)
}
