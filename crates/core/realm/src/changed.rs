//! Determines which `sys` keys a log entry changed.
//!
//! Key writes do not emit events, so all log consumers rely on this module. Any new method that writes `sys` keys must
//! be handled here.

use crate::{LogEntry, halt::internal};
use althing_protocol::{
    Batch, Error, PublicKey, Result, SYS, capsules::WRITE, decode, leases::KEY_DELETED, v1,
};
use prost::Message;
use std::collections::BTreeMap;

/// A key that an entry changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedKey {
    /// The key.
    pub key: Vec<u8>,
    /// The new value, or `None` if the key was deleted.
    pub value: Option<Vec<u8>>,
    /// The entry's signer, or the lease holder if the key was deleted along with a lease.
    pub author: PublicKey,
}

/// A key and its new value; none if the key is deleted.
type Write = (Vec<u8>, Option<Vec<u8>>);

/// Returns the final write to each `sys` key that an entry changed, sorted by key. Ignores failed instructions, and
/// programs, which only write their own keyspace.
///
/// # Errors
/// `not-found` when the entry's result is no longer kept; `internal` when this node's log is malformed.
pub fn changed_keys(item: &LogEntry) -> Result<Vec<ChangedKey>> {
    let changes = all_changes(item)?.into_iter().map(|change| (change.key.clone(), change));
    let mut last = BTreeMap::new();
    last.extend(changes);
    Ok(last.into_values().collect())
}

/// Like [`changed_keys`], but returns every write in execution order, including repeated writes to a key.
pub fn all_changes(item: &LogEntry) -> Result<Vec<ChangedKey>> {
    let Some(bytes) = &item.entry else { return Ok(Vec::new()) };
    let entry: v1::Entry = decode("entry", bytes).map_err(internal)?;
    let batch = match entry.kind {
        Some(v1::entry::Kind::Signed(signed)) => {
            Some(Batch::decode(&signed.envelope.unwrap_or_default()).map_err(internal)?)
        }
        Some(v1::entry::Kind::Tick(_)) => None,
        Some(v1::entry::Kind::Checkpoint(_)) | None => return Ok(Vec::new()),
    };
    let Some(result) = &item.result else {
        return Err(Error::not_found(format!(
            "result of entry {}: is no longer kept, so the entry's changes are unknown",
            item.index
        )));
    };
    let outcomes = v1::Result::decode(result.as_slice()).map_err(internal)?.outcomes;
    let mut changed = Vec::new();
    // Skip retries, whose outcome carries the index of the original execution.
    for (at, outcome) in outcomes.iter().enumerate().filter(|(_, one)| one.index == item.index) {
        let Some(v1::outcome::Result::Output(output)) = &outcome.result else { continue };
        // Check the program too: a contract can emit any topic, but cannot impersonate `sys`.
        let is_deletion = |event: &&v1::Event| event.program == SYS && event.topic == KEY_DELETED;
        for event in outcome.events.iter().filter(is_deletion) {
            let (holder, key) = holder_and_key(&event.data).ok_or_else(|| {
                Error::internal(format!("entry {}: {KEY_DELETED} is malformed", item.index))
            })?;
            changed.push(ChangedKey { key: key.to_vec(), value: None, author: holder });
        }
        if let Some(batch) = &batch
            && let Some(instruction) = batch.instructions.get(at)
            && instruction.program_id == SYS
        {
            let writes = writes(instruction, output).map_err(internal)?;
            let change = |(key, value)| ChangedKey { key, value, author: batch.author };
            changed.extend(writes.into_iter().map(change));
        }
    }
    Ok(changed)
}

/// Parses the payload of a [`KEY_DELETED`] event.
fn holder_and_key(data: &[u8]) -> Option<(PublicKey, &[u8])> {
    let mut parts = data.splitn(2, |byte| *byte == b' ');
    Some((str::from_utf8(parts.next()?).ok()?.parse().ok()?, parts.next()?))
}

/// Returns the writes made by a successful instruction, in order.
fn writes(instruction: &v1::Instruction, output: &[u8]) -> Result<Vec<Write>, prost::DecodeError> {
    let args = instruction.args.as_slice();
    let ran = |txn: Option<v1::Txn>| {
        v1::TxnResult::decode(output).map(|result| writes_of_txn(txn.unwrap_or_default(), result))
    };
    Ok(match instruction.method.as_str() {
        "put" => {
            let put = v1::Put::decode(args)?;
            vec![(put.key, Some(put.value))]
        }
        "compare_and_swap" => {
            let swap = v1::CompareAndSwap::decode(args)?;
            vec![(swap.key, Some(swap.new_value))]
        }
        "delete" if v1::Deleted::decode(output)?.existed => {
            vec![(v1::Delete::decode(args)?.key, None)]
        }
        "txn" | WRITE => ran(Some(v1::Txn::decode(args)?))?,
        "leases.txn" => ran(v1::LeaseTxn::decode(args)?.txn)?,
        "jobs.complete" => ran(v1::JobComplete::decode(args)?.txn)?,
        _ => Vec::new(),
    })
}

fn writes_of_txn(txn: v1::Txn, ran: v1::TxnResult) -> Vec<Write> {
    use v1::{op::Op, op_result::Result::Delete};
    let ops = if ran.succeeded { txn.success } else { txn.failure };
    let write = |(op, result): (v1::Op, v1::OpResult)| match (op.op?, result.result) {
        // Writes under a mount have no result, because the mount's program handles them.
        (Op::Put(put), Some(_)) => Some((put.key, Some(put.value))),
        (Op::Delete(delete), Some(Delete(done))) if done.existed => Some((delete.key, None)),
        _ => None,
    };
    ops.into_iter().zip(ran.results).filter_map(write).collect()
}

#[cfg(test)]
mod tests {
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
        let success = ops(success);
        let failure = ops(failure);
        sys::txn(&v1::Txn { conditions: vec![condition], success, failure })
    }

    #[tokio::test]
    async fn only_successful_instructions_change_keys() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        let put = |key: &str| Op::Put(v1::Put { key: key.into(), value: b"v".into() });
        let delete = |key: &str| Op::Delete(v1::Delete { key: key.into() });
        let swap = |key: &str| {
            let key = key.into();
            let expected = Some(Expected::Absent(true));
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

    #[test]
    fn lease_deletion_events_from_contracts_or_retries_are_ignored() {
        let holder = key(2).public();
        let outcome = |index, program: &str, key: &[u8]| {
            let data = [format!("{holder} ").as_bytes(), key].concat();
            let events =
                vec![v1::Event { program: program.into(), topic: KEY_DELETED.into(), data }];
            let result = Some(v1::outcome::Result::Output(Vec::new()));
            v1::Outcome { index, result, events, fuel: 0 }
        };
        let gone = b"/a b\xff";
        let outcomes =
            vec![outcome(7, "shop", b"/b"), outcome(6, SYS, b"/c"), outcome(7, SYS, gone)];
        let tick =
            v1::Entry { kind: Some(v1::entry::Kind::Tick(v1::Tick {})), ..Default::default() };
        let entry = Some(tick.encode_to_vec().into());
        let result = Some(v1::Result { outcomes, writes: Vec::new() }.encode_to_vec());
        let changed = changed_keys(&LogEntry { index: 7, term: 1, entry, result }).unwrap();
        assert_eq!(changed, [ChangedKey { key: gone.into(), value: None, author: holder }]);
    }
}
