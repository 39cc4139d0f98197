//! What one holder of the lease leaves to the next. It is written in the same entry as the readings.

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
    /// The recorded messages whose acknowledgement the broker may lack.
    pub(crate) receipts: Vec<Receipt>,
    /// A recent time at which a holder was still connected.
    pub(crate) heard_us: u64,
    /// The inputs whose last value came with QoS 1, so that the broker keeps their messages during a takeover.
    pub(crate) reliable: BTreeSet<String>,
    /// The inputs whose device is offline.
    pub(crate) outages: BTreeMap<String, Outage>,
    /// A holder of an older release writes none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) delivery: Option<Delivery>,
    /// When each switch last said that it is online.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) returns_us: BTreeMap<String, u64>,
    /// The inputs whose messages may not be arriving.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) doubts: BTreeMap<String, Doubt>,
    /// The time of the last press that had waited too long at the broker.
    #[serde(default)]
    pub(crate) old_press_us: u64,
}

/// What the probes have shown about the way through the broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Delivery {
    /// The start of the connection.
    pub(crate) connected_us: u64,
    /// A recent time at which the broker had no backlog. No queued message is older.
    pub(crate) drained_us: u64,
    /// The last marker that has arrived.
    pub(crate) marker: u64,
    /// Whether the probes stay away.
    pub(crate) is_broken: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Doubt {
    pub(crate) cause: Deafness,
    pub(crate) since_us: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Outage {
    /// The topics of availability that say so.
    pub(crate) topics: BTreeSet<String>,
    /// The last value. A device that sends only changes may not repeat it when it comes back.
    pub(crate) value: Option<f64>,
}

impl Record for Ledger {
    const NOUN: &str = "MQTT ledger";
    const VERSION: u32 = 1;
}

impl Ledger {
    /// Without a readable ledger, the holder begins a new session. Blocks.
    pub(crate) fn read(view: &View) -> Result<Self> {
        Ok(records::get(view, LEDGER)?.and_then(|entry| entry.record.ok()).unwrap_or_default())
    }
}
