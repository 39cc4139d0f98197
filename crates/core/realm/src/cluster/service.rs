//! Dispatches the requests of other nodes.

use super::{
    Cluster, body_of, bulk, divergence,
    history::{self, Gate},
    images, join,
    kind::{self, FOR_STRANGERS, RAFT_KINDS},
    links::exchange_here,
    message::{Poll, read},
    peer_service, repair_source, roster, signing, snapshots,
};
use crate::realm::Core;
use althing_peers::{Handler, Kind, PeerRole, Pipe};
use althing_protocol::{Cause, Error, PublicKey, RealmId, Result};
use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use prost::Message;
use std::sync::{Arc, atomic::Ordering};

/// Text that every release includes when rejecting an unknown key.
pub(super) const UNKNOWN: &str = "belongs to no member that this node knows";

/// Serves the realm's members.
pub(crate) struct Service(pub(crate) Arc<Core>);

impl Handler for Service {
    fn standing(&self, key: &PublicKey) -> Result<PeerRole> {
        match self.0.cluster.links.directory().standing(key) {
            Ok(PeerRole::Member) => Ok(PeerRole::Member),
            standing => self.0.cluster.lines.refuse(key).map_or(standing, Err),
        }
    }

    fn admits(&self, from: &PublicKey, realm: &RealmId, kind: Kind) -> Result<()> {
        if *realm != self.0.id {
            return Err(Error::not_found(format!(
                "realm {realm}: is not on this node, which has realm {}; try a member of that realm",
                self.0.id
            )));
        }
        match self.standing(from)? {
            PeerRole::Member if kind == kind::HISTORY => Ok(()),
            // Members without a common history must not be able to write or delete each other's data.
            PeerRole::Member => {
                let member = member(&self.0.cluster, from)?;
                self.0.cluster.check_release(member)?;
                self.0.cluster.history.check_same_side(member)
            }
            PeerRole::Stranger if FOR_STRANGERS.contains(&kind) => Ok(()),
            // The key may belong to a member that joined while this node was offline. Only removed members are rejected
            // permanently.
            PeerRole::Stranger => {
                if RAFT_KINDS.contains(&kind) {
                    self.0.cluster.heard_unknown_peer.store(true, Ordering::Relaxed);
                }
                // Only the leader's member list is guaranteed to be complete.
                let parted = self.0.cluster.lines.refuse_stranger(from);
                Err(parted.filter(|_| self.0.cluster.leads()).unwrap_or_else(|| stranger(from)))
            }
        }
    }

    /// Prioritises blob requests, because the apply thread may be blocked on an image while other traffic saturates the
    /// connection.
    fn is_urgent(&self, kind: Kind) -> bool {
        kind == kind::BLOB
    }

    fn is_bulk(&self, kind: Kind) -> bool {
        kind::BULK_KINDS.contains(&kind)
    }

    fn call(
        &self,
        from: PublicKey,
        _: RealmId,
        kind: Kind,
        body: Bytes,
    ) -> BoxFuture<'static, Result<Bytes>> {
        let core = Arc::clone(&self.0);
        async move { answer(&core, from, kind, body).await }.boxed()
    }

    fn pipe(&self, from: PublicKey, _: RealmId, kind: Kind, pipe: Pipe) -> BoxFuture<'static, ()> {
        let core = Arc::clone(&self.0);
        async move {
            // Serve this even before the log is open: two replaying nodes may each need a chunk from the other.
            if kind == kind::SUPPLY {
                return core.execution.contents.serve(pipe).await;
            }
            let Ok(log) = core.cluster.log() else { return };
let Ok(id) = member(&core.cluster, &from) else { return };
            let gate = Gate(Arc::clone(&core));
            if RAFT_KINDS.contains(&kind) && gate.let_in(id).await.is_err() {
                return;
            }
            match kind {
                kind::APPENDS => exchange_here(&log, gate, id, pipe).await,
                kind::SNAPSHOT => snapshots::receive(&core, &log, id, pipe).await,
                kind::BULK => bulk::serve(&core.cluster, pipe).await,
                _ => tracing::warn!(?kind, from = id, "a member opened a connection of an unknown kind; run the same version on all nodes"),
            }
        }
        .boxed()
    }
}

fn member(cluster: &Cluster, key: &PublicKey) -> Result<u64> {
    cluster.links.directory().id(key).ok_or_else(|| stranger(key))
}

fn stranger(key: &PublicKey) -> Error {
    Error::unavailable(format!(
        "key {key}: {UNKNOWN}; to let the machine join, run `althing invite` on a member"
    ))
    .because(Cause::UnknownMember)
}

async fn answer(core: &Arc<Core>, from: PublicKey, kind: Kind, body: Bytes) -> Result<Bytes> {
    match kind {
        kind::RAFT => {
            let id = member(&core.cluster, &from)?;
            let log = core.cluster.log()?;
            Gate(Arc::clone(core)).let_in(id).await?;
            core.cluster.pulse.speaks(id);
            log.handle_call(id, body).await
        }
        kind::SUBMIT => core.answer_forwarded(&body).await,
        kind::READ_INDEX => {
            core.cluster.history.check_current()?;
            Ok(body_of(core.cluster.log()?.read_index().await?))
        }
        kind::HISTORY => history::answer(core, member(&core.cluster, &from)?, &body).await,
        kind::INTRODUCE => history::accept_introduction(core, &from, &body).await,
        kind::ENTRIES => history::entries(core, &body).await,
        kind::BLOB => images::part(core, &body).await,
        kind::READINESS => images::readiness(core, &body).await,
        kind::FINGERPRINT => divergence::chains(core, &body),
        kind::VOUCH => signing::vote(core, &from, &body),
        kind::SEED => repair_source::seed(core).await,
        kind::SEED_PART => repair_source::part(core, &body).await,
        kind::HEALTH => {
            let poll: Poll = read("poll", &body)?;
            let member = member(&core.cluster, &from)?;
            core.cluster.links.hints.told_by(member, &poll.address);
            Ok(core.health().encode_to_vec().into())
        }
        kind::LIVE => Ok(core.cluster.live_report(Some(core.health()))?.encode_to_vec().into()),
        kind::TRANSFER => core.cluster.hand_over_for(&body).await,
        kind::MEMBERS => roster::answer_members(core, &body),
        kind::ADDRESSES => Ok(core.cluster.addresses().encode_to_vec().into()),
        kind::SERVICE => peer_service::answer(&core.cluster, body).await,
        kind::JOIN => join::admit(core, &from, &body).await,
        _ => Err(Error::invalid(format!(
            "message of kind {}: unknown to this node; run the same version on all nodes",
            kind.0
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Follower, invite, key, realm, run};
    use althing_protocol::{Kind as ErrorKind, sys, v1};

    /// An unknown key must get a retryable error, because the rejecting node may be lagging.
    #[tokio::test(flavor = "multi_thread")]
    async fn only_removed_members_are_denied() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        for (id, secret) in [(2, key(12)), (3, key(13))] {
            let token = invite(&realm, secret, v1::MemberRole::Learner).await;
            let join = sys::member_join(&token.join(&key(id).public(), "", Vec::new()));
            realm.submit_as(&key(200), vec![join]).await.unwrap();
        }
        run(&realm, sys::member_remove(2)).await;
        let id = realm.id();
        realm.shutdown().await.unwrap();
        drop(realm);

        let follower = Follower::open(dir.path());
        let service = Service(Arc::clone(&follower.core));
        let says = |node: u8, kind| {
            service.admits(&key(node).public(), &id, kind).map_err(|error| error.kind)
        };
        let heard_unknown =
            || follower.core.cluster.heard_unknown_peer.swap(false, Ordering::Relaxed);
        for kind in (0..=u8::MAX).map(Kind) {
            assert_eq!(says(2, kind), Err(ErrorKind::Denied), "{kind:?}");
            assert_eq!(says(3, kind), Ok(()), "{kind:?}");
            assert!(!heard_unknown(), "{kind:?}");
            let is_open = [kind::JOIN, kind::INTRODUCE].contains(&kind);
            let to_stranger = if is_open { Ok(()) } else { Err(ErrorKind::Unavailable) };
            assert_eq!(says(4, kind), to_stranger, "{kind:?}");
            assert_eq!(heard_unknown(), RAFT_KINDS.contains(&kind), "{kind:?}");
        }
        drop(service);
        follower.close();
    }
}
