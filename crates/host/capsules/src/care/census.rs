//! All capsules by UUID, held ones too, with their layouts and the work that they need. The catalog keeps it current.

use super::{
    Fleet, Row,
    queue::Queue,
    row::{Fault, Source},
};
use crate::{Layout, json, packed::PackedMap, record::Record, records::Path, trash::Position};
use althing_protocol::{Hash, is_prefix};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};
use uuid::Uuid;

/// A place in the state that has a record.
#[derive(Clone)]
pub(crate) struct Name {
    /// For a held capsule, its path at the first hold. For a capsule in the trash, its last path.
    pub(crate) path: Path,
    pub(crate) place: Place,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Place {
    Path,
    /// The hold with this id.
    Hold(String),
    Trash(Position),
}

impl Name {
    /// The keys of a capsule sort by path.
    fn key(&self, id: Uuid) -> Vec<u8> {
        [&id.as_bytes()[..], self.path.as_bytes(), b"\0", &json::encode(&self.place)].concat()
    }

    fn of_key(key: &[u8]) -> Option<(Uuid, Self)> {
        let (id, text) = key.split_first_chunk()?;
        let (path, place) = str::from_utf8(text).ok()?.rsplit_once('\0')?;
        let place = serde_json::from_str(place).ok()?;
        Some((Uuid::from_bytes(*id), Self { path: path.into(), place }))
    }
}

/// The part of a row that health needs. Many capsules have one shape, so health costs little for a million.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Shape {
    /// None for the default.
    pub(super) layout: Option<Layout>,
    pub(super) moving_from: Option<Source>,
    pub(super) is_placed: bool,
    pub(super) is_waiting: bool,
    pub(super) fault: Option<Fault>,
}

impl Shape {
    pub(super) fn of(row: &Row) -> Self {
        let later = row.next.as_ref().map(|next| next.warning.clone());
        Self {
            layout: row.layout().cloned(),
            moving_from: row.moving_from.clone(),
            is_placed: row.placed.is_some(),
            is_waiting: row.next.is_some(),
            fault: later.unwrap_or_else(|| Fault::of(row.placed.as_ref())),
        }
    }
}

/// The parts of a capsule that this node has yet to obtain or to read back.
#[derive(Default)]
pub(super) struct Job {
    /// Bytes of the capsule in these parts.
    pub(super) left_bytes: u64,
    /// Whether the parts that are here must be read, too.
    pub(super) reads_back: bool,
    pub(super) is_move: bool,
    /// Whether the last try failed.
    pub(super) is_stuck: bool,
    /// Whether the members that answered had too little of a chunk.
    pub(super) is_unreadable: bool,
}

/// A capsule that has a name, a row, or both.
#[derive(Default)]
struct Entry {
    size: u64,
    /// The shape of the record. None if the capsule has no name.
    own: Option<Arc<Shape>>,
    /// The shape of the row, and the time since which the row has a next layout.
    row: Option<Box<(Arc<Shape>, Option<u64>)>>,
}

impl Entry {
    /// Whether a placement program has had a say in the layout.
    fn is_placed(&self) -> bool {
        self.row.is_some() || self.shape().is_some_and(|shape| shape.is_placed)
    }

    fn shape(&self) -> Option<&Arc<Shape>> {
        let own = self.own.as_ref()?;
        Some(self.row.as_ref().map_or(own, |row| &row.0))
    }
}

#[derive(Default)]
pub(crate) struct Census {
    entries: BTreeMap<Uuid, Entry>,
    names: PackedMap<()>,
    pub(super) fleet: Fleet,
    /// The number of capsules that have each shape.
    pub(super) tally: HashMap<Arc<Shape>, u64>,
    /// The sum of the capsules' sizes.
    pub(super) bytes: u64,
    /// Capsules whose parts this node has yet to look for.
    pub(super) to_check: Queue<()>,
    pub(super) to_obtain: Queue<Job>,
    /// Capsules with a chunk that no member has, and that chunk.
    pub(super) damaged: BTreeMap<Uuid, Hash>,
    /// Only the leader works on the next three.
    pub(super) to_decide: Queue<()>,
    pub(super) moving: Queue<()>,
    /// Capsules with a next layout, the oldest first.
    pub(super) waiting: BTreeSet<(u64, Uuid)>,
}

impl Census {
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn add(&mut self, name: Name, record: &Record) {
        let (id, own) = (record.details.id, self.intern(Shape::of(&Row::of(record))));
        self.names.set(&name.key(id), Some(()));
        self.change(id, |entry| (entry.size, entry.own) = (record.size(), Some(own)));
        self.check(id);
    }

    pub(crate) fn remove(&mut self, id: Uuid, name: Name) {
        self.names.set(&name.key(id), None);
        if self.names(id).next().is_some() {
            return self.to_decide.push(id, ());
        }
        self.change(id, |entry| entry.own = None);
        self.to_check.remove(id);
        self.to_obtain.remove(id);
        self.damaged.remove(&id);
    }

    pub(crate) fn set_row(&mut self, id: Uuid, row: Option<&Row>) {
        let since = |row: &Row| row.next.as_ref().map(|next| next.since_us);
        let row = row.map(|row| Box::new((self.intern(Shape::of(row)), since(row))));
        let place = |shape: &Arc<Shape>| (shape.layout.clone(), shape.moving_from.clone());
        let before = self.shape(id).map(place);
        self.change(id, |entry| entry.row = row);
        if self.shape(id).map(place) != before {
            self.check(id);
        }
    }

    /// With other members, this node may have become a keeper, or may be one no longer.
    pub(crate) fn set_fleet(&mut self, fleet: Fleet) {
        let is_new = self.fleet.resolve(None) != fleet.resolve(None);
        self.fleet = fleet;
        if is_new {
            self.check_where(|shape| shape.layout.is_none());
        }
    }

    fn intern(&self, shape: Shape) -> Arc<Shape> {
        let known = self.tally.get_key_value(&shape);
        known.map_or_else(|| Arc::new(shape), |(known, _)| Arc::clone(known))
    }

    /// Changes an entry, and everything that is derived from the entry.
    fn change(&mut self, id: Uuid, change: impl FnOnce(&mut Entry)) {
        let mut entry = self.entries.remove(&id).unwrap_or_default();
        if let Some(shape) = entry.shape() {
            self.bytes -= entry.size;
            let others = self.tally.remove_entry(shape).filter(|(_, count)| *count > 1);
            self.tally.extend(others.map(|(shape, count)| (shape, count - 1)));
        }
        if let Some(&(_, Some(since_us))) = entry.row.as_deref() {
            self.waiting.remove(&(since_us, id));
        }
        self.moving.remove(id);
        change(&mut entry);
        if let Some(shape) = entry.shape() {
            self.bytes += entry.size;
            *self.tally.entry(Arc::clone(shape)).or_default() += 1;
            if shape.moving_from.is_some() {
                self.moving.push(id, ());
            }
        }
        if let Some(&(_, Some(since_us))) = entry.row.as_deref() {
            self.waiting.insert((since_us, id));
        }
        if entry.own.is_some() || entry.row.is_some() {
            self.to_decide.push(id, ());
            self.entries.insert(id, entry);
        } else {
            self.to_decide.remove(id);
        }
    }

    /// Ends the job of a capsule, because the job may be for another layout, and looks for the parts again.
    pub(super) fn check(&mut self, id: Uuid) {
        if self.shape(id).is_some() {
            self.to_check.push_since(id, self.to_obtain.since(id), ());
            self.to_obtain.remove(id);
        }
    }

    pub(super) fn check_where(&mut self, test: impl Fn(&Shape) -> bool) {
        self.select(test).into_iter().for_each(|id| self.check(id));
    }

    /// Has this node read its parts of a capsule, unless other work on the capsule waits.
    pub(super) fn doubt(&mut self, id: Uuid) {
        if let Some(entry) = self.entries.get(&id).filter(|entry| entry.own.is_some())
            && !self.has_work(id)
        {
            let job = Job { left_bytes: entry.size, reads_back: true, ..Job::default() };
            self.to_obtain.push(id, job);
        }
    }

    pub(super) fn set_damaged(&mut self, id: Uuid, lost: Option<Hash>) {
        match lost.filter(|_| self.shape(id).is_some()) {
            Some(chunk) => self.damaged.insert(id, chunk),
            None => self.damaged.remove(&id),
        };
    }

    /// Whether this node has all parts that the layout in force gives it.
    pub(super) fn is_complete(&self, id: Uuid) -> bool {
        self.shape(id).is_some() && !self.has_work(id) && !self.damaged.contains_key(&id)
    }

    fn has_work(&self, id: Uuid) -> bool {
        self.to_check.contains(id) || self.to_obtain.contains(id)
    }

    /// The capsules whose parts this node has yet to look for, or to obtain.
    pub(super) fn to_fill(&self) -> u64 {
        self.to_check.len() + self.to_obtain.len()
    }

    /// Queues all capsules for a decision. Without `has_programs`, a capsule that no program has placed needs none.
    pub(super) fn decide_all(&mut self, has_programs: bool) {
        for (id, entry) in &self.entries {
            if has_programs || entry.is_placed() {
                self.to_decide.push(*id, ());
            }
        }
    }

    pub(super) fn is_placed(&self, id: Uuid) -> bool {
        self.entries.get(&id).is_some_and(Entry::is_placed)
    }

    /// None if the capsule has no name.
    pub(super) fn shape(&self, id: Uuid) -> Option<&Arc<Shape>> {
        self.entries.get(&id)?.shape()
    }

    pub(super) fn shapes(&self) -> impl Iterator<Item = (Uuid, &Arc<Shape>)> {
        self.entries.iter().filter_map(|(id, entry)| Some((*id, entry.shape()?)))
    }

    /// The number of capsules whose shape passes `test`.
    pub(super) fn count(&self, test: impl Fn(&Shape) -> bool) -> u64 {
        self.tally.iter().filter(|(shape, _)| test(shape)).map(|(_, count)| count).sum()
    }

    pub(super) fn select(&self, test: impl Fn(&Shape) -> bool) -> Vec<Uuid> {
        self.shapes().filter(|(_, shape)| test(shape)).map(|(id, _)| id).collect()
    }

    /// The names of a capsule, in the order of their paths.
    pub(crate) fn names(&self, id: Uuid) -> impl Iterator<Item = Name> {
        let from = self.names.from(id).filter_map(|(key, ())| Name::of_key(&key));
        from.take_while(move |(found, _)| *found == id).map(|(_, name)| name)
    }

    /// The places of a capsule in the trash. None if the capsule still has a path or a hold.
    pub(crate) fn only_in_trash(&self, id: Uuid) -> Option<Vec<Position>> {
        let position = |name: Name| match name.place {
            Place::Trash(position) => Some(position),
            Place::Path | Place::Hold(_) => None,
        };
        self.names(id).map(position).collect()
    }

    /// The capsules with a name at `prefix` or below it.
    pub(super) fn under(&self, prefix: &str) -> Vec<Uuid> {
        let all = self.names.from(b"").filter_map(|(key, ())| Name::of_key(&key));
        let under = all.filter(|(_, name)| is_prefix(prefix.as_bytes(), name.path.as_bytes()));
        let mut ids = Vec::from_iter(under.map(|(id, _)| id));
        ids.dedup();
        ids
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Details;

    #[test]
    fn a_capsule_counts_once_and_its_row_outlives_its_last_name() {
        let (mut census, id) = (Census::default(), Uuid::max());
        let record = Record { links: Vec::new(), details: Details { id, ..Details::default() } };
        let name = |path: &str| Name { path: path.into(), place: Place::Path };
        census.set_row(
            id,
            Some(&Row { moving_from: Some(Source { layout: None }), ..Row::default() }),
        );
        census.add(name("/a"), &record);
        census.add(name("/b"), &record);
        census.remove(id, name("/a"));
        assert_eq!((census.tally.values().sum::<u64>(), census.moving.len()), (1, 1));
        census.remove(id, name("/b"));
        assert_eq!((census.tally.len(), census.moving.len(), census.to_check.len()), (0, 0, 0));
        assert!(census.to_decide.contains(id), "the leader must delete the row");
        census.set_row(id, None);
        assert!(census.is_empty() && census.to_decide.len() == 0);
    }
}
