//! Keeps a node from serving with rights that it knows to be outdated.
//!
//! A node that was off, or was started from an old copy, may lack revocations. Once another member has given it a
//! reason to think so, it must catch up before it answers. After that, it may serve local reads even if it is cut off.

use crate::callers::LOCAL;
use althing_operations::{Caller, Freshness};
use althing_protocol::{Error, Result};
use althing_realm::{Comparison, MemberList, Realm};
use futures::future::BoxFuture;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// What this node has learned about its state since it started.
pub(crate) struct CatchingUp {
    realm: Arc<Realm>,
    is_needed: AtomicBool,
    is_done: AtomicBool,
}

impl CatchingUp {
    pub(crate) fn new(realm: Arc<Realm>) -> Self {
        Self { realm, is_needed: AtomicBool::new(false), is_done: AtomicBool::new(false) }
    }

    /// Like [`Self::check`], but admits the machine's owner, who may have to salvage its data.
    pub(crate) async fn check_for(&self, caller: &Caller) -> Result<()> {
        if caller.name == LOCAL { Ok(()) } else { self.check().await }
    }

    /// Waits for the node to catch up if it must, and fails if it cannot.
    pub(crate) fn check(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let realm = &self.realm;
            // A stopped realm refuses reads by itself, with a better reason.
            if self.is_done.load(Ordering::Acquire) || realm.observes() || realm.stopped().is_some()
            {
                return Ok(());
            }
            let members = realm.members_now().await?;
            if self.is_told_to_catch_up(&members) {
                self.is_needed.store(true, Ordering::Release);
            }
            if self.is_needed.load(Ordering::Acquire) {
                realm.view(Freshness::Linearizable).await.map_err(|_| behind())?;
            } else if members.leader.is_none() || !realm.catch_up().await.is_done() {
                return Ok(());
            }
            self.is_done.store(true, Ordering::Release);
            Ok(())
        })
    }

    fn is_told_to_catch_up(&self, members: &MemberList) -> bool {
        let me = self.realm.me();
        let own = members.members.iter().find(|it| it.id == me).and_then(|it| it.live.as_ref());
        let has_leader_answered = members.seen_by.is_some_and(|id| id != me);
        has_leader_answered
            || own.is_some_and(|it| it.history == Comparison::WentBack)
            || !self.realm.forks().is_empty()
            || self.realm.refusal().is_some()
            || self.realm.refusal_as_copy().is_some()
    }
}

fn behind() -> Error {
    Error::unavailable(
        "this machine has not caught up with the others since it started, so it cannot tell who still has access; \
         try again, or use another machine. Its owner can see why with `althing status` there",
    )
    .retry_after_ms(500)
}
