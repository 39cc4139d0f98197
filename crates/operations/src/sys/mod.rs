//! An operation for each `sys` instruction, and one for submitting arbitrary instructions.
//!
//! All are replicated actions, so they can run either on a node on behalf of a caller, or in a client that signs with
//! its own key.

mod grants;
mod instructions;
mod kv;
mod leases;
mod members;
mod programs;
mod semantics;
mod tables;

pub use grants::*;
pub use instructions::*;
pub use kv::*;
pub use leases::*;
pub use members::*;
pub use programs::*;
pub use semantics::SwitchInput;
pub use tables::*;

use crate::Operation;
use althing_protocol::{Error, Result, v1};
use prost::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The actions of `sys`.
pub fn actions() -> Vec<Operation> {
    let mut all = kv::actions();
    all.extend(leases::actions());
    all.extend(grants::actions());
    all.extend(programs::actions());
    all.push(tables::action());
    all.extend(members::actions());
    all.extend(semantics::actions());
    all.extend(instructions::actions());
    all
}

/// The output of an action that returns nothing else.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Done {
    /// Index of the log entry. A read with the freshness `at-least` this index sees the change.
    pub index: u64,
}

pub(crate) fn done(outcomes: &[v1::Outcome]) -> Result<Done> {
    Ok(Done { index: only(outcomes)?.index })
}

/// Returns the outcome of a single-instruction action.
pub(crate) fn only(outcomes: &[v1::Outcome]) -> Result<&v1::Outcome> {
    match outcomes {
        [outcome] => Ok(outcome),
        _ => Err(Error::internal(format!("expected one outcome, got {}", outcomes.len()))),
    }
}

pub(crate) fn output(outcome: &v1::Outcome) -> &[u8] {
    match &outcome.result {
        Some(v1::outcome::Result::Output(bytes)) => bytes,
        _ => &[],
    }
}

/// Returns the log index and decoded output of a single-instruction action.
pub(crate) fn only_output<M: Message + Default>(outcomes: &[v1::Outcome]) -> Result<(u64, M)> {
    let outcome = only(outcomes)?;
    let message = M::decode(output(outcome))
        .map_err(|e| Error::internal(format!("output of entry {}: {e}", outcome.index)))?;
    Ok((outcome.index, message))
}
