//! The recent events of an automation or a device, as they are stored.

use serde::{Deserialize, Serialize};

pub(crate) const EVENTS_MAX: usize = 60;
/// Limit on `Held` events, so a value hovering at its limit cannot evict on and off events.
const HELD_EVENTS_MAX: usize = 20;

/// The kind of an event. The serialized names are stored, so they must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum EventKind {
    On,
    Off,
    /// A switch was held back, for example because the minimum time between two actions had not passed.
    Held,
    /// An action failed.
    Failed,
    /// Anything else that is worth showing, like a pause.
    Note,
}

impl EventKind {
    /// Its name in API responses.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::On => "on",
            Self::Off => "off",
            Self::Held => "held",
            Self::Failed => "failed",
            Self::Note => "note",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Event {
    pub(crate) time_ms: u64,
    pub(crate) kind: EventKind,
    pub(crate) text: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct History {
    /// Oldest first.
    pub(crate) events: Vec<Event>,
}

impl History {
    pub(crate) fn add(&mut self, kind: EventKind, text: impl Into<String>, time_ms: u64) {
        self.events.push(Event { time_ms, kind, text: text.into() });
        let is_held = |event: &Event| event.kind == EventKind::Held;
        let held_count = self.events.iter().filter(|event| is_held(event)).count();
        if held_count > HELD_EVENTS_MAX
            && let Some(oldest_held) = self.events.iter().position(is_held)
        {
            self.events.remove(oldest_held);
        } else if self.events.len() > EVENTS_MAX {
            self.events.remove(0);
        }
    }
}
