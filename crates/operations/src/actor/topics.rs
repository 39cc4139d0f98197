//! Subscriptions that deliver events to actors as messages.

use super::{id, on_actor};
use crate::{Operation, api, sys::done, text};
use althing_protocol::{Error, Result, SYS, actor, limits, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The `sys` topic for key changes.
const KV: &str = "kv";

pub(super) fn actions() -> Vec<Operation> {
    let example =
        || json!({"actor": "home/heating", "program": SYS, "topic": KV, "prefix": "/readings"});
    vec![
        Operation::action(
            api::ACTOR_SUBSCRIBE,
            "Sends an actor a message for each event of a topic, or for each key that changes.",
            on_actor("subscribe"),
            |input: TopicInput| Ok(vec![actor::subscribe(&topic(input)?)]),
            done,
        )
        .example(example()),
        Operation::action(
            api::ACTOR_UNSUBSCRIBE,
            "Cancels an actor's subscription.",
            on_actor("unsubscribe"),
            |input: TopicInput| Ok(vec![actor::unsubscribe(&topic(input)?)]),
            done,
        )
        .example(example()),
    ]
}

/// An actor, and the events to deliver to it as messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TopicInput {
    /// The actor's id.
    pub actor: String,
    /// The program that emits the events. Program `sys` with topic `kv` means key changes.
    pub program: String,
    /// The events' topic.
    pub topic: String,
    /// For `sys` and `kv`: a key prefix to filter by, as text. Matches whole path segments. Default: all keys.
    pub prefix: Option<String>,
    /// The prefix, in base64.
    pub prefix_base64: Option<String>,
}

fn topic(input: TopicInput) -> Result<v1::ActorTopic> {
    let TopicInput { actor, program, topic, prefix, prefix_base64 } = input;
    let prefix = text::typed_prefix(prefix, prefix_base64)?;
    if prefix.is_some() && (program.as_str(), topic.as_str()) != (SYS, KV) {
        return Err(Error::invalid(format!(
            "prefix: works only with program {SYS} and topic {KV}; leave it out"
        )));
    }
    let bytes = topic.len();
    let max = limits::TOPIC_BYTES_MAX;
    if !(1..=max).contains(&bytes) {
        return Err(Error::invalid(format!("topic: expected 1 to {max} bytes, got {bytes}")));
    }
    Ok(v1::ActorTopic { actor: id(actor)?, program, topic, prefix: prefix.unwrap_or_default() })
}
