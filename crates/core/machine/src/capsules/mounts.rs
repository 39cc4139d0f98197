//! Mounts: folders whose names are managed by a contract.
//!
//! Records in a mount are never stored under keys. `sys/capsules.write` passes them to the mount's contract for one
//! call, and the contract holds them. So watchers and actors never see such keys.

use super::{CallCapsules, size_of_record, with_value};
use crate::{
    Call, Fault, Halt, Subject, contract,
    grants::Read,
    sys::{decode_pair, txn},
};
use althing_protocol::{
    Error, ProgramId, RequiredGrant, Result, SYS,
    capsules::{MOUNTS, attached},
    limits, v1,
};
use althing_state::{Range, View};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use v1::{
    condition::{Comparison, Target},
    op::Op,
};

/// The contract method that receives writes to its mount.
const METHOD: &str = "write";

/// A top-level folder whose tree is managed by a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    /// The folder, like `/zfs`.
    pub path: String,
    /// The id of the contract.
    pub program: String,
}

impl Mount {
    /// Both the name and the value must be valid program ids, so `/.althing` cannot be mounted.
    fn new(name: &[u8], program: &[u8]) -> Option<Self> {
        Some(Self { path: format!("/{}", as_id(name)?), program: as_id(program)?.to_owned() })
    }
}

fn as_id(bytes: &[u8]) -> Option<&str> {
    let text =
        str::from_utf8(bytes).ok().filter(|_| bytes.len() <= limits::PROGRAM_ID_BYTES_MAX)?;
    ProgramId::new(text).is_ok().then_some(text)
}

/// The mount that contains `path`. Attached keys are never in a mount.
pub fn mount_of(view: &View, path: &str) -> Result<Option<Mount>, Halt> {
    Ok(above(view, path.as_bytes())?.map(|(mount, _)| mount))
}

/// The mounts, by path.
pub fn mounts(view: &View) -> Result<Vec<Mount>, Halt> {
    let range = Range::of_prefix(MOUNTS.as_bytes());
    let mut mounts = Vec::new();
    for (key, stored) in view.range(SYS, range, limits::PROGRAMS_MAX, limits::SCAN_BYTES_MAX)?.pairs
    {
        mounts.extend(Mount::new(&key[MOUNTS.len()..], decode_pair(&stored)?.value));
    }
    Ok(mounts)
}

/// Returns the mount that contains `key`, and the key as a path.
pub(crate) fn above<'a>(rows: &dyn Read, key: &'a [u8]) -> Result<Option<(Mount, &'a str)>, Halt> {
    let path = str::from_utf8(key).ok().filter(|path| attached(path).is_none());
    let parts = path.and_then(|path| Some((path, path.strip_prefix('/')?.split_once('/')?.0)));
    let Some((path, name)) = parts else { return Ok(None) };
    let read = |program: &[u8]| Mount::new(name.as_bytes(), program);
    Ok(with_value(rows, &format!("{MOUNTS}{name}"), read)?.flatten().map(|mount| (mount, path)))
}

/// Rejects a plain put of a record inside a mount, where readers would never find it. Other values skip the lookup.
pub(crate) fn check_plain_put(call: &Call<'_>, put: &v1::Put) -> Result<(), Fault> {
    if call.context.semantics < 2 || size_of_record(&put.value).is_none() {
        return Ok(());
    }
    let Some((Mount { path: folder, program }, path)) = above(&*call.scope, &put.key)? else {
        return Ok(());
    };
    Err(Error::conflict(format!(
        "path {path}: the program {program} keeps the capsules below {folder}; write the capsule \
         elsewhere and copy it with `althing capsule`"
    ))
    .into())
}

/// The part of a transaction that is inside a mount.
#[derive(Default)]
struct Inside {
    mount: Option<Mount>,
    expected: Vec<Value>,
    /// `None` deletes the path. The last operation on a path wins.
    writes: BTreeMap<String, Option<Vec<u8>>>,
}

impl Inside {
    /// The path of `key`, if the key is in a mount.
    fn path(&mut self, rows: &dyn Read, key: &[u8]) -> Result<Option<String>, Fault> {
        let Some((mount, path)) = above(rows, key)? else { return Ok(None) };
        // Allowing only one mount limits the instruction to the fuel of one call.
        if *self.mount.get_or_insert_with(|| mount.clone()) != mount {
            return Err(refusal(path, "lies in a second mount; use a transaction for each mount"));
        }
        Ok(Some(path.to_owned()))
    }

    /// Extracts the conditions inside a mount, and returns whether all other conditions hold.
    fn take_conditions(&mut self, call: &Call<'_>, txn: &v1::Txn) -> Result<bool, Fault> {
        let mut others_hold = true;
        for condition in &txn.conditions {
            let path = self.path(&*call.scope, &condition.key)?;
            match (path, &condition.target, condition.comparison()) {
                (None, ..) => others_hold &= txn::holds(call, condition)?,
                (Some(path), Some(Target::Modify(revision)), Comparison::Equal) => {
                    self.expected.push(json!({ "path": path, "revision": revision }));
                }
                (Some(path), ..) => {
                    let reason = "lies in a mount; ask only for an equal modify revision";
                    return Err(refusal(&path, reason));
                }
            }
        }
        Ok(others_hold)
    }

    /// Extracts the operations inside a mount, and replaces each with an empty operation.
    fn take_ops(&mut self, rows: &dyn Read, ops: &mut [v1::Op]) -> Result<(), Fault> {
        for op in ops {
            let Some(path) = self.path(rows, key_of(op))? else { continue };
            let record = match op.op.take() {
                Some(Op::Put(put)) if size_of_record(&put.value).is_some() => Some(put.value),
                Some(Op::Delete(_)) => None,
                _ => {
                    let reason = "lies in a mount; only put or delete a capsule there";
                    return Err(refusal(&path, reason));
                }
            };
            self.writes.insert(path, record);
        }
        Ok(())
    }

    /// Passes these conditions and writes to the mount's contract. Its changes are rolled back if a condition fails.
    fn hand_over(self, call: &mut Call<'_>) -> Result<bool, Fault> {
        let Some(Mount { path, program }) = self.mount else { return Ok(true) };
        // Anyone who can write the mount's key could name any contract. The grant shows that this one is authorised.
        let table = call.guests.contracts.grants.get(&*call.scope)?;
        let need = RequiredGrant::new(SYS, "get").at(path.as_str());
        table.allow(Subject::Program(&program), &need, call.context.timestamp_us)?;

        let mut records = BTreeMap::new();
        let mut deleted = Vec::new();
        for (path, record) in self.writes {
            match record {
                Some(record) => drop(records.insert(path, record)),
                None => deleted.push(path),
            }
        }
        let put: Vec<_> = records.keys().collect();
        // The keys are in alphabetical order, so the text is the same whether or not the library sorts them.
        let args = json!({ "delete": deleted, "expect": self.expected, "put": put }).to_string();
        let instruction = v1::Instruction::new(program, METHOD, args.into_bytes());
        instruction.check()?;

        let savepoint = call.scope.savepoint();
        let events = call.events.mark();
        let output = contract::call(call, &instruction, CallCapsules::Records(records));
        let succeeded = output.and_then(|output| Ok(answer(&instruction.program_id, &output)?));
        match succeeded {
            Ok(true) => call.scope.release(savepoint),
            // After a halt, there is no scope to roll back.
            Err(Fault::Halt(_)) => {}
            Ok(false) | Err(Fault::Outcome(_)) => {
                call.scope.rollback(savepoint);
                call.events.rewind(events);
            }
        }
        succeeded
    }
}

/// Runs `sys/capsules.write`. The result of an operation in a mount is empty, because no key changes.
pub(super) fn write(call: &mut Call<'_>, mut txn: v1::Txn) -> Result<v1::TxnResult, Fault> {
    let mut inside = Inside::default();
    let others_hold = inside.take_conditions(call, &txn)?;
    inside.take_ops(&*call.scope, &mut txn.success)?;
    for op in &txn.failure {
        if let Some(path) = inside.path(&*call.scope, key_of(op))? {
            return Err(refusal(&path, "lies in a mount; leave it out of the failure branch"));
        }
    }
    let succeeded = others_hold && inside.hand_over(call)?;
    txn::branch(call, txn, succeeded)
}

fn key_of(op: &v1::Op) -> &[u8] {
    match &op.op {
        Some(
            Op::Put(v1::Put { key, .. })
            | Op::Delete(v1::Delete { key })
            | Op::Get(v1::Get { key }),
        ) => key,
        None => &[],
    }
}

fn answer(program: &str, output: &[u8]) -> Result<bool> {
    let answer = serde_json::from_slice::<Value>(output).unwrap_or_default();
    answer["succeeded"].as_bool().ok_or_else(|| {
        Error::invalid(format!(
            "program {program}: keeps a mount, so its method {METHOD} must answer \
             {{\"succeeded\": true}} or {{\"succeeded\": false}}"
        ))
    })
}

fn refusal(path: &str, reason: &str) -> Fault {
    Error::invalid(format!("path {path}: {reason}")).into()
}
