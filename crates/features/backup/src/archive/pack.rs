//! Packs: objects that hold a sequence of encrypted pieces.

use super::{
    Place,
    index::{self, Indexer},
    manifest::Pack,
    medium::{Group, Medium},
};
use althing_protocol::{Error, Hash, Kind, Result};
use bytes::{Bytes, BytesMut};
use data_encoding::BASE64;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt, mem,
    ops::Range,
    sync::Arc,
    thread::{self, JoinHandle},
};
use zeroize::Zeroizing;

pub(super) const PACK_BYTES_MAX: usize = 8 << 20;
pub(super) const PIECE_BYTES_MAX: usize = 1 << 20;
/// Maximum packs being encrypted and written in the background. Each costs about twice its size, since the allocator
/// retains freed buffers.
const PACKS_UNDER_WAY_MAX: usize = 2;
const TAG_BYTES: usize = 16;
/// An empty object with a pack's name and this suffix marks the pack as damaged.
const MARK: &str = ".damaged";

pub(super) type Key = Zeroizing<[u8; 32]>;

/// One backup attempt. It has a random number and its own key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct Run(pub(super) u64);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct PackId {
    pub(super) run: Run,
    number: u32,
}

/// A part of a stream, and its location.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct Piece {
    /// The hash of the plaintext.
    pub(super) hash: Hash,
    pub(super) pack: PackId,
    offset: u32,
    pub(super) stored_bytes: u32,
    pub(super) plain_bytes: u32,
}

/// Implements the text form used in manifests and file names.
macro_rules! as_text {
    ($($name:ident),*) => {$(
        impl From<$name> for String {
            fn from(value: $name) -> Self {
                value.to_string()
            }
        }

        impl TryFrom<String> for $name {
            type Error = String;

            fn try_from(text: String) -> Result<Self, String> {
                // Only the canonical form parses, so a sweep never mistakes an unrelated file for a pack.
                Self::parse(&text).filter(|value| value.to_string() == text).ok_or(text)
            }
        }
    )*};
}

as_text!(Run, PackId, Piece);

impl Run {
    fn parse(text: &str) -> Option<Self> {
        u64::from_str_radix(text, 16).ok().map(Self)
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl PackId {
    /// Returns a stable number for the pack, consecutive within its run.
    pub(super) fn ordinal(self) -> u64 {
        self.run.0.wrapping_add(self.number.into())
    }

    /// Returns the nonce for the pack's index. Its last word differs from that of all piece nonces.
    pub(super) fn index_nonce(self) -> Nonce {
        nonce([self.number, 0, 1])
    }

    fn parse(text: &str) -> Option<Self> {
        let (run, number) = text.split_once('-')?;
        Some(Self { run: Run::parse(run)?, number: number.parse().ok()? })
    }
}

impl fmt::Display for PackId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:06}", self.run, self.number)
    }
}

impl fmt::Display for Piece {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&BASE64.encode(&self.to_bytes()))
    }
}

impl Piece {
    pub(super) const BYTES: usize = 56;

    fn parse(text: &str) -> Option<Self> {
        Self::from_bytes(&BASE64.decode(text.as_bytes()).ok()?)
    }

    /// Serialises the piece, starting with its hash.
    pub(super) fn to_bytes(self) -> Vec<u8> {
        let numbers = [self.pack.number, self.offset, self.stored_bytes, self.plain_bytes];
        let numbers = numbers.map(u32::to_le_bytes);
        [&self.hash.0[..], &self.pack.run.0.to_le_bytes(), numbers.as_flattened()].concat()
    }

    /// Parses a piece. Returns `None` if it exceeds the size limits.
    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (hash, rest) = bytes.split_first_chunk()?;
        let (run, rest) = rest.split_first_chunk()?;
        let numbers: [[u8; 4]; 4] = rest.as_chunks().0.try_into().ok()?;
        let [number, offset, stored_bytes, plain_bytes] = numbers.map(u32::from_le_bytes);
        let pack = PackId { run: Run(u64::from_le_bytes(*run)), number };
        let piece = Self { hash: Hash(*hash), pack, offset, stored_bytes, plain_bytes };
        (piece.range().end <= PACK_BYTES_MAX as u64 && plain_bytes as usize <= PIECE_BYTES_MAX)
            .then_some(piece)
    }

    pub(super) fn range(&self) -> Range<u64> {
        u64::from(self.offset)..u64::from(self.offset) + u64::from(self.stored_bytes)
    }

    /// Each run has its own key and writes each location once, so the location is a safe nonce.
    fn nonce(&self) -> Nonce {
        nonce([self.pack.number, self.offset, 0])
    }

    /// Returns the plaintext if `stored` was encrypted for this location. The caller verifies the hash.
    pub(super) fn decrypt(&self, cipher: &LessSafeKey, mut stored: BytesMut) -> Option<Bytes> {
        let length = cipher.open_in_place(self.nonce(), Aad::empty(), &mut stored).ok()?.len();
        let mut plain = stored.freeze().slice(..length);
        let plain_bytes = self.plain_bytes as usize;
        if length < plain_bytes {
            plain = zstd::bulk::decompress(&plain, plain_bytes).ok()?.into();
        }
        (plain.len() == plain_bytes).then_some(plain)
    }
}

pub(super) fn cipher(key: &Key) -> Result<Arc<LessSafeKey>> {
    let key = UnboundKey::new(&CHACHA20_POLY1305, &**key).map_err(refused)?;
    Ok(Arc::new(LessSafeKey::new(key)))
}

fn nonce(words: [u32; 3]) -> Nonce {
    Nonce::assume_unique_for_key(std::array::from_fn(|at| words[at / 4].to_le_bytes()[at % 4]))
}

pub(super) fn refused(_: ring::error::Unspecified) -> Error {
    Error::internal("backup: the cipher refused its input")
}

/// The packs on a medium.
pub(super) struct Listing {
    pub(super) sizes: BTreeMap<PackId, u64>,
    /// Packs marked as damaged.
    pub(super) damaged: BTreeSet<PackId>,
    /// The size of each [`index`].
    pub(super) indexes: BTreeMap<PackId, u64>,
}

pub(super) fn list(medium: &dyn Medium) -> Result<Listing> {
    let objects = medium.list(Group::Packs)?;
    let ending_in = |ending: &str| {
        let id = |name: &str| PackId::try_from(name.strip_suffix(ending)?.to_owned()).ok();
        BTreeMap::from_iter(objects.iter().filter_map(|it| Some((id(&it.name)?, it.bytes))))
    };
    let damaged = ending_in(MARK).into_keys().collect();
    Ok(Listing { sizes: ending_in(""), damaged, indexes: ending_in(index::SUFFIX) })
}

/// The sizes of the packs that are not marked as damaged.
pub(super) fn sound(medium: &dyn Medium) -> Result<BTreeMap<PackId, u64>> {
    let Listing { mut sizes, damaged, .. } = list(medium)?;
    sizes.retain(|id, _| !damaged.contains(id));
    Ok(sizes)
}

/// Marks a pack as damaged, so later backups do not reuse it. Does nothing for single-file backups. In a folder, fails
/// if already marked.
pub(super) fn mark(medium: &dyn Medium, id: PackId) -> Result<()> {
    match medium.place() {
        Place::File(_) => Ok(()),
        _ => medium.put(Group::Packs, &format!("{id}{MARK}"), Vec::new()),
    }
}

pub(super) fn unmark(medium: &dyn Medium, id: PackId) -> Result<()> {
    medium.remove(Group::Packs, &format!("{id}{MARK}"))
}

/// Returns `range` of a pack, or describes the damage. An unreachable bucket does not count as damage.
pub(super) fn fetch(
    medium: &dyn Medium,
    id: PackId,
    range: Range<u64>,
) -> Result<Result<BytesMut, &'static str>> {
    let is_disk = !matches!(medium.place(), Place::Bucket { .. });
    match medium.get(Group::Packs, &id.to_string(), range.clone()).map(Bytes::from) {
        Ok(bytes) if bytes.len() as u64 == range.end - range.start => Ok(Ok(bytes.into())),
        Ok(_) => Ok(Err("is truncated")),
        Err(error) if error.kind == Kind::NotFound => Ok(Err("is missing")),
        Err(error) if error.kind == Kind::Unavailable && is_disk => Ok(Err("cannot be read")),
        Err(error) => Err(error),
    }
}

/// Fills the packs of one run. Other threads encrypt, hash and write the full packs.
pub(super) struct Packer {
    medium: Arc<dyn Medium>,
    indexer: Option<Arc<Indexer>>,
    id: PackId,
    bytes: Vec<u8>,
    pieces: Vec<(Piece, Arc<LessSafeKey>)>,
    under_way: VecDeque<JoinHandle<Result<(PackId, Pack)>>>,
    written: BTreeMap<PackId, Pack>,
}

impl Packer {
    pub(super) fn new(medium: Arc<dyn Medium>, run: Run, indexer: Option<Arc<Indexer>>) -> Self {
        let (bytes, pieces, under_way, written) = Default::default();
        Self { medium, indexer, id: PackId { run, number: 0 }, bytes, pieces, under_way, written }
    }

    /// Appends a piece. `body` is the plaintext, compressed if that makes it smaller.
    pub(super) fn add(
        &mut self,
        cipher: &Arc<LessSafeKey>,
        hash: Hash,
        plain_bytes: usize,
        body: &[u8],
    ) -> Result<Piece> {
        assert!(body.len() <= plain_bytes && plain_bytes <= PIECE_BYTES_MAX);
        let stored_bytes = body.len() + TAG_BYTES;
        if self.bytes.len() + stored_bytes > PACK_BYTES_MAX {
            self.send()?;
        }
        let piece = Piece {
            hash,
            pack: self.id,
            offset: self.bytes.len() as u32,
            stored_bytes: stored_bytes as u32,
            plain_bytes: plain_bytes as u32,
        };
        self.bytes.reserve_exact(PACK_BYTES_MAX - self.bytes.len());
        self.bytes.extend_from_slice(body);
        self.bytes.extend_from_slice(&[0; TAG_BYTES]);
        self.pieces.push((piece, Arc::clone(cipher)));
        Ok(piece)
    }

    fn send(&mut self) -> Result<()> {
        self.wait_until(PACKS_UNDER_WAY_MAX - 1)?;
        let medium = Arc::clone(&self.medium);
        let indexer = self.indexer.clone();
        let id = self.id;
        let mut bytes = mem::take(&mut self.bytes);
        let pieces = mem::take(&mut self.pieces);
        self.id.number += 1;
        let writing = thread::Builder::new().name("backup-pack".into()).spawn(move || {
            for (piece, cipher) in &pieces {
                let stored = &mut bytes[piece.offset as usize..][..piece.stored_bytes as usize];
                let (text, tag) = stored.split_at_mut(stored.len() - TAG_BYTES);
                let made = cipher.seal_in_place_separate_tag(piece.nonce(), Aad::empty(), text);
                tag.copy_from_slice(made.map_err(refused)?.as_ref());
            }
            let pack =
                Pack { bytes: bytes.len() as u64, used: 0, hash: Hash::of(&bytes).to_string() };
            // The index comes first, so a sweep that sees the pack also sees the index.
            if let Some(indexer) = indexer {
                indexer.store(&*medium, id, pack.clone(), &pieces)?;
            }
            medium.put(Group::Packs, &id.to_string(), bytes).map(|()| (id, pack))
        });
        self.under_way.push_back(writing.map_err(no_thread)?);
        Ok(())
    }

    fn wait_until(&mut self, under_way_max: usize) -> Result<()> {
        while self.under_way.len() > under_way_max
            && let Some(oldest) = self.under_way.pop_front()
        {
            let failed = |_| Error::internal("backup: a pack writer failed");
            let (id, pack) = oldest.join().map_err(failed)??;
            self.written.insert(id, pack);
        }
        Ok(())
    }

    /// Writes the last pack, and returns all packs.
    pub(super) fn finish(&mut self) -> Result<BTreeMap<PackId, Pack>> {
        if !self.pieces.is_empty() {
            self.send()?;
        }
        self.wait_until(0).map(|()| mem::take(&mut self.written))
    }

    /// Cleans up the run. If it finished, removes its indexes. Otherwise removes its packs, unless they are indexed.
    pub(super) fn close(&mut self, is_finished: bool) -> Result<()> {
        self.under_way.drain(..).for_each(|writing| drop(writing.join()));
        let mut ids = (0..self.id.number).map(|number| PackId { number, ..self.id });
        match (is_finished, &self.indexer) {
            (true, Some(_)) => ids.try_for_each(|id| index::remove(&*self.medium, id)),
            (false, None) => {
                ids.try_for_each(|id| self.medium.remove(Group::Packs, &id.to_string()))
            }
            _ => Ok(()),
        }
    }
}

pub(super) fn no_thread(error: std::io::Error) -> Error {
    Error::exhausted(format!("backup: cannot start a thread: {error}; try again later"))
}
