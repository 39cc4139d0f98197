//! Tree nodes and their encoding.

use althing_sdk::{Error, Result, capsules::Info, context, db};

/// Length of a capsule id in hex digits.
const ID_BYTES: usize = 64;

pub(crate) type NodeId = u64;

/// A file's reference to its capsule. Each file in a stored leaf owns one hold on that capsule.
#[derive(Clone, Copy)]
pub(crate) struct File {
    pub(crate) id: [u8; ID_BYTES],
    pub(crate) size: u64,
    /// Index of the log entry that wrote this file.
    pub(crate) revision: u64,
}

impl File {
    /// Creates a file whose revision is the current log index.
    pub(crate) fn new(held: &Info) -> Result<Self> {
        let id =
            held.id.as_bytes().try_into().map_err(|_| "capsule: has an id of another length")?;
        Ok(Self { id, size: held.size, revision: context::index() })
    }

    pub(crate) fn capsule(&self) -> &str {
        str::from_utf8(&self.id).unwrap_or_default()
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Item {
    File(File),
    Child(NodeId),
}

pub(crate) struct Slot {
    /// The file name, or the smallest name in the child's subtree.
    pub(crate) name: String,
    pub(crate) item: Item,
}

/// A B+ tree node with at least one slot. Slots are sorted by name.
pub(crate) struct Node {
    /// 0 for a leaf. Only leaves have files.
    pub(crate) level: u8,
    pub(crate) slots: Vec<Slot>,
}

/// The key of `id` in a table.
pub(crate) fn key(table: u8, id: NodeId) -> Vec<u8> {
    [&[table][..], &id.to_be_bytes()].concat()
}

impl Node {
    const TABLE: u8 = b'n';

    pub(crate) fn load(id: NodeId) -> Result<Self> {
        let node = db::get(key(Self::TABLE, id))?.and_then(|bytes| Self::decode(&bytes));
        node.ok_or_else(|| Error::new(format!("node {id} of the tree: is missing or damaged")))
    }

    pub(crate) fn save(&self, id: NodeId) -> Result<()> {
        db::put(key(Self::TABLE, id), self.encode())
    }

    pub(crate) fn delete(id: NodeId) -> Result<()> {
        db::delete(key(Self::TABLE, id)).map(drop)
    }

    /// The only slot that can contain `name`.
    pub(crate) fn slot_for(&self, name: &str) -> usize {
        self.slots.partition_point(|slot| slot.name.as_str() <= name).saturating_sub(1)
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![self.level];
        for Slot { name, item } in &self.slots {
            bytes.extend((name.len() as u16).to_le_bytes());
            bytes.extend_from_slice(name.as_bytes());
            match item {
                Item::Child(id) => bytes.extend(id.to_le_bytes()),
                Item::File(File { id, size, revision }) => {
                    bytes.extend_from_slice(id);
                    bytes.extend(size.to_le_bytes());
                    bytes.extend(revision.to_le_bytes());
                }
            }
        }
        bytes
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (&level, mut rest) = bytes.split_first()?;
        let mut slots = Vec::new();
        while !rest.is_empty() {
            let length = u16::from_le_bytes(take(&mut rest)?);
            let name = str::from_utf8(rest.split_off(..usize::from(length))?).ok()?.to_owned();
            let item = match level {
                0 => Item::File(File {
                    id: take(&mut rest)?,
                    size: u64::from_le_bytes(take(&mut rest)?),
                    revision: u64::from_le_bytes(take(&mut rest)?),
                }),
                _ => Item::Child(u64::from_le_bytes(take(&mut rest)?)),
            };
            slots.push(Slot { name, item });
        }
        (!slots.is_empty()).then_some(Self { level, slots })
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}
