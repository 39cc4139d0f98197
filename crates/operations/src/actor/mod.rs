//! An operation for each instruction of the native program `actor`, and the JSON form of its messages, shared by
//! queries, the log and outputs.
//!
//! Messages and states can be any JSON. Planning canonicalises them, and rejects early any input that every node would
//! reject.

mod arranged;
mod life;
mod messages;
mod shown;
mod timers;
mod topics;

pub use arranged::{ShownSubscription, ShownTimer, ShownUpgrade, ShownUpgraded, ShownUpgrading};
pub use life::*;
pub use messages::*;
pub use shown::{
    ShownActor, ShownFailure, ShownLetter, ShownMail, ShownOut, ShownSender, ShownStep,
    ShownStepKind, json,
};
pub use timers::*;
pub use topics::TopicInput;

use crate::{GrantTemplate, Operation};
use althing_protocol::{ACTOR, ActorId, Error, Result, json::canonical_value};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The actions of `actor`.
pub fn actions() -> Vec<Operation> {
    let groups = [life::actions(), messages::actions(), timers::actions(), topics::actions()];
    groups.into_iter().flatten().collect()
}

/// Identifies an actor.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ActorInput {
    /// The actor's id.
    pub actor: String,
}

fn on_actor(method: &str) -> GrantTemplate {
    GrantTemplate::new(ACTOR, method).at("actor")
}

fn id(actor: String) -> Result<String> {
    Ok(ActorId::new(actor)?.to_string())
}

/// Serialises `value` as canonical JSON of at most `bytes_max` bytes.
///
/// # Errors
/// `invalid` if the value has no canonical form or is too long.
pub fn canonical(what: &str, value: &Value, bytes_max: usize) -> Result<Vec<u8>> {
    let text = canonical_value(what, value)?;
    if text.len() > bytes_max {
        return Err(Error::invalid(format!(
            "{what}: {} bytes as canonical JSON, larger than the limit of {bytes_max} bytes; store \
             the data elsewhere and send a reference to it",
            text.len()
        )));
    }
    Ok(text)
}
