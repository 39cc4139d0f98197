//! Read, create and hold capsules, the realm's files.
//!
//! A `capsule` argument is a path like `/photos/a.jpg`, or the id of a capsule that this program holds.
//! For paths, the program needs a grant: `althing grant program:THIS sys/get --prefix /photos/`.
//!
//! A contract that uses this module can only be staged in a realm at semantics 2 or later.
//!
//! ```
//! use althing_sdk::{Result, capsules};
//! use std::io;
//!
//! /// Copies a capsule in constant memory, and returns the id of the copy.
//! fn copy(path: &str) -> Result<String> {
//!     let mut copy = capsules::create()?;
//!     io::copy(&mut capsules::open(path)?, &mut copy)?;
//!     Ok(copy.finish()?.id)
//! }
//! ```

use crate::{Error, Kind, Result, host::capsules as host};
use serde::{Deserialize, Serialize};
use std::{
    io::{self, SeekFrom},
    mem::ManuallyDrop,
};

/// Maximum bytes per read or write.
pub const PIECE_BYTES_MAX: usize = 4 << 10;
/// Maximum open readers and writers per call.
pub const HANDLES_MAX: usize = 16;

/// One version of a capsule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Info {
    /// Identifies this version, in 64 hexadecimal digits. The program can access the capsule by id while it holds it.
    pub id: String,
    /// Content size in bytes.
    pub size: u64,
    /// The number of holds that this program has on the capsule.
    pub holds: u64,
}

/// Returns a capsule's id, size and hold count.
///
/// # Errors
/// `not-found` if there is no such capsule, `denied` without the grant.
pub fn stat(capsule: &str) -> Result<Info> {
    host::stat(capsule)
}

/// Keeps a capsule even if its path is deleted or overwritten. Each hold needs its own [`release`].
///
/// # Errors
/// As [`stat`], and `denied` in a query.
pub fn hold(capsule: &str) -> Result<Info> {
    host::hold(capsule)
}

/// Releases one hold on the capsule `id`.
///
/// # Errors
/// `not-found` if this program does not hold the capsule, `denied` in a query.
pub fn release(id: &str) -> Result<()> {
    host::release(id)
}

/// Opens a capsule for reading. An instruction must declare the capsule with `althing call --capsule`.
///
/// # Errors
/// Same as [`stat`], plus `denied` if the instruction does not declare the capsule, or if the policy has `on-read`
/// transforms and the program lacks the `sys/get_raw` grant. `exhausted` if [`HANDLES_MAX`] is exceeded.
pub fn open(capsule: &str) -> Result<Reader> {
    Ok(Reader { handle: Handle(host::open(capsule)?), capsule: capsule.to_owned(), position: 0 })
}

/// Creates a capsule. The instruction must have a capsule list, which may be empty.
///
/// # Errors
/// `denied` in a query or in an instruction without a capsule list. `exhausted` if [`HANDLES_MAX`] is exceeded.
pub fn create() -> Result<Writer> {
    Ok(Writer { handle: Handle(host::create()?) })
}

/// A host handle for a reader or writer.
#[derive(Debug)]
struct Handle(u32);

impl Drop for Handle {
    fn drop(&mut self) {
        // The host may already have closed the handle.
        let _ = host::close(self.0);
    }
}

/// Reads an open capsule. Each read is a host call, so wrap the reader in an [`io::BufReader`] for small reads.
#[derive(Debug)]
pub struct Reader {
    handle: Handle,
    capsule: String,
    position: u64,
}

impl io::Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = host::read(self.handle.0, buffer.len().min(PIECE_BYTES_MAX) as u32)?;
        buffer[..bytes.len()].copy_from_slice(&bytes);
        self.position += bytes.len() as u64;
        Ok(bytes.len())
    }
}

impl io::Seek for Reader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::Current(distance) => self.position.checked_add_signed(distance),
            SeekFrom::End(distance) => stat(&self.capsule)?.size.checked_add_signed(distance),
        };
        let position = position.ok_or_else(|| {
            let text = format!("capsule {}: a seek must end between 0 and 2^64", self.capsule);
            Error::of(Kind::Invalid, text)
        })?;
        host::seek(self.handle.0, position)?;
        self.position = position;
        Ok(position)
    }

    fn stream_position(&mut self) -> io::Result<u64> {
        Ok(self.position)
    }
}

/// Writes a new capsule. Without [`Writer::finish`], the bytes are discarded. Each write is a host call, so buffer
/// small writes.
#[derive(Debug)]
#[must_use = "without `finish`, the bytes are dropped"]
pub struct Writer {
    handle: Handle,
}

impl Writer {
    /// Finishes writing. The new capsule has no path, and this program has one hold on it.
    ///
    /// # Errors
    /// `exhausted` if the call has written too much.
    pub fn finish(self) -> Result<Info> {
        host::finish(ManuallyDrop::new(self.handle).0)
    }
}

impl io::Write for Writer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let piece = &bytes[..bytes.len().min(PIECE_BYTES_MAX)];
        host::write(self.handle.0, piece)?;
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
