//! Reads the streams of one backup, in their order. One thread fetches and decrypts, and the caller's thread hashes.

use super::{
    catalog::Record,
    pack::{Piece, no_thread},
    pick::{Picker, check_size},
    split_damage,
};
use althing_protocol::{Error, Hash, Result};
use bytes::{Bytes, BytesMut};
use std::sync::{Arc, mpsc};
use std::{iter::Flatten, mem, thread};

/// Approximate batch size. Batching avoids a thread wake-up for every small piece.
const BATCH_BYTES: u32 = 1 << 20;
/// Number of batches to read ahead.
const BATCHES_AHEAD_MAX: usize = 4;

enum Item {
    /// The name of the next stream. None after the last stream.
    Stream(Option<String>),
    Piece(Piece, Bytes),
}

/// A sequential backup reader. All returned data is hash-verified.
pub struct Reader {
    picker: Arc<Picker>,
    items: Flatten<mpsc::IntoIter<Vec<Result<Item>>>>,
    /// The [`Item::Stream`] that ended the current stream.
    next: Option<Option<String>>,
}

impl Reader {
    pub(super) fn begin(picker: Picker) -> Result<Self> {
        let (sender, batches) = mpsc::sync_channel(BATCHES_AHEAD_MAX);
        let picker = Arc::new(picker);
        let items = batches.into_iter().flatten();
        let reader = Self { picker: Arc::clone(&picker), items, next: None };
        let reading = thread::Builder::new().name("backup-read".into()).spawn(move || {
            let send = |batch| sender.send(batch).map_err(|_| ended());
            let _ = send(vec![send_all(&picker, send).map(|()| Item::Stream(None))]);
        });
        reading.map(|_| reader).map_err(no_thread)
    }

    /// Advances to the next stream and returns its name. Verifies and skips the rest of the current one.
    ///
    /// # Errors
    /// `invalid` if the backup is damaged.
    pub fn next_stream(&mut self) -> Result<Option<String>> {
        while self.piece()?.is_some() {}
        Ok(self.next.take_if(|name| name.is_some()).flatten())
    }

    /// Skips the rest of the current stream, even if it is corrupt.
    pub fn skip(&mut self) -> Result<()> {
        while self.next.is_none() {
            drop(split_damage(self.piece())?);
        }
        Ok(())
    }

    /// Reads up to 1 MiB of the current stream. Returns `None` at its end.
    ///
    /// # Errors
    /// `invalid` if the backup is damaged.
    pub fn piece(&mut self) -> Result<Option<Bytes>> {
        self.unverified()?.map(|(piece, plain)| self.picker.verify(&piece, plain)).transpose()
    }

    fn unverified(&mut self) -> Result<Option<(Piece, Bytes)>> {
        if self.next.is_none() {
            match self.items.next().ok_or_else(ended)?? {
                Item::Piece(piece, plain) => return Ok(Some((piece, plain))),
                Item::Stream(name) => self.next = Some(name),
            }
        }
        Ok(None)
    }

    /// Reads the rest of the current stream.
    ///
    /// # Errors
    /// `invalid` if the backup is damaged, or the stream has more than `bytes_max` bytes.
    pub fn bytes(&mut self, bytes_max: usize) -> Result<Vec<u8>> {
        let mut pieces = Vec::new();
        let mut bytes = 0;
        while let Some(piece) = self.piece()? {
            bytes += piece.len();
            check_size(bytes, bytes_max)?;
            pieces.push(piece);
        }
        // Concatenate once, since a growing buffer could allocate up to twice the size.
        Ok(pieces.concat())
    }

    /// Like [`bytes`](Self::bytes), but for a stream with a known `hash`. Avoids copying and hashes the data only once.
    pub fn pieces(&mut self, hash: Hash, bytes_max: usize) -> Result<Vec<Bytes>> {
        let mut pieces = Vec::new();
        let mut hasher = blake3::Hasher::new();
        while let Some((piece, plain)) = self.unverified()? {
            check_size(hasher.update(&plain).count() as usize, bytes_max)?;
            pieces.push((piece, plain));
        }
        if hasher.finalize() == hash.0 {
            return Ok(pieces.into_iter().map(|(_, plain)| plain).collect());
        }
        // Find the corrupt piece, to report and mark its pack.
        for (piece, plain) in pieces {
            self.picker.verify(&piece, plain)?;
        }
        Err(Error::invalid(format!(
            "chunk {hash}: its contents in the backup do not match; use another backup"
        )))
    }
}

fn ended() -> Error {
    Error::conflict("backup: reading ended early; open the backup again")
}

/// Sends all streams in batches. Corrupt data is replaced by an error item; other errors abort.
fn send_all(picker: &Picker, send: impl Fn(Vec<Result<Item>>) -> Result<()>) -> Result<()> {
    for block in picker.blocks() {
        let records =
            split_damage(block)?.or_else(|it| send(vec![Err(it)]).map(|()| Vec::new()))?;
        // Upcoming pieces, prefetched in one request.
        let mut fetched = BytesMut::new();
        let mut batch = Vec::new();
        let mut batch_bytes = 0;
        let mut open = |piece: &Piece, later: &[Record]| {
            if fetched.is_empty() {
                let row = split_damage(picker.fetch(piece, contiguous_end(piece, later)))?;
                // If the combined read fails, retry just this piece, since the damage may be further on.
                fetched = row.or_else(|_| picker.fetch(piece, piece.range().end))?;
            }
            let plain = picker.decrypt(piece, fetched.split_to(piece.stored_bytes as usize))?;
            Ok(Item::Piece(*piece, plain))
        };
        for (at, record) in records.iter().enumerate() {
            batch.push(match record {
                Record::Stream { name, .. } => Ok(Item::Stream(Some(name.clone()))),
                Record::Piece(piece) => {
                    batch_bytes += piece.plain_bytes;
                    split_damage(open(piece, &records[at + 1..]))?
                }
            });
            if batch_bytes >= BATCH_BYTES || at + 1 == records.len() {
                send(mem::take(&mut batch))?;
                batch_bytes = 0;
            }
        }
    }
    Ok(())
}

/// Returns the end offset of the run of pieces after `first` that are contiguous in both catalog and pack.
fn contiguous_end(first: &Piece, later: &[Record]) -> u64 {
    let mut end = first.range().end;
    for record in later {
        match record {
            Record::Stream { .. } => {}
            Record::Piece(next) if next.pack == first.pack && next.range().start == end => {
                end = next.range().end;
            }
            Record::Piece(_) => break,
        }
    }
    end
}
