//! Services that only some members run, and that any member can call.
//!
//! Request format: a leader-only flag byte, the topic, a zero byte, and the body.

use super::{Cluster, forward::Leader, kind};
use crate::Realm;
use althing_protocol::{Error, Result};
use arc_swap::ArcSwap;
use bytes::Bytes;
use futures::future::BoxFuture;
use std::{
    collections::HashMap,
    sync::{Arc, Weak},
    time::Duration,
};

/// Handles the requests for one topic.
pub trait PeerService: Send + Sync {
    /// Handles a request from a member, which has already authorised its caller.
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>>;
}

/// The peer services of this node, by topic. Weak, because a peer service holds the realm.
pub(super) type PeerServices = ArcSwap<HashMap<&'static str, Weak<dyn PeerService>>>;

const FOR_MEMBER: u8 = 0;
const FOR_LEADER: u8 = 1;

impl Realm {
    /// Registers this node's peer service for `topic`, which is a word like `extensions`.
    pub fn offer_service(&self, topic: &'static str, peer_service: Weak<dyn PeerService>) {
        self.core.cluster.peer_services.rcu(|peer_services| {
            let mut peer_services = HashMap::clone(peer_services);
            peer_services.insert(topic, Weak::clone(&peer_service));
            peer_services
        });
    }

    /// Calls the [`PeerService`] on the leader, which may be this node. `within` is the timeout for remote calls.
    ///
    /// # Errors
    /// `unavailable` if no leader responds, or any error from the service.
    pub async fn ask_leader(
        &self,
        topic: &str,
        question: Bytes,
        within: Duration,
    ) -> Result<Bytes> {
        let member = match self.core.cluster.leader()? {
            Leader::Here => self.core.cluster.me,
            Leader::At(id) => id,
            Leader::Nowhere => return Err(changing()),
        };
        ask(&self.core.cluster, member, frame(FOR_LEADER, topic, &question), within).await
    }

    /// Calls the [`PeerService`] on `member`, which may be this node. `within` is the timeout for remote calls.
    ///
    /// # Errors
    /// `unavailable` if the member does not respond or run the service, or any error from the service.
    pub async fn ask_member(
        &self,
        member: u64,
        topic: &str,
        question: Bytes,
        within: Duration,
    ) -> Result<Bytes> {
        ask(&self.core.cluster, member, frame(FOR_MEMBER, topic, &question), within).await
    }
}

fn frame(addressee: u8, topic: &str, question: &[u8]) -> Bytes {
    [&[addressee], topic.as_bytes(), &[0], question].concat().into()
}

async fn ask(cluster: &Cluster, member: u64, framed: Bytes, within: Duration) -> Result<Bytes> {
    match member == cluster.me {
        true => answer(cluster, framed).await,
        false => cluster.links.ask(member, kind::SERVICE, framed, within).await,
    }
}

pub(super) async fn answer(cluster: &Cluster, framed: Bytes) -> Result<Bytes> {
    let unreadable =
        || Error::invalid("request: cannot be read; run the same version on all nodes");
    let Some((&addressee @ (FOR_MEMBER | FOR_LEADER), rest)) = framed.split_first() else {
        return Err(unreadable());
    };
    let end = rest.iter().position(|byte| *byte == 0).ok_or_else(unreadable)?;
    let topic = String::from_utf8_lossy(&rest[..end]);
    let peer_service = cluster.peer_services.load().get(&*topic).and_then(Weak::upgrade);
    let peer_service = match addressee {
        FOR_LEADER => peer_service.filter(|_| cluster.leads()).ok_or_else(changing)?,
        _ => peer_service.ok_or_else(|| {
            let member = cluster.me;
            Error::unavailable(format!(
                "member {member}: is not serving {topic} right now; try again"
            ))
        })?,
    };
    peer_service.answer(framed.slice(end + 2..)).await
}

fn changing() -> Error {
    Error::unavailable("leader: is changing; try again").retry_after_ms(200)
}
