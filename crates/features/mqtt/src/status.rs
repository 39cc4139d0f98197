//! Connection status. The lease holder stores a report in the realm, so that all nodes return the same status.

use crate::{
    Broker, Input, Mqtt, input,
    ledger::Ledger,
    operations::{BrokerSettings, InputSettings},
    problems,
    settings::{Revision, Settings},
};
use althing_context::Failure;
use althing_context::records::{self, Record};
use althing_context::{
    Problem,
    words::{quoted, said},
};
use althing_operations::edit;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, blocking};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const LEASE: &str = "althing/mqtt";
pub(crate) const REPORT: &str = "/.althing/nodes/mqtt";

/// The realm's broker settings and connection status.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttStatus")]
pub struct Status {
    /// `off`, `connecting`, `connected` or `failing`.
    pub state: State,
    /// The settings, unless the state is `off` or they are damaged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broker: Option<Broker>,
    /// Identifies this version of the settings, for a later change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// The same for each input.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub input_revisions: BTreeMap<String, String>,
    /// The topics recorded as series, keyed by `DEVICE/NAME`.
    pub inputs: BTreeMap<String, Input>,
    /// The inputs whose last value used QoS 1. The broker queues their messages while no node is connected.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reliable: BTreeSet<String>,
    /// The id of the member that holds the lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<u64>,
    /// When this state began, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_us: Option<u64>,
    /// Why the connection fails, or is only partly working.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trouble: Option<Trouble>,
}

/// The state of the connection to the broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "MqttState")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum State {
    #[default]
    Off,
    Connecting,
    Connected,
    Failing,
}

/// A problem with the broker connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MqttTrouble")]
pub struct Trouble {
    /// The fault, as a sentence.
    pub reason: String,
    /// The remedy, as a sentence.
    pub remedy: String,
    /// The command that fixes the fault, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// Whether the fault may be transient, such as a broker restart.
    pub may_pass: bool,
}

impl Trouble {
    pub(crate) fn lasting(reason: impl Into<String>, remedy: &str) -> Self {
        Self { reason: reason.into(), remedy: remedy.into(), command: None, may_pass: false }
    }

    pub(crate) fn passing(reason: impl Into<String>, remedy: &str) -> Self {
        Self { may_pass: true, ..Self::lasting(reason, remedy) }
    }

    fn of_unreadable_input(name: &str) -> Self {
        let Problem { title, reason, remedy, command, .. } =
            Problem::unreadable(problems::ID, &format!("The input {}", quoted(name)));
        Self { command, ..Self::lasting(format!("{title}. {reason}"), &remedy) }
    }
}

impl From<Failure> for Trouble {
    fn from(Failure { error, command }: Failure) -> Self {
        let remedy = if command.is_some() {
            "Run the command."
        } else {
            "Once that is fixed, the node connects by itself."
        };
        let may_pass = error.kind == Kind::Unavailable;
        Self { may_pass, command, ..Self::lasting(said(&error.message), remedy) }
    }
}

impl From<Error> for Trouble {
    fn from(error: Error) -> Self {
        Failure::from(error).into()
    }
}

/// The connection status stored at [`REPORT`].
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) member: u64,
    /// The settings revision that this report applies to.
    pub(crate) revision: Revision,
    pub(crate) is_connected: bool,
    pub(crate) trouble: Option<Trouble>,
    pub(crate) since_us: u64,
}

impl Record for Report {
    const NOUN: &str = "MQTT report";
    const VERSION: u32 = 1;
}

impl Report {
    /// Replaces `last` and returns whether it changed. A failure keeps its start time even if its reason changes.
    pub(crate) fn replace(mut self, last: &mut Option<Self>) -> bool {
        let is_same =
            |last: &&Self| (last.revision, last.is_connected) == (self.revision, self.is_connected);
        if let Some(last) = last.as_ref().filter(is_same) {
            if last.trouble == self.trouble {
                return false;
            }
            self.since_us = last.since_us;
        }
        match &self.trouble {
            Some(Trouble { reason, remedy, .. }) => tracing::warn!("MQTT: {reason} {remedy}"),
            None => tracing::info!("MQTT: connected to the broker"),
        }
        *last = Some(self);
        true
    }
}

impl Mqtt {
    /// Returns the broker settings and connection status, regardless of which node holds the lease.
    ///
    /// # Errors
    /// Returns `unavailable` if the freshness in `read` cannot be met.
    pub async fn status(&self, read: Freshness) -> Result<Status> {
        let view = self.node.realm.view(read).await?;
        let at = view.clone();
        let (settings, report, ledger) = blocking(move || {
            Ok((Settings::read(&at), records::get::<Report>(&at, REPORT)?, Ledger::read(&at)?))
        })
        .await?;
        let Settings { broker, revision, inputs, .. } = match settings.map_err(Trouble::from) {
            Ok(Some(settings)) => settings,
            failed => {
                let state = if failed.is_ok() { State::Off } else { State::Failing };
                return Ok(Status { state, trouble: failed.err(), ..Status::default() });
            }
        };
        let input_revision = |(name, input): (&String, &Input)| {
            (name.clone(), edit::revision(&InputSettings::from(input.clone())))
        };
        let mut status = Status {
            state: State::Connecting,
            revision: Some(edit::revision(&BrokerSettings::from(broker.clone()))),
            broker: Some(broker),
            input_revisions: inputs.iter().map(input_revision).collect(),
            inputs,
            reliable: ledger.reliable,
            ..Status::default()
        };
        let report = report.and_then(|entry| entry.record.ok());
        if let Some(report) = report.filter(|report| report.revision == revision) {
            status.state = if report.is_connected { State::Connected } else { State::Failing };
            (status.member, status.since_us) = (Some(report.member), Some(report.since_us));
            status.trouble = report.trouble;
        }
        if status.trouble.is_none() {
            let name = blocking(move || input::unreadable(&view)).await?;
            status.trouble = name.map(|name| Trouble::of_unreadable_input(&name));
        }
        Ok(status)
    }
}
