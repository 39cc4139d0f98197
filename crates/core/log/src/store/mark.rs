//! The `durable` file, which stores the offset up to which the log has been flushed.
//!
//! It is written after each flush but not synced, so it is exact after a process kill, may lag after power loss, and is
//! never ahead. Layout: a 16-byte magic, then two alternating slots of {offset u64, CRC-32 of those 8 bytes as u64},
//! little-endian.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

const NAME: &[u8; 16] = b"althing durable1";
const SLOT_BYTES: usize = 16;

/// The log's durable offset and the file that stores it.
#[derive(Debug)]
pub(crate) struct Mark {
    file: File,
    offset: u64,
    writes: u64,
}

impl Mark {
    /// Opens or creates the file. Damaged contents count as offset 0, because the mark is only an additional guard.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let file =
            File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        let mut bytes = Vec::new();
        io::Read::read_to_end(&mut &file, &mut bytes)?;
        bytes.resize(NAME.len() + 2 * SLOT_BYTES, 0);
        let known = &bytes[..NAME.len()] == NAME;
        let slots = bytes[NAME.len()..].as_chunks::<SLOT_BYTES>().0.iter().map(|slot| parse(slot));
        let slots: Vec<_> = slots.map(|slot| slot.filter(|_| known)).collect();
        let newest = if slots.first() > slots.get(1) { 0 } else { 1 };
        let offset = slots.iter().flatten().copied().max().unwrap_or(0);
        if !known {
            file.write_all_at(NAME, 0)?;
        }
        // The next write goes to the other slot.
        Ok(Self { file, offset, writes: newest + 1 })
    }

    pub(crate) fn offset(&self) -> u64 {
        self.offset
    }

    /// Records that the log is durable up to `offset`.
    pub(crate) fn advance(&mut self, offset: u64) -> io::Result<()> {
        if offset <= self.offset() {
            return Ok(());
        }
        let slot = self.writes % 2;
        self.writes += 1;
        let mut bytes = [0; SLOT_BYTES];
        bytes[..8].copy_from_slice(&offset.to_le_bytes());
        bytes[8..]
            .copy_from_slice(&u64::from(crc32fast::hash(&offset.to_le_bytes())).to_le_bytes());
        self.file.write_all_at(&bytes, NAME.len() as u64 + slot * SLOT_BYTES as u64)?;
        self.offset = offset;
        Ok(())
    }

    pub(crate) fn sync(&self) -> io::Result<()> {
        self.file.sync_data()
    }
}

fn parse(slot: &[u8]) -> Option<u64> {
    let offset: [u8; 8] = slot[..8].try_into().ok()?;
    let sum: [u8; 8] = slot[8..].try_into().ok()?;
    (u64::from_le_bytes(sum) == u64::from(crc32fast::hash(&offset)))
        .then_some(u64::from_le_bytes(offset))
}
