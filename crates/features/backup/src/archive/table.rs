//! A hash table in a temporary file. A terabyte has millions of pieces, too many to keep in memory.

use super::pack::Piece;
use althing_protocol::Hash;
use std::{
    fs::File,
    hash::{BuildHasher, RandomState},
    io,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

/// A hash key followed by its value. All zeros means empty.
pub(super) type Slot = [u8; Piece::BYTES];

const KEY_BYTES: usize = 32;
const SLOTS_FIRST: u64 = 1 << 10;
/// Slots read at a time when resizing.
const SLOTS_AT_ONCE: usize = SLOTS_FIRST as usize;

pub(super) struct Table {
    folder: PathBuf,
    file: File,
    slots: u64,
    taken: u64,
    /// Randomises slot positions to prevent hash flooding, since clients control capsule contents.
    chance: RandomState,
}

impl Table {
    pub(super) fn new(folder: &Path) -> io::Result<Self> {
        Self::with_slots(folder, SLOTS_FIRST)
    }

    fn with_slots(folder: &Path, slots: u64) -> io::Result<Self> {
        let file = tempfile::tempfile_in(folder)?;
        file.set_len(slots * Piece::BYTES as u64)?;
        Ok(Self { folder: folder.into(), file, slots, taken: 0, chance: RandomState::new() })
    }

    pub(super) fn get(&self, key: &Hash) -> io::Result<Option<Slot>> {
        Ok(self.search(&key.0)?.1)
    }

    /// Inserts an entry, unless its key already exists.
    pub(super) fn insert(&mut self, slot: &[u8]) -> io::Result<()> {
        if self.taken * 2 >= self.slots {
            self.grow()?;
        }
        if let (position, None) = self.search(&slot[..KEY_BYTES])? {
            self.file.write_all_at(slot, position)?;
            self.taken += 1;
        }
        Ok(())
    }

    /// Returns the offset and contents of `key`'s slot, or the offset of an empty slot for it.
    fn search(&self, key: &[u8]) -> io::Result<(u64, Option<Slot>)> {
        let mut number = self.chance.hash_one(key) % self.slots;
        let mut slot = [0; Piece::BYTES];
        loop {
            let position = number * Piece::BYTES as u64;
            self.file.read_exact_at(&mut slot, position)?;
            if is_free(&slot) || slot.starts_with(key) {
                return Ok((position, Some(slot).filter(|slot| !is_free(slot))));
            }
            number = (number + 1) % self.slots;
        }
    }

    fn grow(&mut self) -> io::Result<()> {
        let mut larger = Self::with_slots(&self.folder, self.slots * 4)?;
        let mut slots = vec![[0; Piece::BYTES]; SLOTS_AT_ONCE];
        for first in (0..self.slots).step_by(SLOTS_AT_ONCE) {
            self.file.read_exact_at(slots.as_flattened_mut(), first * Piece::BYTES as u64)?;
            slots.iter().filter(|slot| !is_free(slot)).try_for_each(|slot| larger.insert(slot))?;
        }
        *self = larger;
        Ok(())
    }
}

fn is_free(slot: &Slot) -> bool {
    slot.starts_with(&[0; KEY_BYTES])
}
