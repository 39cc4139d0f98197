//! The handle of MQTT on one node.

use crate::{
    State, Status, connection::Message, holder, operations, parse_broker, problems,
    settings::Settings, topic::check_topic,
};
use althing_capsules::Capsules;
use althing_context::{Duty, Feature, NodeContext, ProblemKinds, Problems, RunningNode};
use althing_operations::Operation;
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::Value;
use std::{
    net::UdpSocket,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::{net::lookup_host, time::timeout};

/// For the addresses of the broker's name.
const LOOKUP_WAIT: Duration = Duration::from_millis(500);

/// Tests whether a feature needs the short lease in this state. It may block.
pub type ShortLeaseTest = fn(&View) -> Result<bool>;

/// Talks to the broker. While a broker is set, each member competes for the lease on it. No method checks a grant.
pub struct Mqtt {
    pub(crate) node: NodeContext,
    pub(crate) capsules: Arc<Capsules>,
    short_lease_tests: Mutex<Vec<ShortLeaseTest>>,
}

impl Mqtt {
    /// Starts nothing yet.
    pub fn new(node: NodeContext, capsules: &Arc<Capsules>) -> Arc<Self> {
        Arc::new(Self { node, capsules: Arc::clone(capsules), short_lease_tests: Mutex::default() })
    }

    /// Asks for a quick takeover when the connected node dies, whenever `is_needed` holds. This is for features that
    /// react to the inputs. The test reads the replicated state, so all members choose the same lease.
    pub fn prefer_short_lease(&self, is_needed: ShortLeaseTest) {
        self.short_lease_tests.lock().push(is_needed);
    }

    pub(crate) async fn is_short_lease_preferred(&self) -> Result<bool> {
        let tests = self.short_lease_tests.lock().clone();
        let any_holds = move |view: &View| {
            for is_needed in tests {
                if is_needed(view)? {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        self.node.read(Freshness::Local, any_holds).await
    }

    /// Publishes `body` at `topic` below the realm's base topic, and waits for the broker's acknowledgement. The
    /// message has a connection of its own, so this node needs no lease.
    ///
    /// # Errors
    /// `not-found` when no broker is set, `invalid` for the topic, `unavailable` when the broker does not take it.
    pub async fn publish(&self, topic: &str, body: &Value) -> Result<()> {
        check_topic(topic)?;
        let Settings { broker, .. } = Settings::now(self).await?;
        let (topic, payload) = (format!("{}/{topic}", broker.topic), body.to_string());
        Message { topic, payload }.publish(self, &broker, false).await
    }

    /// Checks that [`publish`](Self::publish) has a broker. Sends nothing.
    ///
    /// # Errors
    /// `not-found`, with the command that sets a broker.
    pub async fn check_broker(&self) -> Result<()> {
        Settings::now(self).await.map(drop)
    }

    /// Whether the broker runs on this machine. A name that has no address now counts as another machine's.
    async fn has_broker(&self) -> Result<bool> {
        let Status { broker, state, member, .. } = self.status(Freshness::Local).await?;
        let Some(broker) = broker else { return Ok(false) };
        let address = parse_broker(&broker.address)?;
        let found = timeout(LOOKUP_WAIT, lookup_host((address.host, 0))).await;
        let is_connected_here = state == State::Connected && member == Some(self.node.realm.me());
        let mut found = found.ok().and_then(Result::ok).into_iter().flatten();
        // Each machine has a loopback address. Any other address can be bound only by its machine.
        Ok(found.any(|at| match at.ip().is_loopback() {
            true => is_connected_here,
            false => UdpSocket::bind(at).is_ok(),
        }))
    }
}

impl Feature for Mqtt {
    fn name(&self) -> &'static str {
        "MQTT connections"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        if !self.node.realm.observes() {
            self.node.spawn_graceful("talking to the broker", holder::run(Arc::clone(&self)));
        }
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &[problems::ID], are_found_late: true, ..ProblemKinds::default() }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move { Ok(problems::all(&self.status(Freshness::Local).await?, now_us)) })
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        let duty = || Duty::new("broker", "the MQTT broker is gone, and its devices with it");
        Box::pin(async move { Ok(Vec::from_iter(self.has_broker().await?.then(duty))) })
    }
}
