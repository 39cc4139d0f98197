//! Reference counting and garbage collection for nodes.
//!
//! A volume or a parent refers to a node. A node without references keeps its own references and holds until
//! [`free`] reaches the node. So dropping a tree of any size is one write.

use crate::node::{Item, Node, NodeId, key};
use althing_sdk::{Result, capsules, db};

/// References beyond the first one. Most nodes have no row here.
const FURTHER: u8 = b'r';
/// Nodes without references.
const GARBAGE: u8 = b'g';

fn further(id: NodeId) -> Result<u64> {
    Ok(db::get_json(key(FURTHER, id))?.unwrap_or(0))
}

pub(crate) fn is_shared(id: NodeId) -> Result<bool> {
    Ok(further(id)? > 0)
}

/// Adds a reference.
pub(crate) fn share(id: NodeId) -> Result<()> {
    db::put_json(key(FURTHER, id), &(further(id)? + 1))
}

/// Drops a reference.
pub(crate) fn unshare(id: NodeId) -> Result<()> {
    match further(id)? {
        0 => db::put_json(key(GARBAGE, id), &id),
        1 => db::delete(key(FURTHER, id)).map(drop),
        count => db::put_json(key(FURTHER, id), &(count - 1)),
    }
}

/// Takes the references and holds for a copy of `node`.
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
