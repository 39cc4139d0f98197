//! Notices and their deliveries, as both kinds of record store them.
//!
//! A notice is stored with its id before it is sent. If the leader fails before it has stored the result, its successor
//! sends the same notice again.

use serde::{Deserialize, Serialize};

/// The news that an alarm has fired or cleared.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Notice {
    pub(crate) id: String,
    pub(crate) at_ms: u64,
    pub(crate) deliveries: Vec<Delivery>,
}

/// The delivery of a notice to one receiver.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Delivery {
    pub(crate) to: String,
    pub(crate) fate: Fate,
    /// Why the receiver did not get the notice.
    pub(crate) reason: Option<String>,
}

/// The status of a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Fate {
    /// Pending delivery by the leader.
    Owed,
    Sent,
    /// The receiver was removed from the rule, and the leader has stopped retrying.
    Dropped,
}

impl Notice {
    /// A notice that is pending for all `receivers`.
    pub(crate) fn new<'a>(
        id: String,
        at_ms: u64,
        receivers: impl IntoIterator<Item = &'a String>,
    ) -> Self {
        let owed = |to: &String| Delivery { to: to.clone(), fate: Fate::Owed, reason: None };
        Self { id, at_ms, deliveries: receivers.into_iter().map(owed).collect() }
    }

    /// Returns the pending deliveries.
    pub(crate) fn owed(&self) -> impl Iterator<Item = &Delivery> {
        self.deliveries.iter().filter(|delivery| delivery.fate == Fate::Owed)
    }

    pub(crate) fn is_pending(&self) -> bool {
        self.owed().next().is_some()
    }
}

/// Stores the `result` of an attempt to send the notice `id`. A sent notice never becomes pending again.
pub(crate) fn record_attempt<'a>(
    notices: impl Iterator<Item = &'a mut Notice>,
    id: &str,
    result: &Delivery,
) {
    let attempted = notices
        .filter(|notice| notice.id == id)
        .flat_map(|notice| &mut notice.deliveries)
        .find(|delivery| delivery.to == result.to && delivery.fate == Fate::Owed);
    if let Some(delivery) = attempted {
        delivery.clone_from(result);
    }
}
