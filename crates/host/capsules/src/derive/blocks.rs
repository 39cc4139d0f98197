//! The format of a cache file: encrypted blocks, an encrypted table of their lengths, and the table's length.
//!
//! Lengths are big-endian `u32` and count plaintext. Each part is bound to its cache key and position, so a torn,
//! reordered or renamed file fails to decrypt. All functions block.

use althing_keys::{Keys, LABEL_BYTES, TAG_BYTES};
use althing_protocol::Hash;
use bytes::Bytes;
use ring::aead::AES_256_GCM;
use std::{fs::File, ops::Range, os::unix::fs::FileExt, sync::Arc};

const FORMAT: &[u8] = b"althing cache v1";
const OVERHEAD_BYTES: u64 = (LABEL_BYTES + TAG_BYTES) as u64;
const LENGTH_BYTES: usize = size_of::<u32>();
/// Limits what a corrupt length can allocate. Enough for four million blocks.
const TABLE_BYTES_MAX: u64 = 16 << 20;

#[derive(Clone, Default)]
pub(super) struct Block {
    pub(super) in_result: Range<u64>,
    in_file: Range<u64>,
}

impl Block {
    /// Returns the position of the block that follows `blocks` and holds `length` bytes.
    pub(super) fn after(blocks: &[Self], length: u32) -> Self {
        let Self { in_result, in_file } = blocks.last().cloned().unwrap_or_default();
        let length = u64::from(length);
        Self {
            in_result: in_result.end..in_result.end + length,
            in_file: in_file.end..in_file.end + length + OVERHEAD_BYTES,
        }
    }

    /// The size on disk, including the block's entry in the table.
    pub(super) fn stored_bytes(&self) -> u64 {
        self.in_file.end - self.in_file.start + LENGTH_BYTES as u64
    }
}

#[derive(Clone, Copy)]
enum Part {
    Block = 0,
    Table = 1,
}

/// An open cache file. Every failure is just a cache miss, so methods return `None` without a reason.
pub(super) struct BlockFile {
    pub(super) file: Arc<File>,
    pub(super) keys: Arc<Keys>,
    pub(super) key: Hash,
}

impl BlockFile {
    pub(super) fn write_block(&self, block: &Block, plain: &[u8]) -> Option<()> {
        self.write(Part::Block, block.in_file.start, plain)
    }

    pub(super) fn read_block(&self, block: &Block) -> Option<Bytes> {
        self.read(Part::Block, block.in_file.clone())
    }

    pub(super) fn write_table(&self, blocks: &[Block]) -> Option<()> {
        let lengths = blocks.iter().map(|it| (it.in_result.end - it.in_result.start) as u32);
        let table: Vec<u8> = lengths.flat_map(u32::to_be_bytes).collect();
        let length = u32::try_from(table.len()).ok()?;
        let place = Block::after(blocks, length).in_file;
        self.write(Part::Table, place.start, &table)?;
        self.file.write_all_at(&length.to_be_bytes(), place.end).ok()
    }

    pub(super) fn read_table(&self) -> Option<Vec<Block>> {
        let end = self.file.metadata().ok()?.len().checked_sub(LENGTH_BYTES as u64)?;
        let mut length = [0; LENGTH_BYTES];
        self.file.read_exact_at(&mut length, end).ok()?;
        let length = TABLE_BYTES_MAX.min(u32::from_be_bytes(length).into());
        let table = self.read(Part::Table, end.checked_sub(length + OVERHEAD_BYTES)?..end)?;
        let mut blocks = Vec::new();
        for length in table.as_chunks().0 {
            blocks.push(Block::after(&blocks, u32::from_be_bytes(*length)));
        }
        Some(blocks)
    }

    fn write(&self, part: Part, offset: u64, plain: &[u8]) -> Option<()> {
        let mut stored = Vec::new();
        self.keys.encrypt(&AES_256_GCM, &self.context(part, offset), plain, &mut stored).ok()?;
        self.file.write_all_at(&stored, offset).ok()
    }

    fn read(&self, part: Part, place: Range<u64>) -> Option<Bytes> {
        let mut stored = vec![0; (place.end - place.start) as usize];
        self.file.read_exact_at(&mut stored, place.start).ok()?;
        let context = self.context(part, place.start);
        let length = self.keys.decrypt(&AES_256_GCM, &context, &mut stored).ok()??.len();
        Some(Bytes::from(stored).slice(LABEL_BYTES..LABEL_BYTES + length))
    }

    fn context(&self, part: Part, offset: u64) -> Vec<u8> {
        [FORMAT, &self.key.0, &[part as u8], &offset.to_be_bytes()].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_keys::Secret;

    const PIECES: [&[u8]; 2] = [b"first", b"second"];

    fn written() -> BlockFile {
        let keys = Arc::new(Keys::of(Secret::random()));
        let file = Arc::new(tempfile::tempfile().unwrap());
        let file = BlockFile { file, keys, key: Hash([1; 32]) };
        let mut blocks = Vec::new();
        for piece in PIECES {
            let block = Block::after(&blocks, piece.len() as u32);
            file.write_block(&block, piece).unwrap();
            blocks.push(block);
        }
        file.write_table(&blocks).unwrap();
        file
    }

    fn read(file: &BlockFile) -> Option<Vec<Bytes>> {
        file.read_table()?.iter().map(|block| file.read_block(block)).collect()
    }

    #[test]
    fn a_file_is_readable_only_under_its_own_key() {
        assert_eq!(read(&written()).unwrap(), PIECES);
        assert_eq!(read(&BlockFile { key: Hash([2; 32]), ..written() }), None);
    }

    #[test]
    fn every_changed_byte_and_every_truncation_is_detected() {
        for offset in 0..written().file.metadata().unwrap().len() {
            let damaged = written();
            let mut byte = [0];
            damaged.file.read_exact_at(&mut byte, offset).unwrap();
            damaged.file.write_all_at(&[!byte[0]], offset).unwrap();
            assert_eq!(read(&damaged), None);
            damaged.file.set_len(offset).unwrap();
            assert_eq!(read(&damaged), None);
        }
    }
}
