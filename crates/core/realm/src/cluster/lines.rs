//! Detects nodes on a different line of history. Each recovery starts a new line, and nodes on different lines must
//! never share a log.
//!
//! Keys already enforce the separation: a recovery removes all other members, and joining machines have new keys. This
//! module adds diagnostics. A recovered node explains why it rejects former members. It also probes their addresses,
//! because two survivors that removed each other would never connect.

use super::{
    health::Health,
    kind,
    message::{Poll, read},
    peer,
    service::UNKNOWN,
};
use crate::{Realm, intake::now_us, realm::Core};
use althing_machine::Recovery;
use althing_peers::Peers;
use althing_protocol::{Cause, Error, Kind, PublicKey, RealmId, Result, SecretKey, v1};
use arc_swap::ArcSwapOption;
use futures::future::join_all;
use parking_lot::{Mutex, MutexGuard};
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{sync::Notify, time::timeout};

/// Marker text in every rejection by a recovered node. Peers match on it, so it must never change.
const MARK: &str = "has another history";
/// Timeout for a former member's answer.
const ANSWER_WAIT: Duration = Duration::from_secs(3);
/// The interval between rounds of probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// How long a node with a different history is reported after its last contact.
const KNOWN_FOR: Duration = Duration::from_secs(30);
/// Probes end this long after the recovery, in microseconds: 30 days.
const PROBES_US_MAX: u64 = 30 * 86_400 * 1_000_000;

/// A running node with a different history of this realm.
#[derive(Clone, Debug)]
pub struct OtherHistory {
    /// The node's member id, current or from before the recovery.
    pub member: u64,
    /// The node's advertised `HOST:PORT`. Empty if it had none.
    pub address: String,
    /// The node's error message, if it rejects this node.
    pub says: Option<String>,
    /// Whether the node was removed by a recovery in the local history.
    pub is_former: bool,
}

pub(crate) enum Answer {
    /// The peer accepts this node as a member.
    Member(Box<Health>),
    /// The peer is running but rejects this node.
    Refusal(Error),
    /// The peer is unreachable.
    Silence,
}

/// This node's last recovery, and the nodes seen with a different history.
#[derive(Default)]
pub(crate) struct Lines {
    own: ArcSwapOption<Recovery>,
    /// Keyed by public key, because a node and its replacement share a member id.
    others: Mutex<BTreeMap<Vec<u8>, (OtherHistory, Instant)>>,
    /// Signalled when a former member reconnects.
    came: Notify,
}

impl Lines {
    pub(super) fn set_own(&self, recovery: Option<Recovery>) {
        self.own.store(recovery.map(Arc::new));
    }

    /// Returns a rejection if `key` was removed by the last recovery.
    pub(super) fn refuse(&self, key: &PublicKey) -> Option<Error> {
        let own = self.own.load_full()?;
        let former = own.former.iter().find(|former| former.key == key.0)?;
        if !self.others().contains_key(&former.key) {
            self.note(former, None, true);
            self.came.notify_one();
        }
        let id = former.id;
        Some(
            Error::denied(format!(
                "key {key}: is no longer member {id}; {}",
                describe_recovery(&own)
            ))
            .because(Cause::OtherHistory),
        )
    }

    /// Returns a rejection for an unknown key acting as a member, if this node was recovered. The key may belong to
    /// another restore of the same backup.
    pub(super) fn refuse_stranger(&self, key: &PublicKey) -> Option<Error> {
        let own = self.own.load_full()?;
        Some(
            Error::unavailable(format!("key {key}: {UNKNOWN}; {}", describe_recovery(&own)))
                .because(Cause::OtherHistory),
        )
    }

    /// Records whether a current member rejected this node for having a different history.
    pub(super) fn answered(&self, member: &v1::Member, error: Option<&Error>) {
        match error {
            None => drop(self.others().remove(&member.key)),
            Some(error) if error.is(Cause::OtherHistory) => {
                self.note(member, Some(error.message.clone()), false);
            }
            Some(_) => {}
        }
    }

    fn note(&self, node: &v1::Member, says: Option<String>, is_former: bool) {
        let member = node.id;
        let address = node.address.clone();
        let mut others = self.others();
        if others.get(&node.key).is_none_or(|(known, _)| known.says != says) {
            let says = says.as_deref();
            tracing::warn!(
                member,
                address,
                says,
                "a node is running with another history of this realm"
            );
        }
        let other = OtherHistory { member, address, says, is_former };
        others.insert(node.key.clone(), (other, Instant::now()));
    }

    fn others(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, (OtherHistory, Instant)>> {
        let mut others = self.others.lock();
        others.retain(|_, (_, heard)| heard.elapsed() < KNOWN_FOR);
        others
    }
}

fn describe_recovery(Recovery { index, line, member, .. }: &Recovery) -> String {
    format!(
        "member {member} continued alone at entry {index}, so this node {MARK} (line {line}); keep its data \
         directory, and to come back, join with an empty data directory in another location"
    )
}

impl Realm {
    /// Returns the recently seen nodes that run a different history of this realm.
    pub fn other_histories(&self) -> Vec<OtherHistory> {
        let cluster = &self.core.cluster;
        let mut others: Vec<_> =
            cluster.lines.others().values().map(|(it, _)| it.clone()).collect();
        // Skip forked members. They send the same rejection, but are already shown in the member list.
        others.retain(|other| other.is_former || cluster.history.fork(other.member).is_none());
        others
    }
}

/// Probes the former members. Runs until it is aborted.
pub(crate) async fn run(core: Arc<Core>) {
    let (lines, Some(identity)) = (&core.cluster.lines, &core.cluster.identity) else { return };
    loop {
        let former = to_probe(&core);
        match probe(&identity.key, &core.id, &former).await {
            Ok(answers) => {
                for (member, answer) in former.iter().zip(answers) {
                    match answer {
                        Answer::Member(_) => lines.note(member, None, true),
                        Answer::Refusal(error) => lines.note(member, Some(error.message), true),
                        Answer::Silence => {}
                    }
                }
            }
            Err(error) => tracing::warn!(%error, "asking the former members failed"),
        }
        // Start the next round on notification or timeout.
        let _ = timeout(PROBE_INTERVAL, lines.came.notified()).await;
    }
}

/// Returns the former members to probe. Only the recovered member probes, because they recognise no other current key.
fn to_probe(core: &Core) -> Vec<v1::Member> {
    let own = core.cluster.lines.own.load_full().filter(|_| core.options.probes_former_members);
    let Some(own) = own else { return Vec::new() };
    if own.member != core.cluster.me || now_us().saturating_sub(own.at_us) > PROBES_US_MAX {
        return Vec::new();
    }
    let directory = core.cluster.links.directory();
    let is_taken = |address: &str| directory.current().any(|member| member.address == address);
    own.former.iter().filter(|former| !is_taken(&former.address)).cloned().collect()
}

/// Sends a health check to each of `nodes`. Uses new connections, because the realm's are reserved for members.
///
/// # Errors
/// When this node cannot authenticate with `key`.
pub(crate) async fn probe(
    key: &SecretKey,
    realm: &RealmId,
    nodes: &[v1::Member],
) -> Result<Vec<Answer>> {
    if nodes.is_empty() {
        return Ok(Vec::new());
    }
    let peers = Peers::caller(key).await?;
    let answers = join_all(nodes.iter().map(|node| ask(&peers, realm, node))).await;
    peers.shutdown().await;
    Ok(answers)
}

fn refuses_this_node(error: &Error) -> bool {
    error.kind == Kind::Denied
        || matches!(error.cause, Some(Cause::UnknownMember | Cause::OtherHistory))
}

async fn ask(peers: &Peers, realm: &RealmId, node: &v1::Member) -> Answer {
    let Some(peer) = peer(node) else { return Answer::Silence };
    let asked =
        Box::pin(peers.call(&peer, realm, kind::HEALTH, Poll::body(None), ANSWER_WAIT)).await;
    match asked.and_then(|bytes| read::<Health>("health", &bytes)) {
        Ok(health) => Answer::Member(Box::new(health)),
        Err(error) if refuses_this_node(&error) => Answer::Refusal(error),
        Err(_) => Answer::Silence,
    }
}
