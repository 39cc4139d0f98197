//! Input and output types for `on-event`.

use super::ops::Published;
use crate::Result;
use serde::Deserialize;
use uuid::Uuid;

/// An event from the realm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// Another writer has changed an entry.
    Entry(Change),
    /// Another caller has published an event on one of the manifest's `topics`.
    Published(Published),
    /// The extension may have missed changes, and should list its entries.
    Resync {
        /// `start` after an install, a reload or an enable. `gap` if the log no longer has some events.
        /// `model` after a model was installed.
        reason: String,
    },
    /// A topic that this version of the SDK does not know.
    Other {
        /// The topic.
        topic: String,
        /// The raw JSON payload.
        payload: String,
    },
}

/// A change to one entry, which may have been deleted since.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Change {
    /// The entry's UUID. May be missing for a deleted entry.
    pub id: Option<Uuid>,
    /// The path.
    pub path: String,
    /// The kind of change.
    #[serde(rename = "type")]
    pub kind: ChangeKind,
    /// `extension:NAME` or `key:HEX`.
    pub writer: String,
    /// Index of the log entry that made the change.
    pub index: u64,
    /// The name of the sidecar that changed.
    pub sidecar: Option<String>,
}

// Equality is reflexive, because JSON cannot contain NaN.
impl Eq for Published {}

/// The kind of change. A move is reported as `Deleted` followed by `Written`, with the same UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChangeKind {
    /// The entry is new, or has new content.
    Written,
    /// The entry was deleted.
    Deleted,
    /// The metadata changed.
    Metadata,
    /// A sidecar was written.
    Sidecar,
    /// A kind that this version of the SDK does not know.
    #[serde(other)]
    Unknown,
}

/// Whether an event has been fully handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The event is handled.
    Done,
    /// The host delivers the same event again, with fresh time limits.
    More,
}

impl Event {
    /// Parses an event received from the host.
    ///
    /// # Errors
    /// `invalid` if the topic is known but the payload is malformed.
    pub fn parse(topic: &str, payload: &str) -> Result<Self> {
        #[derive(Deserialize)]
        struct Resync {
            reason: String,
        }
        Ok(match topic {
            "entry" => Self::Entry(serde_json::from_str(payload)?),
            "published" => Self::Published(serde_json::from_str(payload)?),
            "resync" => Self::Resync { reason: serde_json::from_str::<Resync>(payload)?.reason },
            _ => Self::Other { topic: topic.into(), payload: payload.into() },
        })
    }
}
