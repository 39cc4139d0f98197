//! Deduplication index of the pieces and streams already in the archive.

use super::{
    Plan,
    catalog::{self, Record},
    manifest::{Manifest, Pack},
    medium::{Medium, failed},
    pack::{self, PackId, Piece, Run},
    split_damage,
    table::Table,
};
use althing_protocol::{Error, Hash, Result};
use std::{
    collections::BTreeMap,
    fs::File,
    io::Write,
    ops::Range,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

pub(super) struct KnownPieces {
    scratch: PathBuf,
    pieces: Table,
    /// Maps each stream version to a range in `lists`.
    versions: Table,
    /// Concatenated piece lists of versioned streams.
    lists: File,
    listed: u64,
    /// The packs that contain the known pieces, and the wrapped keys of their runs.
    pub(super) packs: BTreeMap<PackId, Pack>,
    pub(super) keys: BTreeMap<Run, String>,
}

impl KnownPieces {
    pub(super) fn new(scratch: &Path) -> Result<Self> {
        Ok(Self {
            scratch: scratch.into(),
            pieces: Table::new(scratch).map_err(failed(scratch))?,
            versions: Table::new(scratch).map_err(failed(scratch))?,
            lists: tempfile::tempfile_in(scratch).map_err(failed(scratch))?,
            listed: 0,
            packs: BTreeMap::new(),
            keys: BTreeMap::new(),
        })
    }

    /// Loads the pieces of an earlier backup. If its catalog is unreadable, the new backup is just larger.
    pub(super) fn learn(
        &mut self,
        medium: &dyn Medium,
        plan: &Plan,
        base: &Manifest,
    ) -> Result<()> {
        let stored = pack::sound(medium)?;
        // A pack that is mostly garbage is not reused. Its live pieces are stored again, and retention frees it.
        let is_worth = |id: &PackId| {
            let pack = base.packs.get(id).filter(|_| base.keys.contains_key(&id.run));
            pack.is_some_and(|it| stored.get(id) == Some(&it.bytes) && it.used >= it.bytes / 2)
        };
        let cipher = pack::cipher(&catalog::key(&plan.secret, plan.recipient.as_ref(), base.run))?;
        // The current stream's version and the start of its piece list.
        let mut stream = None;
        for block in &base.catalog {
            let Ok(records) = split_damage(base.block(medium, &cipher, block))? else {
                return Ok(());
            };
            for record in records {
                match record {
                    Record::Stream { version, .. } => {
                        self.close(stream)?;
                        stream = version.map(|version| (version, self.listed));
                    }
                    Record::Piece(piece) if is_worth(&piece.pack) => {
                        let id = piece.pack;
                        self.packs.entry(id).or_insert_with(|| base.packs[&id].clone());
                        self.keys.entry(id.run).or_insert_with(|| base.keys[&id.run].clone());
                        self.insert(piece)?;
                        if stream.is_some() {
                            let listed = self.lists.write_all(&piece.to_bytes());
                            listed.map_err(failed(&self.scratch))?;
                            self.listed += 1;
                        }
                    }
                    Record::Piece(_) => stream = None,
                }
            }
        }
        self.close(stream)
    }

    fn close(&mut self, stream: Option<(Hash, u64)>) -> Result<()> {
        let Some((version, start)) = stream else { return Ok(()) };
        let slot = [&version.0[..], &start.to_le_bytes(), &self.listed.to_le_bytes()].concat();
        self.versions.insert(&slot).map_err(failed(&self.scratch))
    }

    pub(super) fn insert(&mut self, piece: Piece) -> Result<()> {
        self.pieces.insert(&piece.to_bytes()).map_err(failed(&self.scratch))
    }

    pub(super) fn piece(&self, hash: &Hash) -> Result<Option<Piece>> {
        let slot = self.pieces.get(hash).map_err(failed(&self.scratch))?;
        Ok(slot.and_then(|slot| Piece::from_bytes(&slot)))
    }

    /// Returns the indices of a stream's pieces, for [`Self::listed`].
    pub(super) fn stream(&self, version: &Hash) -> Result<Option<Range<u64>>> {
        let slot = self.versions.get(version).map_err(failed(&self.scratch))?;
        let numbers = slot.as_ref().map(|slot| slot[version.0.len()..].as_chunks::<8>().0);
        Ok(numbers.map(|numbers| u64::from_le_bytes(numbers[0])..u64::from_le_bytes(numbers[1])))
    }

    pub(super) fn listed(&self, number: u64) -> Result<Piece> {
        let mut bytes = [0; Piece::BYTES];
        let read = self.lists.read_exact_at(&mut bytes, number * Piece::BYTES as u64);
        read.map_err(failed(&self.scratch))?;
        Piece::from_bytes(&bytes)
            .ok_or_else(|| Error::internal("backup: a temporary file is damaged"))
    }
}
