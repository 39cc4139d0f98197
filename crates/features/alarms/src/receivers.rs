//! Where notices go. The actor knows a receiver as `mqtt` or `webhook:NAME`.

use althing_mqtt::Mqtt;
use althing_outbound::Outbound;
use althing_protocol::Result;
use futures::future::BoxFuture;
use serde_json::Value;
use std::sync::Arc;

pub(crate) const MQTT: &str = "mqtt";
const WEBHOOK: &str = "webhook:";

/// Webhooks and the broker. `to` is `mqtt` or `webhook:NAME`. Each call ends within a bounded time.
pub trait Receivers: Send + Sync {
    /// Fails, and names the remedy, if the receiver is not configured.
    fn check<'a>(&'a self, to: &'a str) -> BoxFuture<'a, Result<()>>;
    /// Succeeds once the receiver has acknowledged the notice `body`.
    fn send<'a>(&'a self, to: &'a str, body: &'a Value) -> BoxFuture<'a, Result<()>>;
}

/// The receivers of a real node.
pub(crate) struct WebhooksAndBroker {
    pub(crate) outbound: Arc<Outbound>,
    pub(crate) mqtt: Arc<Mqtt>,
}

impl Receivers for WebhooksAndBroker {
    fn check<'a>(&'a self, to: &'a str) -> BoxFuture<'a, Result<()>> {
        match credential(to) {
            Some(credential) => Box::pin(self.outbound.check_webhook(credential)),
            None => Box::pin(self.mqtt.check_broker()),
        }
    }

    fn send<'a>(&'a self, to: &'a str, body: &'a Value) -> BoxFuture<'a, Result<()>> {
        let field = move |name: &str| body[name].as_str().unwrap_or_default();
        Box::pin(async move {
            match credential(to) {
                Some(credential) => self.outbound.post(credential, field("id"), body).await,
                None => self.mqtt.publish(&format!("alarms/{}", field("alarm")), body).await,
            }
        })
    }
}

pub(crate) fn webhook(credential: &str) -> String {
    format!("{WEBHOOK}{credential}")
}

/// The credential of a webhook. None for the broker.
pub(crate) fn credential(to: &str) -> Option<&str> {
    to.strip_prefix(WEBHOOK)
}
