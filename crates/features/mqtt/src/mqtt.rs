//! The handle of MQTT on one node.

use crate::{
    State, Status, connection::Message, holder, needs, operations, parse_broker,
    settings::Settings, topic::check_topic,
};
use althing_capsules::Capsules;
use althing_context::{Duty, Feature, NeedKinds, Needs, NodeContext, RunningNode};
use althing_operations::Operation;
use althing_protocol::Result;
use althing_realm::Freshness;
use futures::future::BoxFuture;
use serde_json::Value;
use std::{
    net::UdpSocket,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::{net::lookup_host, time::timeout};

/// For the addresses of the broker's name.
const LOOKUP_WAIT: Duration = Duration::from_millis(500);

/// Talks to the broker. While a broker is set, each member competes for the lease on it. No method checks a grant.
pub struct Mqtt {
    pub(crate) node: NodeContext,
    pub(crate) capsules: Arc<Capsules>,
}

impl Mqtt {
    /// Starts nothing yet.
    pub fn new(node: NodeContext, capsules: &Arc<Capsules>) -> Arc<Self> {
        Arc::new(Self { node, capsules: Arc::clone(capsules) })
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

    fn need_kinds(&self) -> NeedKinds {
        NeedKinds { ids: &[needs::ID], are_found_late: true, ..NeedKinds::default() }
    }

    fn needs(&self, now_us: u64) -> BoxFuture<'_, Result<Needs>> {
        Box::pin(async move { Ok(needs::all(&self.status(Freshness::Local).await?, now_us)) })
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        let duty = || Duty::new("broker", "the MQTT broker is gone, and its devices with it");
        Box::pin(async move { Ok(Vec::from_iter(self.has_broker().await?.then(duty))) })
    }
}
