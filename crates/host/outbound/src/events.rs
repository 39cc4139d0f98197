//! Published events, as the log holds them. Each event is a write of one key, so the state keeps only the last event.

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
