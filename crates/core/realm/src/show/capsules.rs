//! Args of `sys/capsules.*`.

use super::{
    json_or_base64,
    sys::{decode, txn},
};
use althing_protocol::{
    capsules::{CALL, WRITE},
    v1,
};
use serde_json::{Value, json};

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
    let mut shown = json!({"program": program_id, "method": method, "capsules": call.capsules});
    match json_or_base64(&args) {
        (Some(args), _) => shown["args"] = args,
        (None, Some(base64)) => shown["args_base64"] = base64.into(),
        (None, None) => {}
    }
    shown
}
