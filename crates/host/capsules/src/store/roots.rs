//! The chunks that all records of one state name, in little memory.

use super::failed;
use crate::{chunk::Link, packed::PackedMap};
use althing_protocol::{Hash, Result};
use std::{
    collections::BTreeSet,
    fs::File,
    io::Write,
    mem,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

/// Names written to or read from the file at once.
const PAGE_NAMES: usize = 1_024;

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

    pub(crate) fn data(name: Hash) -> Self {
        Self { name, is_list: false }
    }

    /// A link that serves to read the chunk and to keep it, but not to share it.
    pub(crate) fn link(self) -> Link {
        Link { name: self.name, print: None, size: 0, is_list: self.is_list }
    }
}

/// A set of roots. A forged record may call any chunk a list, so a name can be here in both ways.
pub(crate) struct Roots {
    lists: BTreeSet<Hash>,
    /// The chunks of data, by [`short_key`].
    data: PackedMap<()>,
    /// Their whole names, in pages. The file has no name, so a crash leaves none.
    file: File,
    folder: PathBuf,
    pages: u64,
    /// The names after the last full page.
    newest: Vec<[u8; 32]>,
    chance: [u8; 32],
}

impl Roots {
    /// Stores the names in a temporary file in `folder`. Blocks.
    pub(crate) fn new(folder: &Path) -> Result<Self> {
        Ok(Self {
            lists: BTreeSet::new(),
            data: PackedMap::default(),
            file: tempfile::tempfile_in(folder).map_err(failed(folder))?,
            folder: folder.into(),
            pages: 0,
            newest: Vec::new(),
            chance: rand::random(),
        })
    }

    /// Half as long as a name. Not a substring of it, or a forged record could collide with a real one.
    fn short_key(&self, name: Hash) -> [u8; 16] {
        let hash = blake3::keyed_hash(&self.chance, &name.0);
        std::array::from_fn(|at| hash.as_bytes()[at])
    }

    /// Blocks.
    pub(crate) fn insert(&mut self, root: Root) -> Result<()> {
        if root.is_list {
            self.lists.insert(root.name);
            return Ok(());
        }
        let known = self.data.len();
        self.data.insert(&self.short_key(root.name), &());
        if self.data.len() > known {
            self.newest.push(root.name.0);
        }
        if self.newest.len() == PAGE_NAMES {
            let page = mem::take(&mut self.newest);
            self.file.write_all(page.as_flattened()).map_err(failed(&self.folder))?;
            self.pages += 1;
        }
        Ok(())
    }

    pub(crate) fn contains(&self, root: Root) -> bool {
        match root.is_list {
            true => self.lists.contains(&root.name),
            false => self.data.get(&self.short_key(root.name)).is_some(),
        }
    }

    pub(crate) fn lists(&self) -> impl Iterator<Item = Root> {
        self.lists.iter().map(|&name| Root { name, is_list: true })
    }

    /// Calls `take` once per root. Blocks.
    pub(crate) fn each(&self, mut take: impl FnMut(Root) -> Result<()>) -> Result<()> {
        let mut page = vec![[0; 32]; PAGE_NAMES];
        for number in 0..self.pages {
            let bytes = page.as_flattened_mut();
            let offset = number * bytes.len() as u64;
            self.file.read_exact_at(bytes, offset).map_err(failed(&self.folder))?;
            page.iter().try_for_each(|name| take(Root::data(Hash(*name))))?;
        }
        self.newest.iter().try_for_each(|name| take(Root::data(Hash(*name))))?;
        self.lists().try_for_each(take)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_roots_agree_with_a_plain_set_and_take_at_most_24_bytes_each() {
        let mut roots = Roots::new(&std::env::temp_dir()).unwrap();
        let mut plain = BTreeSet::new();
        for step in 0..5_000_u32 {
            let [high, low, kind, ..] = Hash::of(&step.to_le_bytes()).0;
            // The names differ only at their ends, and many come twice.
            let mut name = Hash::default();
            name.0[30..].copy_from_slice(&[high % 16, low]);
            let root = Root { name, is_list: kind < 8 };
            assert_eq!(roots.contains(root), !plain.insert(root), "step {step}");
            roots.insert(root).unwrap();
        }
        assert_eq!(roots.pages, 2);
        let mut all = Vec::new();
        let take = |root| {
            all.push(root);
            Ok(())
        };
        roots.each(take).unwrap();
        all.sort_unstable();
        assert_eq!(all, Vec::from_iter(plain));
        assert!(roots.data.bytes() <= 24 * roots.data.len(), "{} bytes", roots.data.bytes());
    }
}
