//! Capsule readers and writers of a running program. They are closed when its call returns.
//!
//! A reader buffers one chunk, and pays for each chunk that it loads. So memory and fuel depend neither on the
//! capsule's size nor on the node's cache.

use super::host::ContractHost;
use crate::{
    Contents, Halt,
    capsules::{CallCapsules, Capsule, Name, NewCapsule, Occasion, Piece, Reader, Writer},
};
use althing_protocol::{Error, Hash, Result, capsules::WRITTEN, v1};
use althing_sandbox::{CapsuleInfo, Effort, HostError, HostResult, Streams};
use std::collections::BTreeMap;

/// Maximum number of readers and writers that a program can have open.
const OPEN_MAX: usize = 16;
/// Cost of opening a capsule, in chunk lookups. Covers verifying the seal and recording that the entry needs the
/// chunks.
const OPEN_CHUNKS: u64 = 2;
const WRITER_DOMAIN: &[u8] = b"althing capsule writer v1";

#[derive(Default)]
pub(super) struct Handles {
    readers: BTreeMap<u32, Reading>,
    writers: BTreeMap<u32, Writing>,
    /// The last handle issued. Handles are never reused, and a call runs out of fuel long before they overflow.
    last: u32,
}

struct Reading {
    reader: Box<dyn Reader>,
    size: u64,
    offset: u64,
    piece: Piece,
}

struct Writing {
    writer: Box<dyn Writer>,
    path: String,
    size: u64,
}

impl Handles {
    fn next_handle(&mut self) -> Result<u32> {
        if self.readers.len() + self.writers.len() >= OPEN_MAX {
            return Err(Error::exhausted(format!(
                "readers and writers: {OPEN_MAX} are open, which is the limit; close one"
            )));
        }
        self.last += 1;
        Ok(self.last)
    }

    fn reading(&mut self, handle: u32) -> Result<&mut Reading> {
        self.readers.get_mut(&handle).ok_or_else(|| not_open("reader", handle))
    }
}

impl Reading {
    /// Reads up to `length` bytes. An error is a local node failure and leaves the offset unchanged.
    fn read(&mut self, length: usize, effort: &mut Effort) -> Result<Vec<u8>> {
        let length = self.size.saturating_sub(self.offset).min(length as u64) as usize;
        let mut bytes = Vec::with_capacity(length);
        while bytes.len() < length {
            let offset = self.offset + bytes.len() as u64;
            if rest(&self.piece, offset).is_none() {
                self.piece = Piece::default();
                self.piece = self.reader.piece(offset)?;
                effort.chunks += 1;
                effort.chunk_bytes += self.piece.bytes.len() as u64;
            }
            let rest = rest(&self.piece, offset).ok_or_else(|| {
                Error::internal(format!("capsule: the node gave a chunk without the byte {offset}"))
            })?;
            bytes.extend(&rest[..rest.len().min(length - bytes.len())]);
        }
        self.offset += length as u64;
        Ok(bytes)
    }
}

/// Returns the rest of `piece` from `offset`, or `None` if it does not contain that offset.
fn rest(piece: &Piece, offset: u64) -> Option<&[u8]> {
    let at = usize::try_from(offset.checked_sub(piece.start)?).ok()?;
    piece.bytes.get(at..).filter(|rest| !rest.is_empty())
}

impl Streams for ContractHost {
    fn open(&mut self, name: &str, effort: &mut Effort) -> HostResult<u32> {
        let capsule = self.reach(name, effort)?;
        self.check_original(&capsule.path, effort)?;
        let occasion = self.occasion();
        if occasion != Occasion::Query {
            self.check_named(name, &capsule, effort)?;
        }
        let handle = self.handles.next_handle()?;
        effort.chunks += OPEN_CHUNKS;
        let reader = self.contents().and_then(|contents| contents.open(&capsule, occasion));
        let reader = reader.map_err(|error| failed(occasion, error))?;
        let reading = Reading { reader, size: capsule.size, offset: 0, piece: Piece::default() };
        self.handles.readers.insert(handle, reading);
        Ok(handle)
    }

    fn read(&mut self, handle: u32, length: usize, effort: &mut Effort) -> HostResult<Vec<u8>> {
        let occasion = self.occasion();
        self.handles.reading(handle)?.read(length, effort).map_err(|error| failed(occasion, error))
    }

    fn seek(&mut self, handle: u32, offset: u64) -> HostResult<()> {
        self.handles.reading(handle)?.offset = offset;
        Ok(())
    }

    fn close(&mut self, handle: u32) -> HostResult<()> {
        let Handles { readers, writers, .. } = &mut self.handles;
        match readers.remove(&handle).is_some() || writers.remove(&handle).is_some() {
            true => Ok(()),
            false => Err(not_open("reader or writer", handle).into()),
        }
    }

    fn create(&mut self) -> HostResult<u32> {
        let Some((_, prepared)) = self.named() else {
            let text = "create: the instruction is not one for capsules; send it as sys/capsules.call, or use --writes";
            return Err(Error::denied(text).into());
        };
        let key = prepared.key.clone();
        if key.is_empty() {
            let text = "create: the realm had no key for capsules when the instruction arrived; \
                        put a capsule, and send the instruction again";
            return Err(Error::conflict(text).into());
        }
        let handle = self.handles.next_handle()?;
        // Each nested call has a seed of its own.
        let seed = Hash::of(&[WRITER_DOMAIN, &self.context.seed, &handle.to_be_bytes()].concat());
        let path = format!("{WRITTEN}{}/{seed}", self.call.program);
        let index = self.context.index;
        let timestamp_us = self.context.timestamp_us;
        let new = NewCapsule { path: path.clone(), key, seed: seed.0, index, timestamp_us };
        let writer = self.contents().and_then(|contents| contents.create(new)).map_err(halt)?;
        self.handles.writers.insert(handle, Writing { writer, path, size: 0 });
        Ok(handle)
    }

    fn write(&mut self, handle: u32, bytes: &[u8]) -> HostResult<()> {
        let writers = &mut self.handles.writers;
        let writing = writers.get_mut(&handle).ok_or_else(|| not_open("writer", handle))?;
        writing.size += bytes.len() as u64;
        Ok(writing.writer.write(bytes).map_err(halt)?)
    }

    fn finish(&mut self, handle: u32, effort: &mut Effort) -> HostResult<CapsuleInfo> {
        let Writing { writer, path, size } =
            self.handles.writers.remove(&handle).ok_or_else(|| not_open("writer", handle))?;
        let record = writer.finish().map_err(halt)?;
        effort.record_bytes += record.len() as u64;
        let capsule = Capsule::new(&path, &record).filter(|capsule| capsule.size == size);
        let capsule =
            capsule.ok_or_else(|| Halt::new("a writer gave a record for other bytes: a defect"))?;
        self.keep(&capsule, effort)
    }
}

impl ContractHost {
    /// A query that a contract makes during `apply` is part of the entry, and has no deadline.
    fn occasion(&self) -> Occasion {
        self.deadline.map_or(Occasion::Entry(self.context.index), |_| Occasion::Query)
    }

    fn named(&self) -> Option<(&[String], &v1::Prepared)> {
        match self.brought.as_deref()? {
            CallCapsules::Named { names, prepared } => Some((names, prepared)),
            CallCapsules::Records(_) => None,
        }
    }

    /// Apply blocks until the bytes are available, so it only opens versions that a quorum has.
    fn check_named(&self, name: &str, capsule: &Capsule, effort: &mut Effort) -> Result<()> {
        let means = |named: &String| Name::parse(named).is_ok_and(|named| named.means(capsule));
        // The comparisons take about as long as one look-up.
        effort.rows += 1;
        let Some((_, prepared)) = self.named().filter(|(names, _)| names.iter().any(means)) else {
            return Err(Error::denied(format!(
                "capsule {name}: the instruction does not name it; add it to `capsules`, or use --capsule"
            )));
        };
        if prepared.capsules.iter().any(|id| *id == capsule.id.0) {
            return Ok(());
        }
        Err(Error::conflict(format!(
            "capsule {name}: is not the version that the leader found and checked; send the \
             instruction again, and name a held capsule by its id"
        )))
    }

    fn contents(&self) -> Result<&dyn Contents> {
        let lacking = || {
            Error::conflict("capsules: their bytes are not kept here; ask a member of the realm")
        };
        self.contracts.contents.as_deref().ok_or_else(lacking)
    }
}

/// Halts if applying an entry, because a local failure must not become a replicated outcome. Queries get the error.
fn failed(occasion: Occasion, error: Error) -> HostError {
    match occasion {
        Occasion::Entry(_) => halt(error).into(),
        Occasion::Query => error.into(),
    }
}

fn halt(error: Error) -> Halt {
    Halt::new(error.message)
}

fn not_open(what: &str, handle: u32) -> Error {
    Error::invalid(format!(
        "{what} {handle}: is not open in this call; readers and writers end with their call"
    ))
}
