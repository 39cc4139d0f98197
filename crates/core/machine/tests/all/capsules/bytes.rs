//! A fake node on which every capsule is the repeated alphabet, so a capsule of any size needs no memory.

use althing_machine::capsules::{Capsule, Contents, NewCapsule, Occasion, Piece, Reader, Writer};
use althing_protocol::{Error, Result};
use std::sync::{Arc, Mutex, MutexGuard};

/// Not a multiple of the read size, so some reads span two chunks.
pub const CHUNK_BYTES: u64 = 10_000;

#[derive(Default)]
pub struct Alphabet(Arc<Mutex<Seen>>);

#[derive(Default)]
pub struct Seen {
    pub opened: Vec<Occasion>,
    /// Start offsets of the loaded chunks.
    pub loaded: Vec<u64>,
    pub finished: Vec<(NewCapsule, Vec<u8>)>,
    /// Makes all chunk reads and writes fail.
    pub is_damaged: bool,
}

impl Alphabet {
    pub fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap()
    }
}

pub fn letters(range: std::ops::Range<u64>) -> String {
    range.map(|at| char::from(b'a' + (at % 26) as u8)).collect()
}

fn intact(seen: &Mutex<Seen>) -> Result<MutexGuard<'_, Seen>> {
    let seen = seen.lock().unwrap();
    if seen.is_damaged { Err(Error::unavailable("chunk: is damaged")) } else { Ok(seen) }
}

impl Contents for Alphabet {
    fn open(&self, capsule: &Capsule, occasion: Occasion) -> Result<Box<dyn Reader>> {
        self.seen().opened.push(occasion);
        Ok(Box::new(Reading(Arc::clone(&self.0), capsule.size)))
    }

    fn create(&self, new: NewCapsule) -> Result<Box<dyn Writer>> {
        Ok(Box::new(Writing(Arc::clone(&self.0), new, Vec::new())))
    }
}

struct Reading(Arc<Mutex<Seen>>, u64);

impl Reader for Reading {
    fn piece(&mut self, offset: u64) -> Result<Piece> {
        assert!(offset < self.1, "the machine reads behind the end");
        let start = offset - offset % CHUNK_BYTES;
        intact(&self.0)?.loaded.push(start);
        Ok(Piece { start, bytes: letters(start..self.1.min(start + CHUNK_BYTES)).into() })
    }
}

struct Writing(Arc<Mutex<Seen>>, NewCapsule, Vec<u8>);

impl Writer for Writing {
    fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.2.extend(bytes);
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<Vec<u8>> {
        let Self(seen, new, bytes) = *self;
        let record = super::record(bytes.len() as u64);
        intact(&seen)?.finished.push((new, bytes));
        Ok(record)
    }
}
