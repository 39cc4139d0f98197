//! Converts the `sys` program's protobuf arguments and outputs to JSON.

use super::{jobs, json_or_base64, members};
use althing_operations::{sys::ShownLease, text};
use althing_protocol::{
    capsules::{CALL, WRITE},
    people::{ADD_DEVICE, SIGN_OUT},
    tables::IMPORT,
    v1,
};
use data_encoding::HEXLOWER;
use prost::Message;
use serde::Serialize;
use serde_json::{Map, Value, json};

/// Decodes a `sys` method's arguments, or returns `None` on failure.
pub(super) fn args(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        "put" => decode(bytes, put),
        "delete" => decode(bytes, |delete: v1::Delete| fields().bytes("key", delete.key).done()),
        "compare_and_swap" => decode(bytes, compare_and_swap),
        "txn" | WRITE => decode(bytes, txn),
        "session_open" => plain::<v1::SessionOpen>(bytes),
        "session_close" => plain::<v1::SessionClose>(bytes),
        "grant" => decode(bytes, grant),
        "revoke" => plain::<v1::GrantId>(bytes),
        "role_add" | "role_remove" => decode(
            bytes,
            |member: v1::RoleMember| json!({"role": member.role, "key": HEXLOWER.encode(&member.key)}),
        ),
        ADD_DEVICE => decode(bytes, |args: v1::DeviceAdd| {
            json!({
                "key": HEXLOWER.encode(&args.key), "person": HEXLOWER.encode(&args.person),
                "name": args.name, "limits": Value::from_iter(args.limits.into_iter().map(grant)),
                "code_ends_us": args.code_ends_us,
            })
        }),
        SIGN_OUT => decode(bytes, |args: v1::DeviceKey| json!({"key": HEXLOWER.encode(&args.key)})),
        "stage" => decode(bytes, stage),
        "activate" => decode(
            bytes,
            |activate: v1::Activate| json!({"program": activate.program, "image": HEXLOWER.encode(&activate.image)}),
        ),
        "rollback" => decode(bytes, |rollback: v1::Rollback| {
            let image = rollback.image.map(|image| HEXLOWER.encode(&image));
            fields().with("program", rollback.program).maybe("image", image).done()
        }),
        "disable" | "enable" | "remove" => plain::<v1::ProgramName>(bytes),
        "program_rules" => decode(bytes, program_rules),
        IMPORT => decode(bytes, import),
        "semantics" => plain::<v1::Semantics>(bytes),
        "leases.acquire" => plain::<v1::LeaseAcquire>(bytes),
        "leases.renew" | "leases.release" => plain::<v1::LeaseHeld>(bytes),
        "leases.txn" => decode(bytes, |args: v1::LeaseTxn| {
            let txn = args.txn.map(txn);
            json!({"name": args.name, "fence": args.fence, "bind": args.bind, "txn": txn})
        }),
        CALL => decode(bytes, call),
        _ => members::args(method, bytes).or_else(|| jobs::args(method, bytes)),
    }
}

/// Decodes a `sys` method's output, or returns `None` on failure.
pub(super) fn output(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        "put" | "compare_and_swap" => decode(bytes, written),
        "delete" => plain::<v1::Deleted>(bytes),
        "txn" | WRITE | "leases.txn" => decode(bytes, txn_result),
        "session_open" => plain::<v1::SessionOpened>(bytes),
        "grant" => plain::<v1::GrantId>(bytes),
        "stage" | "activate" | "rollback" | "disable" | "enable" | "program_rules" => {
            decode(bytes, program)
        }
        "remove" => plain::<v1::Removed>(bytes),
        IMPORT => plain::<v1::TableImported>(bytes),
        "leases.acquire" | "leases.renew" => {
            decode(bytes, |lease: v1::NamedLease| json!(ShownLease::from(lease)))
        }
        _ => members::output(method, bytes).or_else(|| jobs::output(method, bytes)),
    }
}

pub(super) fn decode<M: Message + Default>(
    bytes: &[u8],
    show: impl Fn(M) -> Value,
) -> Option<Value> {
    M::decode(bytes).ok().map(show)
}

/// Decodes a protobuf message and serialises it directly as JSON.
pub(super) fn plain<M: Message + Default + Serialize>(bytes: &[u8]) -> Option<Value> {
    decode(bytes, |message: M| json!(message))
}

/// A JSON object under construction.
pub(super) struct Fields(Map<String, Value>);

pub(super) fn fields() -> Fields {
    Fields(Map::new())
}

impl Fields {
    pub(super) fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.0.insert(name.to_owned(), value.into());
        self
    }

    /// Leaves the field out if there is no value.
    pub(super) fn maybe(self, name: &str, value: Option<impl Into<Value>>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    pub(super) fn bytes(mut self, name: &str, bytes: Vec<u8>) -> Self {
        text::insert(&mut self.0, name, bytes);
        self
    }

    pub(super) fn done(self) -> Value {
        self.0.into()
    }
}

fn put(put: v1::Put) -> Value {
    fields().bytes("key", put.key).bytes("value", put.value).done()
}

fn compare_and_swap(args: v1::CompareAndSwap) -> Value {
    use v1::compare_and_swap::Expected;
    let expected = match args.expected {
        Some(Expected::Absent(absent)) => json!({"absent": absent}),
        Some(Expected::Value(value)) => fields().bytes("value", value).done(),
        Some(Expected::Modify(modify)) => json!({"modify": modify}),
        None => Value::Null,
    };
    fields().bytes("key", args.key).with("expected", expected).bytes("value", args.new_value).done()
}

pub(super) fn txn(txn: v1::Txn) -> Value {
    let ops = |ops: Vec<v1::Op>| -> Value { ops.into_iter().map(op).collect() };
    let conditions: Value = txn.conditions.into_iter().map(condition).collect();
    json!({"conditions": conditions, "success": ops(txn.success), "failure": ops(txn.failure)})
}

fn condition(condition: v1::Condition) -> Value {
    use v1::condition::Target;
    let comparison = condition.comparison().as_str_name().to_lowercase();
    let shown =
        fields().with("comparison", comparison.replace('_', "-")).bytes("key", condition.key);
    let shown = match condition.target {
        Some(Target::Value(value)) => shown.bytes("value", value),
        Some(Target::Create(create)) => shown.with("create", create),
        Some(Target::Modify(modify)) => shown.with("modify", modify),
        None => shown,
    };
    shown.done()
}

fn op(op: v1::Op) -> Value {
    use v1::op::Op;
    match op.op {
        Some(Op::Put(args)) => json!({"put": put(args)}),
        Some(Op::Delete(delete)) => json!({"delete": fields().bytes("key", delete.key).done()}),
        Some(Op::Get(get)) => json!({"get": fields().bytes("key", get.key).done()}),
        None => Value::Null,
    }
}

pub(super) fn txn_result(result: v1::TxnResult) -> Value {
    let results: Value = result.results.into_iter().map(op_result).collect();
    json!({"succeeded": result.succeeded, "results": results})
}

fn op_result(result: v1::OpResult) -> Value {
    use v1::op_result::Result;
    match result.result {
        Some(Result::Put(put)) => json!({"put": written(put)}),
        Some(Result::Delete(delete)) => json!({"delete": delete}),
        Some(Result::Get(found)) => json!({"get": found.pair.map(pair)}),
        None => Value::Null,
    }
}

fn pair(pair: v1::KeyValue) -> Value {
    let shown = fields().bytes("key", pair.key).bytes("value", pair.value);
    shown.with("revision", json!(pair.revision.unwrap_or_default())).done()
}

fn written(written: v1::Written) -> Value {
    json!(written.revision.unwrap_or_default())
}

/// Formats a call to match the input of `action:program.call.v1`.
fn call(call: v1::CapsulesCall) -> Value {
    let v1::Instruction { program_id, method, args, .. } = call.instruction.unwrap_or_default();
    let (args, base64) = json_or_base64(&args);
    let shown = fields().with("program", program_id).with("method", method);
    shown.with("capsules", call.capsules).maybe("args", args).maybe("args_base64", base64).done()
}

fn grant(grant: v1::Grant) -> Value {
    fields()
        .with("subject", grant.subject)
        .with("program", grant.program)
        .with("method", grant.method)
        .bytes("prefix", grant.prefix)
        .with("exclusive", grant.exclusive)
        .maybe("expires_us", (grant.expires_us > 0).then_some(grant.expires_us))
        .done()
}

fn stage(stage: v1::Stage) -> Value {
    let shown = fields()
        .with("program", stage.program)
        .with("image", HEXLOWER.encode(&stage.image))
        .with("manifest", json!(stage.manifest.unwrap_or_default()));
    let Some(v1::ImageSignature { publisher, signature }) = stage.signature else {
        return shown.done();
    };
    let publisher = HEXLOWER.encode(&publisher);
    let signature = HEXLOWER.encode(&signature);
    shown.with("signature", json!({"publisher": publisher, "signature": signature})).done()
}

fn import(import: v1::TableImport) -> Value {
    let existing = import.existing().as_str_name().to_lowercase();
    let rows = Value::from_iter(import.lines.iter().map(|line| line.row.parse::<Value>().ok()));
    json!({"program": import.program, "table": import.table, "rows": rows, "existing": existing})
}

fn program_rules(rules: v1::ProgramRules) -> Value {
    fields()
        .with("program", rules.program)
        .maybe("owner", rules.owner.map(|owner| HEXLOWER.encode(&owner)))
        .maybe("role", rules.role)
        .maybe("publishers", rules.publishers.map(hex_keys))
        .done()
}

/// Formats a program's mutable settings. Images appear only as hashes, since `stage` already shows the manifest.
fn program(info: v1::ProgramInfo) -> Value {
    let image = |info: v1::ImageInfo| HEXLOWER.encode(&info.image);
    let versions: Vec<_> = info.versions.into_iter().map(image).collect();
    fields()
        .with("program", info.program)
        .maybe("active", info.active.map(image))
        .maybe("staged", info.staged.map(image))
        .maybe("versions", Some(versions).filter(|versions| !versions.is_empty()))
        .with("owner", HEXLOWER.encode(&info.owner))
        .maybe("role", Some(info.role).filter(|role| !role.is_empty()))
        .maybe("publishers", info.publishers.map(hex_keys))
        .with("disabled", info.disabled.is_some())
        .done()
}

fn hex_keys(publishers: v1::Publishers) -> Vec<String> {
    publishers.keys.iter().map(|key| HEXLOWER.encode(key)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::sys;

    #[test]
    fn transaction_json_matches_the_operation_input() {
        let condition = v1::Condition {
            key: b"a".to_vec(),
            comparison: v1::condition::Comparison::NotEqual.into(),
            target: Some(v1::condition::Target::Modify(3)),
        };
        let delete = v1::Op { op: Some(v1::op::Op::Delete(v1::Delete { key: vec![0xff] })) };
        let txn = v1::Txn { conditions: vec![condition], success: vec![delete], failure: vec![] };
        let shown = args("txn", &sys::txn(&txn).args).unwrap();
        assert_eq!(
            shown,
            json!({
                "conditions": [{"key": "a", "comparison": "not-equal", "modify": 3}],
                "success": [{"delete": {"key_base64": "/w=="}}],
                "failure": [],
            })
        );
    }

    #[test]
    fn program_management_is_shown_like_its_operation() {
        let ab = "ab".repeat(32);
        let cd = "cd".repeat(32);
        let rules = v1::ProgramRules {
            program: "counter".into(),
            owner: Some(vec![0xab; 32]),
            role: None,
            publishers: Some(v1::Publishers::default()),
        };
        let signature = v1::ImageSignature { publisher: vec![0xab; 32], signature: vec![7; 64] };
        let stage = v1::Stage {
            program: "counter".into(),
            image: vec![0xcd; 32],
            manifest: None,
            signature: Some(signature),
        };
        let rollback = v1::Rollback { program: "counter".into(), image: Some(vec![0xcd; 32]) };
        for (instruction, expected) in [
            (
                sys::program_rules(&rules),
                json!({"program": "counter", "owner": ab, "publishers": []}),
            ),
            (sys::rollback(&rollback), json!({"program": "counter", "image": cd})),
            (sys::remove("counter"), json!({"program": "counter"})),
        ] {
            assert_eq!(args(&instruction.method, &instruction.args), Some(expected));
        }
        let staged = args("stage", &sys::stage(&stage).args).unwrap();
        assert_eq!(staged["signature"]["publisher"], ab);
        assert_eq!(staged["signature"]["signature"], "07".repeat(64));
        let info = v1::ProgramInfo {
            program: "counter".into(),
            active: Some(v1::ImageInfo { image: vec![0xcd; 32], ..v1::ImageInfo::default() }),
            owner: vec![0xab; 32],
            ..v1::ProgramInfo::default()
        };
        assert_eq!(
            output("activate", &info.encode_to_vec()),
            Some(json!({"program": "counter", "active": cd, "owner": ab, "disabled": false}))
        );
    }

    #[test]
    fn malformed_bytes_are_not_shown_as_a_message() {
        assert_eq!(args("put", &[0xff]), None);
        assert_eq!(args("no_such_method", &[]), None);
        assert_eq!(output("put", &[0xff]), None);
    }
}
