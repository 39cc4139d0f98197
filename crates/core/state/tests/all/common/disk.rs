//! A disk in memory that can lose unsynced writes.

use super::Numbers;
use althing_state::{BackendError, StorageBackend};
use std::{
    io,
    sync::{Arc, Mutex},
};

/// The unit of atomic writes.
const SECTOR_BYTES: usize = 512;

#[derive(Debug, Clone)]
enum Change {
    Write(u64, Vec<u8>),
    SetLen(u64),
}

#[derive(Debug, Default)]
struct State {
    /// The contents at the last sync.
    stable: Vec<u8>,
    /// The contents that reads see.
    current: Vec<u8>,
    /// Changes since the last sync.
    pending: Vec<Change>,
    /// The number of changes and syncs left before the power fails.
    budget: Option<u64>,
    len_max: Option<u64>,
    operations: u64,
}

/// A simulated disk. Clones share their contents.
#[derive(Clone, Debug, Default)]
pub struct Disk(Arc<Mutex<State>>);

impl Disk {
    pub fn of(image: Vec<u8>) -> Self {
        let disk = Self::default();
        disk.0.lock().unwrap().current = image.clone();
        disk.0.lock().unwrap().stable = image;
        disk
    }

    /// Cuts the power after this many changes and syncs.
    pub fn lose_power_after(&self, operations: u64) {
        self.0.lock().unwrap().budget = Some(operations);
    }

    /// Sets the disk's capacity in bytes.
    pub fn limit(&self, len_max: u64) {
        self.0.lock().unwrap().len_max = Some(len_max);
    }

    pub fn operations(&self) -> u64 {
        self.0.lock().unwrap().operations
    }

    /// The contents that reads see now.
    pub fn image(&self) -> Vec<u8> {
        self.0.lock().unwrap().current.clone()
    }

    /// The contents after power loss: all synced changes, and a random part of the others.
    pub fn image_after_power_loss(&self, numbers: &mut Numbers) -> Vec<u8> {
        let state = self.0.lock().unwrap();
        let mut image = state.stable.clone();
        for change in &state.pending {
            match (numbers.below(4), change) {
                (0, _) => {}
                (1, Change::Write(offset, bytes)) => {
                    for (i, sector) in bytes.chunks(SECTOR_BYTES).enumerate() {
                        if numbers.below(2) == 0 {
                            write(&mut image, offset + (i * SECTOR_BYTES) as u64, sector);
                        }
                    }
                }
                (_, change) => make(&mut image, change),
            }
        }
        image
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

impl State {
    fn spend(&mut self) -> io::Result<()> {
        self.operations += 1;
        match &mut self.budget {
            Some(0) => Err(io::Error::other("no power")),
            Some(budget) => {
                *budget -= 1;
                Ok(())
            }
            None => Ok(()),
        }
    }

    fn change(&mut self, change: Change) -> io::Result<()> {
        self.spend()?;
        make(&mut self.current, &change);
        self.pending.push(change);
        Ok(())
    }
}

impl StorageBackend for Disk {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.0.lock().unwrap().current.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let state = self.0.lock().unwrap();
        let start = offset as usize;
        let bytes = state.current.get(start..start + out.len());
        let bytes = bytes.ok_or_else(|| io::Error::from(io::ErrorKind::UnexpectedEof))?;
        out.copy_from_slice(bytes);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let mut state = self.0.lock().unwrap();
        if state.len_max.is_some_and(|len_max| len > len_max) {
            return Err(io::Error::from(io::ErrorKind::StorageFull).into());
        }
        Ok(state.change(Change::SetLen(len))?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        let mut state = self.0.lock().unwrap();
        state.spend()?;
        state.stable = state.current.clone();
        state.pending.clear();
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(self.0.lock().unwrap().change(Change::Write(offset, data.to_vec()))?)
    }
}
