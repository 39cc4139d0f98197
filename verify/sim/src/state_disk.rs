//! The simulated state file, kept in memory. Unsynced writes can be lost in a crash.

use crate::chance::Chance;
use crate::power::{Crash, Power};
use althing_state::{BackendError, StorageBackend};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The disk's atomic write size.
const SECTOR_BYTES: usize = 512;

#[derive(Debug)]
enum Change {
    Write(u64, Vec<u8>),
    SetLen(u64),
}

#[derive(Debug, Default)]
struct File {
    /// The synced contents.
    stable: Vec<u8>,
    /// The current contents, including unsynced writes.
    current: Vec<u8>,
    /// Changes since the last sync.
    pending: Vec<Change>,
}

/// Clones share the same file.
#[derive(Clone, Debug, Default)]
pub(crate) struct StateDisk(Arc<Mutex<File>>);

/// A handle to the file for one run of the machine.
#[derive(Debug)]
pub(crate) struct OpenFile {
    disk: StateDisk,
    power: Power,
}

impl StateDisk {
    pub(crate) fn open(&self, power: &Power) -> OpenFile {
        OpenFile { disk: self.clone(), power: power.clone() }
    }

    /// Replaces the file atomically and durably.
    pub(crate) fn replace(&self, image: &[u8]) {
        *self.lock() =
            File { stable: image.to_vec(), current: image.to_vec(), pending: Vec::new() };
    }

    /// Returns the current contents, including unsynced writes.
    pub(crate) fn image(&self) -> Vec<u8> {
        self.lock().current.clone()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lock().current.is_empty()
    }

    /// Simulates the effect of a crash on the file.
    pub(crate) fn crash(&self, crash: Crash, chance: &mut Chance) {
        let mut file = self.lock();
        let pending = std::mem::take(&mut file.pending);
        for change in pending {
            match (if crash == Crash::Kill { 3 } else { chance.below(4) }, change) {
                (0, _) => {}
                (1, Change::Write(offset, bytes)) => {
                    for (i, sector) in bytes.chunks(SECTOR_BYTES).enumerate() {
                        if chance.percent(50) {
                            write(&mut file.stable, offset + (i * SECTOR_BYTES) as u64, sector);
                        }
                    }
                }
                (_, change) => make(&mut file.stable, &change),
            }
        }
        file.current = file.stable.clone();
    }

    fn lock(&self) -> MutexGuard<'_, File> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl OpenFile {
    fn change(&self, change: Change) -> io::Result<()> {
        self.power.check()?;
        let mut file = self.disk.lock();
        make(&mut file.current, &change);
        file.pending.push(change);
        Ok(())
    }
}

impl StorageBackend for OpenFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.disk.lock().current.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let file = self.disk.lock();
        let start = offset as usize;
        let bytes = file.current.get(start..start + out.len());
        out.copy_from_slice(bytes.ok_or_else(|| io::Error::from(io::ErrorKind::UnexpectedEof))?);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        Ok(self.change(Change::SetLen(len))?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.power.sync(&mut || {
            let mut file = self.disk.lock();
            for change in std::mem::take(&mut file.pending) {
                make(&mut file.stable, &change);
            }
        })?;
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(self.change(Change::Write(offset, data.to_vec()))?)
    }
}

fn make(image: &mut Vec<u8>, change: &Change) {
    match change {
        Change::Write(offset, bytes) => write(image, *offset, bytes),
        Change::SetLen(len) => image.resize(*len as usize, 0),
    }
}

fn write(image: &mut Vec<u8>, offset: u64, bytes: &[u8]) {
    let start = offset as usize;
    let end = offset as usize + bytes.len();
    if image.len() < end {
        image.resize(end, 0);
    }
    image[start..end].copy_from_slice(bytes);
}
