//! A sorted map for millions of pairs. Keys are prefix-compressed, and values are [packed](Packed).

mod block;
mod numbering;
#[cfg(test)]
mod tests;
mod value;

pub use numbering::{Number, Numbering};
pub use value::Packed;

use block::{Reader, Spot};
use std::{
    collections::BTreeMap,
    iter,
    marker::PhantomData,
    ops::Bound::{Included, Unbounded},
};
use uuid::Uuid;

/// Size above which a block is split. Lookups scan half a block on average, and updates copy the entire block.
const BLOCK_BYTES_MAX: usize = 2_048;

/// A sorted map with bytes as keys.
pub struct PackedMap<V> {
    /// Non-empty blocks, keyed by lower bound.
    blocks: BTreeMap<Box<[u8]>, Box<[u8]>>,
    len: usize,
    values: PhantomData<V>,
}

impl<V> Default for PackedMap<V> {
    fn default() -> Self {
        Self { blocks: BTreeMap::new(), len: 0, values: PhantomData }
    }
}

impl<V: Packed> PackedMap<V> {
    /// The number of items.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The value at `key`.
    pub fn get(&self, key: &[u8]) -> Option<V> {
        let (bound, block) = self.block_of(key)?;
        V::unpack(&mut Spot::find(bound, block, key).value?)
    }

    /// Iterates in key order, starting at `start`.
    pub fn from(&self, start: impl AsRef<[u8]>) -> impl Iterator<Item = (Vec<u8>, V)> {
        let first = self.block_of(start.as_ref()).map_or(Unbounded, |(bound, _)| Included(bound));
        let mut blocks = self.blocks.range::<[u8], _>((first, Unbounded));
        let mut reader = Reader::new(&[], &[]);
        iter::from_fn(move || {
            loop {
                match reader.next_value() {
                    Some(_) if reader.key.as_slice() < start.as_ref() => {}
                    Some(mut value) => return Some((reader.key.clone(), V::unpack(&mut value)?)),
                    None => {
                        let (bound, block) = blocks.next()?;
                        reader = Reader::new(bound, block);
                    }
                }
            }
        })
    }

    /// Iterates in the order of the keys.
    pub fn iter(&self) -> impl Iterator<Item = (Vec<u8>, V)> {
        self.from([])
    }

    /// Iterates from `start`, decoding the keys as UUIDs.
    pub fn by_uuid(&self, start: Uuid) -> impl Iterator<Item = (Uuid, V)> {
        self.from(start).filter_map(|(key, value)| Some((Uuid::from_slice(&key).ok()?, value)))
    }

    /// Sets the value at `key`.
    pub fn insert(&mut self, key: &[u8], value: &V) {
        let mut packed = Vec::new();
        value.pack(&mut packed);
        let last = self.blocks.range_mut::<[u8], _>((Unbounded, Included(key))).next_back();
        let Some((bound, block)) = last else {
            // Use an empty lower bound, so that smaller keys can be inserted into this block later.
            self.blocks.insert(Box::default(), Spot::find(&[], &[], key).with(Some(&packed)));
            self.len += 1;
            return;
        };
        let spot = Spot::find(bound, block, key);
        self.len += usize::from(spot.value.is_none());
        *block = spot.with(Some(&packed));
        if block.len() > BLOCK_BYTES_MAX
            && let Some(halves) = block::halve(bound, block)
        {
            *block = halves.lower;
            self.blocks.insert(halves.bound_of_upper, halves.upper);
        }
    }

    /// Removes the item at `key`, and returns its value.
    pub fn remove(&mut self, key: &[u8]) -> Option<V> {
        let mut up_to_key = self.blocks.range_mut::<[u8], _>((Unbounded, Included(key)));
        let (bound, block) = up_to_key.next_back()?;
        let spot = Spot::find(bound, block, key);
        let removed = V::unpack(&mut spot.value?);
        *block = spot.with(None);
        self.len -= 1;
        if block.is_empty() {
            let bound = bound.clone();
            self.blocks.remove(&bound);
        }
        removed
    }

    /// Returns the lower bound and contents of the block whose range covers `key`.
    fn block_of(&self, key: &[u8]) -> Option<(&[u8], &[u8])> {
        let (bound, block) =
            self.blocks.range::<[u8], _>((Unbounded, Included(key))).next_back()?;
        Some((bound, block))
    }

    /// Estimates memory usage, assuming half-full B-tree nodes.
    pub fn bytes(&self) -> usize {
        let in_tree = 2 * size_of::<[Box<[u8]>; 2]>();
        self.blocks.iter().map(|(bound, block)| in_tree + bound.len() + block.len()).sum()
    }
}
