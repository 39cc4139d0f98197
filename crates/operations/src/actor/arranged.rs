//! JSON types for actors' timers, subscriptions and upgrades.

use super::shown::{ShownFailure, hex, json};
use crate::text::text_or_base64;
use althing_protocol::v1;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A timer of an actor.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownTimer {
    /// The actor's id.
    pub actor: String,
    /// The timer's name.
    pub timer: String,
    /// When the timer next fires, in microseconds since the Unix epoch.
    pub due_us: u64,
    /// Interval between messages, in microseconds. Absent for a one-shot timer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub period_us: Option<u64>,
    /// The message that the timer sends.
    pub message: Value,
    /// Public key that signed the timer.
    pub author: String,
    /// Index of the entry that set the timer.
    pub index: u64,
}

impl From<v1::ActorTimer> for ShownTimer {
    fn from(timer: v1::ActorTimer) -> Self {
        Self {
            actor: timer.actor,
            timer: timer.timer,
            due_us: timer.due_us,
            period_us: (timer.period_us > 0).then_some(timer.period_us),
            message: json(&timer.message).unwrap_or_default(),
            author: hex(&timer.author),
            index: timer.index,
        }
    }
}

/// A subscription that delivers events to an actor as messages.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownSubscription {
    /// The actor's id.
    pub actor: String,
    /// The program that emits the events. Program `sys` with topic `kv` means key changes.
    pub program: String,
    /// The events' topic.
    pub topic: String,
    /// Matches only keys under this prefix. Present if the prefix is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
    /// The prefix in base64. Present if the prefix is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prefix_base64: Option<String>,
    /// Public key that signed the subscription.
    pub author: String,
    /// Index of the entry that created the subscription.
    pub index: u64,
}

impl From<v1::ActorSubscription> for ShownSubscription {
    fn from(subscription: v1::ActorSubscription) -> Self {
        let v1::ActorSubscription { topic, author, index } = subscription;
        let v1::ActorTopic { actor, program, topic, prefix } = topic.unwrap_or_default();
        let (prefix, prefix_base64) =
            if prefix.is_empty() { (None, None) } else { text_or_base64(prefix) };
        Self { actor, program, topic, prefix, prefix_base64, author: hex(&author), index }
    }
}

/// An actor program's actor count and upgrade status.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownUpgrade {
    /// The program's id.
    pub program: String,
    /// Number of the program's actors.
    pub actors: u64,
    /// Sequence number of the last upgrade that changed the program's version, or 0 if there was none.
    pub generation: u32,
    /// The upgrade in progress.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<ShownUpgrading>,
    /// How the last upgrade ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last: Option<ShownUpgraded>,
}

/// An upgrade in progress. The program's actors are paused until it finishes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownUpgrading {
    /// BLAKE3 of the new component.
    pub image: String,
    /// Version of the new component.
    pub version: String,
    /// Index of the entry that began the upgrade.
    pub index: u64,
    /// Number of actors whose states are already migrated.
    pub migrated: u64,
}

/// How an upgrade ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShownUpgraded {
    /// BLAKE3 of the new component.
    pub image: String,
    /// Index of the entry that ended the upgrade.
    pub index: u64,
    /// Number of actors whose states were migrated.
    pub migrated: u64,
    /// Why the upgrade failed. The previous version keeps running.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<ShownFailure>,
    /// The actor whose migration failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actor: Option<String>,
}

impl From<v1::ActorProgram> for ShownUpgrade {
    fn from(program: v1::ActorProgram) -> Self {
        let v1::ActorProgram { program, actors, generation, upgrade, last, .. } = program;
        let upgrade = upgrade.map(|upgrade| {
            let image = upgrade.image.unwrap_or_default();
            ShownUpgrading {
                image: hex(&image.image),
                version: image.manifest.unwrap_or_default().version,
                index: upgrade.index,
                migrated: upgrade.migrated,
            }
        });
        let last = last.map(|last| ShownUpgraded {
            image: hex(&last.image),
            index: last.index,
            migrated: last.migrated,
            failure: last.failure.map(ShownFailure::from),
            actor: Some(last.actor).filter(|actor| !actor.is_empty()),
        });
        Self { program, actors, generation, upgrade, last }
    }
}
