//! Manages the snapshot files that this node serves to others.

use super::{CHUNK_BYTES_MAX, Offer, at, outgoing_dir, receiver::discard_old};
use crate::{blocking_with, realm::Core};
use althing_log::{Position, SnapshotFile};
use althing_protocol::{Error, Hash, Result, if_exists};
use althing_state::{View, snapshot};
use bytes::Bytes;
use parking_lot::Mutex;
use std::{
    fs::{self, File},
    io::BufWriter,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

/// Maximum number of snapshot files: one in a slow transfer, plus a newer one.
const FILES_MAX: usize = 2;
/// A file is withdrawn after this long without a read.
const LINGER: Duration = Duration::from_secs(600);
/// Maximum age of an offered snapshot, because it prevents log truncation past its position.
const OFFERED_MAX: Duration = Duration::from_secs(6 * 3_600);
/// The retry delay for callers when all files are in use, in milliseconds.
const BUSY_RETRY_MS: u64 = 5_000;

/// A few snapshot files for other nodes. Receivers share a file, and an unused file is removed.
///
/// A file is useful only while the log continues from its position. So this node keeps its log from the position of the
/// oldest offered file.
#[derive(Default)]
pub struct Outbox {
    dir: PathBuf,
    files: Mutex<Vec<Arc<Outgoing>>>,
    /// Held while a file is written, so that concurrent callers get the same file.
    making: tokio::sync::Mutex<()>,
}

/// A snapshot file that is removed on drop.
pub struct Outgoing {
    path: PathBuf,
    file: File,
    offer: Offer,
    made: Instant,
    /// When the offer expires. Each read extends it, up to `OFFERED_MAX`.
    until: Mutex<Instant>,
}

impl Outbox {
    /// Opens the outbox of the realm in `dir`. Removes the outgoing files of an earlier process. A partly received
    /// snapshot stays until it is old.
    pub(crate) fn open(dir: &Path) -> Result<Self> {
        discard_old(dir)?;
        let dir = outgoing_dir(dir);
        if_exists(fs::remove_dir_all(&dir))
            .and_then(|_| fs::create_dir_all(&dir))
            .map_err(at(&dir))?;
        Ok(Self { dir, ..Self::default() })
    }

    /// Looks up the outgoing file for a snapshot that Raft requested.
    pub fn of(&self, file: &SnapshotFile) -> Option<Arc<Outgoing>> {
        let files = self.files.lock();
        files.iter().find(|outgoing| Some(&outgoing.path) == file.path.as_ref()).cloned()
    }

    pub(crate) fn named(&self, file_hash: &Hash) -> Option<Arc<Outgoing>> {
        self.files.lock().iter().find(|outgoing| outgoing.offer.file_hash == *file_hash).cloned()
    }

    /// Returns the oldest offered snapshot's position, from which the log must be retained.
    pub(crate) fn needed_from(&self) -> Option<Position> {
        self.sweep();
        let files = self.files.lock();
        let offered = files.iter().filter(|file| file.is_offered());
        offered.map(|file| file.offer.position()).min_by_key(|position| position.index)
    }

    fn newest(&self) -> Option<Arc<Outgoing>> {
        self.sweep();
        let files = self.files.lock();
        let offered = files.iter().filter(|file| file.is_offered());
        offered.max_by_key(|file| file.offer.applied.index).cloned()
    }

    /// Withdraws snapshots that the log was truncated past while they were being written. A receiver could not get the
    /// next entry, and would download the same file repeatedly.
    fn withdraw_before(&self, first_kept: u64) {
        let is_overtaken = |file: &&Arc<Outgoing>| file.offer.applied.index + 1 < first_kept;
        self.files.lock().iter().filter(is_overtaken).for_each(|file| file.age());
    }

    /// Drops files that are not in use and have not been read for a long time.
    fn sweep(&self) {
        self.files.lock().retain(|file| Arc::strong_count(file) > 1 || file.is_offered());
    }

    fn make_room(&self) -> Result<()> {
        if self.files.lock().len() < FILES_MAX {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "snapshots of this node: {FILES_MAX} are being sent, which is the limit; try again later, or try \
             another node"
        ))
        .retry_after_ms(BUSY_RETRY_MS))
    }
}

/// The newest offered file, or else a new snapshot of the current state.
///
/// # Errors
/// `exhausted` when the disk is low, or when all files are in use and too old; disk errors.
pub(crate) async fn offer_state(core: &Arc<Core>) -> Result<Arc<Outgoing>> {
    let outbox = &core.cluster.links.outbox;
    let _one_at_a_time = outbox.making.lock().await;
    if let Ok(log) = core.cluster.log() {
        outbox.withdraw_before(log.first_kept()?);
    }
    if let Some(file) = outbox.newest() {
        file.touch();
        return Ok(file);
    }
    outbox.make_room()?;
    core.disk.check(&core.cluster)?;
    let dir = outbox.dir.clone();
    let make = move |core: &Core| {
        let held = core.flusher.hold(&core.store);
        Outgoing::make(&dir, &held.view).map(Arc::new)
    };
    let made = blocking_with(core, make).await?;
    let applied = &made.offer.applied;
    tracing::info!(
        index = applied.index,
        bytes = made.offer.bytes,
        "created a snapshot for other nodes"
    );
    outbox.files.lock().push(Arc::clone(&made));
    Ok(made)
}

impl Outgoing {
    pub(super) fn make(dir: &Path, view: &View) -> Result<Self> {
        let temp = tempfile::NamedTempFile::new_in(dir).map_err(at(dir))?;
        let path = temp.path().to_owned();
        let mut out = snapshot::Hashing::new(BufWriter::new(temp.as_file()));
        let header = snapshot::write(view, &mut out)
            .map_err(|error| Error::unavailable(format!("snapshot {}: {error}", path.display())))?;
        let file_hash = out.hash();
        let bytes = out.count();
        drop(out);
        let offer =
            Offer { applied: header.applied, state_hash: header.state_hash, file_hash, bytes };
        // The file need not outlive this process, so it is not synced.
        let (file, path) = temp.keep().map_err(|error| at(&path)(error.error))?;
        let now = Instant::now();
        Ok(Self { path, file, offer, made: now, until: Mutex::new(now + LINGER) })
    }

    /// The description of the file.
    pub fn offer(&self) -> &Offer {
        &self.offer
    }

    /// Reads up to `bytes_max` bytes at `offset`, capped at [`CHUNK_BYTES_MAX`]. Returns an empty chunk at end of file.
    ///
    /// # Errors
    /// `invalid` when `offset` is past the end; disk errors.
    pub fn chunk(&self, offset: u64, bytes_max: usize) -> Result<Bytes> {
        let Some(left) = self.offer.bytes.checked_sub(offset) else {
            return Err(Error::invalid(format!(
                "chunk at {offset}: the snapshot has {} bytes",
                self.offer.bytes
            )));
        };
        self.touch();
        let left = usize::try_from(left).unwrap_or(usize::MAX);
        let mut chunk = vec![0; left.min(bytes_max).min(CHUNK_BYTES_MAX)];
        self.file.read_exact_at(&mut chunk, offset).map_err(at(&self.path))?;
        Ok(chunk.into())
    }

    pub(crate) fn as_file(&self) -> SnapshotFile {
        SnapshotFile { position: self.offer.position(), path: Some(self.path.clone()) }
    }

    fn touch(&self) {
        *self.until.lock() = (Instant::now() + LINGER).min(self.made + OFFERED_MAX);
    }

    fn is_offered(&self) -> bool {
        Instant::now() < *self.until.lock()
    }

    /// Expires the offer immediately.
    pub(super) fn age(&self) {
        *self.until.lock() = Instant::now();
    }
}

impl Drop for Outgoing {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::warn!(path = %self.path.display(), %error, "removing a sent snapshot failed");
        }
    }
}
