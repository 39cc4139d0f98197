//! Reads writes made just before a power cut, which the node set aside because the realm continued without them.

use crate::{data_dir, salvage::is_of_devices};
use althing_capsules::Stranded;
use althing_protocol::{RealmId, Result, SYS, decode, v1};
use althing_realm::ReplacedWrites;
use std::{collections::BTreeMap, path::Path};

/// The contents of the writes that a node has set aside.
pub struct LastWrites {
    /// The files and keys.
    pub stranded: Vec<Stranded>,
    /// Instructions that cannot be copied back, like `sys/revoke`.
    pub others: Vec<String>,
}

impl LastWrites {
    /// Reads the set-aside writes from the data directory `dir`. The node may be running. Blocks.
    pub fn read(dir: &Path, realm: &RealmId) -> Result<Self> {
        Self::read_with(dir, realm, Vec::new())
    }

    /// Like [`read`](Self::read), but adds the `later` writes that are not set aside yet.
    pub(crate) fn read_with(
        dir: &Path,
        realm: &RealmId,
        later: Vec<v1::Instruction>,
    ) -> Result<Self> {
        let set_aside = ReplacedWrites::of(&data_dir::realm(dir)).instructions()?;
        let mut values = BTreeMap::new();
        let mut others = Vec::new();
        let mut may_be_private = false;
        for instruction in set_aside.into_iter().chain(later) {
            let Some(steps) = steps(&instruction)? else {
                may_be_private |= instruction.program_id == SYS;
                others.push(format!("{}/{}", instruction.program_id, instruction.method));
                continue;
            };
            for step in steps.into_iter().filter_map(|step| step.op) {
                match step {
                    v1::op::Op::Put(put) => _ = values.insert(put.key, put.value),
                    v1::op::Op::Delete(v1::Delete { key }) => {
                        others.push(format!("deleting {}", String::from_utf8_lossy(&key)));
                    }
                    v1::op::Op::Get(_) => {}
                }
            }
        }
        values.retain(|path, _| !is_of_devices(path));
        let node = data_dir::node_key(dir)?;
        let mut stranded = Stranded::of_values(values, realm, &node, &data_dir::capsules(dir));
        // An instruction in `others` may have made the folder of these files private.
        stranded.iter_mut().for_each(|it| it.is_private = may_be_private);
        Ok(Self { stranded, others })
    }

    /// Deletes the set-aside writes from the data directory `dir`. Returns whether there were any. Blocks.
    pub fn discard(dir: &Path) -> Result<bool> {
        ReplacedWrites::of(&data_dir::realm(dir)).discard()
    }
}

/// Returns the key operations that `instruction` performs if its conditions hold, or `None` for other kinds of
/// instruction.
fn steps(instruction: &v1::Instruction) -> Result<Option<Vec<v1::Op>>> {
    let v1::Instruction { program_id, method, args, .. } = instruction;
    let only = |op| vec![v1::Op { op: Some(op) }];
    Ok(Some(match (program_id.as_str(), method.as_str()) {
        (SYS, "put") => only(v1::op::Op::Put(decode(method, args)?)),
        (SYS, "delete") => only(v1::op::Op::Delete(decode(method, args)?)),
        (SYS, "txn") => decode::<v1::Txn>(method, args)?.success,
        (SYS, "compare_and_swap") => {
            let swap: v1::CompareAndSwap = decode(method, args)?;
            vec![v1::Op::put(swap.key, swap.new_value)]
        }
        _ => return Ok(None),
    }))
}
