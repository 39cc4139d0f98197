//! Measurements that have not been written yet.

use crate::cycle;
use crate::newest::Newest;
use crate::series::READINGS;
use crate::store::Write;
use std::collections::{BTreeMap, VecDeque};

/// Maximum size of buffered cycles. An hour of 100 series at 5 s intervals uses half of this.
const BYTES_MAX: usize = 8 << 20;
/// Maximum size of the cycles in one write.
const LOAD_BYTES_MAX: usize = 1 << 20;

/// A cycle's number and encoded value.
type Cycle = (u64, Vec<u8>);

/// Cycles in order, and the newest reading of each series, by `PLUGIN/NAME`.
#[derive(Clone, Default)]
pub(crate) struct Waiting {
    cycles: VecDeque<Cycle>,
    /// Total size of the buffered cycles.
    pub(crate) bytes: usize,
    pub(crate) newest: BTreeMap<String, Newest>,
    /// Extra key-value pairs, written together with the last cycle and never earlier.
    pub(crate) attached: BTreeMap<String, Vec<u8>>,
}

impl Waiting {
    pub(crate) fn is_empty(&self) -> bool {
        self.cycles.is_empty() && self.newest.is_empty() && self.attached.is_empty()
    }

    /// Adds a cycle. Returns how many old ones were dropped to make room.
    pub(crate) fn push(&mut self, cycle: Option<Cycle>, newest: BTreeMap<String, Newest>) -> usize {
        self.newest.extend(newest);
        self.bytes += cycle.as_ref().map_or(0, |(_, value)| value.len());
        self.cycles.extend(cycle);
        let mut lost = 0;
        while self.bytes > BYTES_MAX && self.cycles.len() > 1 {
            self.bytes -= self.cycles.pop_front().map_or(0, |(_, value)| value.len());
            lost += 1;
        }
        lost
    }

    /// Takes the oldest cycles, and all newest readings.
    pub(crate) fn take(&mut self) -> Self {
        let mut load = Self { newest: std::mem::take(&mut self.newest), ..Self::default() };
        while let Some((_, value)) = self.cycles.front()
            && (load.cycles.is_empty() || load.bytes + value.len() <= LOAD_BYTES_MAX)
        {
            load.bytes += value.len();
            load.cycles.extend(self.cycles.pop_front());
        }
        self.bytes -= load.bytes;
        if self.cycles.is_empty() {
            load.attached = std::mem::take(&mut self.attached);
        }
        load
    }

    /// Requeues a failed write. Returns how many cycles were dropped to stay within the limit.
    pub(crate) fn put_back(&mut self, load: Self) -> usize {
        let later = std::mem::replace(self, load);
        self.bytes += later.bytes;
        self.cycles.extend(later.cycles);
        self.attached.extend(later.attached);
        self.push(None, later.newest)
    }

    pub(crate) fn writes(&self, node: &str) -> Vec<Write> {
        let cycles = self.cycles.iter().map(|(at, value)| (cycle::key(node, *at), value.clone()));
        let key = |name: &str| format!("{READINGS}{node}/{name}");
        let newest = self.newest.iter().map(|(name, newest)| (key(name), newest.to_json()));
        let all = cycles.chain(newest).chain(self.attached.clone());
        all.map(|(key, value)| Write::put(key, value)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cycles_queue_in_order_and_the_oldest_are_dropped_when_full() {
        let mut waiting = Waiting::default();
        let mebibyte = |number| Some((number, vec![0; 1 << 20]));
        assert_eq!((0..8).map(|n| waiting.push(mebibyte(n), BTreeMap::new())).sum::<usize>(), 0);
        assert_eq!(waiting.push(mebibyte(8), BTreeMap::new()), 1);
        let load = waiting.take();
        assert_eq!(load.cycles.iter().map(|(number, _)| *number).collect::<Vec<_>>(), [1]);
        assert_eq!(waiting.push(mebibyte(9), BTreeMap::new()), 0);
        assert_eq!(waiting.put_back(load), 1);
        let numbers = std::iter::from_fn(|| waiting.take().cycles.front().map(|cycle| cycle.0));
        assert_eq!(numbers.collect::<Vec<_>>(), [2, 3, 4, 5, 6, 7, 8, 9]);
        assert!(waiting.is_empty());
    }
}
