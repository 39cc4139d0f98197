//! A bounded memory of what devices have lately done at this member. Its users must be safe when it forgets.

use althing_capsules::path::composed;
use parking_lot::Mutex;
use std::{collections::HashMap, mem};

/// A note outlasts at least this many others.
const GENERATION_MAX: usize = 50_000;

/// A device and a path, in any Unicode form.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Subject(blake3::Hash);

impl Subject {
    pub(crate) fn new(device: &[u8], path: &str) -> Self {
        Self(blake3::keyed_hash(blake3::hash(device).as_bytes(), composed(path).as_bytes()))
    }
}

/// The latest note about each subject. Notes are forgotten oldest first.
pub(crate) struct Recent<T>(Mutex<Generations<T>>);

struct Generations<T> {
    young: HashMap<Subject, T>,
    old: HashMap<Subject, T>,
}

impl<T> Default for Recent<T> {
    fn default() -> Self {
        Self(Mutex::new(Generations { young: HashMap::new(), old: HashMap::new() }))
    }
}

impl<T: Copy> Recent<T> {
    pub(crate) fn insert(&self, subject: Subject, note: T) {
        let mut notes = self.0.lock();
        if notes.young.len() >= GENERATION_MAX {
            notes.old = mem::take(&mut notes.young);
        }
        notes.young.insert(subject, note);
    }

    pub(crate) fn get(&self, subject: Subject) -> Option<T> {
        let notes = self.0.lock();
        notes.young.get(&subject).or_else(|| notes.old.get(&subject)).copied()
    }
}
