//! The status of the hub and spokes, as returned by `query:spoke.list.v1`.

use althing_readings::transfer::spoke_need;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The realm's spokes, and this node's connection to its hub.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
// Keep the schema name stable, since generated clients use it.
#[schemars(rename = "Standing")]
pub struct SpokeList {
    /// The responding node's public key, in hexadecimal.
    pub key: String,
    /// Whether this node accepts pushes.
    pub is_hub: bool,
    /// If this node is a spoke, its connection to its hub.
    pub hub: Option<Link>,
    /// The admitted spokes that have pushed at least once, sorted by name.
    pub spokes: Vec<SpokeShown>,
    /// Machines that this node has refused within the last minute.
    pub refused: Vec<Refused>,
}

/// A spoke, as seen by its hub.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SpokeShown {
    /// The spoke's name, as used in its series.
    pub name: String,
    /// The spoke's public key, in hexadecimal.
    pub key: String,
    /// Time of its last push, in microseconds since the Unix epoch.
    pub heard_us: u64,
}

/// A machine whose push was rejected. Any machine on the network can add itself to this list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Refused {
    /// The requested name.
    pub name: String,
    /// The machine's verified public key, in hexadecimal.
    pub key: String,
    /// The reason for the rejection.
    pub reason: String,
    /// The command that adds the missing grant, if that is the only problem.
    pub command: Option<String>,
    /// Time of the first refusal, in microseconds since the Unix epoch.
    pub since_us: u64,
}

/// The connection from a spoke to its hub.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Link {
    /// The hub's address.
    pub url: String,
    /// The name of this machine at the hub.
    pub name: String,
    /// `starting`; `delivering` a backlog; `delivered`; `away` if no hub answers; or `refused`.
    pub state: LinkState,
    /// When it entered this state, in microseconds since the Unix epoch.
    pub since_us: u64,
    /// Why nothing is being delivered.
    pub reason: Option<String>,
    /// The command to run on the hub to add the missing grant, if that is the only problem.
    pub command: Option<String>,
}

/// Whether the hub is receiving the readings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum LinkState {
    Starting,
    Delivering,
    Delivered,
    Away,
    Refused,
}

/// The command that admits the spoke with `key` under `name`.
pub fn grant_command(key: &althing_protocol::PublicKey, name: &str) -> String {
    let need = spoke_need(name);
    let path = need.path.escape_ascii();
    format!("althing grant key:{key} {}/{} --prefix {path}", need.program, need.method)
}
