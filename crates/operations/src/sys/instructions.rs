//! Submitting arbitrary instructions, and closing sessions.

use super::{done, output};
use crate::{GrantTemplate, Operation, api, text};
use althing_protocol::{Result, sys, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

pub(super) fn actions() -> Vec<Operation> {
    vec![
        Operation::action(
            api::INSTRUCTION_SUBMIT,
            "Runs 1 to 256 instructions in one entry; one that fails does not undo the others.",
            GrantTemplate::new("{program}", "{method}").at("args, as the program says"),
            |input: SubmitInput| input.instructions.into_iter().enumerate().map(instruction).collect(),
            submitted,
        )
        .example(json!({
            "instructions": [{"program": "counter", "method": "increment", "args_base64": "eyJieSI6Mn0="}],
        })),
        Operation::action(
            api::SESSION_CLOSE,
            "Closes a session of the caller; the realm accepts nothing more that is signed for it.",
            GrantTemplate::none(),
            |input: CloseInput| Ok(vec![sys::session_close(input.session)]),
            done,
        )
        .example(json!({"session": 3})),
    ]
}

/// Instructions, in order.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SubmitInput {
    /// 1 to 256 instructions.
    pub instructions: Vec<Instruction>,
}

/// One call of one program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Instruction {
    /// The program's id.
    pub program: String,
    /// The method.
    pub method: String,
    /// The args, in base64, in the encoding that the program reads.
    #[serde(default)]
    pub args_base64: String,
}

impl From<&v1::Instruction> for Instruction {
    fn from(instruction: &v1::Instruction) -> Self {
        Self {
            program: instruction.program_id.clone(),
            method: instruction.method.clone(),
            args_base64: text::encode_base64(&instruction.args),
        }
    }
}

/// The outcomes of submitted instructions.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SubmitOutput {
    /// Index of the log entry.
    pub index: u64,
    /// The result of each instruction, in order.
    pub outcomes: Vec<Given>,
}

/// The outcome of one instruction.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Given {
    /// The output, in base64.
    pub output_base64: String,
    /// Fuel used.
    pub fuel: u64,
}

/// Identifies a session.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CloseInput {
    /// The session id, as listed by query:session.list.v1.
    pub session: u64,
}

fn instruction((at, input): (usize, Instruction)) -> Result<v1::Instruction> {
    let args = text::decode_base64(&format!("instructions[{at}].args_base64"), &input.args_base64)?;
    Ok(v1::Instruction::new(input.program, input.method, args))
}

fn submitted(outcomes: &[v1::Outcome]) -> Result<SubmitOutput> {
    let given = outcomes.iter().map(|outcome| Given {
        output_base64: text::encode_base64(output(outcome)),
        fuel: outcome.fuel,
    });
    let index = outcomes.first().map_or(0, |outcome| outcome.index);
    Ok(SubmitOutput { index, outcomes: given.collect() })
}
