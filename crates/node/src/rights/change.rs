//! A planned change of rights. The node signs it for a token, and returns it to a client that has a key of its own.

use althing_capsules::need;
use althing_operations::{
    Context, RequiredGrant,
    presets::Addition,
    sys::{self, SubmitInput},
};
use althing_protocol::{Result, limits, v1::Instruction};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// So many fit into one request even with the longest paths.
const INSTRUCTIONS_PER_ENTRY: usize = limits::BATCH_PAYLOADS_MAX / 2;

/// Log entries to submit in order, up to the first that fails.
#[derive(Default)]
pub(crate) struct Change {
    entries: Vec<Vec<Instruction>>,
    pub(crate) notes: Vec<String>,
}

/// The outcome of a change of rights.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Changed {
    /// Index of the last log entry. Absent if nothing was written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
    /// What else the user should know.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// With `sign`: the inputs for action:instruction.submit.v1. Submit them in order, up to the first that fails.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsigned: Vec<SubmitInput>,
}

impl Change {
    /// Adds instructions that all run, even if one of them fails.
    pub(crate) fn together(&mut self, instructions: impl IntoIterator<Item = Instruction>) {
        let instructions = Vec::from_iter(instructions);
        self.entries.extend(instructions.chunks(INSTRUCTIONS_PER_ENTRY).map(<[_]>::to_vec));
    }

    /// Adds instructions of which each runs only if the one before has succeeded.
    pub(crate) fn in_turn(&mut self, instructions: impl IntoIterator<Item = Instruction>) {
        self.entries.extend(instructions.into_iter().map(|instruction| vec![instruction]));
    }

    /// Adds the preset of a role, if one is due.
    pub(crate) fn add(&mut self, preset: Option<Addition>) {
        if let Some(Addition { instructions, note }) = preset {
            self.together(instructions);
            self.notes.push(note);
        }
    }

    /// Submits the entries as the caller, or returns them if the `client_signs`.
    pub(crate) async fn conclude(self, context: &Context, client_signs: bool) -> Result<Changed> {
        let mut changed = Changed { notes: self.notes, ..Changed::default() };
        for entry in self.entries {
            if client_signs {
                let instructions = entry.iter().map(sys::Instruction::from).collect();
                changed.unsigned.push(SubmitInput { instructions });
                continue;
            }
            for outcome in context.authority.submit(&context.caller, entry).await? {
                changed.index = Some(outcome.index);
                outcome.into_output()?;
            }
        }
        Ok(changed)
    }
}

/// The grant for a change that takes `method`. If the client signs, the log checks the signer's grant instead.
pub(crate) fn need_to_plan(method: &str, client_signs: bool) -> RequiredGrant {
    need(if client_signs { "status" } else { method }, "")
}
