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

/// A request to raise the semantics version.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SwitchInput {
    /// The new semantics version. Must be higher than the current one.
    pub to: u32,
    /// Proceed even if some learners are not responding or do not support the new version.
    #[serde(default)]
    pub anyway: bool,
}
