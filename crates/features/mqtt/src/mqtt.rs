//! The handle of MQTT on one node.

use crate::{
    connection::Message, holder, needs, operations, settings::Settings, topic::check_topic,
};
use althing_capsules::Capsules;
use althing_context::{Feature, NeedKinds, Needs, NodeContext, RunningNode};
use althing_operations::Operation;
use althing_protocol::Result;
use althing_realm::Freshness;
use futures::future::BoxFuture;
use serde_json::Value;
use std::sync::{Arc, Weak};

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
}
