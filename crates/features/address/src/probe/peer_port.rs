//! Has other members dial this member's peer port. A member whose port is closed still responds over the connections
//! that it has dialled, so nothing else reveals the fault. It asks for the check itself, so downtime never counts.

use super::{
    CONNECT_WAIT, Failures, Probed, Reachability, Request, ask_members, check_same_home, garbled,
    unpublished,
};
use althing_client::Bytes;
use althing_context::{Feature, NodeContext, Problem, ProblemKinds, Problems, RunningNode};
use althing_operations::Operation;
use althing_protocol::{Contact, PublicKey, Result};
use althing_realm::PeerService;
use futures::future::{BoxFuture, ok};
use std::sync::{Arc, Weak};
use tokio::{sync::watch, time::timeout};

/// Its messages are those of [`super::TOPIC`].
const TOPIC: &str = "peer-port";

/// Finds out whether other members can connect to this one.
pub struct PeerPort {
    node: NodeContext,
    is_forwarded: bool,
    probed: watch::Sender<Probed>,
}

impl PeerPort {
    /// The id of the problem that the port is closed.
    pub const PROBLEM: &str = "port-closed";
    /// What to do about a member that cannot be dialled.
    pub const REMEDY: &str = "Open the port in that machine's firewall. In a container, publish the port, and check \
        ALTHING_NODE_ADDRESS. If the address has changed, set peers.listen to 0.0.0.0:PORT there, and unset \
        peers.advertise.";

    /// Creates the feature. `is_forwarded` says whether this node is behind published ports.
    pub fn new(node: NodeContext, is_forwarded: bool) -> Arc<Self> {
        Arc::new(Self { node, is_forwarded, probed: watch::Sender::default() })
    }

    async fn run(self: Arc<Self>) {
        let realm = &self.node.realm;
        let mut witness = None;
        let mut failures = Failures::default();
        loop {
            let address = realm.peer_address();
            let round = match address.is_empty() {
                true => Reachability::Unknown,
                false => {
                    ask_members(realm, TOPIC, &address, &mut witness).await.unwrap_or_default()
                }
            };
            let reachability = failures.note(round);
            self.probed.send_replace(Probed { address, reachability });
            realm.pause(Failures::pause(reachability)).await;
        }
    }

    async fn reaches(&self, Request { member, address }: Request) -> Result<bool> {
        let members = self.node.realm.members()?;
        let published = members.iter().find(|it| it.id == member && it.address == address);
        let published = published.ok_or_else(|| unpublished(member))?;
        let key = PublicKey::try_from(published.key.as_slice())?;
        let probe = self.node.realm.probe_peer(Contact { address, key });
        let is_reached = matches!(timeout(CONNECT_WAIT, probe).await, Ok(Ok(())));
        if !is_reached {
            check_same_home(member, &published.address, self.is_forwarded)?;
        }
        Ok(is_reached)
    }
}

impl PeerService for PeerPort {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let request = serde_json::from_slice(&question).map_err(garbled)?;
            let is_reached = self.reaches(request).await?;
            Ok(serde_json::to_vec(&is_reached).map_err(garbled)?.into())
        })
    }
}

impl Feature for PeerPort {
    fn name(&self) -> &'static str {
        "peer port"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        if !self.node.realm.observes() {
            self.node.realm.offer_service(TOPIC, Arc::<Self>::downgrade(&self));
            self.node.spawn("reachability", &self, Self::run);
        }
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["port-closed@*"], are_found_late: true, ..ProblemKinds::default() }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        let Probed { address, reachability } = self.probed.borrow().clone();
        let mut problems = Problems::default();
        match reachability {
            Reachability::Unreachable => problems.present.push(closed(&address)),
            Reachability::Unknown if !address.is_empty() => {
                problems.pending.push(format!("{}@{}", Self::PROBLEM, self.node.realm.me()));
            }
            Reachability::Unknown | Reachability::Reachable => {}
        }
        Box::pin(ok(problems))
    }
}

fn closed(address: &str) -> Problem {
    let reason = format!(
        "The other members tried {address}, and did not reach that machine's node. It depends on dialling out, and \
         two such machines cannot connect to each other."
    );
    Problem::new(PeerPort::PROBLEM, "The port for members is closed", reason, PeerPort::REMEDY)
        .command("althing members")
}
