//! Lines of history. A recovery begins a line, and nodes of different lines must never share a log.
//!
//! The keys keep the lines apart: a recovery removes all other members, and a machine that joins has a new key. This
//! module lets both sides say so. A recovered node refuses its former members with the reason. It also probes
//! their addresses, because two survivors that have removed each other would never meet.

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

/// Part of each refusal by a recovered node. The refused node recognises these words, so they never change.
const MARK: &str = "has another history";
/// Timeout for a former member's answer.
const ANSWER_WAIT: Duration = Duration::from_secs(3);
/// The interval between rounds of probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// A node with another history counts for this long after it was last heard.
const KNOWN_FOR: Duration = Duration::from_secs(30);
/// Probes end this long after the recovery, in microseconds: 30 days.
const PROBES_US_MAX: u64 = 30 * 86_400 * 1_000_000;

/// A node that runs, and has another history of this realm.
#[derive(Clone, Debug)]
pub struct OtherHistory {
    /// Its member id, now or before the recovery.
    pub member: u64,
    /// `HOST:PORT` at which members reached it; empty if they could not.
    pub address: String,
    /// Its error message, if it refuses this node.
    pub says: Option<String>,
    /// Whether a recovery in this node's history removed it.
    pub is_former: bool,
}

pub(crate) enum Answer {
    /// It accepts this node as a member.
    Member(Box<Health>),
    /// It runs, and refuses this node.
    Refusal(Error),
    /// It was not reached.
    Silence,
}

/// The line of this node, and the nodes that were seen on other lines.
#[derive(Default)]
pub(crate) struct Lines {
    own: ArcSwapOption<Recovery>,
    /// By key, because a replaced node and its replacement have the same id.
    others: Mutex<BTreeMap<Vec<u8>, (OtherHistory, Instant)>>,
    /// A former member has come back.
    came: Notify,
}

impl Lines {
    pub(super) fn set_own(&self, recovery: Option<Recovery>) {
        self.own.store(recovery.map(Arc::new));
    }

    /// The refusal for `key`, if the last recovery ended its membership.
    pub(super) fn refuse(&self, key: &PublicKey) -> Option<Error> {
        let own = self.own.load_full()?;
        let former = own.former.iter().find(|former| former.key == key.0)?;
        if !self.others().contains_key(&former.key) {
            self.note(former, None, true);
            self.came.notify_one();
        }
        let id = former.id;
        Some(
            Error::denied(format!("key {key}: is no longer member {id}; {}", parted(&own)))
                .because(Cause::OtherHistory),
        )
    }

    /// The refusal for a stranger that speaks as a member, if this node has recovered. The stranger may come from
    /// another restore of the same backup.
    pub(super) fn refuse_stranger(&self, key: &PublicKey) -> Option<Error> {
        let own = self.own.load_full()?;
        Some(
            Error::unavailable(format!("key {key}: {UNKNOWN}; {}", parted(&own)))
                .because(Cause::OtherHistory),
        )
    }

    /// Notes how a current member has answered this node.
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

fn parted(Recovery { index, line, member, .. }: &Recovery) -> String {
    format!(
        "member {member} continued alone at entry {index}, so this node {MARK} (line {line}); keep its data \
         directory, and to come back, join with an empty data directory in another location"
    )
}

impl Realm {
    /// The nodes that run with another history of this realm, as far as this node has met them lately.
    pub fn other_histories(&self) -> Vec<OtherHistory> {
        let cluster = &self.core.cluster;
        let mut others: Vec<_> =
            cluster.lines.others().values().map(|(it, _)| it.clone()).collect();
        // The other side of a fork refuses this node in the same way, and is shown among the members.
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
        // Either way it is time for the next round.
        let _ = timeout(PROBE_INTERVAL, lines.came.notified()).await;
    }
}

/// Only the member that recovered probes: the former members know no other key of this line.
fn to_probe(core: &Core) -> Vec<v1::Member> {
    let Some(own) = core.cluster.lines.own.load_full() else { return Vec::new() };
    if own.member != core.cluster.me || now_us().saturating_sub(own.at_us) > PROBES_US_MAX {
        return Vec::new();
    }
    let directory = core.cluster.links.directory();
    let is_taken = |address: &str| directory.current().any(|member| member.address == address);
    own.former.iter().filter(|former| !is_taken(&former.address)).cloned().collect()
}

/// Asks each of `nodes` for its health. The connections are new, because those of a realm are for its members.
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
