//! Staging, activating, calling and managing programs.

use super::{done, only, only_output, output};
use crate::{GrantTemplate, Operation, api, schema::without_default, text};
use althing_protocol::{Error, Result, SYS, capsules, sys, v1};
use data_encoding::HEXLOWER_PERMISSIVE;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) fn actions() -> Vec<Operation> {
    let image = "00".repeat(32);
    let on_program = |method: &str| GrantTemplate::new(SYS, method).at("program");
    vec![
        Operation::action(
            api::PROGRAM_STAGE,
            "Makes an uploaded image the next version of a program; the first caller to do so owns it.",
            on_program("stage"),
            |input: StageInput| Ok(vec![sys::stage(&stage(input)?)]),
            done,
        )
        .example(json!({
            "program": "counter", "image": image,
            "manifest": {"version": "0.1.0", "description": "Counts."},
        })),
        Operation::action(
            api::PROGRAM_ACTIVATE,
            "Switches a program to its staged image, from this entry on.",
            on_program("activate"),
            |input: ActivateInput| {
                let image = text::hash("image", &input.image)?.0.to_vec();
                Ok(vec![sys::activate(&v1::Activate { program: input.program, image })])
            },
            done,
        )
        .example(json!({"program": "counter", "image": image})),
        Operation::action(
            api::PROGRAM_ROLLBACK,
            "Switches a program back to an earlier image, from this entry on.",
            on_program("rollback"),
            |input: RollbackInput| Ok(vec![sys::rollback(&rollback(input)?)]),
            done,
        )
        .example(json!({"program": "counter"})),
        Operation::action(
            api::PROGRAM_DISABLE,
            "Makes a program refuse calls and queries until it is enabled.",
            on_program("disable"),
            |input: ProgramInput| Ok(vec![sys::disable(input.program)]),
            done,
        )
        .example(json!({"program": "counter"})),
        Operation::action(
            api::PROGRAM_ENABLE,
            "Lets a disabled program run again.",
            on_program("enable"),
            |input: ProgramInput| Ok(vec![sys::enable(input.program)]),
            done,
        )
        .example(json!({"program": "counter"})),
        Operation::action(
            api::PROGRAM_REMOVE,
            "Deletes up to 10,000 keys of a disabled program; with its last key, the program too.",
            on_program("remove"),
            |input: ProgramInput| Ok(vec![sys::remove(input.program)]),
            |outcomes| {
                let (index, removed): (_, v1::Removed) = only_output(outcomes)?;
                let v1::Removed { keys, more, grants } = removed;
                Ok(RemoveOutput { keys, more, grants, index })
            },
        )
        .example(json!({"program": "counter"})),
        Operation::action(
            api::PROGRAM_RULES,
            "Changes the owner, role or publishers of a program; fields left out do not change.",
            on_program("program_rules"),
            |input: RulesInput| Ok(vec![sys::program_rules(&rules(input)?)]),
            done,
        )
        .example(json!({"program": "counter", "role": "deployer", "publishers": [image]})),
        Operation::action(
            api::PROGRAM_CALL,
            "Calls a method of a program.",
            GrantTemplate::new("{program}", "{method}"),
            |input: CallInput| Ok(vec![call(input)?]),
            called,
        )
        .example(json!({"program": "counter", "method": "increment", "args": {"by": 2}})),
    ]
}

/// An image to stage for a program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StageInput {
    /// The program's id.
    pub program: String,
    /// BLAKE3 of the component, in hexadecimal. Upload the component first.
    pub image: String,
    /// Version, description and limits of the package.
    #[serde(default)]
    #[schemars(transform = without_default)]
    pub manifest: v1::Manifest,
    /// A publisher's signature. A program that has publishers requires it.
    pub signature: Option<Signature>,
}

/// A publisher's signature over the program's id, the image and the version, as `althing sign`
/// makes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Signature {
    /// The publisher's public key, in hexadecimal.
    pub publisher: String,
    /// 64 bytes, in hexadecimal.
    pub signature: String,
}

/// The staged image of a program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ActivateInput {
    /// The program's id.
    pub program: String,
    /// BLAKE3 of the component, in hexadecimal.
    pub image: String,
}

/// A program, and the version to roll back to.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RollbackInput {
    /// The program's id.
    pub program: String,
    /// BLAKE3 of a retained version's image, in hexadecimal. Default: the previously active version.
    pub image: Option<String>,
}

/// Identifies a program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProgramInput {
    /// The program's id.
    pub program: String,
}

/// The result of one round of removing a program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RemoveOutput {
    /// Keys deleted.
    pub keys: u64,
    /// Whether keys remain. If so, the program still exists and the removal must be repeated.
    pub more: bool,
    /// Grants to the program that were deleted with it.
    pub grants: u64,
    /// Index of the log entry.
    pub index: u64,
}

/// The owner, role and publishers of a program.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RulesInput {
    /// The program's id.
    pub program: String,
    /// Public key of the new owner, in hexadecimal.
    pub owner: Option<String>,
    /// The role whose members may manage the program like its owner. Empty: no role.
    pub role: Option<String>,
    /// Public keys of at most 16 publishers, in hexadecimal. One of them must have signed each new
    /// image. Empty: images need no signature.
    pub publishers: Option<Vec<String>>,
}

/// A call. Without args and args_base64 the args are empty.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CallInput {
    /// The program's id.
    pub program: String,
    /// The method.
    pub method: String,
    /// The args, as any JSON. The program gets the JSON text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub args: Option<Value>,
    /// The args, as bytes in base64.
    pub args_base64: Option<String>,
    /// The capsules that the contract may open: paths, or ids of held capsules. With this field, even if
    /// the list is empty, the contract may also write capsules.
    pub capsules: Option<Vec<String>>,
}

/// The result of a call.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CallOutput {
    /// The output, if it is JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "crate::present")]
    pub output: Option<Value>,
    /// The output, in base64, if it is not JSON and not empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub output_base64: Option<String>,
    /// Fuel used.
    pub fuel: u64,
    /// Index of the log entry.
    pub index: u64,
    /// Events that the call emitted.
    pub events: Vec<Emitted>,
}

/// An event that a call emitted.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Emitted {
    /// The program that emitted the event.
    pub program: String,
    /// The event's topic.
    pub topic: String,
    /// The data, if it is JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, deserialize_with = "crate::present")]
    pub data: Option<Value>,
    /// The data, in base64, if it is not JSON and not empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
}

fn stage(input: StageInput) -> Result<v1::Stage> {
    Ok(v1::Stage {
        program: input.program,
        image: text::hash("image", &input.image)?.0.to_vec(),
        manifest: Some(input.manifest),
        signature: input.signature.map(signature).transpose()?,
    })
}

fn signature(input: Signature) -> Result<v1::ImageSignature> {
    let bytes = HEXLOWER_PERMISSIVE
        .decode(input.signature.as_bytes())
        .map_err(|e| Error::invalid(format!("signature.signature: not hexadecimal: {e}")))?;
    let publisher = text::public_key("signature.publisher", &input.publisher)?.0.to_vec();
    Ok(v1::ImageSignature { publisher, signature: bytes })
}

fn rollback(input: RollbackInput) -> Result<v1::Rollback> {
    let image = input.image.map(|image| text::hash("image", &image)).transpose()?;
    Ok(v1::Rollback { program: input.program, image: image.map(|image| image.0.to_vec()) })
}

fn rules(input: RulesInput) -> Result<v1::ProgramRules> {
    let key = |field: &str, hex: &str| Ok(text::public_key(field, hex)?.0.to_vec());
    let publishers = input.publishers.map(|publishers| {
        let keys = publishers.iter().enumerate();
        keys.map(|(at, hex)| key(&format!("publishers[{at}]"), hex)).collect::<Result<Vec<_>>>()
    });
    Ok(v1::ProgramRules {
        program: input.program,
        owner: input.owner.map(|hex| key("owner", &hex)).transpose()?,
        role: input.role,
        publishers: publishers.transpose()?.map(|keys| v1::Publishers { keys }),
    })
}

fn call(input: CallInput) -> Result<v1::Instruction> {
    let args = input.args.map(|args| args.to_string());
    let args = text::optional_bytes("args", args, input.args_base64)?.unwrap_or_default();
    let instruction = v1::Instruction::new(input.program, input.method, args);
    if instruction.program_id == SYS {
        return Err(Error::invalid(
            "program sys: does not accept JSON args; use the kv, grant, role and program operations, \
             or action:instruction.submit.v1",
        ));
    }
    Ok(match input.capsules {
        Some(named) => capsules::call(instruction, named),
        None => instruction,
    })
}

fn called(outcomes: &[v1::Outcome]) -> Result<CallOutput> {
    let outcome = only(outcomes)?;
    let (output, output_base64) = json_or_base64(output(outcome));
    let events = outcome.events.iter().map(|event| {
        let (data, data_base64) = json_or_base64(&event.data);
        Emitted { program: event.program.clone(), topic: event.topic.clone(), data, data_base64 }
    });
    let v1::Outcome { fuel, index, .. } = *outcome;
    Ok(CallOutput { output, output_base64, fuel, index, events: events.collect() })
}

/// Returns `bytes` as JSON if they parse, or else as base64. Empty input yields neither.
fn json_or_base64(bytes: &[u8]) -> (Option<Value>, Option<String>) {
    match serde_json::from_slice(bytes) {
        Ok(json) => (Some(json), None),
        Err(_) => (None, (!bytes.is_empty()).then(|| text::encode_base64(bytes))),
    }
}
