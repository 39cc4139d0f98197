//! Copy-on-write B+ trees. An update copies only the shared nodes on the path to its name.
//!
//! Nodes are never merged, only removed when empty. A tree's height is therefore bounded by its peak size.

use crate::{
    node::{File, Item, Node, NodeId, Slot},
    shares,
};
use althing_sdk::{Result, db};
use std::collections::BTreeMap;

/// The maximum slots per node. Copying a shared node takes a reference or a hold for each slot.
const SLOTS_MAX: usize = 32;
/// Key of the most recently allocated node id.
const LAST_ID: &str = "i";

/// Buffers the nodes modified by one call, so that [`Editor::save`] writes each only once.
#[derive(Default)]
pub(crate) struct Editor {
    /// Modified nodes, none of which is shared with another tree.
    changed: BTreeMap<NodeId, Node>,
    last_id: Option<NodeId>,
}

impl Editor {
    /// Sets or removes the file at `name`. Returns the previous file, whose hold passes to the caller.
    pub(crate) fn set(
        &mut self,
        root: &mut Option<NodeId>,
        name: &str,
        file: Option<File>,
    ) -> Result<Option<File>> {
        let (id, mut node) = match *root {
            Some(id) => self.own(id)?,
            None => (self.new_id()?, Node { level: 0, slots: Vec::new() }),
        };
        let old = self.edit(&mut node, name, file)?;
        let level = node.level + 1;
        let slots = self.keep(id, node)?;
        *root = match slots[..] {
            [] => None,
            [_] => Some(id),
            _ => {
                let above = self.new_id()?;
                self.changed.insert(above, Node { level, slots });
                Some(above)
            }
        };
        Ok(old)
    }

    pub(crate) fn save(self) -> Result<()> {
        self.last_id.iter().try_for_each(|id| db::put_json(LAST_ID, id))?;
        self.changed.iter().try_for_each(|(id, node)| node.save(*id))
    }

    fn edit(&mut self, node: &mut Node, name: &str, file: Option<File>) -> Result<Option<File>> {
        let at = node.slot_for(name);
        let (replaced, old) = match node.slots.get(at) {
            Some(&Slot { item: Item::Child(child), .. }) => {
                let (id, mut child) = self.own(child)?;
                let old = self.edit(&mut child, name, file)?;
                node.slots.splice(at..=at, self.keep(id, child)?);
                return Ok(old);
            }
            Some(Slot { name: there, item: Item::File(old) }) if there == name => {
                (at..at + 1, Some(*old))
            }
            Some(slot) if slot.name.as_str() < name => (at + 1..at + 1, None),
            _ => (at..at, None),
        };
        let new = file.map(|file| Slot { name: name.to_owned(), item: Item::File(file) });
        node.slots.splice(replaced, new);
        Ok(old)
    }

    /// Takes node `id` for editing, copying it if another tree shares it.
    fn own(&mut self, id: NodeId) -> Result<(NodeId, Node)> {
        if let Some(node) = self.changed.remove(&id) {
            return Ok((id, node));
        }
        let node = Node::load(id)?;
        if !shares::is_shared(id)? {
            return Ok((id, node));
        }
        shares::share_slots(&node)?;
        shares::unshare(id)?;
        Ok((self.new_id()?, node))
    }

    /// Stores an edited node, and returns the slots for its parent: none, one, or two after a split.
    fn keep(&mut self, id: NodeId, mut node: Node) -> Result<Vec<Slot>> {
        let Some(first) = node.slots.first() else {
            return Node::delete(id).map(|()| Vec::new());
        };
        let mut slots = vec![Slot { name: first.name.clone(), item: Item::Child(id) }];
        if node.slots.len() > SLOTS_MAX {
            let half = Node { level: node.level, slots: node.slots.split_off(SLOTS_MAX / 2) };
            let id = self.new_id()?;
            slots.extend(self.keep(id, half)?);
        }
        self.changed.insert(id, node);
        Ok(slots)
    }

    fn new_id(&mut self) -> Result<NodeId> {
        let last = match self.last_id {
            Some(last) => last,
            None => db::get_json(LAST_ID)?.unwrap_or(0),
        };
        Ok(*self.last_id.insert(last + 1))
    }
}
