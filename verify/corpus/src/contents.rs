//! In-memory capsule storage. The corpus only tests the state machine, so chunks are unencrypted and a record's seal is
//! just its path.

use althing_machine::capsules::{Capsule, Contents, NewCapsule, Occasion, Piece, Reader, Writer};
use althing_protocol::{
    Error, Hash, Result,
    capsules::{self, Link},
};
use prost::bytes::Bytes;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// The chunk size of capsules that contracts write.
const PIECE_BYTES: usize = 64 << 10;

/// Chunks by name.
#[derive(Clone, Debug, Default)]
pub struct Chunks(BTreeMap<Hash, Bytes>);

impl Chunks {
    /// Stores a chunk for each of `pieces`, and returns their record. Chunk names depend on `seed`, so a seed that
    /// differs between two runs shows up in the output.
    pub(crate) fn store(&mut self, path: &str, seed: &[u8; 32], pieces: Vec<Vec<u8>>) -> Vec<u8> {
        let keep = |piece: Vec<u8>| {
            let name = Hash(blake3::keyed_hash(seed, &piece).into());
            let size = piece.len() as u64;
            self.0.insert(name, piece.into());
            Link { name, print: None, size, is_list: false }
        };
        let links: Vec<_> = pieces.into_iter().map(keep).collect();
        [&capsules::clear_part(&links), path.as_bytes()].concat()
    }
}

/// The chunk store for one run, with the log's chunks and those written by contracts.
#[derive(Clone)]
pub(crate) struct InMemory(Arc<Mutex<Chunks>>);

impl InMemory {
    pub(crate) fn new(chunks: Chunks) -> Self {
        Self(Arc::new(Mutex::new(chunks)))
    }

    fn chunks(&self) -> MutexGuard<'_, Chunks> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Contents for InMemory {
    fn open(&self, capsule: &Capsule, _: Occasion) -> Result<Box<dyn Reader>> {
        match capsules::split(&capsule.record) {
            Some((links, seal)) if seal == capsule.path.as_bytes() => {
                Ok(Box::new(Reading { contents: self.clone(), links }))
            }
            _ => Err(Error::invalid(format!("capsule {}: has no valid seal", capsule.path))),
        }
    }

    fn create(&self, new: NewCapsule) -> Result<Box<dyn Writer>> {
        Ok(Box::new(Writing { contents: self.clone(), new, bytes: Vec::new() }))
    }
}

struct Reading {
    contents: InMemory,
    links: Vec<Link>,
}

impl Reader for Reading {
    fn piece(&mut self, offset: u64) -> Result<Piece> {
        let mut start = 0;
        for link in &self.links {
            if offset < start + link.size {
                let bytes = self.contents.chunks().0.get(&link.name).cloned();
                let missing = || Error::not_found(format!("chunk {}: is missing", link.name));
                return Ok(Piece { start, bytes: bytes.ok_or_else(missing)? });
            }
            start += link.size;
        }
        Err(Error::internal(format!("offset {offset}: lies behind the end of the capsule")))
    }
}

struct Writing {
    contents: InMemory,
    new: NewCapsule,
    bytes: Vec<u8>,
}

impl Writer for Writing {
    fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.bytes.extend(bytes);
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<Vec<u8>> {
        let pieces = self.bytes.chunks(PIECE_BYTES).map(<[u8]>::to_vec).collect();
        Ok(self.contents.chunks().store(&self.new.path, &self.new.seed, pieces))
    }
}
