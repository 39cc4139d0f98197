//! Builds a log from the committed entries of another log, to restore a backup.

use crate::Log;
use crate::config::LogConfig;
use crate::replica::Replica;
use crate::store::{Dir, Id, Record, Segments, Storage, Vote};
use althing_protocol::{Error, Result};
use openraft::AsyncRuntime;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc;

impl<R: Replica, T: AsyncRuntime> Log<R, T> {
    /// The last purged entry. A copy of the log starts after it.
    pub fn purged(&self) -> Result<Option<Id>> {
        Ok(self.state()?.purged)
    }
}

/// A new log on disk that is filled with committed entries. All functions block.
pub struct LogCopy {
    dir: PathBuf,
    storage: Box<Segments>,
}

impl LogCopy {
    /// Creates the log of `node` in `dir`, starting after the entry `purged`.
    pub fn begin(dir: &Path, node: u64, purged: Option<Id>) -> Result<Self> {
        let config = LogConfig { cache_bytes_max: 0, ..LogConfig::new(dir, node) };
        let mut storage = Box::new(Segments::open(Dir::create(dir, node)?, &config)?);
        purged.map_or(Ok(()), |id| storage.purge(id)).map_err(failed(dir))?;
        Ok(Self { dir: dir.to_owned(), storage })
    }

    /// Appends entries, and waits until they are on disk.
    pub fn append(&mut self, records: Vec<Record>) -> Result<()> {
        append_durably(&mut *self.storage, records).map_err(failed(&self.dir))
    }

    /// Marks all entries as committed, and closes the files.
    pub fn finish(self) -> Result<()> {
        let Self { dir, mut storage } = self;
        let close = || {
            if let Some(last) = storage.state().last {
                // A node that has a leader's entries must also have seen its term.
                storage.save_vote(Vote { term: last.term, node: last.node, committed: false })?;
                storage.save_committed(last)?;
            }
            storage.close()
        };
        close().map_err(failed(&dir))
    }
}

pub(crate) fn append_durably(storage: &mut dyn Storage, records: Vec<Record>) -> io::Result<()> {
    let (done, flushed) = mpsc::channel();
    storage.append(records)?;
    storage.flush(Box::new(move |result| drop(done.send(result))))?;
    flushed.recv().map_err(io::Error::other)?
}

fn failed(dir: &Path) -> impl Fn(io::Error) -> Error {
    move |error| Error::unavailable(format!("the log in {}: {error}", dir.display()))
}
