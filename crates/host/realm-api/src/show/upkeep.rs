//! Identifies housekeeping entries, so that log views can hide them.

use althing_protocol::{Batch, SYS, v1};
use althing_realm::LogEntry;
use prost::Message;

/// Key prefixes whose frequent automatic writes count as housekeeping. Readings, transformed sizes, photo dates and
/// extension progress have their own views, and the role record only duplicates earlier entries.
const MEASURED: [&[u8]; 8] = [
    b"/readings/",
    b"/readings-history/",
    b"/.althing/nodes/results/",
    b"/.althing/nodes/facts/",
    b"/.althing/nodes/ties/",
    b"/.althing/nodes/role-joins",
    b"/.althing/nodes/extensions/",
    b"/.althing/nodes/mqtt/",
];

/// Whether an entry is only housekeeping: ticks, checkpoints, sessions, member and worker reports, renewals and
/// readings. False for undecodable entries, so that they stay visible.
pub(crate) fn is_upkeep(item: &LogEntry) -> bool {
    let Some(entry) = item.entry.clone().map(v1::Entry::decode) else { return true };
    let Ok(v1::Entry { kind: Some(kind), .. }) = entry else { return false };
    let v1::entry::Kind::Signed(signed) = kind else { return true };
    let batch = Batch::decode(&signed.envelope.unwrap_or_default());
    batch.is_ok_and(|batch| batch.instructions.iter().all(is_upkeep_instruction))
}

/// Whether an instruction is only housekeeping.
pub(crate) fn is_upkeep_instruction(instruction: &v1::Instruction) -> bool {
    let method = instruction.method.as_str();
    let args = instruction.args.as_slice();
    if instruction.program_id != SYS {
        return false;
    }
    let keys = match method {
        "member_report" | "leases.renew" | "jobs.offer" | "jobs.claim" | "jobs.renew"
        | "jobs.progress" => return true,
        _ if method.starts_with("session_") => return true,
        "put" => v1::Put::decode(args).map(|put| vec![put.key]),
        "delete" => v1::Delete::decode(args).map(|delete| vec![delete.key]),
        "get" => v1::Get::decode(args).map(|get| vec![get.key]),
        "compare_and_swap" => v1::CompareAndSwap::decode(args).map(|swap| vec![swap.key]),
        "txn" => v1::Txn::decode(args).map(keys_of),
        _ => return false,
    };
    let is_measured = |key: &Vec<u8>| MEASURED.iter().any(|prefix| key.starts_with(prefix));
    keys.is_ok_and(|keys| !keys.is_empty() && keys.iter().all(is_measured))
}

fn keys_of(txn: v1::Txn) -> Vec<Vec<u8>> {
    use v1::op::Op::{Delete, Get, Put};
    let key = |op: v1::Op| match op.op? {
        Put(put) => Some(put.key),
        Delete(delete) => Some(delete.key),
        Get(get) => Some(get.key),
    };
    let ops = txn.success.into_iter().chain(txn.failure).filter_map(key);
    ops.chain(txn.conditions.into_iter().map(|condition| condition.key)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::sys;

    #[test]
    fn readings_count_as_housekeeping_but_user_writes_do_not() {
        let put = |key: &str| v1::Op {
            op: Some(v1::op::Op::Put(v1::Put { key: key.into(), value: Vec::new() })),
        };
        let txn = |keys: &[&str]| {
            let success = keys.iter().map(|key| put(key)).collect();
            sys::txn(&v1::Txn { success, ..v1::Txn::default() })
        };
        for (instruction, upkeep) in [
            (sys::put("/readings/a/b/c", "1"), true),
            (sys::put("/readings-history/a/.open/1", "1"), true),
            (sys::put("/readingsx", "1"), false),
            (sys::put("/notes/first", "1"), false),
            (txn(&["/readings/a/b/c", "/readings-history/a"]), true),
            (txn(&["/readings/a/b/c", "/notes"]), false),
            (txn(&[]), false),
            (sys::session_open("x"), true),
            (v1::Instruction::new("shop", "put", Vec::new()), false),
        ] {
            assert_eq!(is_upkeep_instruction(&instruction), upkeep, "{instruction:?}");
        }
    }
}
