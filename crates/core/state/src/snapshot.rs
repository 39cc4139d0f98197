//! Serialises the entire state as a byte stream.
//!
//! # Bytes
//! Integers are little-endian.
//!
//! | part | bytes |
//! |---|---|
//! | magic | `althsnap` |
//! | format version | u32: the semantics version in force |
//! | header | u32 length of the genesis, genesis; u32 length of the position, position (as in [`tables`]); state hash (32); pairs (u64) |
//! | pairs | one zstd frame: for each, in key order, u32 length of the key, keyspace ‖ 0 ‖ key; u32 length of the value, value |
//! | check | BLAKE3 (32) of all bytes before it |
//!
//! Two snapshots of the same state at the same entry hold the same header and pairs; compressed
//! bytes depend on the library's version and are not compared.
//!
//! The reader trusts no input. It checks lengths against the limits before it allocates, requires ascending keys,
//! verifies the check, and recomputes the state hash from the pairs. That proves only that the *stream* is intact. The
//! caller must compare the state hash with a checkpoint that it trusts.

mod plain;

pub use plain::write_plain;

use crate::{
    Applied, KEYSPACE_BYTES_MAX, Key, Options, StateError, Store, Value, View, decode_semantics,
    digest::StateSum, key::shown, scope::check_pair, tables,
};
use althing_protocol::{Hash, SEMANTICS, SEMANTICS_FIRST, limits};
use std::{
    io::{self, BufRead, BufReader, Read, Write},
    path::Path,
};

/// The newest version that this program reads. All versions up to it have the same layout.
pub const FORMAT: u32 = SEMANTICS;

const MAGIC: &[u8; 8] = b"althsnap";
const GENESIS_BYTES_MAX: usize = limits::VALUE_BYTES_MAX;
const STORED_KEY_BYTES_MAX: usize = KEYSPACE_BYTES_MAX + 1 + limits::KEY_BYTES_MAX;
/// Level 3 needs a 2 MiB window, so frames that require more than 8 MiB are rejected.
const ZSTD_LEVEL: i32 = 3;
const ZSTD_WINDOW_LOG_MAX: u32 = 23;

/// An error while writing or restoring a snapshot.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotError {
    /// The magic bytes do not match.
    #[error("snapshot: not an Althing snapshot")]
    NotSnapshot,
    /// The snapshot has a newer format than this program supports.
    #[error(
        "snapshot: format version {found}, this program reads up to {known}; use a newer program"
    )]
    NewerFormat {
        /// Version in the stream.
        found: u32,
        /// The newest version this program reads.
        known: u32,
    },
    /// The stream ends too early.
    #[error("snapshot: truncated; transfer it again")]
    Truncated,
    /// The stream is malformed, or fails its check.
    #[error("snapshot: damaged: {0}; transfer it again")]
    Damaged(String),
    /// The pairs do not match the state hash in the header.
    #[error(
        "snapshot: its state hash is {computed}, its header says {claimed}; fetch it from another node"
    )]
    StateHash {
        /// Hash of the pairs.
        computed: Hash,
        /// Hash in the header.
        claimed: Hash,
    },
    /// The snapshot belongs to another realm.
    #[error(
        "snapshot: contains the state of realm {found}, not of realm {expected}; use this realm's snapshot"
    )]
    OtherRealm {
        /// The snapshot's realm.
        found: althing_protocol::RealmId,
        /// The expected realm.
        expected: althing_protocol::RealmId,
    },
    /// The stream cannot be read or written.
    #[error("snapshot: {0}")]
    Io(#[source] io::Error),
    /// The store cannot be read or written.
    #[error(transparent)]
    State(#[from] StateError),
}

impl From<io::Error> for SnapshotError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::UnexpectedEof => Self::Truncated,
            _ => Self::Io(error),
        }
    }
}

type Result<T> = std::result::Result<T, SnapshotError>;

/// The header of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The semantics version in force, which is also the format version.
    pub semantics: u32,
    /// The realm's encoded genesis.
    pub genesis: Vec<u8>,
    /// Position of the last applied entry.
    pub applied: Applied,
    /// The state hash at `applied`.
    pub state_hash: Hash,
    /// Number of key-value pairs in the state.
    pub pairs: u64,
}

/// Writes a snapshot of `view`, which reads every pair. See [`View::state_hash`] for the extra cost of unflushed
/// changes.
///
/// # Errors
/// When the disk or `out` fails, or the store closed the view meanwhile.
pub fn write(view: &View, out: impl Write) -> Result<Header> {
    let (header, out) = write_head(view, out)?;
    let mut frame = zstd::stream::write::Encoder::new(out, ZSTD_LEVEL)?;
    write_pairs(view, &header, &mut frame)?;
    write_end(frame.finish()?).map(|()| header)
}

fn write_head<W: Write>(view: &View, out: W) -> Result<(Header, Hashing<W>)> {
    let (sum, pairs) = view.tally()?;
    let header = Header {
        semantics: view.semantics()?,
        genesis: view.genesis().to_vec(),
        applied: view.applied().clone(),
        state_hash: sum.hash(),
        pairs,
    };
    let mut out = Hashing::new(out);
    out.write_all(MAGIC)?;
    out.write_all(&header.semantics.to_le_bytes())?;
    write_block(&mut out, &header.genesis)?;
    write_block(&mut out, &header.applied.encode())?;
    out.write_all(&header.state_hash.0)?;
    out.write_all(&header.pairs.to_le_bytes())?;
    Ok((header, out))
}

fn write_pairs(view: &View, header: &Header, frame: &mut impl Write) -> Result<()> {
    let mut written = 0;
    for pair in view.pairs()? {
        let (key, value) = pair?;
        write_block(frame, key.as_bytes())?;
        write_block(frame, &value)?;
        written += 1;
    }
    assert_eq!(written, header.pairs, "the pairs of a view are counted before they are written");
    Ok(())
}

fn write_end(mut out: Hashing<impl Write>) -> Result<()> {
    let check = out.hash();
    out.inner.write_all(&check.0)?;
    Ok(out.inner.flush()?)
}

/// Reads the header alone, without checking the rest.
///
/// # Errors
/// When the input is not a snapshot, has a newer format, or is too short.
pub fn read_header(input: impl Read) -> Result<Header> {
    Header::read(&mut Hashing::new(BufReader::new(input)))
}

/// Atomically creates a store at `path` from the snapshot in `input`. An existing store is replaced, and its views stay
/// valid. With `genesis`, a snapshot of another realm is refused.
///
/// # Errors
/// When the snapshot is invalid, or the disk fails.
pub fn restore(
    path: &Path,
    input: impl Read,
    genesis: Option<&[u8]>,
    options: &Options,
) -> Result<Store> {
    let unpacking = Unpacking::begin(input, genesis)?;
    let header = unpacking.header.clone();
    Store::build(path, options, |db| {
        tables::initialise(db, &header.genesis, &header.applied, |filler| {
            unpacking.fill(filler, |_| true)
        })
    })
}

/// Verifies a whole snapshot without storing it. Refuses the same snapshots as [`restore`] and
/// [`Tip::replace`](crate::Tip::replace).
///
/// # Errors
/// When the snapshot is invalid, or cannot be read.
pub fn check(input: impl Read, genesis: Option<&[u8]>) -> Result<Header> {
    let Unpacking { header, input } = Unpacking::begin(input, genesis)?;
    let mut sum = StateSum::empty();
    read_pairs(input, &header, |key, value| {
        sum.add(key, value);
        Ok(())
    })?;
    header.expect(&sum)?;
    Ok(header)
}

/// Calls `take` for each key-value pair in a snapshot.
///
/// # Errors
/// When the snapshot is corrupt. `take` may already have received corrupt pairs.
pub fn each(input: impl Read, mut take: impl FnMut(&Key, &[u8])) -> Result<()> {
    let Unpacking { header, input } = Unpacking::begin(input, None)?;
    read_pairs(input, &header, |key, value| {
        take(key, value);
        Ok(())
    })
}

/// A snapshot whose header has been read.
pub(crate) struct Unpacking<R> {
    pub(crate) header: Header,
    input: Hashing<BufReader<R>>,
}

impl<R: Read> Unpacking<R> {
    /// Reads the header. If `genesis` is given, rejects a snapshot of another realm.
    pub(crate) fn begin(input: R, genesis: Option<&[u8]>) -> Result<Self> {
        let mut input = Hashing::new(BufReader::new(input));
        let header = Header::read(&mut input)?;
        if let Some(expected) = genesis.filter(|genesis| *genesis != header.genesis) {
            return Err(SnapshotError::OtherRealm {
                found: althing_protocol::realm_id(&header.genesis),
                expected: althing_protocol::realm_id(expected),
            });
        }
        Ok(Self { header, input })
    }

    /// Stores the pairs that `keeps` selects, and the semantics version. Verifies all pairs against the header.
    pub(crate) fn fill(
        self,
        filler: &mut tables::Filler<'_>,
        keeps: impl Fn(&Key) -> bool,
    ) -> Result<()> {
        let mut sum = StateSum::empty();
        read_pairs(self.input, &self.header, |key, value| {
            sum.add(key, value);
            if keeps(key) || *key == Key::semantics() {
                filler.put(key, value)?;
            }
            Ok(())
        })?;
        self.header.expect(&sum)
    }
}

/// Reads the zstd frame and verifies the trailing checksum.
fn read_pairs<R: BufRead>(
    input: Hashing<R>,
    header: &Header,
    mut put: impl FnMut(&Key, &[u8]) -> Result<()>,
) -> Result<()> {
    let mut frame = zstd::stream::read::Decoder::with_buffer(input)?.single_frame();
    frame.window_log_max(ZSTD_WINDOW_LOG_MAX)?;
    let mut last: Option<Key> = None;
    let pairs = header.pairs;
    let semantics_key = Key::semantics();
    let mut semantics = None;
    for _ in 0..pairs {
        let (key, value) = read_pair(&mut frame)?;
        if last.is_some_and(|last| last >= key) {
            return Err(SnapshotError::Damaged(format!("key {key:?} is out of order")));
        }
        put(&key, &value)?;
        if key == semantics_key {
            semantics = Some(value);
        }
        last = Some(key);
    }
    if frame.read(&mut [0]).map_err(in_frame)? != 0 {
        return Err(SnapshotError::Damaged(format!("more than {pairs} pairs")));
    }

    let mut input = frame.finish();
    let computed = input.hash();
    let mut stored = [0; 32];
    input.inner.read_exact(&mut stored)?;
    if computed.0 != stored {
        return Err(SnapshotError::Damaged("its bytes do not match their checksum".to_owned()));
    }
    if input.inner.read(&mut [0])? != 0 {
        return Err(SnapshotError::Damaged("bytes after its end".to_owned()));
    }
    if decode_semantics(semantics.as_deref()).ok() != Some(header.semantics) {
        let reason = "its format version is not the number of its semantics";
        return Err(SnapshotError::Damaged(reason.to_owned()));
    }
    Ok(())
}

fn read_pair(frame: &mut impl Read) -> Result<(Key, Value)> {
    let bytes = read_block(frame, "key", STORED_KEY_BYTES_MAX)?;
    let damaged = || format!("key {} has no keyspace", shown(&bytes));
    let key = Key::from_stored(&bytes).ok_or_else(|| SnapshotError::Damaged(damaged()))?;
    let value = read_block(frame, "value", limits::STORED_VALUE_BYTES_MAX)?;
    check_pair(&key, Some(&value)).map_err(|e| SnapshotError::Damaged(e.to_string()))?;
    Ok((key, value.into()))
}

impl Header {
    fn expect(&self, sum: &StateSum) -> Result<()> {
        let computed = sum.hash();
        let claimed = self.state_hash;
        match computed == claimed {
            true => Ok(()),
            false => Err(SnapshotError::StateHash { computed, claimed }),
        }
    }

    /// Reads magic, version and header.
    fn read(input: &mut impl Read) -> Result<Self> {
        let mut magic = [0; 8];
        input.read_exact(&mut magic)?;
        if magic != *MAGIC {
            return Err(SnapshotError::NotSnapshot);
        }
        let semantics = u32::from_le_bytes(read_array(input)?);
        match semantics {
            SEMANTICS_FIRST..=FORMAT => {}
            0 => return Err(SnapshotError::Damaged("format version 0".to_owned())),
            found => {
                return Err(SnapshotError::NewerFormat { found, known: FORMAT });
            }
        }
        let genesis = read_block(input, "genesis", GENESIS_BYTES_MAX)?;
        let applied = read_block(input, "position", Applied::ENCODED_BYTES_MAX)?;
        let applied = Applied::decode(&applied)
            .ok_or_else(|| SnapshotError::Damaged("its position is too short".to_owned()))?;
        let state_hash = Hash(read_array(input)?);
        let pairs = u64::from_le_bytes(read_array(input)?);
        Ok(Self { semantics, genesis, applied, state_hash, pairs })
    }
}

fn write_block(out: &mut impl Write, bytes: &[u8]) -> Result<()> {
    let Ok(length) = u32::try_from(bytes.len()) else {
        unreachable!("all that a store holds is below 4 GiB")
    };
    out.write_all(&length.to_le_bytes())?;
    out.write_all(bytes)?;
    Ok(())
}

/// Reads a length-prefixed block. Checks the length before allocating.
fn read_block(input: &mut impl Read, what: &str, bytes_max: usize) -> Result<Vec<u8>> {
    let length = u32::from_le_bytes(read_array(input)?) as usize;
    if length > bytes_max {
        return Err(SnapshotError::Damaged(format!(
            "a {what} of {length} bytes, the limit is {bytes_max}"
        )));
    }
    let mut bytes = vec![0; length];
    input.read_exact(&mut bytes).map_err(in_frame)?;
    Ok(bytes)
}

fn read_array<const N: usize>(input: &mut impl Read) -> Result<[u8; N]> {
    let mut bytes = [0; N];
    input.read_exact(&mut bytes).map_err(in_frame)?;
    Ok(bytes)
}

/// zstd reports malformed data with the kind `Other`. Errors of the underlying stream keep their own kind.
fn in_frame(error: io::Error) -> SnapshotError {
    match error.kind() {
        io::ErrorKind::Other | io::ErrorKind::InvalidData => {
            SnapshotError::Damaged(error.to_string())
        }
        _ => error.into(),
    }
}

/// Hashes the bytes that are read or written through it.
pub struct Hashing<T> {
    inner: T,
    hasher: blake3::Hasher,
}

impl<T> Hashing<T> {
    /// Wraps `inner`.
    pub fn new(inner: T) -> Self {
        Self { inner, hasher: blake3::Hasher::new() }
    }

    /// The BLAKE3 hash of the bytes so far.
    pub fn hash(&self) -> Hash {
        Hash(*self.hasher.finalize().as_bytes())
    }

    /// The number of bytes so far.
    pub fn count(&self) -> u64 {
        self.hasher.count()
    }
}

impl<W: Write> Write for Hashing<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.hasher.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(bytes)?;
        self.hasher.update(&bytes[..read]);
        Ok(read)
    }
}

impl<R: BufRead> BufRead for Hashing<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        self.inner.fill_buf()
    }

    fn consume(&mut self, amount: usize) {
        // The buffer is already filled, so `fill_buf` returns the same bytes without reading.
        if let Ok(bytes) = self.inner.fill_buf() {
            self.hasher.update(&bytes[..amount]);
        }
        self.inner.consume(amount);
    }
}
