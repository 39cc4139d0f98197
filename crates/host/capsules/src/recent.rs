//! A bounded memory of what clients have lately done at this node. Its users must be safe when it forgets.

use crate::path::composed;
use parking_lot::Mutex;
use std::{collections::HashMap, mem};

/// A client and a path, in any Unicode form.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Subject(blake3::Hash);

impl Subject {
    /// `client` may be a secret, since only a hash is kept.
    pub fn new(client: &[u8], path: &str) -> Self {
        Self(blake3::keyed_hash(blake3::hash(client).as_bytes(), composed(path).as_bytes()))
    }
}

/// The latest note about each subject. A note outlasts at least `KEPT` others, and at most twice as many.
pub struct Recent<T, const KEPT: usize>(Mutex<Generations<T>>);

struct Generations<T> {
    young: HashMap<Subject, T>,
    old: HashMap<Subject, T>,
}

impl<T, const KEPT: usize> Default for Recent<T, KEPT> {
    fn default() -> Self {
        Self(Mutex::new(Generations { young: HashMap::new(), old: HashMap::new() }))
    }
}

impl<T: Clone, const KEPT: usize> Recent<T, KEPT> {
    /// Replaces the note about `subject`.
    pub fn insert(&self, subject: Subject, note: T) {
        let mut notes = self.0.lock();
        if notes.young.len() >= KEPT {
            notes.old = mem::take(&mut notes.young);
        }
        notes.young.insert(subject, note);
    }

    /// The note about `subject`, unless it is forgotten.
    pub fn get(&self, subject: Subject) -> Option<T> {
        let notes = self.0.lock();
        notes.young.get(&subject).or_else(|| notes.old.get(&subject)).cloned()
    }

    /// Forgets the note about `subject`.
    pub fn remove(&self, subject: Subject) {
        let mut notes = self.0.lock();
        notes.young.remove(&subject);
        notes.old.remove(&subject);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_notes_are_forgotten() {
        let recent = Recent::<u8, 2>::default();
        let subject = |number: u8| Subject::new(&[number], "/a");
        (0..5).for_each(|number| recent.insert(subject(number), number));
        recent.remove(subject(3));
        let kept: Vec<_> = (0..5).filter_map(|number| recent.get(subject(number))).collect();
        assert_eq!(kept, [2, 4]);
    }
}
