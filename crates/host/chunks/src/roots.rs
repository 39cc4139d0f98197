//! A memory-efficient set of all chunks referenced by one state's records.

use crate::{chunk::Link, packed::PackedMap};
use althing_context::durable::failed;
use althing_protocol::{Hash, Result};
use std::{
    collections::BTreeSet,
    fs::File,
    io::Write,
    mem,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

/// Number of chunk hashes per page of the spill file.
const PAGE_NAMES: usize = 1_024;

/// A data or list chunk that a record references directly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Root {
    /// The hash of the stored bytes.
    pub name: Hash,
    /// Whether the chunk lists other chunks.
    pub is_list: bool,
}

impl Root {
    /// The root that `link` refers to.
    pub fn of(link: &Link) -> Self {
        Self { name: link.name, is_list: link.is_list }
    }

    /// A chunk of data, as opposed to a list.
    pub fn data(name: Hash) -> Self {
        Self { name, is_list: false }
    }

    /// Converts to a link usable for reading and pinning, but not for deduplication.
    pub fn link(self) -> Link {
        Link { name: self.name, print: None, size: 0, is_list: self.is_list }
    }
}

/// A set of root chunks. A hash can appear as both data and list, since a forged record may mislabel any chunk.
pub struct Roots {
    lists: BTreeSet<Hash>,
    /// Data chunks, keyed by [`short_key`].
    data: PackedMap<()>,
    /// Spill file with the data chunks' full hashes. It is unlinked, so a crash leaves nothing behind.
    file: File,
    folder: PathBuf,
    pages: u64,
    /// Hashes not yet written to the spill file.
    newest: Vec<[u8; 32]>,
    chance: [u8; 32],
}

impl Roots {
    /// Creates an empty set backed by a temporary file in `folder`. Blocks.
    pub fn new(folder: &Path) -> Result<Self> {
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

    /// Shortens `name` to 16 bytes. Uses a keyed hash, since truncation would let a forged record collide with a real
    /// one.
    fn short_key(&self, name: Hash) -> [u8; 16] {
        let hash = blake3::keyed_hash(&self.chance, &name.0);
        std::array::from_fn(|at| hash.as_bytes()[at])
    }

    /// Adds `root` to the set. Blocks.
    pub fn insert(&mut self, root: Root) -> Result<()> {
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

    /// Whether `root` was inserted.
    pub fn contains(&self, root: Root) -> bool {
        match root.is_list {
            true => self.lists.contains(&root.name),
            false => self.data.get(&self.short_key(root.name)).is_some(),
        }
    }

    /// The roots that are lists of chunks.
    pub fn lists(&self) -> impl Iterator<Item = Root> {
        self.lists.iter().map(|&name| Root { name, is_list: true })
    }

    /// Calls `take` once per root. Blocks.
    pub fn each(&self, mut take: impl FnMut(Root) -> Result<()>) -> Result<()> {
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
    fn roots_match_a_reference_set_and_use_at_most_24_bytes_each() {
        let mut roots = Roots::new(&std::env::temp_dir()).unwrap();
        let mut plain = BTreeSet::new();
        for step in 0..5_000_u32 {
            let [high, low, kind, ..] = Hash::of(&step.to_le_bytes()).0;
            // Generate hashes that differ only in their last bytes, with many duplicates.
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
