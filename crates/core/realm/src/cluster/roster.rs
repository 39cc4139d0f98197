//! Keeps the member directory in sync with the state, the Raft membership and peers' member lists.
//!
//! A node that was offline or has just joined may not recognise the leader's key, and would reject the very entries
//! that add it. It therefore requests member lists from known peers while it has no leader, and after a Raft message
//! from an unknown key.

use super::{body_of, depart::end_if_removed, directory, kind, members, message::Members, number};
use crate::{blocking, halt::internal, realm::Core, tasks::every};
use althing_machine::Recovery;
use althing_protocol::{Error, Result, decode, limits::MEMBERS_MAX};
use bytes::Bytes;
use futures::{StreamExt, stream::FuturesUnordered};
use prost::Message;
use std::{
    collections::BTreeSet,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

/// How often the directory is compared with the log while no change is signalled.
const TICK: Duration = Duration::from_millis(500);
/// Interval between member list requests.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const ANSWER_WAIT: Duration = Duration::from_secs(2);

/// Keeps the directory in sync with the state and the log. Runs until the log ends.
pub(crate) async fn keep(core: Arc<Core>) {
    let Ok(log) = core.cluster.log() else { return };
    let mut standing = log.watch();
    let mut changed = core.cluster.members_changed.subscribe();
    let mut is_old = true;
    loop {
        let now = standing.now();
        note_leadership(&core, now.leads);
        log.set_heartbeats(now.members.all().len() > 1);
        is_old |= !core.cluster.links.directory().is_of(&now.members.all());
        if std::mem::take(&mut is_old)
            && let Err(error) = look_up_members(&core, now.members.all())
        {
            tracing::error!(%error, "reading the members failed");
        }
        if let Err(error) = end_if_removed(&core) {
            tracing::error!(%error, "recording that this node's membership has ended failed");
        }
        tokio::select! {
            () = core.pause(TICK) => {}
            told = changed.changed() => is_old = told.is_ok(),
            now = standing.changed() => if now.is_none() { break },
        }
    }
    note_leadership(&core, false);
}

fn note_leadership(core: &Core, is_elected: bool) {
    core.cluster.leads.store(is_elected, Ordering::Relaxed);
    let leads = core.cluster.leads();
    core.cluster.leadership.send_if_modified(|known| std::mem::replace(known, leads) != leads);
}

/// Discovers new members by asking the known ones. Runs until it is aborted.
pub(crate) async fn learn(core: Arc<Core>) {
    let mut ticks = every(RETRY_INTERVAL);
    loop {
        ticks.tick().await;
        let Ok(standing) = core.cluster.standing() else { continue };
        let heard_unknown = core.cluster.heard_unknown_peer.swap(false, Ordering::Relaxed);
        // A leader has the newest list.
        let is_lost =
            core.cluster.leader_in_reach(&standing).is_none() || (heard_unknown && !standing.leads);
        if is_lost {
            ask_for_members(&core).await;
        }
    }
}

/// Returns the member list, or an empty response if the requester's list is up to date.
pub(super) fn answer_members(core: &Core, body: &[u8]) -> Result<Bytes> {
    let known = number("request for members", body)?;
    let here = members(&core.store, &core.machine)?;
    let is_news = here.as_of > known;
    Ok(if is_news { here.encode_to_vec().into() } else { Bytes::new() })
}

/// Rebuilds the directory, and rereads the last recovery.
fn look_up_members(core: &Core, in_log: BTreeSet<u64>) -> Result<()> {
    core.cluster.lines.set_own(Recovery::of(&core.store.view()).map_err(internal)?);
    core.cluster.links.set_directory(directory(&core.store, &core.machine, in_log)?);
    Ok(())
}

/// Returns the log index up to which the local member list is current.
fn members_known(core: &Core) -> u64 {
    core.cluster.links.directory().as_of().max(core.store.view().applied().index)
}

async fn ask_for_members(core: &Arc<Core>) {
    let asked = core.cluster.others().into_iter().map(|id| async move {
        let known = body_of(members_known(core));
        let answer = core.cluster.links.ask(id, kind::MEMBERS, known, ANSWER_WAIT).await;
        (id, answer.and_then(|bytes| decode("member list from another node", &bytes)))
    });
    let mut asked: FuturesUnordered<_> = asked.collect();
    while let Some((id, answer)) = asked.next().await {
        let heard = async { hear_of_members(core, answer?).await };
        if let Err(error) = heard.await {
            tracing::debug!(id, %error, "requesting the member list failed");
        }
    }
}

/// Saves another member's list if it is newer and differs. After a restart, the list may be the only way to reach
/// the others.
pub(super) async fn hear_of_members(core: &Arc<Core>, told: Members) -> Result<()> {
    let count = told.members.len();
    if count > MEMBERS_MAX {
        return Err(Error::invalid(format!("expected at most {MEMBERS_MAX} members, got {count}")));
    }
    if told.as_of <= members_known(core) || !core.cluster.links.directory().differs(&told) {
        return Ok(());
    }
    let store = core.store.clone();
    let told = told.encode_to_vec();
    blocking(move || store.meta_put(super::RECEIVED_MEMBERS_KEY, &told).map_err(internal)).await?;
    core.cluster.members_changed.send_replace(());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Follower, key, put, realm};
    use althing_protocol::v1;

    fn member(id: u64) -> v1::Member {
        let key = key(id as u8).public().0.to_vec();
        v1::Member { id, key, address: format!("{id}:1"), ..v1::Member::default() }
    }

    fn knows(core: &Core, id: u64) -> bool {
        look_up_members(core, BTreeSet::new()).unwrap();
        core.cluster.links.directory().id(&key(id as u8).public()) == Some(id)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_received_member_list_is_saved_only_if_it_is_newer() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        put(&realm, "some", 5).await;
        realm.shutdown().await.unwrap();
        drop(realm);
        let follower = Follower::open(dir.path());
        let core = &follower.core;
        let known = members_known(core);
        let of = |as_of, id| Members { as_of, members: vec![member(id)] };

        let ask = |known: u64| {
            Members::decode(answer_members(core, &known.to_le_bytes()).unwrap()).unwrap()
        };
        let told = ask(known - 1);
        assert_eq!((told.as_of, told.members.len()), (known, 1));
        assert_eq!(ask(known), Members::default());
        assert!(answer_members(core, &[1]).is_err());

        // A list no newer than the state is ignored.
        hear_of_members(core, of(known, 7)).await.unwrap();
        assert!(!knows(core, 7));
        let mut changed = core.cluster.members_changed.subscribe();
        hear_of_members(core, of(known + 9, 8)).await.unwrap();
        assert!(changed.has_changed().unwrap(), "the book is told");
        changed.mark_unchanged();
        assert!(knows(core, 8));
        hear_of_members(core, of(known + 8, 7)).await.unwrap();
        hear_of_members(core, of(known + 10, 8)).await.unwrap();
        assert!(!changed.has_changed().unwrap(), "both say nothing that is not known");
        let many = Members { as_of: known + 99, members: vec![member(9); MEMBERS_MAX + 1] };
        assert!(hear_of_members(core, many).await.is_err());
        assert!(!knows(core, 7) && !knows(core, 9));
        follower.close();

        let follower = Follower::open(dir.path());
        assert!(knows(&follower.core, 8), "it is known after a restart");
        follower.close();
    }
}
