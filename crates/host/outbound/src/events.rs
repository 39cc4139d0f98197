//! Log format for published events. Every event overwrites the same key, so the state retains only the latest.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The key that each event overwrites.
pub const KEY: &str = "/.althing/nodes/event";

/// The value of [`KEY`].
#[derive(Serialize, Deserialize)]
pub struct Announcement {
    /// The topic, like `credentials/reconnect`.
    pub topic: String,
    /// `node`, `extension:NAME` or `key:HEX`.
    pub publisher: String,
    /// The publisher's JSON.
    pub payload: Value,
}
