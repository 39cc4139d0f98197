//! Reads the streams of one backup, in their order.

use super::{
    catalog::Record,
    pack::{Piece, no_thread},
    pick::{Picker, check_size},
};
use althing_protocol::{Error, Kind, Result};
use std::{
    sync::mpsc::{Receiver, SyncSender, sync_channel},
    thread,
};

/// Pieces that are opened before the caller asks for them.
const PIECES_AHEAD_MAX: usize = 8;

enum Item {
    Stream(String),
    Bytes(Vec<u8>),
    End,
}

/// An open backup. It gives only bytes that it has compared with their hash.
pub struct Reader {
    items: Receiver<Result<Item>>,
    /// The item that has ended the present stream.
    next: Option<Item>,
}

impl Reader {
    pub(super) fn begin(picker: Picker) -> Result<Self> {
        let (sender, items) = sync_channel(PIECES_AHEAD_MAX);
        let reading = thread::Builder::new().name("backup-read".into()).spawn(move || {
            let _ = sender.send(send_all(&picker, &sender).map(|()| Item::End));
        });
        reading.map(|_| Self { items, next: None }).map_err(no_thread)
    }

    /// The name of the next stream. The unread rest of the present stream is verified and skipped.
    ///
    /// # Errors
    /// `invalid` if the backup is damaged.
    pub fn next_stream(&mut self) -> Result<Option<String>> {
        while self.piece()?.is_some() {}
        match self.next.take() {
            Some(Item::Stream(name)) => Ok(Some(name)),
            end => {
                self.next = end;
                Ok(None)
            }
        }
    }

    /// Skips the rest of the present stream, even if it is damaged.
    pub fn skip(&mut self) -> Result<()> {
        while self.next.is_none() {
            if let Err(error) = self.piece()
                && error.kind != Kind::Invalid
            {
                return Err(error);
            }
        }
        Ok(())
    }

    /// The next bytes of the present stream, at most 1 MiB. None at the stream's end.
    ///
    /// # Errors
    /// `invalid` if the backup is damaged.
    pub fn piece(&mut self) -> Result<Option<Vec<u8>>> {
        if self.next.is_none() {
            match self.items.recv().map_err(|_| ended())?? {
                Item::Bytes(bytes) => return Ok(Some(bytes)),
                other => self.next = Some(other),
            }
        }
        Ok(None)
    }

    /// The rest of the present stream.
    ///
    /// # Errors
    /// `invalid` if the backup is damaged, or the stream has more than `bytes_max` bytes.
    pub fn bytes(&mut self, bytes_max: usize) -> Result<Vec<u8>> {
        let (mut pieces, mut bytes) = (Vec::new(), 0);
        while let Some(piece) = self.piece()? {
            bytes += piece.len();
            check_size(bytes, bytes_max)?;
            pieces.push(piece);
        }
        // A buffer that grows piece by piece would end with up to twice the size.
        Ok(<[_; 1]>::try_from(pieces).map_or_else(|several| several.concat(), |[only]| only))
    }
}

fn ended() -> Error {
    Error::conflict("backup: the reading has ended early; open the backup again")
}

/// Damage is sent as an error in the place of its bytes. Each other error ends the reading.
fn send_all(picker: &Picker, sender: &SyncSender<Result<Item>>) -> Result<()> {
    let send = |item: Result<Item>| match item {
        Err(error) if error.kind != Kind::Invalid => Err(error),
        item => sender.send(item).map_err(|_| ended()),
    };
    for block in picker.blocks() {
        let records = block.or_else(|error| send(Err(error)).map(|()| Vec::new()))?;
        // The bytes of the next pieces, from one request.
        let (mut fetched, mut taken) = (Vec::new(), 0);
        let mut open = |piece: &Piece, later: &[Record]| {
            let range = piece.range();
            if taken == fetched.len() {
                (fetched, taken) = (Vec::new(), 0);
                fetched = match picker.fetch(piece, end_of_row(piece, later)) {
                    // The damage may lie behind this piece.
                    Err(error) if error.kind == Kind::Invalid => picker.fetch(piece, range.end),
                    row => row,
                }?;
            }
            let stored = fetched[taken..][..(range.end - range.start) as usize].to_vec();
            taken += stored.len();
            picker.decrypt(piece, stored)
        };
        for (at, record) in records.iter().enumerate() {
            send(match record {
                Record::Stream { name, .. } => Ok(Item::Stream(name.clone())),
                Record::Piece(piece) => open(piece, &records[at + 1..]).map(Item::Bytes),
            })?;
        }
    }
    Ok(())
}

/// The end of the pieces that follow `first` both in the catalog and in its pack.
fn end_of_row(first: &Piece, later: &[Record]) -> u64 {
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
