//! A sorted map for millions of keys below 64 KiB. A key costs only the bytes that the key before it lacks.

#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, iter, ops::Bound};

/// A change writes its whole block anew.
const PAIRS_MAX: usize = 32;

type Pair<V> = (Vec<u8>, V);

/// The blocks, by their first keys.
#[derive(Default)]
pub(crate) struct PackedMap<V>(BTreeMap<Vec<u8>, Block<V>>);

struct Block<V> {
    /// For each pair: the length that its key shares with the key before, the length of the rest, and the value.
    pairs: Vec<(u16, u16, V)>,
    rests: Box<[u8]>,
}

impl<V: Copy> Block<V> {
    fn pack(all: &[Pair<V>]) -> Self {
        let (mut pairs, mut rests) = (Vec::with_capacity(all.len()), Vec::new());
        for ((key, value), (before, _)) in iter::zip(all, all[..1].iter().chain(all)) {
            let shared = iter::zip(key, before).take_while(|(a, b)| a == b).count();
            pairs.push((shared as u16, (key.len() - shared) as u16, *value));
            rests.extend_from_slice(&key[shared..]);
        }
        Self { pairs, rests: rests[..].into() }
    }

    fn unpack(&self, first: &[u8], start: impl AsRef<[u8]>) -> impl Iterator<Item = Pair<V>> {
        let (mut key, mut rests) = (first.to_vec(), &self.rests[..]);
        self.pairs.iter().filter_map(move |&(shared, length, value)| {
            key.truncate(shared.into());
            key.extend_from_slice(rests.split_off(..usize::from(length))?);
            (key.as_slice() >= start.as_ref()).then(|| (key.clone(), value))
        })
    }
}

impl<V: Copy> PackedMap<V> {
    /// The pairs from `start` on, in the order of their keys.
    pub(crate) fn from(&self, start: impl AsRef<[u8]> + Copy) -> impl Iterator<Item = Pair<V>> {
        let range = (Bound::Included(self.block_of(start.as_ref())), Bound::Unbounded);
        self.0.range::<[u8], _>(range).flat_map(move |(first, block)| block.unpack(first, start))
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<V> {
        self.from(key).next().filter(|(found, _)| found == key).map(|(_, value)| value)
    }

    /// Without a `value`, removes the key.
    pub(crate) fn set(&mut self, key: &[u8], value: Option<V>) {
        let first = self.block_of(key).to_vec();
        let block = self.0.remove(&first);
        let mut pairs = Vec::from_iter(block.iter().flat_map(|block| block.unpack(&first, b"")));
        pairs.retain(|(found, _)| found != key);
        let at = pairs.partition_point(|(found, _)| found.as_slice() < key);
        pairs.splice(at..at, value.map(|value| (key.to_vec(), value)));
        let size = if pairs.len() > PAIRS_MAX { pairs.len() / 2 + 1 } else { PAIRS_MAX };
        self.0.extend(pairs.chunks(size).map(|some| (some[0].0.clone(), Block::pack(some))));
    }

    /// The first key of the block that has `key`, or would get it.
    fn block_of(&self, key: &[u8]) -> &[u8] {
        let before = self.0.range::<[u8], _>((Bound::Unbounded, Bound::Included(key))).next_back();
        before.or(self.0.first_key_value()).map_or(&[][..], |(first, _)| first.as_slice())
    }
}
