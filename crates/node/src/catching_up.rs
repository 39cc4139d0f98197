//! Keeps a node from serving with rights that it knows to be outdated.
//!
//! A node that was off or cut off, or was started from an old copy, may lack revocations. Once another member has given
//! it a reason to think so, it must catch up before it answers. Without one, it may serve local reads even if it is alone.

use althing_operations::{Freshness, task::spawn};
use althing_protocol::{Error, Result};
use althing_realm::{Comparison, MemberList, Realm};
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long a request waits for the node to catch up.
const REQUEST_WAIT: Duration = Duration::from_secs(5);
/// The suggested delay while a person must start another machine. Clients give up instead of waiting that long.
const PERSON_RETRY_MS: u64 = 30_000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Standing {
    Starting,
    /// It has caught up, or has no reason to think that it must.
    Serving,
    Behind,
}

/// What this node has learned about its state.
pub(crate) struct CatchingUp {
    realm: Arc<Realm>,
    standing: watch::Receiver<Standing>,
}

impl CatchingUp {
    /// Finds out in the background, because the majority may be gone by the time of the first request.
    pub(crate) fn start(realm: Arc<Realm>, stopping: CancellationToken) -> Self {
        let (sender, standing) = watch::channel(Standing::Starting);
        if !realm.observes() {
            let task = track(Arc::clone(&realm), sender);
            spawn(stopping.run_until_cancelled_owned(task));
        }
        Self { realm, standing }
    }

    /// Waits for the node to catch up if it must, and fails if it cannot.
    pub(crate) fn check(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let is_serving = *self.standing.borrow() == Standing::Serving;
            // A stopped realm refuses reads by itself, with a better reason.
            if is_serving || self.realm.observes() || self.realm.stopped().is_some() {
                return Ok(());
            }
            if self.realm.members_now().await.is_ok_and(|members| needs_a_person(&members)) {
                return Err(behind().retry_after_ms(PERSON_RETRY_MS));
            }
            let mut standing = self.standing.clone();
            let serving = standing.wait_for(|it| *it == Standing::Serving);
            match timeout(REQUEST_WAIT, serving).await {
                Ok(Ok(_)) => Ok(()),
                _ => Err(behind()),
            }
        })
    }
}

/// Keeps `standing` up to date.
async fn track(realm: Arc<Realm>, standing: watch::Sender<Standing>) {
    catch_up_after_start(&realm, &standing).await;
    loop {
        realm.until_leaderless().await;
        let members = realm.members_now().await;
        if members.is_ok_and(|it| it.leader.is_none() && may_be_outdated(&realm, &it)) {
            catch_up(&realm, &standing).await;
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn catch_up_after_start(realm: &Arc<Realm>, standing: &watch::Sender<Standing>) {
    let has_leader_answered =
        |members: &MemberList| members.seen_by.is_some_and(|id| id != realm.me());
    loop {
        match realm.members_now().await {
            Ok(members) if has_leader_answered(&members) || may_be_outdated(realm, &members) => {
                return catch_up(realm, standing).await;
            }
            Ok(members) => {
                standing.send_replace(Standing::Serving);
                if members.leader.is_some() && realm.catch_up().await.is_done() {
                    return;
                }
            }
            Err(error) => tracing::debug!(%error, "cannot tell whether this node is outdated"),
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn catch_up(realm: &Arc<Realm>, standing: &watch::Sender<Standing>) {
    standing.send_replace(Standing::Behind);
    while realm.view(Freshness::Linearizable).await.is_err() {
        sleep(POLL_INTERVAL).await;
    }
    standing.send_replace(Standing::Serving);
}

fn may_be_outdated(realm: &Realm, members: &MemberList) -> bool {
    any_is(members, Comparison::WentBack)
        || any_is(members, Comparison::Waiting)
        || !realm.forks().is_empty()
        || realm.refusal().is_some()
        || realm.refusal_as_copy().is_some()
}

fn any_is(members: &MemberList, history: Comparison) -> bool {
    members.members.iter().flat_map(|it| &it.live).any(|it| it.history == history)
}

/// Whether a member that is or may be an old copy waits for one that is off.
fn needs_a_person(members: &MemberList) -> bool {
    let waits = any_is(members, Comparison::Waiting)
        || (members.leader.is_none() && any_is(members, Comparison::WentBack));
    let mut live = members.members.iter().flat_map(|it| &it.live);
    waits && live.any(|it| it.silent_ms.is_some())
}

pub(crate) fn behind() -> Error {
    Error::unavailable(
        "this machine has not caught up with the others, so it cannot tell who still has access; try again, or \
         use another machine. Its owner can see why with `althing status` there",
    )
    .retry_after_ms(500)
}
