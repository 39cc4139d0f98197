//! Broker settings stored in the realm.

use crate::{
    Mqtt,
    input::{self, Inputs},
    parse_broker,
    topic::check_topic,
};
use althing_context::records::{self, Record};
use althing_context::words::quoted;
use althing_outbound::{credentials, tls::check_certificates};
use althing_protocol::{Error, Result, is_prefix};
use althing_realm::{Freshness, View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

pub(crate) const BROKER: &str = "/.althing/mqtt/broker";
/// Maximum size of the CA certificates in the broker settings.
pub const CERTIFICATES_BYTES_MAX: usize = 32 << 10;
const USER_BYTES_MAX: usize = 256;
const LEASE_S: RangeInclusive<u32> = 3..=3_600;

/// A realm's broker settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Broker {
    /// `mqtt://HOST:PORT`, or `mqtts://HOST:PORT` for TLS.
    pub address: String,
    /// The user name for the broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The credential with the user's password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credential: Option<String>,
    /// The CA certificates to trust, in PEM. Without them, a node trusts the CAs of its machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The base topic under which the realm publishes.
    pub topic: String,
    /// Home Assistant's discovery prefix.
    pub discovery: String,
    /// If the holder of the lease dies, another node takes over after at most this many seconds.
    pub lease_s: u32,
}

impl Record for Broker {
    const NOUN: &str = "broker";
    const VERSION: u32 = 1;
}

impl Broker {
    pub(crate) fn check(&self) -> Result<()> {
        let address = parse_broker(&self.address)?;
        check_base(&self.topic)?;
        check_base(&self.discovery)?;
        self.credential.as_deref().map(credentials::key).transpose()?;
        self.ca.iter().try_for_each(|pem| check_certificates(pem, CERTIFICATES_BYTES_MAX))?;
        let is_bad = |user: &str| user.len() > USER_BYTES_MAX || user.contains(char::is_control);
        let fault = if self.user.as_deref().is_some_and(is_bad) {
            format!("the user must be at most {USER_BYTES_MAX} bytes of plain text")
        } else if self.credential.is_some() && self.user.is_none() {
            "MQTT cannot send a password without a user; add --user".to_owned()
        } else if self.ca.is_some() && address.scheme != "mqtts" {
            "certificates require TLS; use mqtts://".to_owned()
        } else if self.topic == self.discovery {
            "the realm and Home Assistant would share one status topic; choose another --topic"
                .to_owned()
        } else if !LEASE_S.contains(&self.lease_s) {
            format!("the lease must be {} to {} s", LEASE_S.start(), LEASE_S.end())
        } else {
            return Ok(());
        };
        Err(Error::invalid(format!("broker {address}: {fault}")))
    }

    /// Returns whether the realm itself publishes to `topic`. Using it as an input would create a loop.
    pub(crate) fn is_own(&self, topic: &str) -> bool {
        is_prefix(self.topic.as_bytes(), topic.as_bytes())
    }
}

fn check_base(topic: &str) -> Result<()> {
    check_topic(topic)?;
    if !topic.starts_with('$') && !topic.ends_with('/') {
        return Ok(());
    }
    Err(Error::invalid(format!("topic {}: must not begin with $ or end with /", quoted(topic))))
}

/// Revisions of the broker settings and credential. The lease holder reconnects if either changes.
pub(crate) type Revision = [u64; 2];

/// Distinguishes the current broker session from an abandoned one, whose messages may be weeks old.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SessionId {
    address: String,
    /// Log index since which a broker has been continuously configured.
    since: u64,
}

/// The complete MQTT configuration used by the lease holder.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Settings {
    pub(crate) broker: Broker,
    pub(crate) revision: Revision,
    pub(crate) session: SessionId,
    pub(crate) inputs: Inputs,
    /// Changes whenever an input is written or removed.
    pub(crate) inputs_revision: u64,
}

impl Settings {
    /// Loads the current settings, failing if no broker is configured.
    pub(crate) async fn now(mqtt: &Mqtt) -> Result<Self> {
        let none = || Error::not_found("broker: none is set; run `althing mqtt set mqtt://HOST`");
        Self::load(mqtt, Freshness::Linearizable).await?.ok_or_else(none)
    }

    pub(crate) async fn load(mqtt: &Mqtt, read: Freshness) -> Result<Option<Self>> {
        mqtt.node.read(read, Self::read).await
    }

    /// Reads the settings, or returns `None` if no broker is configured. Blocks.
    ///
    /// # Errors
    /// `invalid` when the record is malformed, or was stored by a newer version.
    pub(crate) fn read(view: &View) -> Result<Option<Self>> {
        let Some(entry) = records::get::<Broker>(view, BROKER)? else { return Ok(None) };
        let broker = entry.record.map_err(|_| {
            Error::invalid(format!("key {BROKER}: does not contain broker settings"))
        })?;
        broker.check()?;
        let credential = match &broker.credential {
            Some(name) => kv::revision(view, &credentials::key(name)?)?,
            None => 0,
        };
        let revision = [entry.revision, credential];
        let mut inputs = input::inputs(view)?;
        inputs.retain(|_, input| !input.topics().any(|topic| broker.is_own(topic)));
        let since = kv::get(view, BROKER)?.map_or(0, |stored| stored.create);
        let session = SessionId { address: broker.address.clone(), since };
        Ok(Some(Self {
            broker,
            revision,
            session,
            inputs,
            inputs_revision: input::revision(view)?,
        }))
    }
}
