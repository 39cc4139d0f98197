//! The chunks that all records of one state name, in little memory.

use crate::{chunk::Link, packed::PackedMap};
use althing_protocol::Hash;

/// A chunk that a record names: data, or a list of chunks of data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Root {
    /// The hash of the stored bytes.
    pub name: Hash,
    /// Whether the chunk lists other chunks.
    pub is_list: bool,
}

impl Root {
    pub(crate) fn of(link: &Link) -> Self {
        Self { name: link.name, is_list: link.is_list }
    }

    /// A link that serves to read the chunk and to keep it, but not to share it.
    pub(crate) fn link(self) -> Link {
        Link { name: self.name, print: None, size: 0, is_list: self.is_list }
    }
}

/// A set of roots. A forged record may call any chunk a list, so a name can be here in both ways.
#[derive(Default)]
pub(crate) struct Roots {
    data: PackedMap<()>,
    lists: PackedMap<()>,
}

impl Roots {
    pub(crate) fn insert(&mut self, root: Root) {
        let names = if root.is_list { &mut self.lists } else { &mut self.data };
        names.insert(&root.name.0, &());
    }

    pub(crate) fn contains(&self, root: Root) -> bool {
        let names = if root.is_list { &self.lists } else { &self.data };
        names.get(&root.name.0).is_some()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Root> {
        roots_in(&self.data, false).chain(roots_in(&self.lists, true))
    }
}

fn roots_in(names: &PackedMap<()>, is_list: bool) -> impl Iterator<Item = Root> {
    let names = names.iter().filter_map(|(key, ())| key.try_into().ok());
    names.map(move |name| Root { name: Hash(name), is_list })
}
