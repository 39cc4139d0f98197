//! The keys of `sys` that an entry changed.
//!
//! Writes of keys emit no event. So this is where whoever watches keys learns of them.

use crate::{LogEntry, halt::internal};
use althing_protocol::{Batch, Error, PublicKey, Result, SYS, decode, v1};
use prost::Message;
use std::collections::BTreeMap;

/// A key that an entry changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedKey {
    /// The key.
    pub key: Vec<u8>,
    /// Its new value. None if the entry deleted it.
    pub value: Option<Vec<u8>>,
    /// The key that signed the entry.
    pub author: PublicKey,
}

/// The keys of `sys` that an entry changed, in order, each with what was done to it last. Instructions that
/// failed changed nothing. Programs write keys of their own only.
///
/// # Errors
/// `not-found` when the entry's result is no longer kept; `internal` when this node's log is malformed.
pub fn changed_keys(item: &LogEntry) -> Result<Vec<ChangedKey>> {
    let Some(bytes) = &item.entry else { return Ok(Vec::new()) };
    let entry: v1::Entry = decode("entry", bytes).map_err(internal)?;
    let Some(v1::entry::Kind::Signed(signed)) = entry.kind else { return Ok(Vec::new()) };
    let Some(result) = &item.result else {
        return Err(Error::not_found(format!(
            "result of entry {}: is no longer kept, so nobody can tell what the entry changed",
            item.index
        )));
    };
    let outcomes = v1::Result::decode(result.as_slice()).map_err(internal)?.outcomes;
    let batch = Batch::decode(&signed.envelope.unwrap_or_default()).map_err(internal)?;
    let mut changed = BTreeMap::new();
    for (instruction, outcome) in batch.instructions.iter().zip(outcomes) {
        // A retry has the outcome of the entry in which the instruction ran.
        if let Some(v1::outcome::Result::Output(output)) = outcome.result
            && instruction.program_id == SYS
            && outcome.index == item.index
        {
            note(instruction, &output, &mut changed).map_err(internal)?;
        }
    }
    Ok(changed
        .into_iter()
        .map(|(key, value)| ChangedKey { key, value, author: batch.author })
        .collect())
}

/// Notes what one instruction did that succeeded.
fn note(
    instruction: &v1::Instruction,
    output: &[u8],
    changed: &mut BTreeMap<Vec<u8>, Option<Vec<u8>>>,
) -> Result<(), prost::DecodeError> {
    let args = instruction.args.as_slice();
    match instruction.method.as_str() {
        "put" => {
            let put = v1::Put::decode(args)?;
            changed.insert(put.key, Some(put.value));
        }
        "compare_and_swap" => {
            let swap = v1::CompareAndSwap::decode(args)?;
            changed.insert(swap.key, Some(swap.new_value));
        }
        "delete" if v1::Deleted::decode(output)?.existed => {
            changed.insert(v1::Delete::decode(args)?.key, None);
        }
        "txn" => {
            let (txn, ran) = (v1::Txn::decode(args)?, v1::TxnResult::decode(output)?);
            let ops = if ran.succeeded { txn.success } else { txn.failure };
            for (op, result) in ops.into_iter().zip(ran.results) {
                match (op.op, result.result) {
                    (Some(v1::op::Op::Put(put)), _) => {
                        changed.insert(put.key, Some(put.value));
                    }
                    (
                        Some(v1::op::Op::Delete(delete)),
                        Some(v1::op_result::Result::Delete(done)),
                    ) if done.existed => {
                        changed.insert(delete.key, None);
                    }
                    _ => {}
                }
            }
        }
        _ => {}
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::{key, realm};
    use althing_protocol::sys;
    use v1::{compare_and_swap::Expected, condition::Target, op::Op};

    fn transaction(exists: &str, success: Vec<Op>, failure: Vec<Op>) -> v1::Instruction {
        let condition = v1::Condition {
            key: exists.into(),
            comparison: v1::condition::Comparison::NotEqual.into(),
            target: Some(Target::Modify(0)),
        };
        let ops = |ops: Vec<Op>| ops.into_iter().map(|op| v1::Op { op: Some(op) }).collect();
        let (success, failure) = (ops(success), ops(failure));
        sys::txn(&v1::Txn { conditions: vec![condition], success, failure })
    }

    #[tokio::test]
    async fn only_what_succeeded_changed_keys() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        let put = |key: &str| Op::Put(v1::Put { key: key.into(), value: b"v".into() });
        let delete = |key: &str| Op::Delete(v1::Delete { key: key.into() });
        let swap = |key: &str| {
            let (key, expected) = (key.into(), Some(Expected::Absent(true)));
            sys::compare_and_swap(&v1::CompareAndSwap { key, expected, new_value: b"w".into() })
        };
        let batches = [
            (vec![sys::put("/b", "1"), sys::put("/a", "1")], "+/a +/b"),
            (vec![swap("/a"), swap("/c"), sys::delete("/none")], "+/c"),
            (vec![sys::delete("/a"), sys::put("/d", "1"), sys::delete("/d")], "-/a -/d"),
            (vec![transaction("/b", vec![put("/e"), delete("/none")], vec![put("/f")])], "+/e"),
            (vec![transaction("/a", vec![put("/e")], vec![put("/f"), delete("/b")])], "-/b +/f"),
        ];
        for (instructions, expected) in batches {
            let outcomes = realm.submit_as(&key(1), instructions).await.unwrap();
            let entries = realm.entries(outcomes[0].index, 1, usize::MAX).await.unwrap();
            let shown = changed_keys(&entries[0]).unwrap().into_iter().map(|changed| {
                let sign = if changed.value.is_none() { '-' } else { '+' };
                format!("{sign}{}", String::from_utf8(changed.key).unwrap())
            });
            assert_eq!(shown.collect::<Vec<_>>().join(" "), expected);
        }
        let first = realm.entries(1, 1, usize::MAX).await.unwrap().remove(0);
        assert_eq!(changed_keys(&first).unwrap(), []);
        realm.shutdown().await.unwrap();
    }
}
