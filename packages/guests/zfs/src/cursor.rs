//! Iterates over a tree in name order, loading nodes lazily.

use crate::node::{File, Item, Node, NodeId, Slot};
use althing_sdk::Result;

pub(crate) struct Cursor {
    /// Stack of unvisited slots, each with its node's level.
    ahead: Vec<(u8, Slot)>,
}

impl Cursor {
    /// Creates a cursor at the first name greater than or equal to `start`.
    pub(crate) fn at(root: Option<NodeId>, start: &[u8]) -> Result<Self> {
        let mut cursor = Self { ahead: Vec::new() };
        root.iter().try_for_each(|root| cursor.enter(*root))?;
        cursor.skip_to(start)?;
        Ok(cursor)
    }

    /// Skips the names before `start`.
    pub(crate) fn skip_to(&mut self, start: &[u8]) -> Result<()> {
        while let Some((_, slot)) = self.ahead.pop_if(|(_, slot)| slot.name.as_bytes() < start) {
            let is_passed = self.peek().is_some_and(|(_, next)| next.name.as_bytes() <= start);
            if let (Item::Child(id), false) = (slot.item, is_passed) {
                self.enter(id)?;
            }
        }
        Ok(())
    }

    pub(crate) fn peek(&self) -> Option<&(u8, Slot)> {
        self.ahead.last()
    }

    /// Skips the next slot and its subtree.
    pub(crate) fn skip(&mut self) {
        self.ahead.pop();
    }

    /// Returns the next slot if it is a file. Otherwise descends into the child node.
    pub(crate) fn step(&mut self) -> Result<Option<(String, File)>> {
        match self.ahead.pop() {
            Some((_, Slot { name, item: Item::File(file) })) => Ok(Some((name, file))),
            Some((_, Slot { item: Item::Child(id), .. })) => self.enter(id).map(|()| None),
            None => Ok(None),
        }
    }

    pub(crate) fn next_file(&mut self) -> Result<Option<(String, File)>> {
        while !self.ahead.is_empty() {
            if let Some(file) = self.step()? {
                return Ok(Some(file));
            }
        }
        Ok(None)
    }

    fn enter(&mut self, id: NodeId) -> Result<()> {
        let Node { level, slots } = Node::load(id)?;
        self.ahead.extend(slots.into_iter().rev().map(|slot| (level, slot)));
        Ok(())
    }
}

/// Looks up a file by exact name.
pub(crate) fn find(root: Option<NodeId>, name: &str) -> Result<Option<File>> {
    let mut cursor = Cursor::at(root, name.as_bytes())?;
    if cursor.peek().is_none_or(|(_, slot)| slot.name != name) {
        return Ok(None);
    }
    Ok(cursor.next_file()?.map(|(_, file)| file))
}

/// The smallest byte string that sorts after `text`.
pub(crate) fn behind(text: &str) -> Vec<u8> {
    [text.as_bytes(), &[0]].concat()
}
