//! Reads the streams of one backup, in their order.

use super::{
    catalog::{Record, Source},
    damaged,
    manifest::{self, Manifest},
    pack::{self, Piece, Run, no_thread},
    shelf::Shelf,
};
use althing_protocol::{Error, Result, SecretKey};
use ring::aead::LessSafeKey;
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        mpsc::{Receiver, SyncSender, sync_channel},
    },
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
    pub(super) fn begin(
        shelf: Arc<dyn Shelf>,
        manifest: Manifest,
        key: Option<&SecretKey>,
    ) -> Result<Self> {
        let ciphers = Ciphers::open(&*shelf, &manifest, key)?;
        let (sender, items) = sync_channel(PIECES_AHEAD_MAX);
        let reading = thread::Builder::new().name("backup-read".into()).spawn(move || {
            let source = Source { shelf: &*shelf, manifest: &manifest };
            let _ = sender.send(send_all(source, &ciphers, &sender).map(|()| Item::End));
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
            if bytes > bytes_max {
                return Err(Error::invalid(format!(
                    "backup: a part has more than {bytes_max} bytes; use another backup, or a newer althing"
                )));
            }
            pieces.push(piece);
        }
        // A buffer that grows piece by piece would end with up to twice the size.
        Ok(<[_; 1]>::try_from(pieces).map_or_else(|several| several.concat(), |[only]| only))
    }
}

fn ended() -> Error {
    Error::conflict("backup: the reading has ended early; open the backup again")
}

struct Ciphers {
    catalog: Arc<LessSafeKey>,
    runs: BTreeMap<Run, Arc<LessSafeKey>>,
}

impl Ciphers {
    fn open(shelf: &dyn Shelf, manifest: &Manifest, key: Option<&SecretKey>) -> Result<Self> {
        let id = &manifest.backup.id;
        let refused =
            |why: String| Error::denied(format!("backup {id} in {}: {why}", shelf.place()));
        let key = match (&manifest.backup.recipient, key) {
            (None, _) => None,
            (Some(wanted), Some(key)) if *wanted == key.public().to_string() => Some(key),
            (Some(wanted), Some(key)) => {
                return Err(refused(format!(
                    "is encrypted to the recovery key {wanted}, but these words are the key {}; give the words \
                     that the realm had at the time of the backup",
                    key.public()
                )));
            }
            (Some(_), None) => {
                return Err(refused("is encrypted; give the words of the recovery key".into()));
            }
        };
        let open = |context: &[u8], wrap: &str| match manifest::unwrap(key, context, wrap) {
            Some(key) => pack::cipher(&key),
            None => Err(damaged(shelf, id, &[format!("backups/{id} is altered")])),
        };
        let runs =
            manifest.keys.iter().map(|(run, wrap)| Ok((*run, open(&run.0.to_le_bytes(), wrap)?)));
        Ok(Self {
            catalog: open(&manifest.context(), &manifest.catalog_key)?,
            runs: runs.collect::<Result<_>>()?,
        })
    }
}

fn send_all(
    source: Source<'_>,
    ciphers: &Ciphers,
    sender: &SyncSender<Result<Item>>,
) -> Result<()> {
    for block in &source.manifest.catalog {
        let records = source.block(&ciphers.catalog, block)?;
        // The bytes of the next pieces, from one request.
        let (mut fetched, mut taken) = (Vec::new(), 0);
        for (at, record) in records.iter().enumerate() {
            let item = match record {
                Record::Stream { name, .. } => Item::Stream(name.clone()),
                Record::Piece(piece) => {
                    let range = piece.range();
                    if taken == fetched.len() {
                        drop(fetched);
                        let end = end_of_row(piece, &records[at + 1..]);
                        (fetched, taken) = (source.fetch(piece, range.start..end)?, 0);
                    }
                    let stored = fetched[taken..][..(range.end - range.start) as usize].to_vec();
                    taken += stored.len();
                    let plain =
                        ciphers.runs.get(&piece.pack.run).and_then(|it| piece.open(it, stored));
                    Item::Bytes(plain.ok_or_else(|| source.fault(piece, "is altered"))?)
                }
            };
            sender.send(Ok(item)).map_err(|_| ended())?;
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
