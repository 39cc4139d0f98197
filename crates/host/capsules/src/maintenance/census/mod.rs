//! In-memory index of all capsules (including held ones) by UUID, with layouts and pending work. Updated by the
//! catalog.

mod name;
#[cfg(test)]
mod tests;

pub(crate) use name::{Hint, Name, Place};

use super::{
    Fleet, LayoutOverride,
    queue::Queue,
    row::{Fault, Source},
};
use crate::{Layout, limits::COPIES_MIN, placement::Placed, record::Record, trash::Position};
use althing_chunks::{
    limits::COPIES_MAX,
    packed::{Number, Numbering, PackedMap},
    packed_fields,
};
use althing_protocol::{Hash, is_prefix};
use name::{Folders, ShortName};
use std::{
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet, HashMap},
    mem,
    sync::Arc,
};
use uuid::Uuid;

/// The placement state needed for health checks. Many capsules share one shape, so checks scale to millions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Shape {
    /// The explicit layout, or `None` for the implicit one on the first keepers.
    pub(super) layout: Option<Layout>,
    pub(super) moving_from: Option<Source>,
    /// Target number of copies, if the capsule uses default placement.
    pub(super) copies: Option<usize>,
    /// Whether a placement program was consulted, even if it failed.
    pub(super) is_placed: bool,
    pub(super) is_waiting: bool,
    pub(super) fault: Option<Fault>,
}

impl Shape {
    pub(super) fn of(row: &LayoutOverride) -> Self {
        let is_thinned = row.placed.as_ref().is_some_and(|placed| placed.is_thinned);
        let later = row.next.as_ref().map(|next| next.warning.clone());
        Self {
            layout: row.layout().cloned(),
            moving_from: row.moving_from.clone(),
            copies: row.is_default().then_some(if is_thinned { COPIES_MIN } else { COPIES_MAX }),
            is_placed: row.placed.as_ref().is_some_and(Placed::has_program),
            is_waiting: row.next.is_some(),
            fault: later.unwrap_or_else(|| Fault::of(row.placed.as_ref())),
        }
    }

    pub(super) fn is_default(&self) -> bool {
        self.copies.is_some()
    }
}

/// Totals for the capsules that share a [`Shape`].
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    pub(super) count: u64,
    pub(super) bytes: u64,
}

/// Pending work to fetch or verify a capsule's parts on this node.
#[derive(Default)]
pub(super) struct Job {
    /// Capsule bytes that remain to be processed.
    pub(super) left_bytes: u64,
    /// Whether parts that are already stored locally must also be verified.
    pub(super) reads_back: bool,
    pub(super) is_move: bool,
    /// Whether all parts are stored locally, so that only verification remains.
    pub(super) has_all: bool,
    /// Whether the last attempt failed.
    pub(super) is_stuck: bool,
    /// Whether the responding members had too few parts to rebuild a chunk.
    pub(super) is_unreadable: bool,
}

packed_fields!(Job { left_bytes, reads_back, is_move, has_all, is_stuck, is_unreadable });

/// Index entry for a capsule that has a record, a layout override, or both.
#[derive(Default)]
struct Entry {
    record: Option<Named>,
    row: Option<RowFacts>,
}

packed_fields!(Entry { record, row });

/// Summary of a referenced capsule's record.
struct Named {
    size: u64,
    shape: Number,
    /// Stored inline, since most capsules have only one name.
    first_name: ShortName,
}

packed_fields!(Named { size, shape, first_name });

struct RowFacts {
    shape: Number,
    /// When the pending layout change was first proposed.
    waits_since_us: Option<u64>,
}

packed_fields!(RowFacts { shape, waits_since_us });

impl Entry {
    /// Returns whether a placement program was consulted, or the entry is an orphaned layout override.
    fn is_placed(&self, shapes: &Numbering<Shape>) -> bool {
        self.shape(shapes).is_none_or(|shape| shape.is_placed || shape.is_waiting)
    }

    /// Returns the effective shape, or `None` if nothing references the capsule.
    fn shape<'a>(&self, shapes: &'a Numbering<Shape>) -> Option<&'a Arc<Shape>> {
        let own = self.record.as_ref()?.shape;
        shapes.get(self.row.as_ref().map_or(own, |row| row.shape))
    }

    fn size(&self) -> u64 {
        self.record.as_ref().map_or(0, |record| record.size)
    }

    fn waits_since_us(&self) -> Option<u64> {
        self.row.as_ref()?.waits_since_us
    }
}

#[derive(Default)]
pub(crate) struct Census {
    entries: PackedMap<Entry>,
    /// Each capsule's additional names, stored as [keys](Name::key).
    further_names: PackedMap<()>,
    folders: Folders,
    shapes: Numbering<Shape>,
    /// Number of entries with a layout override.
    rows: u64,
    /// Incremented whenever a layout override changes.
    pub(super) row_changes: u64,
    pub(super) fleet: Fleet,
    pub(super) tally: HashMap<Arc<Shape>, Tally>,
    /// The sum of the capsules' sizes.
    pub(super) bytes: u64,
    /// Capsules whose local parts still need checking.
    pub(super) to_check: Queue<()>,
    pub(super) to_obtain: Queue<Job>,
    /// Maps each damaged capsule to a chunk that is missing on all members.
    pub(super) damaged: BTreeMap<Uuid, Hash>,
    /// Capsules awaiting a placement decision. Only the leader processes this, `moving` and `waiting`.
    pub(super) to_decide: Queue<()>,
    pub(super) moving: Queue<()>,
    /// Capsules with a pending layout change, oldest first.
    pub(super) waiting: BTreeSet<(u64, Uuid)>,
}

impl Census {
    pub(super) fn is_empty(&self) -> bool {
        self.entries.len() == 0
    }

    pub(crate) fn add(&mut self, name: Name, record: &Record) {
        let id = record.details.id;
        let first = match self.first_name(id) {
            Some(old) => self.store_later_name(id, old, name),
            None => name,
        };
        let named = Named {
            size: record.size(),
            shape: self.shapes.take(Shape::of(&LayoutOverride::of(record))),
            first_name: self.folders.shorten(first),
        };
        self.set_record(id, Some(named));
        self.check(id);
    }

    /// Stores the later of two names in `further_names`, and returns the earlier.
    fn store_later_name(&mut self, id: Uuid, one: Name, other: Name) -> Name {
        let (earlier, later) = match one.key(id).cmp(&other.key(id)) {
            Ordering::Equal => return one,
            Ordering::Less => (one, other),
            Ordering::Greater => (other, one),
        };
        self.further_names.insert(&later.key(id), &());
        earlier
    }

    pub(crate) fn remove(&mut self, id: Uuid, name: Name) {
        let key = name.key(id);
        if self.first_name(id).is_some_and(|first| first.key(id) != key) {
            self.further_names.remove(&key);
            return self.to_decide.push(id, ());
        }
        let next = self.further_names(id).next();
        if let Some(next) = next {
            self.promote(id, next);
            return self.to_decide.push(id, ());
        }
        self.set_record(id, None);
        self.to_check.remove(id);
        self.to_obtain.remove(id);
        self.damaged.remove(&id);
    }

    /// Makes one of the additional names the first name.
    fn promote(&mut self, id: Uuid, name: Name) {
        let Some(mut entry) = self.entry(id) else { return };
        let Some(record) = &mut entry.record else { return };
        self.further_names.remove(&name.key(id));
        let old = mem::replace(&mut record.first_name, self.folders.shorten(name));
        self.folders.release(old);
        self.entries.insert(id.as_bytes(), &entry);
    }

    fn set_record(&mut self, id: Uuid, record: Option<Named>) {
        if let Some(old) = self.change(id, |entry| mem::replace(&mut entry.record, record)) {
            self.shapes.release(old.shape);
            self.folders.release(old.first_name);
        }
    }

    pub(crate) fn set_row(&mut self, id: Uuid, row: Option<&LayoutOverride>) {
        let row = row.map(|row| RowFacts {
            shape: self.shapes.take(Shape::of(row)),
            waits_since_us: row.next.as_ref().map(|next| next.since_us),
        });
        let place = |shape: &Arc<Shape>| (shape.layout.clone(), shape.moving_from.clone());
        let before = self.shape(id).map(place);
        self.row_changes += 1;
        self.rows += u64::from(row.is_some());
        if let Some(old) = self.change(id, |entry| mem::replace(&mut entry.row, row)) {
            self.rows -= 1;
            self.shapes.release(old.shape);
        }
        if self.shape(id).map(place) != before {
            self.check(id);
        }
    }

    /// Updates the membership, and requeues checks if the keepers changed. While a member is leaving, checks also
    /// verify copies.
    pub(crate) fn set_fleet(&mut self, fleet: Fleet) {
        let is_new = self.fleet.resolve(None) != fleet.resolve(None)
            || self.fleet.is_keeper_leaving() != fleet.is_keeper_leaving();
        self.fleet = fleet;
        if is_new {
            self.check_where(|shape| shape.layout.is_none());
        }
    }

    fn entry(&self, id: Uuid) -> Option<Entry> {
        self.entries.get(id.as_bytes())
    }

    /// Modifies an entry and updates all derived state.
    fn change<T>(&mut self, id: Uuid, change: impl FnOnce(&mut Entry) -> T) -> T {
        let mut entry = self.entry(id).unwrap_or_default();
        if let Some(shape) = entry.shape(&self.shapes) {
            self.bytes -= entry.size();
            let others = self.tally.remove_entry(shape).filter(|(_, tally)| tally.count > 1);
            let less =
                |Tally { count, bytes }| Tally { count: count - 1, bytes: bytes - entry.size() };
            self.tally.extend(others.map(|(shape, tally)| (shape, less(tally))));
        }
        if let Some(since_us) = entry.waits_since_us() {
            self.waiting.remove(&(since_us, id));
        }
        self.moving.remove(id);
        let outcome = change(&mut entry);
        if let Some(shape) = entry.shape(&self.shapes) {
            self.bytes += entry.size();
            let tally = self.tally.entry(Arc::clone(shape)).or_default();
            *tally = Tally { count: tally.count + 1, bytes: tally.bytes + entry.size() };
            if shape.moving_from.is_some() {
                self.moving.push(id, ());
            }
        }
        if let Some(since_us) = entry.waits_since_us() {
            self.waiting.insert((since_us, id));
        }
        if entry.record.is_some() || entry.row.is_some() {
            self.to_decide.push(id, ());
            self.entries.insert(id.as_bytes(), &entry);
        } else {
            self.to_decide.remove(id);
            self.entries.remove(id.as_bytes());
        }
        outcome
    }

    /// Queues a capsule for rechecking, and cancels its repair job, which may be for an outdated layout.
    pub(super) fn check(&mut self, id: Uuid) {
        if self.shape(id).is_some() {
            self.to_check.push_since(id, self.to_obtain.since(id), ());
            self.to_obtain.remove(id);
        }
    }

    pub(super) fn check_where(&mut self, test: impl Fn(&Shape) -> bool) {
        self.select(test).into_iter().for_each(|id| self.check(id));
    }

    /// Queues verification of this node's parts of a capsule, unless other work on it is pending.
    pub(super) fn doubt(&mut self, id: Uuid) {
        if let Some(record) = self.entry(id).and_then(|entry| entry.record)
            && !self.has_work(id)
        {
            let job = Job { left_bytes: record.size, reads_back: true, ..Job::default() };
            self.to_obtain.push(id, job);
        }
    }

    pub(super) fn set_damaged(&mut self, id: Uuid, lost: Option<Hash>) {
        match lost.filter(|_| self.shape(id).is_some()) {
            Some(chunk) => self.damaged.insert(id, chunk),
            None => self.damaged.remove(&id),
        };
    }

    /// Whether this node has all parts that the current layout assigns to it.
    pub(super) fn is_complete(&self, id: Uuid) -> bool {
        self.shape(id).is_some() && !self.has_work(id) && !self.damaged.contains_key(&id)
    }

    fn has_work(&self, id: Uuid) -> bool {
        self.to_check.contains(id) || self.to_obtain.contains(id)
    }

    /// Returns the number of capsules whose parts this node still has to check or fetch.
    pub(super) fn to_fill(&self) -> u64 {
        self.to_check.len() + self.to_obtain.len()
    }

    /// Queues all capsules for a placement decision. Unless `has_programs` is set, skips those not placed by a program.
    pub(super) fn decide_all(&mut self, has_programs: bool) {
        // Most realms use no placement programs, so skip unpacking every entry.
        if !has_programs && self.rows == 0 && self.count(|shape| shape.is_placed) == 0 {
            return;
        }
        for (id, entry) in self.entries.by_uuid(Uuid::nil()) {
            if has_programs || entry.is_placed(&self.shapes) {
                self.to_decide.push(id, ());
            }
        }
    }

    pub(super) fn is_placed(&self, id: Uuid) -> bool {
        self.entry(id).is_some_and(|entry| entry.is_placed(&self.shapes))
    }

    /// Returns the capsule's shape, or `None` if nothing references it.
    pub(super) fn shape(&self, id: Uuid) -> Option<&Arc<Shape>> {
        self.entry(id)?.shape(&self.shapes)
    }

    pub(super) fn shapes(&self) -> impl Iterator<Item = (Uuid, &Arc<Shape>)> {
        self.sized_from(Uuid::nil()).map(|(id, shape, _)| (id, shape))
    }

    /// Iterates over capsules starting at `first`, with their shapes and sizes.
    pub(super) fn sized_from(&self, first: Uuid) -> impl Iterator<Item = (Uuid, &Arc<Shape>, u64)> {
        let entries = self.entries.by_uuid(first);
        entries.filter_map(|(id, entry)| Some((id, entry.shape(&self.shapes)?, entry.size())))
    }

    /// Returns the bytes assigned to each member by default placement, and the total size of those capsules.
    pub(super) fn default_loads(&self) -> (BTreeMap<u64, u64>, u64) {
        let mut loads = BTreeMap::new();
        let mut sum = 0;
        // Skip trashed versions reduced to two copies, which are neither moved nor given a third.
        for (shape, tally) in self.tally.iter().filter(|(it, _)| it.copies == Some(COPIES_MAX)) {
            // A move's effect on disk usage is certain only once it has finished.
            let layout = shape.moving_from.as_ref().map_or(&shape.layout, |from| &from.layout);
            for member in self.fleet.resolve(layout.as_ref()).members {
                *loads.entry(member).or_default() += tally.bytes;
            }
            sum += tally.bytes;
        }
        (loads, sum)
    }

    /// The number of capsules whose shape passes `test`.
    pub(super) fn count(&self, test: impl Fn(&Shape) -> bool) -> u64 {
        self.tally.iter().filter(|(shape, _)| test(shape)).map(|(_, tally)| tally.count).sum()
    }

    pub(super) fn select(&self, test: impl Fn(&Shape) -> bool) -> Vec<Uuid> {
        self.shapes().filter(|(_, shape)| test(shape)).map(|(id, _)| id).collect()
    }

    /// Returns a capsule's names, sorted by path.
    pub(crate) fn names(&self, id: Uuid) -> impl Iterator<Item = Name> {
        self.first_name(id).into_iter().chain(self.further_names(id))
    }

    /// Finds the id of the capsule with `name`.
    pub(crate) fn find(&self, hint: Hint, name: &Name) -> Option<Uuid> {
        let ids = self.entries.by_uuid(hint.first_id()).map(|(id, _)| id);
        ids.take_while(|id| Hint::of(*id) == hint).find(|&id| {
            let key = name.key(id);
            self.first_name(id).is_some_and(|first| first.key(id) == key)
                || self.further_names.get(&key).is_some()
        })
    }

    fn first_name(&self, id: Uuid) -> Option<Name> {
        self.folders.expand(&self.entry(id)?.record?.first_name)
    }

    fn further_names(&self, id: Uuid) -> impl Iterator<Item = Name> {
        let from = self.further_names.from(id).filter_map(|(key, ())| Name::of_key(&key));
        from.take_while(move |(found, _)| *found == id).map(|(_, name)| name)
    }

    /// Returns a capsule's trash positions, or `None` if it still has a path or hold.
    pub(crate) fn only_in_trash(&self, id: Uuid) -> Option<Vec<Position>> {
        let position = |name: Name| match name.place {
            Place::Trash(position) => Some(position),
            Place::Path | Place::Hold(_) => None,
        };
        self.names(id).map(position).collect()
    }

    /// The capsules with a name at `prefix` or below it.
    pub(super) fn under(&self, prefix: &str) -> Vec<Uuid> {
        let is_under = |name: Name| is_prefix(prefix.as_bytes(), name.path.as_bytes());
        let mut ids = Vec::new();
        for (id, entry) in self.entries.by_uuid(Uuid::nil()) {
            let first = entry.record.and_then(|record| self.folders.expand(&record.first_name));
            ids.extend(first.is_some_and(is_under).then_some(id));
        }
        for (id, name) in self.further_names.iter().filter_map(|(key, ())| Name::of_key(&key)) {
            ids.extend(is_under(name).then_some(id));
        }
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    /// Returns the memory use that scales with capsule count, including the queues filled at startup.
    #[cfg(test)]
    pub(crate) fn memory_bytes(&self) -> usize {
        let queues = self.to_check.bytes() + self.to_decide.bytes();
        self.entries.bytes() + self.further_names.bytes() + queues
    }
}
