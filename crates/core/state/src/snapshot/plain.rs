//! Snapshots whose pairs are not compressed.
//!
//! One changed pair changes all compressed bytes after it, so an incremental backup would store the whole state again.
//! This form uses zstd's raw blocks, so every snapshot reader can read it.

use super::{Header, Result, write_end, write_head, write_pairs};
use crate::View;
use std::io::{self, Write};

/// The magic number of zstd, no flags, and a window of 128 KiB (RFC 8878, section 3.1.1).
const FRAME_HEAD: [u8; 6] = [0x28, 0xb5, 0x2f, 0xfd, 0, 7 << 3];
const BLOCK_BYTES_MAX: usize = 128 << 10;
/// An empty raw block that ends the frame.
const LAST_BLOCK: [u8; 3] = [1, 0, 0];

/// Writes the state of `view` as [`write`](super::write) does, but without compression.
///
/// # Errors
/// When the disk or `out` fails, or the store closed the view meanwhile.
pub fn write_plain(view: &View, out: impl Write) -> Result<Header> {
    let (header, mut out) = write_head(view, out)?;
    out.write_all(&FRAME_HEAD)?;
    write_pairs(view, &header, &mut RawBlocks(&mut out))?;
    out.write_all(&LAST_BLOCK)?;
    write_end(out).map(|()| header)
}

/// Each write becomes a block, so the bytes of a pair do not depend on the pairs before it.
struct RawBlocks<W>(W);

impl<W: Write> Write for RawBlocks<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let block = &bytes[..bytes.len().min(BLOCK_BYTES_MAX)];
        self.0.write_all(&(block.len() << 3).to_le_bytes()[..3])?;
        self.0.write_all(block).map(|()| block.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
