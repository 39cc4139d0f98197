//! State handed over between lease holders. It is written in the same log entry as the readings.

use crate::{Deafness, receipts::Receipt, settings::SessionId};
use althing_context::records::{self, Record};
use althing_protocol::Result;
use althing_realm::View;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const LEDGER: &str = "/.althing/nodes/mqtt/ledger";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Ledger {
    pub(crate) session: Option<SessionId>,
    /// Receipts for recorded messages whose acknowledgement may not have reached the broker.
    pub(crate) receipts: Vec<Receipt>,
    /// Heartbeat: a recent time at which a lease holder was connected.
    pub(crate) heard_us: u64,
    /// Inputs whose last value used QoS 1, meaning that the broker queues their messages during failover.
    pub(crate) reliable: BTreeSet<String>,
    /// The inputs whose device is offline.
    pub(crate) outages: BTreeMap<String, Outage>,
    /// Delivery status, or `None` in a ledger from before this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) delivery: Option<Delivery>,
    /// When each switch last reported online.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) returns_us: BTreeMap<String, u64>,
    /// The inputs whose messages may not be arriving.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) doubts: BTreeMap<String, Doubt>,
    /// Time of the last button press that was stale on arrival.
    #[serde(default)]
    pub(crate) old_press_us: u64,
}

/// The broker's delivery status, as measured by probes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Delivery {
    /// When the connection was established.
    pub(crate) connected_us: u64,
    /// A recent time at which the broker had no backlog. No queued message is older.
    pub(crate) drained_us: u64,
    /// The last marker that has arrived.
    pub(crate) marker: u64,
    /// Whether probes are timing out.
    pub(crate) is_broken: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Doubt {
    pub(crate) cause: Deafness,
    pub(crate) since_us: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Outage {
    /// The availability topics that report the device offline.
    pub(crate) topics: BTreeSet<String>,
    /// The last value before the outage. A device that only reports changes may not resend it on reconnect.
    pub(crate) value: Option<f64>,
}

impl Record for Ledger {
    const NOUN: &str = "MQTT ledger";
    const VERSION: u32 = 1;
}

impl Ledger {
    /// Reads the ledger. A missing or corrupt one yields the default, which starts a new session. Blocks.
    pub(crate) fn read(view: &View) -> Result<Self> {
        Ok(records::get(view, LEDGER)?.and_then(|entry| entry.record.ok()).unwrap_or_default())
    }
}
