//! Key-value actions: put, delete, compare-and-swap and transactions.

mod inputs;

pub use inputs::*;

use super::{
    leases::{Required, step_result},
    only, only_output,
};
use crate::{GrantTemplate, Operation, Quantifier, Requirement, api, text};
use althing_protocol::{Error, Result, SYS, capsules, sys, v1};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

pub(super) fn actions() -> Vec<Operation> {
    vec![
        Operation::action(
            api::KV_PUT,
            "Writes a key.",
            GrantTemplate::new(SYS, "put").at("key"),
            plan_put,
            written,
        )
        .example(json!({"key": "/notes/first", "value": "hello"})),
        Operation::action(
            api::KV_DELETE,
            "Deletes a key, if it exists.",
            GrantTemplate::new(SYS, "delete").at("key"),
            plan_delete, deleted,
        )
        .example(json!({"key": "/notes/first"})),
        Operation::action(
            api::KV_CAS,
            "Writes a key if it is in the expected state, else fails with a conflict.",
            Requirement::of(Quantifier::All, SYS, &["get", "put"]).at_input("key"),
            |input: CasInput| Ok(vec![sys::compare_and_swap(&compare_and_swap(input)?)]),
            written,
        )
        .example(json!({"key": "/leader", "expected": {"absent": true}, "value": "desktop"})),
        Operation::action(
            api::KV_TXN,
            "Runs one list of operations if all conditions hold, else another list; all or nothing.",
            Requirement::of(Quantifier::PerStep, SYS, &["get", "put", "delete"]).at_input("each key"),
            plan_txn,
            txn_output,
        )
        .example(json!({
            "conditions": [{"key": "/stock", "comparison": "equal", "value": "1"}],
            "success": [{"put": {"key": "/stock", "value": "0"}}, {"get": {"key": "/buyer"}}],
            "failure": [{"get": {"key": "/stock"}}],
        })),
        Operation::action(
            api::CAPSULE_WRITE,
            "Runs a transaction like kv.txn. A key in a mount like /zfs is passed to the mount's program.",
            Requirement::of(Quantifier::PerStep, SYS, &["get", "put", "delete"]).at_input("each key"),
            plan_write,
            txn_output,
        )
        .example(json!({"success": [{"delete": {"key": "/zfs/photos/a.jpg"}}]})),
    ]
}

/// The log indices at which the key was created and last modified.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PutOutput {
    /// Index of the entry that created the key.
    pub create: u64,
    /// Index of the entry that wrote this value.
    pub modify: u64,
}

/// The result of a delete.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeleteOutput {
    /// Whether the key existed.
    pub existed: bool,
    /// Index of the log entry.
    pub index: u64,
}

/// The result of a transaction.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TxnOutput {
    /// Whether the conditions held.
    pub succeeded: bool,
    /// The result of each operation, in order.
    pub results: Vec<OpOutput>,
    /// Index of the log entry.
    pub index: u64,
}

/// The result of one step of a transaction.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OpOutput {
    /// The result of a put.
    Put(PutOutput),
    /// The result of a delete.
    Delete {
        /// Whether the key existed.
        existed: bool,
    },
    /// The key is in a mount, and the mount's program ran the step.
    Mounted {},
    /// The result of a get.
    Get {
        /// Null when the key does not exist.
        pair: Option<Pair>,
    },
}

/// A key with its value. Bytes that are not UTF-8 come in base64.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Pair {
    /// The key. Present if the key is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key in base64. Present if the key is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_base64: Option<String>,
    /// The value. Present if the value is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value in base64. Present if the value is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_base64: Option<String>,
    /// Index of the entry that created the key.
    pub create: u64,
    /// Index of the entry that last changed the key.
    pub modify: u64,
}

fn plan_put(input: PutInput) -> Result<Vec<v1::Instruction>> {
    let PutInput { key, key_base64, value, value_base64, lease, fence, bind } = input;
    let put = put(PutStep { key, key_base64, value, value_base64 })?;
    Ok(vec![match Required::of(lease, fence, bind)? {
        Some(lease) => lease.step(v1::op::Op::Put(put)),
        None => sys::put(put.key, put.value),
    }])
}

fn plan_delete(input: DeleteInput) -> Result<Vec<v1::Instruction>> {
    let key = text::bytes("key", input.key, input.key_base64)?;
    Ok(vec![match Required::of(input.lease, input.fence, None)? {
        Some(lease) => lease.step(v1::op::Op::Delete(v1::Delete { key })),
        None => sys::delete(key),
    }])
}

fn put(input: PutStep) -> Result<v1::Put> {
    Ok(v1::Put {
        key: text::bytes("key", input.key, input.key_base64)?,
        value: text::bytes("value", input.value, input.value_base64)?,
    })
}

fn compare_and_swap(input: CasInput) -> Result<v1::CompareAndSwap> {
    use v1::compare_and_swap::Expected as Wire;
    let Expected { absent, value, value_base64, modify } = input.expected;
    let value = text::optional_bytes("expected.value", value, value_base64)?;
    let expected = match (absent, value, modify) {
        (Some(true), None, None) => Wire::Absent(true),
        (None, Some(value), None) => Wire::Value(value),
        (None, None, Some(modify)) => Wire::Modify(modify),
        _ => {
            return Err(Error::invalid(
                "expected: give exactly one of absent: true, value, value_base64, modify",
            ));
        }
    };
    Ok(v1::CompareAndSwap {
        key: text::bytes("key", input.key, input.key_base64)?,
        expected: Some(expected),
        new_value: text::bytes("value", input.value, input.value_base64)?,
    })
}

fn plan_txn(input: TxnInput) -> Result<Vec<v1::Instruction>> {
    Ok(vec![match txn(input)? {
        (txn, Some(lease)) => lease.txn(txn),
        (txn, None) => sys::txn(&txn),
    }])
}

fn plan_write(input: TxnInput) -> Result<Vec<v1::Instruction>> {
    match txn(input)? {
        (txn, None) => Ok(vec![capsules::write(&txn)]),
        _ => {
            Err(Error::invalid("lease: not supported for writes to a mount; use action:kv.txn.v1"))
        }
    }
}

fn txn(input: TxnInput) -> Result<(v1::Txn, Option<Required>)> {
    let txn = v1::Txn {
        conditions: each("conditions", input.conditions, condition)?,
        success: each("success", input.success, op)?,
        failure: each("failure", input.failure, op)?,
    };
    Ok((txn, Required::of(input.lease, input.fence, input.bind)?))
}

/// Converts each item of a list, adding its index to any error.
fn each<T, U>(field: &str, list: Vec<T>, convert: fn(T) -> Result<U>) -> Result<Vec<U>> {
    let convert = |(at, item)| {
        convert(item).map_err(|e: Error| Error::invalid(format!("{field}[{at}].{}", e.message)))
    };
    list.into_iter().enumerate().map(convert).collect()
}

same_variants!(Comparison => v1::condition::Comparison: Equal, NotEqual, Less, Greater);

fn condition(input: Condition) -> Result<v1::Condition> {
    use v1::condition::Target;
    let value = text::optional_bytes("value", input.value, input.value_base64)?;
    let target = match (value, input.create, input.modify) {
        (Some(value), None, None) => Target::Value(value),
        (None, Some(create), None) => Target::Create(create),
        (None, None, Some(modify)) => Target::Modify(modify),
        _ => {
            return Err(Error::invalid(
                "value: give exactly one of value, value_base64, create, modify",
            ));
        }
    };
    Ok(v1::Condition {
        key: text::bytes("key", input.key, input.key_base64)?,
        comparison: v1::condition::Comparison::from(input.comparison).into(),
        target: Some(target),
    })
}

fn op(input: Step) -> Result<v1::Op> {
    use v1::op::Op as Wire;
    let key = |input: KeyInput| text::bytes("key", input.key, input.key_base64);
    let op = match input {
        Step::Put(input) => Wire::Put(put(input)?),
        Step::Delete(input) => Wire::Delete(v1::Delete { key: key(input)? }),
        Step::Get(input) => Wire::Get(v1::Get { key: key(input)? }),
    };
    Ok(v1::Op { op: Some(op) })
}

fn written(outcomes: &[v1::Outcome]) -> Result<PutOutput> {
    let written = match step_result(outcomes) {
        Some(v1::op_result::Result::Put(written)) => written,
        _ => only_output(outcomes)?.1,
    };
    Ok(revision(&written))
}

fn deleted(outcomes: &[v1::Outcome]) -> Result<DeleteOutput> {
    let deleted = match step_result(outcomes) {
        Some(v1::op_result::Result::Delete(deleted)) => deleted,
        _ => only_output(outcomes)?.1,
    };
    Ok(DeleteOutput { existed: deleted.existed, index: only(outcomes)?.index })
}

fn revision(written: &v1::Written) -> PutOutput {
    let revision = written.revision.unwrap_or_default();
    PutOutput { create: revision.create, modify: revision.modify }
}

fn txn_output(outcomes: &[v1::Outcome]) -> Result<TxnOutput> {
    let (index, result): (_, v1::TxnResult) = only_output(outcomes)?;
    let results = result.results.into_iter().map(op_output).collect();
    Ok(TxnOutput { succeeded: result.succeeded, results, index })
}

fn op_output(result: v1::OpResult) -> OpOutput {
    use v1::op_result::Result as Wire;
    match result.result {
        Some(Wire::Put(written)) => OpOutput::Put(revision(&written)),
        Some(Wire::Delete(deleted)) => OpOutput::Delete { existed: deleted.existed },
        Some(Wire::Get(found)) => OpOutput::Get { pair: found.pair.map(pair) },
        None => OpOutput::Mounted {},
    }
}

fn pair(pair: v1::KeyValue) -> Pair {
    let (key, key_base64) = text::text_or_base64(pair.key);
    let (value, value_base64) = text::text_or_base64(pair.value);
    let v1::Revision { create, modify } = pair.revision.unwrap_or_default();
    Pair { key, key_base64, value, value_base64, create, modify }
}
