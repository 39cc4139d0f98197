//! Args of `sys/capsules.*`.

use super::{
    json_or_base64,
    sys::{decode, fields, txn},
};
use althing_protocol::{
    capsules::{CALL, WRITE},
    v1,
};
use serde_json::Value;

/// The args of a method; `None` if they cannot be read.
pub(super) fn args(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        CALL => decode(bytes, call),
        WRITE => decode(bytes, txn),
        _ => None,
    }
}

/// Reads like the input of `action:program.call.v1`.
fn call(call: v1::CapsulesCall) -> Value {
    let v1::Instruction { program_id, method, args, .. } = call.instruction.unwrap_or_default();
    let (args, base64) = json_or_base64(&args);
    let shown = fields().with("program", program_id).with("method", method);
    shown.with("capsules", call.capsules).maybe("args", args).maybe("args_base64", base64).done()
}
