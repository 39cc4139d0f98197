//! The switch to a higher semantics version.

use super::done;
use crate::{GrantTemplate, Operation, api};
use althing_protocol::{SYS, sys};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

pub(super) fn actions() -> Vec<Operation> {
    vec![
        Operation::action(
            api::SEMANTICS_RAISE,
            "Switches the realm to a higher semantics version, which older binaries cannot run.",
            GrantTemplate::new(SYS, "semantics"),
            |input: SwitchInput| Ok(vec![sys::semantics(input.to, input.anyway)]),
            done,
        )
        .example(json!({"to": 2})),
    ]
}

/// A switch of the semantics.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SwitchInput {
    /// The new number. It must be higher than the number in force.
    pub to: u32,
    /// Continue without learners that are not responding or cannot run the new number.
    #[serde(default)]
    pub anyway: bool,
}
