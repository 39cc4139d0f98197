//! The types of `query:session.list.v1`, shared by node and client.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The operation that lists an author's sessions.
pub const LIST: &str = crate::api::SESSION_LIST.name();

/// The author whose sessions to list.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Public key of the author, in hexadecimal. Default: the caller's key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
}

/// An author's sessions.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListOutput {
    /// Public key of the author, in hexadecimal.
    pub author: String,
    /// The sequence number in session 0 that opens the next session. It equals the number of
    /// sessions opened so far.
    pub next_open: u64,
    /// The open sessions, oldest first.
    pub sessions: Vec<Session>,
}

/// An open session.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Session {
    /// The session's number.
    pub session: u64,
    /// A description of the session's purpose.
    pub label: String,
    /// All sequence numbers below this one are decided.
    pub floor: u64,
    /// One above the highest sequence number that was used.
    pub next: u64,
    /// Index of the last entry that used the session.
    pub used: u64,
}
