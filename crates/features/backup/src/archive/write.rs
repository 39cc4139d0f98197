//! Writes one backup.

use super::{
    Backup, Header, Place,
    catalog::{self, NAME_BYTES_MAX, Record},
    index::{self, Indexer},
    known::KnownPieces,
    manifest::{self, Manifest, Pack},
    medium::{Group, Medium},
    pack::{self, Key, PIECE_BYTES_MAX, PackId, Packer, Piece, Run},
    sweep,
};
use althing_protocol::{Error, Hash, Kind, PublicKey, Result};
use fastcdc::v2020::FastCDC;
use ring::aead::LessSafeKey;
use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, Read},
    mem,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};
use zstd::bulk::Compressor;

const PIECE_BYTES_MIN: usize = 32 << 10;
const PIECE_BYTES_USUAL: usize = 128 << 10;
/// Holds several pieces, to amortise moving leftover bytes to the front after chunking.
const BUFFER_BYTES: usize = 4 * PIECE_BYTES_MAX;
const COMPRESSION_LEVEL: i32 = 1;
const MARK_RENEWAL: Duration = Duration::from_secs(60);
/// The maximum number of manifests read to find the last backup with capsules.
const BASES_SEARCHED_MAX: usize = 100;

/// The settings of one backup.
pub struct Plan {
    /// The unencrypted metadata.
    pub header: Header,
    /// The public recovery key to encrypt to, or `None` for no encryption.
    pub recipient: Option<PublicKey>,
    /// Lets later backups decrypt the catalog. Deduplication only works between backups with the same secret.
    pub secret: [u8; 32],
    /// Directory for anonymous temporary files, which cannot outlive a crash.
    pub scratch: PathBuf,
    /// The space to leave free if the backup is on the same disk as `scratch`.
    pub reserve_bytes: u64,
}

/// How a stream's data should be processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// Apply content-defined chunking and compression.
    Plain,
    /// Already compressed or encrypted, so skip content-defined chunking and compression.
    Sealed,
}

/// A backup in progress. Dropping it before [`Self::finish`] deletes its packs, except in a bucket, where the next
/// backup reuses them.
pub struct Writer {
    medium: Arc<dyn Medium>,
    plan: Plan,
    run: Run,
    backup: Backup,
    known: KnownPieces,
    packer: Packer,
    /// The indexed packs of earlier runs, and whether each may hold capsules.
    unfinished: Vec<(PackId, bool)>,
    /// The wrapped data key, in manifest format.
    wrapped_key: String,
    catalog_cipher: Arc<LessSafeKey>,
    data_cipher: Arc<LessSafeKey>,
    compressor: Compressor<'static>,
    buffer: Vec<u8>,
    /// The catalog block being filled. `catalog` lists those already stored.
    block: Vec<u8>,
    catalog: Vec<Piece>,
    /// Bytes that this backup references in each pack.
    used: BTreeMap<PackId, u64>,
    marked: Instant,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Open,
    /// A stream is being written. The writer stays in this stage if that fails.
    InStream,
    /// The manifest is being written, and may exist even if the write reported an error.
    Publishing,
    Done,
}

impl Writer {
    pub(super) fn begin(medium: Arc<dyn Medium>, plan: Plan) -> Result<Self> {
        let resumes = matches!(medium.place(), Place::Bucket { .. });
        // Clean up interrupted backups first, since they may be filling the disk.
        if (resumes && index::trim(&*medium)? || !medium.list(Group::Running)?.is_empty())
            && let Err(error) = sweep::sweep(&*medium)
        {
            tracing::warn!(%error, "could not remove the packs of an interrupted backup");
        }
        let run = Run(rand::random());
        let data_key = Key::new(rand::random());
        let wrapped_key = manifest::wrap(plan.recipient.as_ref(), &run.0.to_le_bytes(), &data_key)?;
        let catalog_cipher =
            pack::cipher(&catalog::key(&plan.secret, plan.recipient.as_ref(), run))?;
        let indexer = resumes.then(|| Indexer {
            catalog_cipher: Arc::clone(&catalog_cipher),
            wrapped_key: wrapped_key.clone(),
            capsules: plan.header.capsules,
        });
        let recipient = plan.recipient.map(|key| key.to_string());
        let mut writer = Self {
            backup: Backup { header: plan.header.clone(), recipient, ..Backup::default() },
            known: KnownPieces::new(&plan.scratch)?,
            packer: Packer::new(Arc::clone(&medium), run, indexer.map(Arc::new)),
            unfinished: Vec::new(),
            data_cipher: pack::cipher(&data_key)?,
            compressor: Compressor::new(COMPRESSION_LEVEL).map_err(not_compressed)?,
            buffer: Vec::new(),
            block: Vec::new(),
            catalog: Vec::new(),
            used: BTreeMap::new(),
            marked: Instant::now(),
            stage: Stage::Open,
            medium,
            plan,
            run,
            wrapped_key,
            catalog_cipher,
        };
        // Write the marker first, so a sweep cannot delete packs that this backup will reuse.
        writer.medium.mark(&run.to_string())?;
        writer.learn()?;
        if resumes {
            writer.unfinished = index::learn(&*writer.medium, &writer.plan, &mut writer.known)?;
        }
        Ok(writer)
    }

    /// Loads the newest backup for deduplication. If capsules are included, also loads the last backup with capsules
    /// and the last complete one.
    fn learn(&mut self) -> Result<()> {
        let medium = &*self.medium;
        let header = &self.plan.header;
        let objects = manifest::list(medium)?;
        let last = objects.last().and_then(|newest| manifest::number_of(&newest.name));
        self.backup.id =
            manifest::new_id(last.unwrap_or(0).saturating_add(1), header.time_us, self.run);
        let mut is_newest = true;
        let mut lacks_capsules = true;
        for object in objects.iter().rev().take(BASES_SEARCHED_MAX) {
            let base = match Manifest::load(medium, object) {
                Err(error) if matches!(error.kind, Kind::Invalid | Kind::NotFound) => continue,
                base => base?,
            };
            let Header { realm, capsules, .. } = &base.backup.header;
            if *realm != header.realm {
                return Err(Error::conflict(format!(
                    "{}: holds the backups of another realm, {realm}; choose another place",
                    medium.place()
                )));
            }
            let is_enough = !header.capsules || *capsules && base.backup.gaps == 0;
            let brings_capsules = *capsules && mem::take(&mut lacks_capsules);
            if mem::take(&mut is_newest) || brings_capsules || is_enough {
                self.known.learn(medium, &self.plan, &base)?;
            }
            if is_enough {
                break;
            }
        }
        Ok(())
    }

    /// Reuses a stream from an earlier backup that has this `version` of it, and returns whether it did. A name and
    /// version must always identify the same bytes.
    ///
    /// # Errors
    /// On an I/O error in the archive or temporary files.
    pub fn reuse(&mut self, name: &str, version: &[u8]) -> Result<bool> {
        let version = version_hash(name, version);
        let Some(numbers) = self.known.stream(&version)? else { return Ok(false) };
        self.open_stream(name, Some(version))?;
        for number in numbers {
            self.note(self.known.listed(number)?)?;
        }
        self.stage = Stage::Open;
        Ok(true)
    }

    /// Adds a stream, and returns its size. With a `version`, the next backup can [reuse](Self::reuse) the stream.
    ///
    /// # Errors
    /// If reading `source` or writing the archive fails. The backup can then no longer be finished.
    pub fn add(
        &mut self,
        name: &str,
        version: Option<&[u8]>,
        content: Content,
        mut source: impl Read,
    ) -> Result<u64> {
        self.open_stream(name, version.map(|version| version_hash(name, version)))?;
        let before = self.backup.bytes;
        let mut buffer = mem::take(&mut self.buffer);
        let mut is_last = false;
        buffer.reserve_exact(BUFFER_BYTES);
        while !is_last {
            let room = BUFFER_BYTES - buffer.len();
            let read = source.by_ref().take(room as u64).read_to_end(&mut buffer);
            is_last = read.map_err(|error| not_read(name, error))? < room;
            let mut rest = &buffer[..];
            // A chunk boundary is only final once a maximum-size piece is buffered.
            while rest.len() >= PIECE_BYTES_MAX || (is_last && !rest.is_empty()) {
                let piece;
                (piece, rest) = rest.split_at(first_cut(rest, content));
                self.add_piece(piece, content)?;
            }
            let done = buffer.len() - rest.len();
            buffer.drain(..done);
        }
        (self.buffer, self.stage) = (buffer, Stage::Open);
        Ok(self.backup.bytes - before)
    }

    fn open_stream(&mut self, name: &str, version: Option<Hash>) -> Result<()> {
        self.check_is_open()?;
        if name.len() > NAME_BYTES_MAX {
            return Err(Error::invalid(format!(
                "backup: a name has more than {NAME_BYTES_MAX} bytes"
            )));
        }
        self.stage = Stage::InStream;
        self.backup.streams += 1;
        self.record(&Record::Stream { name: name.into(), version })
    }

    fn check_is_open(&self) -> Result<()> {
        match self.stage {
            Stage::Open => Ok(()),
            _ => Err(Error::conflict("backup: an earlier part failed; take the backup again")),
        }
    }

    fn add_piece(&mut self, plain: &[u8], content: Content) -> Result<()> {
        let hash = Hash::of(plain);
        if let Some(piece) = self.known.piece(&hash)? {
            return self.note(piece);
        }
        let piece = self.store(&Arc::clone(&self.data_cipher), hash, plain, content)?;
        self.known.insert(piece)?;
        self.note(piece)
    }

    fn store(
        &mut self,
        cipher: &Arc<LessSafeKey>,
        hash: Hash,
        plain: &[u8],
        content: Content,
    ) -> Result<Piece> {
        let compressed = (content == Content::Plain).then(|| self.compressor.compress(plain));
        let compressed = compressed.transpose().map_err(not_compressed)?;
        let body = compressed.as_deref().filter(|body| body.len() < plain.len()).unwrap_or(plain);
        self.packer.add(cipher, hash, plain.len(), body)
    }

    /// Appends `piece` to the current stream.
    fn note(&mut self, piece: Piece) -> Result<()> {
        let range = piece.range();
        *self.used.entry(piece.pack).or_default() += range.end - range.start;
        self.backup.bytes += u64::from(piece.plain_bytes);
        self.record(&Record::Piece(piece))
    }

    fn record(&mut self, record: &Record) -> Result<()> {
        if self.marked.elapsed() > MARK_RENEWAL {
            self.marked = Instant::now();
            self.medium.mark(&self.run.to_string())?;
        }
        let bytes = record.to_bytes();
        if self.block.len() + bytes.len() > PIECE_BYTES_MAX {
            self.store_block()?;
        }
        self.block.extend(bytes);
        Ok(())
    }

    fn store_block(&mut self) -> Result<()> {
        let block = mem::take(&mut self.block);
        let cipher = Arc::clone(&self.catalog_cipher);
        let piece = self.store(&cipher, Hash::of(&block), &block, Content::Plain)?;
        self.catalog.push(piece);
        Ok(())
    }

    /// Records the number of items missing from the backup.
    pub fn set_gaps(&mut self, gaps: u64) {
        self.backup.gaps = gaps;
    }

    /// Commits the backup by writing its manifest.
    ///
    /// # Errors
    /// If writing fails, or a pack has disappeared from the archive.
    pub fn finish(mut self) -> Result<Backup> {
        self.check_is_open()?;
        self.store_block()?;
        let manifest = self.manifest()?;
        if let Some(id) = manifest.missing_pack(&pack::list(&*self.medium)?.sizes) {
            return Err(Error::conflict(format!(
                "backup to {}: packs/{id} was deleted or changed during the backup; take the backup again",
                self.medium.place()
            )));
        }
        self.stage = Stage::Publishing;
        manifest.store(&*self.medium)?;
        self.stage = Stage::Done;
        Ok(manifest.backup)
    }

    fn manifest(&mut self) -> Result<Manifest> {
        let mut packs = self.packer.finish()?;
        self.backup.added_bytes = packs.values().map(|pack| pack.bytes).sum();
        self.known.packs.retain(|id, _| self.used.contains_key(id));
        packs.append(&mut self.known.packs);
        for (id, Pack { used, .. }) in &mut packs {
            *used = self.used.get(id).copied().unwrap_or(0);
        }
        let runs: BTreeSet<Run> = packs.keys().map(|id| id.run).collect();
        let mut keys = mem::take(&mut self.known.keys);
        let recipient = self.plan.recipient.as_ref();
        keys.retain(|run, _| runs.contains(run));
        keys.insert(self.run, self.wrapped_key.clone());
        let catalog_key = catalog::key(&self.plan.secret, recipient, self.run);
        let backup = self.backup.clone();
        let catalog = mem::take(&mut self.catalog);
        let mut manifest =
            Manifest { backup, run: self.run, catalog, catalog_key: String::new(), keys, packs };
        manifest.catalog_key = manifest::wrap(recipient, &manifest.context(), &catalog_key)?;
        Ok(manifest)
    }

    /// Cleans up after the run. On failure, a later backup or sweep finishes the job.
    fn clean_up(&mut self) -> Result<()> {
        if self.stage == Stage::Publishing {
            self.medium.remove(Group::Backups, &self.backup.id)?;
        }
        self.packer.close(self.stage == Stage::Done)?;
        self.medium.remove(Group::Running, &self.run.to_string())?;
        // Only a complete backup supersedes an interrupted run that included capsules.
        let is_complete = self.backup.header.capsules && self.backup.gaps == 0;
        self.unfinished.retain(|(_, has_capsules)| is_complete || !has_capsules);
        if self.stage != Stage::Done || self.unfinished.is_empty() {
            return Ok(());
        }
        self.unfinished.iter().try_for_each(|(id, _)| index::remove(&*self.medium, *id))?;
        sweep::sweep(&*self.medium)
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        if let Err(error) = self.clean_up() {
            tracing::warn!(%error, "a later backup will remove the remains of this one");
        }
    }
}

fn first_cut(bytes: &[u8], content: Content) -> usize {
    let cut = || FastCDC::new(bytes, PIECE_BYTES_MIN, PIECE_BYTES_USUAL, PIECE_BYTES_MAX).next();
    let by_content = (content == Content::Plain).then(cut).flatten();
    by_content.map_or(bytes.len().min(PIECE_BYTES_MAX), |cut| cut.length)
}

fn version_hash(name: &str, version: &[u8]) -> Hash {
    Hash::of(&[&Hash::of(name.as_bytes()).0, version].concat())
}

/// Converts a source's I/O error, preserving any Althing error that it wraps.
fn not_read(name: &str, error: io::Error) -> Error {
    error.downcast().unwrap_or_else(|error: io::Error| {
        Error::unavailable(format!("backup: {name} cannot be read: {error}; run `althing doctor`"))
    })
}

fn not_compressed(error: io::Error) -> Error {
    Error::internal(format!("backup: compression: {error}"))
}
