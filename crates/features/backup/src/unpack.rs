//! Restores a backup into a stopped node's directories. All functions block.

use crate::{
    archive::{Archive, Backup, Place, Reader},
    files::{self, FILE_BYTES_MAX},
    streams::Stream,
};
use althing_capsules::backup::{CHUNK_BYTES_MAX, Refill, leave_keys};
use althing_protocol::{Error, Kind, Result, SecretKey, limits::IMAGE_BYTES_MAX};
use althing_realm::{Owner, Rebuild, Recovered, RollCall, Verified};
use bytes::{Buf, Bytes};
use std::{
    io::{self, Read},
    path::Path,
};
use zeroize::Zeroizing;

/// Size limit for the realm keys and the list of missing items.
pub(crate) const LIST_BYTES_MAX: usize = 16 << 20;

/// A backup that is open for a restore.
pub struct Source {
    /// The backup.
    pub backup: Backup,
    reader: Reader,
    /// The reader's current stream.
    stream: Option<Stream>,
    /// In a partial restore: the damaged streams that were left out.
    skipped: Option<Vec<Stream>>,
}

/// The result of a restore.
#[derive(Clone, Debug)]
pub struct Unpacked {
    /// The result of verifying the log and state.
    pub verified: Verified,
    /// The result of the recovery that made this node the only member.
    pub recovered: Recovered,
    /// The number of images.
    pub images: u64,
    /// The number of chunks.
    pub chunks: u64,
    /// Messages about items missing from the backup.
    pub gaps: Vec<String>,
    /// Paths of capsules left incomplete by a partial restore.
    pub lost: Vec<String>,
}

impl Source {
    /// Opens `backup` with the recovery key. A partial restore skips damage, except in the state or the log.
    ///
    /// # Errors
    /// When the backup is damaged, or needs another key.
    pub fn open(
        place: &Place,
        backup: Backup,
        key: Option<&SecretKey>,
        is_partial: bool,
    ) -> Result<Self> {
        let reader = Archive::open(place)?.read(&backup, key)?;
        let mut source = Self { backup, reader, stream: None, skipped: is_partial.then(Vec::new) };
        source.advance().map(|()| source)
    }

    /// Reads the current stream. Returns `None` if it is corrupt and this is a partial restore.
    fn salvage<T>(&mut self, read: impl FnOnce(&mut Reader) -> Result<T>) -> Result<Option<T>> {
        match (read(&mut self.reader), &mut self.skipped) {
            (Err(error), Some(skipped)) if error.kind == Kind::Invalid => {
                skipped.extend(self.stream.clone());
                Ok(None)
            }
            (bytes, _) => bytes.map(Some),
        }
    }

    fn advance(&mut self) -> Result<()> {
        if self.skipped.is_some() {
            self.reader.skip()?;
        }
        self.stream = self.reader.next_stream()?.as_deref().map(Stream::parse).transpose()?;
        Ok(())
    }

    /// Returns the next data directory file's relative path and contents. None after the last file.
    ///
    /// # Errors
    /// When the backup is damaged.
    pub fn next_file(&mut self) -> Result<Option<(String, Vec<u8>)>> {
        while let Some(Stream::File(path)) = self.stream.clone() {
            files::check_path(&path)?;
            let bytes = self.salvage(|it| it.bytes(FILE_BYTES_MAX))?;
            self.advance()?;
            if let Some(bytes) = bytes {
                return Ok(Some((path, bytes)));
            }
        }
        Ok(None)
    }

    /// Whether the state and the log, which every restore needs, are intact.
    pub fn has_state_and_log(mut self) -> bool {
        while let Ok(Some(_)) = self.next_file() {}
        let read = |due| self.read(&due, |bytes| Ok(io::copy(bytes, &mut io::sink()))).is_ok();
        [Stream::State, Stream::Log].into_iter().all(read)
    }

    /// Writes the state into the new folder `realm`.
    pub(crate) fn state(&mut self, realm: &Path) -> Result<Rebuild> {
        while self.next_file()?.is_some() {}
        self.read(&Stream::State, |state| Rebuild::begin(realm, state))
    }

    /// Restores into the folder `realm`, with `owner`'s node as the only member. Writes chunks and realm keys to
    /// `capsules` if given, and otherwise only reads them. Calls `ask` with the backup's members before the slow phase.
    ///
    /// # Errors
    /// When the backup is damaged, or the disk fails. The caller removes `realm` then.
    pub fn unpack(
        mut self,
        realm: &Path,
        capsules: Option<&Path>,
        owner: Owner,
        ask: impl FnOnce(&RollCall) -> Result<()>,
    ) -> Result<Unpacked> {
        let rebuild = self.state(realm)?;
        let id = rebuild.realm();
        if id.to_string() != self.backup.header.realm {
            return Err(damaged(&format!("its state belongs to realm {id}")));
        }
        ask(&RollCall::of_state(id, &rebuild.view())?)?;
        let verified = self.read(&Stream::Log, |log| rebuild.log(log))?;
        let refill = capsules.filter(|_| self.backup.header.capsules).map(Refill::begin);
        let mut refill = refill.transpose()?;
        let mut keys = None;
        let mut images = 0;
        let mut chunks = 0;
        let list = |reader: &mut Reader| reader.bytes(LIST_BYTES_MAX);
        let gaps = loop {
            match self.stream {
                Some(Stream::Image(_)) => {
                    if let Some(image) = self.salvage(|it| it.bytes(IMAGE_BYTES_MAX))? {
                        rebuild.image(&image)?;
                        images += 1;
                    }
                }
                Some(Stream::Keys) => keys = self.salvage(list)?.map(Zeroizing::new),
                Some(Stream::Chunk(name)) if refill.as_ref().is_some_and(|it| it.has(name)) => {
                    chunks += 1;
                }
                Some(Stream::Chunk(name)) => {
                    if let Some(pieces) = self.salvage(|it| it.pieces(name, CHUNK_BYTES_MAX))? {
                        refill.as_mut().map_or(Ok(()), |refill| refill.chunk(name, &pieces))?;
                        chunks += 1;
                    }
                }
                Some(Stream::Gaps) => break self.salvage(list)?,
                None if self.skipped.is_some() => break None,
                _ => return Err(damaged("its end is missing")),
            }
            self.advance()?;
        };
        let gaps = gaps.map(|list| serde_json::from_slice::<Vec<String>>(&list)).transpose();
        let mut gaps = gaps
            .map_err(|_| damaged("its final list of missing items is invalid"))?
            .unwrap_or_default();
        refill.as_mut().map_or(Ok(()), Refill::finish)?;
        let lost = match capsules.filter(|_| self.skipped.is_some()) {
            Some(dir) => althing_capsules::inventory(dir, &rebuild.view())?.incomplete,
            None => Vec::new(),
        };
        let mut skipped = self.skipped.unwrap_or_default();
        // A corrupt catalog block also loses its streams' names.
        let lacks_keys = keys.is_none() && (chunks > 0 || !lost.is_empty());
        if lacks_keys && !skipped.is_empty() && !skipped.contains(&Stream::Keys) {
            skipped.push(Stream::Keys);
        }
        gaps.extend(skipped.iter().filter_map(left_out));
        let recovered = rebuild.finish(owner)?;
        if let Some((dir, keys)) = capsules.zip(keys) {
            leave_keys(dir, &keys, &id, &owner.node)?;
        }
        Ok(Unpacked { verified, recovered, images, chunks, gaps, lost })
    }

    /// Passes the expected next stream to `take`.
    fn read<T>(
        &mut self,
        due: &Stream,
        take: impl FnOnce(&mut Pieces<'_>) -> Result<T>,
    ) -> Result<T> {
        if self.stream.as_ref() != Some(due) {
            return Err(damaged(&format!("its {due} is missing")));
        }
        let mut pieces = Pieces { reader: &mut self.reader, piece: Bytes::new(), failure: None };
        let taken = take(&mut pieces);
        // Prefer the archive's error to the parser's unexpected EOF.
        let taken = pieces.failure.map_or(taken, Err)?;
        self.advance().map(|()| taken)
    }
}

/// Returns the warning for a skipped stream. Chunks and images are reported via their capsules and programs instead.
fn left_out(stream: &Stream) -> Option<String> {
    match stream {
        Stream::File(path) => Some(format!("the file {path} is damaged in the backup; write it again")),
        Stream::Keys => Some(
            "the realm keys are damaged in the backup, so a new machine cannot decrypt files; run `althing realm-keys \
             import`, or restore another backup"
                .into(),
        ),
        _ => None,
    }
}

fn damaged(reason: &str) -> Error {
    Error::invalid(format!("backup: {reason}; use another backup"))
}

/// Adapts the current stream to `Read`.
struct Pieces<'a> {
    reader: &'a mut Reader,
    piece: Bytes,
    failure: Option<Error>,
}

impl Read for Pieces<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        while self.piece.is_empty() {
            match self.reader.piece() {
                Ok(Some(piece)) => self.piece = piece,
                Ok(None) => break,
                Err(error) => return Err(io::Error::other(&*self.failure.insert(error).message)),
            }
        }
        (&mut self.piece).reader().read(bytes)
    }
}
