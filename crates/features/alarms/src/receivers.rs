//! The ways out of the realm. The actor knows a receiver as `mqtt` or `webhook:NAME`.

use althing_mqtt::Mqtt;
use althing_outbound::Outbound;
use althing_protocol::Result;
use futures::future::BoxFuture;
use serde_json::Value;
use std::sync::Arc;

pub(crate) const MQTT: &str = "mqtt";
const WEBHOOK: &str = "webhook:";

/// Webhooks and the broker. Each call ends within a bounded time.
pub(crate) trait Receivers: Send + Sync {
    /// Fails, and names the remedy, if the realm has no webhook of this name.
    fn check_webhook<'a>(&'a self, credential: &'a str) -> BoxFuture<'a, Result<()>>;
    /// Fails, and names the remedy, if the realm has no broker.
    fn check_broker(&self) -> BoxFuture<'_, Result<()>>;
    /// Succeeds once the webhook has acknowledged `body`.
    fn post<'a>(
        &'a self,
        credential: &'a str,
        id: &'a str,
        body: &'a Value,
    ) -> BoxFuture<'a, Result<()>>;
    /// Succeeds once the broker has acknowledged `body`.
    fn publish<'a>(&'a self, topic: &'a str, body: &'a Value) -> BoxFuture<'a, Result<()>>;
}

/// The receivers of a real node.
pub(crate) struct WebhooksAndBroker(pub(crate) Arc<Outbound>, pub(crate) Arc<Mqtt>);

impl Receivers for WebhooksAndBroker {
    fn check_webhook<'a>(&'a self, credential: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.0.check_webhook(credential))
    }

    fn check_broker(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(self.1.check_broker())
    }

    fn post<'a>(
        &'a self,
        credential: &'a str,
        id: &'a str,
        body: &'a Value,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.0.post(credential, id, body))
    }

    fn publish<'a>(&'a self, topic: &'a str, body: &'a Value) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.1.publish(topic, body))
    }
}

pub(crate) fn webhook(credential: &str) -> String {
    format!("{WEBHOOK}{credential}")
}

/// The credential of a webhook. None for the broker.
pub(crate) fn credential(to: &str) -> Option<&str> {
    to.strip_prefix(WEBHOOK)
}

/// Fails if the realm does not know the way to the receiver.
pub(crate) async fn check(receivers: &dyn Receivers, to: &str) -> Result<()> {
    match credential(to) {
        Some(credential) => receivers.check_webhook(credential).await,
        None => receivers.check_broker().await,
    }
}

pub(crate) async fn send(
    receivers: &dyn Receivers,
    to: &str,
    alarm: &str,
    id: &str,
    body: &Value,
) -> Result<()> {
    match credential(to) {
        Some(credential) => receivers.post(credential, id, body).await,
        None => receivers.publish(&format!("alarms/{alarm}"), body).await,
    }
}
