//! The things that no extension does, whatever the grant table says.
//!
//! The lists name the things that are allowed. So a method that is added to `sys` later stays closed.

use althing_capsules::path::{RESERVED, SCRATCH};
use althing_protocol::{ACTOR, Error, Need, Result, SYS, decode, is_prefix, v1};
use v1::op::Op;

/// The program in grants for the things that one node does.
pub(crate) const NODE: &str = "node";

/// Refuses a need that would change the rules of the realm.
pub(crate) fn check(need: &Need) -> Result<()> {
    let is_open = match (need.program.as_str(), need.method.as_str()) {
        (SYS, "get" | "get_raw" | "list" | "events") => true,
        (SYS, "status" | "programs" | "members" | "grants" | "log_read" | "sessions") => true,
        (SYS, "put" | "put_raw" | "delete") => !is_prefix(RESERVED.as_bytes(), &need.path),
        (SYS, "seal") => need.path == SCRATCH.as_bytes(),
        (NODE, "ocr" | "operation_list") => true,
        (SYS | NODE | "*", _) => false,
        _ => true,
    };
    is_open.then_some(()).ok_or_else(|| closed(need))
}

fn closed(need: &Need) -> Error {
    Error::denied(format!("{need}: no grant opens this to an extension; a person must do it"))
}

/// The needs of an instruction. The name of an operation proves nothing, so each instruction passes here.
pub(crate) fn needs(instruction: &v1::Instruction) -> Result<Vec<Need>> {
    const ARGS: &str = "args of sys";
    let v1::Instruction { program_id, method, args, .. } = instruction;
    let at = |method: &str, key: Vec<u8>| Need::new(SYS, method).at(key);
    let of_op = |op: v1::Op| {
        op.op.map(|op| match op {
            Op::Put(put) => at("put", put.key),
            Op::Delete(delete) => at("delete", delete.key),
            Op::Get(get) => at("get", get.key),
        })
    };
    Ok(match (program_id.as_str(), method.as_str()) {
        (SYS, "put") => vec![at("put", decode::<v1::Put>(ARGS, args)?.key)],
        (SYS, "delete") => vec![at("delete", decode::<v1::Delete>(ARGS, args)?.key)],
        (SYS, "compare_and_swap") => {
            let key = decode::<v1::CompareAndSwap>(ARGS, args)?.key;
            vec![at("put", key.clone()), at("get", key)]
        }
        (SYS, "txn") => {
            let v1::Txn { conditions, success, failure } = decode(ARGS, args)?;
            let conditions = conditions.into_iter().map(|condition| at("get", condition.key));
            success.into_iter().chain(failure).filter_map(of_op).chain(conditions).collect()
        }
        (SYS, _) => return Err(closed(&Need::new(SYS, method))),
        // No actor reaches `sys`. The door knows the paths of these needs.
        (ACTOR, _) => Vec::new(),
        _ => vec![Need::new(program_id, method)],
    })
}
