//! Alarms on the needs of the house.
//!
//! ```text
//!   each member: NeedSource ── NeedReport ──> the leader: watch ──> record ──> store ──> sender
//! ```
//!
//! Such an alarm is a key, and no actor. The actor that realms have deployed holds one trouble at a time, and a missing
//! program is itself a need.

pub(crate) mod record;
mod shown;
pub(crate) mod store;
#[cfg(test)]
mod tests;
pub(crate) mod watch;

use althing_protocol::Result;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

/// Knows the needs that this node sees.
pub trait NeedSource: Send + Sync {
    /// Fails if this node cannot judge the house now.
    fn report(&self) -> BoxFuture<'_, Result<NeedReport>>;
}

/// The needs that one member sees.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct NeedReport {
    /// The most urgent first.
    pub needs: Vec<ReportedNeed>,
    /// Ids of needs that may go on although `needs` lacks them. A final `*` stands for any rest.
    pub unknown: Vec<String>,
}

/// A need, in the words of `althing status`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReportedNeed {
    /// The same on each member, and for as long as the need lasts.
    pub id: String,
    /// The fault, in a few words.
    pub title: String,
    /// Its beginning and its consequence.
    pub reason: String,
    /// The remedy.
    pub remedy: String,
    /// The command for the remedy, if there is one.
    pub command: Option<String>,
}

impl NeedReport {
    /// Whether the member would list the need `id` if the need went on.
    pub fn covers(&self, id: &str) -> bool {
        let names =
            |it: &String| it.strip_suffix('*').map_or(it == id, |head| id.starts_with(head));
        !self.unknown.iter().any(names)
    }
}
