//! Notice receivers, identified as `mqtt` or `webhook:NAME`.

use althing_mqtt::Mqtt;
use althing_outbound::Outbound;
use althing_protocol::Result;
use futures::future::BoxFuture;
use serde_json::Value;
use std::sync::Arc;

pub(crate) const MQTT: &str = "mqtt";
const WEBHOOK: &str = "webhook:";

/// Delivers notices to webhooks and MQTT. `to` is `mqtt` or `webhook:NAME`. Every call has a timeout.
pub trait Receivers: Send + Sync {
    /// Checks that the receiver is configured. The error explains how to set it up.
    fn check<'a>(&'a self, to: &'a str) -> BoxFuture<'a, Result<()>>;
    /// Succeeds once the receiver has acknowledged the notice `body`.
    fn send<'a>(&'a self, to: &'a str, body: &'a Value) -> BoxFuture<'a, Result<()>>;
}

/// The production implementation of [`Receivers`].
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

/// Returns a webhook receiver's credential name, or `None` for MQTT.
pub(crate) fn credential(to: &str) -> Option<&str> {
    to.strip_prefix(WEBHOOK)
}
