//! Messages that the broker sends on this node's behalf if the node cannot.

use crate::{
    Mqtt,
    connection::{self, Link, Login, Message},
    settings::Settings,
};
use althing_protocol::{Error, Hash, Result};
use althing_realm::Freshness;
use std::time::Duration;
use tokio::time::sleep;

const SETTINGS_INTERVAL: Duration = Duration::from_secs(2);

/// A last will, which the broker publishes once this value is dropped, or the node stops answering.
pub struct Will {
    link: Link,
    /// The address of the broker that holds it.
    address: String,
}

/// What becomes of a will.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WillEnd {
    /// The broker publishes it.
    Publish,
    /// The broker discards it.
    Revoke,
}

impl Mqtt {
    /// Leaves a will at the broker. An earlier will of the same `name`, from any node of the realm, is published first,
    /// so it cannot arrive after a message that is sent from now on.
    pub async fn leave_will(&self, name: &str, topic: &str, payload: &str) -> Result<Will> {
        let Settings { broker, .. } = Settings::now(self).await?;
        // Every broker accepts a client id of 23 letters and digits.
        let hash = Hash::of(format!("{}/{name}", self.node.realm.id()).as_bytes());
        let id = format!("althing{:.16}", hash.to_string());
        let will = Message { topic: topic.into(), payload: payload.into() };
        let opened = connection::open(self, &broker, &id, Login::Guarded { will }).await;
        let link = opened.map_err(|trouble| {
            Error::unavailable(format!("broker {}: {}", broker.address, trouble.reason))
        })?;
        Ok(Will { link, address: broker.address })
    }
}

impl Will {
    /// Keeps the will at the broker until `needed` ends. Returns early if the connection fails or the realm moves to
    /// another broker, and the will may then have been published.
    pub async fn keep(mut self, mqtt: &Mqtt, needed: impl Future<Output = WillEnd>) {
        let Self { link, address } = &mut self;
        let end = tokio::select! {
            end = needed => end,
            () = async { while link.receiver.next().await.is_ok() {} } => WillEnd::Publish,
            () = until_moved(mqtt, address) => WillEnd::Publish,
        };
        if end == WillEnd::Revoke {
            self.link.close().await;
        }
    }
}

async fn until_moved(mqtt: &Mqtt, address: &str) {
    while let Ok(Some(Settings { broker, .. })) = Settings::load(mqtt, Freshness::Local).await
        && broker.address == address
    {
        sleep(SETTINGS_INTERVAL).await;
    }
}
