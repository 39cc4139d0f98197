//! Reference counting and garbage collection for nodes.
//!
//! Nodes are referenced by volumes and parent nodes. An unreferenced node keeps its children and capsule holds until
//! [`free`] collects it, so dropping a tree of any size takes one write.

use crate::node::{Item, Node, NodeId, key};
use althing_sdk::{Result, capsules, db};

/// Table of reference counts minus one. Most nodes are unshared and have no row.
const EXTRA_REFS: u8 = b'r';
/// Table of unreferenced nodes awaiting collection.
const GARBAGE: u8 = b'g';

fn extra_refs(id: NodeId) -> Result<u64> {
    Ok(db::get_json(key(EXTRA_REFS, id))?.unwrap_or(0))
}

pub(crate) fn is_shared(id: NodeId) -> Result<bool> {
    Ok(extra_refs(id)? > 0)
}

/// Adds a reference.
pub(crate) fn share(id: NodeId) -> Result<()> {
    db::put_json(key(EXTRA_REFS, id), &(extra_refs(id)? + 1))
}

/// Drops a reference.
pub(crate) fn unshare(id: NodeId) -> Result<()> {
    match extra_refs(id)? {
        0 => db::put_json(key(GARBAGE, id), &id),
        1 => db::delete(key(EXTRA_REFS, id)).map(drop),
        count => db::put_json(key(EXTRA_REFS, id), &(count - 1)),
    }
}

/// Acquires the child references and capsule holds that a copy of `node` needs.
pub(crate) fn share_slots(node: &Node) -> Result<()> {
    node.slots.iter().try_for_each(|slot| match &slot.item {
        Item::Child(id) => share(*id),
        Item::File(file) => capsules::hold(file.capsule()).map(drop),
    })
}

/// Frees nodes until `slots` slots have been freed in total. Returns true if more nodes remain.
pub(crate) fn free(slots: usize) -> Result<bool> {
    let mut left = slots;
    while let Some(row) = db::scan([GARBAGE]).page(1).next() {
        if left == 0 {
            return Ok(true);
        }
        let (key, value) = row?;
        let id = db::decode(&key, &value)?;
        for slot in Node::load(id)?.slots {
            left = left.saturating_sub(1);
            match slot.item {
                Item::Child(id) => unshare(id)?,
                Item::File(file) => capsules::release(file.capsule())?,
            }
        }
        Node::delete(id)?;
        db::delete(key)?;
    }
    Ok(false)
}
