//! Counts the reads of each capsule, for placement programs. The counts are kept only in memory.

use crate::record::Record;
use althing_chunks::{Store, wire::Question};
use futures::FutureExt;
use parking_lot::Mutex;
use std::{collections::HashMap, mem, time::Duration};
use tokio::time::Instant;
use uuid::Uuid;

pub(super) const DAY: Duration = Duration::from_hours(24);
/// Maximum capsules tracked per day, so that the counts fit in one network frame.
const COUNTED_MAX: usize = 16_384;

struct Reads {
    morning: Instant,
    today: HashMap<Uuid, u32>,
    yesterday: HashMap<Uuid, u32>,
}

impl Default for Reads {
    fn default() -> Self {
        Self { morning: Instant::now(), today: HashMap::new(), yesterday: HashMap::new() }
    }
}

impl Reads {
    fn turn(&mut self, now: Instant) {
        while now >= self.morning + DAY {
            self.yesterday = mem::take(&mut self.today);
            self.morning += DAY;
        }
    }

    fn note(&mut self, id: Uuid, now: Instant) {
        self.turn(now);
        if self.today.len() >= COUNTED_MAX && !self.today.contains_key(&id) {
            // A backup reads each capsule once, and must not crowd out the capsules that are read often.
            let mut counts: Vec<u32> = self.today.values().copied().collect();
            let median = *counts.select_nth_unstable(COUNTED_MAX / 2).1;
            self.today.retain(|_, count| *count > median);
        }
        let count = self.today.entry(id).or_default();
        *count = count.saturating_add(1);
    }

    /// Estimates reads in the last 24 hours from today's counts plus a proportion of yesterday's.
    fn of_last_day(&mut self, now: Instant) -> Vec<(Uuid, u32)> {
        self.turn(now);
        let share = 1.0 - (now - self.morning).div_duration_f64(DAY);
        let mut all = self.today.clone();
        for (id, count) in &self.yesterday {
            let sum = all.entry(*id).or_default();
            *sum = sum.saturating_add((f64::from(*count) * share).round() as u32);
        }
        let mut all = Vec::from_iter(all);
        all.sort_unstable_by_key(|(_, count)| u32::MAX - count);
        all.truncate(COUNTED_MAX);
        all
    }
}

#[derive(Default)]
pub(crate) struct ReadCounts(Mutex<Reads>);

impl ReadCounts {
    /// Counts one read by a client.
    pub(crate) fn note(&self, record: &Record) {
        self.0.lock().note(record.details.id, Instant::now());
    }

    /// Returns this node's read counts for the last 24 hours.
    pub(crate) fn of_this_node(&self) -> Vec<(Uuid, u32)> {
        self.0.lock().of_last_day(Instant::now())
    }

    /// Sums the last 24 hours' read counts over all responding members.
    pub(crate) async fn of_all_members(&self, store: &Store) -> HashMap<Uuid, u32> {
        let mut all = HashMap::<Uuid, u32>::new();
        let own = async { Ok(self.of_this_node()) }.boxed();
        let answers = store.ask_each(store.members(), Question::Reads, own).await;
        for (id, count) in answers.into_values().flat_map(Result::unwrap_or_default) {
            let sum = all.entry(id).or_default();
            *sum = sum.saturating_add(count);
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hot_read_count_survives_a_backup_scan_and_decays_within_two_days() {
        let mut reads = Reads::default();
        let hot = Uuid::max();
        let start = reads.morning;
        (0..100).for_each(|_| reads.note(hot, start));
        (0..3 * COUNTED_MAX).for_each(|n| reads.note(Uuid::from_u128(n as u128), start));
        assert!(reads.today.len() <= COUNTED_MAX);
        assert_eq!(reads.of_last_day(start)[0], (hot, 100));
        assert_eq!(reads.of_last_day(start + DAY + DAY / 2)[0], (hot, 50));
        assert_eq!(reads.of_last_day(start + 2 * DAY), []);
    }
}
