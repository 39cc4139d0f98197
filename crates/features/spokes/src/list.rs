//! The status of the hub and spokes, as returned by `query:spoke.list.v1`.

use althing_readings::transfer::spoke_need;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The spokes of a realm, and the hub of a node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
// Generated clients have the name of the schema.
#[schemars(rename = "Standing")]
pub struct SpokeList {
    /// The public key of the node that answers, in hexadecimal.
    pub key: String,
    /// Whether this node accepts pushes.
    pub is_hub: bool,
    /// If this node is a spoke, its connection to its hub.
    pub hub: Option<Link>,
    /// The spokes that the realm admits and has heard from, by name.
    pub spokes: Vec<SpokeShown>,
    /// Machines that this node has refused within the last minute.
    pub refused: Vec<Refused>,
}

/// A spoke, as its hub knows it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SpokeShown {
    /// The name with which its series begin.
    pub name: String,
    /// The public key of its node, in hexadecimal.
    pub key: String,
    /// Time of its last push, in microseconds since the Unix epoch.
    pub heard_us: u64,
}

/// A machine that wants to be a spoke. Any machine on the network can put itself on this list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Refused {
    /// The name that it asks for.
    pub name: String,
    /// The public key that it has proved, in hexadecimal.
    pub key: String,
    /// The hub's answer.
    pub reason: String,
    /// If only a grant is missing, the command that gives it.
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
    /// If only a grant is missing, the command that gives it on the hub.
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
