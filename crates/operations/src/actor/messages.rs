//! Messages to actors.

use super::{ShownOut, canonical, id, on_actor, shown::json};
use crate::{Operation, api, sys::only_output};
use althing_protocol::{Error, Result, actor, limits, v1};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) fn actions() -> Vec<Operation> {
    let example = || json!({"actor": "bank/alice", "message": {"open": {"account": "alice"}}});
    vec![
        Operation::action(
            api::ACTOR_SEND,
            "Puts a message into an actor's mailbox, and does not wait until the actor handles it.",
            on_actor("send"),
            |input: MessageInput| input.plan(actor::send),
            waiting,
        )
        .json_within(althing_protocol::limits::ACTOR_MESSAGE_BYTES_MAX)
        .example(example()),
        Operation::action(
            api::ACTOR_REQUEST,
            "Delivers a message to an actor, and returns the new state and the messages that the actor sent.",
            on_actor("request"),
            |input: MessageInput| input.plan(actor::request),
            reply,
        )
        .json_within(althing_protocol::limits::ACTOR_MESSAGE_BYTES_MAX)
        .example(example()),
        Operation::action(
            api::ACTOR_RETRY,
            "Sends a dead letter again.",
            on_actor("retry"),
            |input: RetryInput| Ok(vec![actor::retry(id(input.actor)?, input.letter)]),
            waiting,
        )
        .example(json!({"actor": "bank/alice", "letter": 1})),
    ]
}

/// A message for an actor.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MessageInput {
    /// The actor's id.
    pub actor: String,
    /// Any JSON; 64 KiB at most.
    pub message: Value,
}

impl MessageInput {
    fn plan(self, build: fn(String, Vec<u8>) -> v1::Instruction) -> Result<Vec<v1::Instruction>> {
        Ok(vec![build(id(self.actor)?, message(&self.message)?)])
    }
}

pub(super) fn message(message: &Value) -> Result<Vec<u8>> {
    canonical("message", message, limits::ACTOR_MESSAGE_BYTES_MAX)
}

/// A dead letter.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RetryInput {
    /// The id of the actor that should have received it.
    pub actor: String,
    /// The dead letter's number, as query:actor.letters.v1 shows it.
    pub letter: u64,
}

/// The result of queueing a message for an actor.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct WaitingOutput {
    /// Messages waiting for this actor, including this one.
    pub waiting: u64,
    /// Index of the log entry.
    pub index: u64,
}

/// The result of an actor handling a request.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReplyOutput {
    /// The number of the step that handled the message.
    pub step: u64,
    /// The new state. Absent if it is too long for an outcome: query:actor.state.v1 returns it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "crate::present")]
    pub state: Option<Value>,
    /// BLAKE3 of the new state as canonical JSON.
    pub state_hash: String,
    /// Messages that the actor sent, in order.
    pub sends: Vec<ShownOut>,
    /// Fuel used.
    pub fuel: u64,
    /// Hash chain over the actor's history, up to this step.
    pub chain: String,
    /// Index of the log entry.
    pub index: u64,
}

fn waiting(outcomes: &[v1::Outcome]) -> Result<WaitingOutput> {
    let (index, sent): (_, v1::ActorSent) = only_output(outcomes)?;
    Ok(WaitingOutput { waiting: sent.waiting, index })
}

fn reply(outcomes: &[v1::Outcome]) -> Result<ReplyOutput> {
    let (index, reply): (_, v1::ActorReply) = only_output(outcomes)?;
    let step = reply
        .step
        .ok_or_else(|| Error::internal(format!("output of entry {index}: has no step")))?;
    Ok(ReplyOutput {
        step: step.step,
        state: reply.state.as_deref().and_then(json),
        state_hash: HEXLOWER.encode(&step.after),
        sends: reply.sends.into_iter().map(ShownOut::from).collect(),
        fuel: step.fuel,
        chain: HEXLOWER.encode(&reply.chain),
        index,
    })
}
