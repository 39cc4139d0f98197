//! The actor lifecycle: spawn, roll back, stop and remove.

use super::{ActorInput, ShownActor, canonical, id, on_actor};
use crate::{Operation, api, sys::only_output};
use althing_protocol::{Error, ProgramId, Result, actor, limits, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) fn actions() -> Vec<Operation> {
    vec![
        Operation::action(
            api::ACTOR_SPAWN,
            "Creates an actor from a program; also requires the program's own grant `spawn` at the actor's id.",
            on_actor("spawn"),
            |input: SpawnInput| Ok(vec![actor::spawn(id(input.actor)?, program(input.program)?)]),
            info,
        )
        .example(json!({"actor": "bank/alice", "program": "ledger"})),
        Operation::action(
            api::ACTOR_STOP,
            "Stops an actor permanently; its pending messages become dead letters.",
            on_actor("stop"),
            |input: ActorInput| Ok(vec![actor::stop(id(input.actor)?)]),
            info,
        )
        .example(json!({"actor": "bank/alice"})),
        Operation::action(
            api::ACTOR_REMOVE,
            "Deletes a stopped actor with its history, a bounded number of keys at a time.",
            on_actor("remove"),
            |input: ActorInput| Ok(vec![actor::remove(id(input.actor)?)]),
            |outcomes| {
                let (index, removed): (_, v1::ActorRemoved) = only_output(outcomes)?;
                Ok(RemoveOutput { keys: removed.keys, more: removed.more, index })
            },
        )
        .example(json!({"actor": "bank/alice"})),
        Operation::action(
            api::ACTOR_ROLLBACK,
            "Restores the state after an earlier step; the history keeps both branches.",
            on_actor("rollback"),
            |input: RollbackInput| Ok(vec![actor::rollback(&rollback(input)?)]),
            info,
        )
        .example(json!({"actor": "bank/alice", "to": 2})),
    ]
}

/// A new actor.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SpawnInput {
    /// The actor's id: 1 to 128 characters of a-z A-Z 0-9 . - _, in segments separated by /.
    pub actor: String,
    /// The program that handles the actor's messages.
    pub program: String,
}

/// An actor, and the step to roll back to.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RollbackInput {
    /// The actor's id.
    pub actor: String,
    /// The step whose state to restore.
    pub to: u64,
    /// The state after step `to`. Provide it only if the realm no longer stores it. It must match the hash in the
    /// history.
    #[serde(default, deserialize_with = "crate::present", skip_serializing_if = "Option::is_none")]
    #[schemars(!skip_serializing_if)]
    pub state: Option<Value>,
}

/// The actor after the operation was applied.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InfoOutput {
    /// The actor.
    #[serde(flatten)]
    pub actor: ShownActor,
    /// Index of the log entry.
    pub index: u64,
}

/// The result of one round of removing an actor.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RemoveOutput {
    /// Keys deleted.
    pub keys: u64,
    /// Whether keys remain. If so, the actor still exists and the removal must be repeated.
    pub more: bool,
    /// Index of the log entry.
    pub index: u64,
}

fn program(program: String) -> Result<String> {
    Ok(ProgramId::new(program)?.to_string())
}

fn rollback(RollbackInput { actor, to, state }: RollbackInput) -> Result<v1::ActorRollback> {
    if to == 0 {
        return Err(Error::invalid("to 0: the first step of an actor is 1"));
    }
    let text = |state| canonical("state", &state, limits::ACTOR_STATE_BYTES_MAX);
    Ok(v1::ActorRollback { actor: id(actor)?, to, state: state.map(text).transpose()? })
}

fn info(outcomes: &[v1::Outcome]) -> Result<InfoOutput> {
    let (index, done): (_, v1::ActorDone) = only_output(outcomes)?;
    Ok(InfoOutput { actor: done.info.unwrap_or_default().into(), index })
}
