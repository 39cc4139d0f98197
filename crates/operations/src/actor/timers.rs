//! Timers that send messages to actors, driven by the log's clock.

use super::{id, messages::message, on_actor};
use crate::{Operation, api, sys::done};
use althing_protocol::{Error, Result, actor, limits, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) fn actions() -> Vec<Operation> {
    vec![
        Operation::action(
            api::ACTOR_SEND_AT,
            "Sends a message to an actor at a given time, by the log's clock.",
            on_actor("send_at"),
            |input: SendAtInput| Ok(vec![actor::send_at(&send_at(input)?)]),
            done,
        )
        .example(json!({
            "actor": "home/heating", "timer": "night", "at_us": 1_900_000_000_000_000_u64,
            "message": {"target": 17},
        })),
        Operation::action(
            api::ACTOR_SEND_EVERY,
            "Sends a message to an actor at a fixed interval; missed messages are combined into one.",
            on_actor("send_every"),
            |input: SendEveryInput| Ok(vec![actor::send_every(&send_every(input)?)]),
            done,
        )
        .example(json!({
            "actor": "home/heating", "timer": "check", "period_us": 60_000_000,
            "message": {"check": {}},
        })),
        Operation::action(
            api::ACTOR_CANCEL,
            "Cancels an actor's timer.",
            on_actor("cancel"),
            |input: CancelInput| Ok(vec![actor::cancel(id(input.actor)?, timer(input.timer)?)]),
            done,
        )
        .example(json!({"actor": "home/heating", "timer": "check"})),
    ]
}

/// A message, and when to send it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SendAtInput {
    /// The actor's id.
    pub actor: String,
    /// The timer's name. Replaces any of the actor's timers with the same name.
    pub timer: String,
    /// When to send the message, in microseconds since the Unix epoch. If that time has passed, the
    /// message is sent at once.
    pub at_us: u64,
    /// Any JSON; 64 KiB at most.
    pub message: Value,
}

/// A message, and how often to send it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SendEveryInput {
    /// The actor's id.
    pub actor: String,
    /// The timer's name. Replaces any of the actor's timers with the same name.
    pub timer: String,
    /// When to send the first message, in microseconds since the Unix epoch. Default: one period
    /// from now.
    pub first_us: Option<u64>,
    /// Microseconds between two messages, at least 100,000.
    pub period_us: u64,
    /// Any JSON; 64 KiB at most.
    pub message: Value,
}

/// Identifies a timer.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelInput {
    /// The actor's id.
    pub actor: String,
    /// The timer's name.
    pub timer: String,
}

fn timer(name: String) -> Result<String> {
    let bytes = name.len();
    let max = limits::ACTOR_TIMER_BYTES_MAX;
    if (1..=max).contains(&bytes) {
        return Ok(name);
    }
    Err(Error::invalid(format!("timer: the name must be 1 to {max} bytes long, got {bytes}")))
}

fn send_at(input: SendAtInput) -> Result<v1::ActorSendAt> {
    Ok(v1::ActorSendAt {
        actor: id(input.actor)?,
        timer: timer(input.timer)?,
        at_us: input.at_us,
        message: message(&input.message)?,
    })
}

fn send_every(input: SendEveryInput) -> Result<v1::ActorSendEvery> {
    if input.period_us < limits::ACTOR_PERIOD_US_MIN {
        return Err(Error::invalid(format!(
            "period_us {}: too short; must be at least {}",
            input.period_us,
            limits::ACTOR_PERIOD_US_MIN
        )));
    }
    Ok(v1::ActorSendEvery {
        actor: id(input.actor)?,
        timer: timer(input.timer)?,
        first_us: input.first_us.unwrap_or(0),
        period_us: input.period_us,
        message: message(&input.message)?,
    })
}
