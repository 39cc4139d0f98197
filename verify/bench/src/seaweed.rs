//! Runs SeaweedFS servers on loopback.

use crate::{Bench, process::Process};
use anyhow::Result;
use std::{fs, process::Command, thread, time::Duration};
use tempfile::TempDir;

pub(crate) const INSTALL: &str = "micromamba install -c conda-forge seaweedfs";
/// A new master creates no volumes for 15 s. Puts stall or fail during that time.
const WARM_UP: Duration = Duration::from_secs(17);

/// Servers that are killed on drop. A graceful stop takes half a minute.
pub(crate) struct Seaweed {
    processes: Vec<Process>,
    dir: TempDir,
}

impl Seaweed {
    pub(crate) fn new(bench: &Bench) -> Result<Self> {
        Ok(Self { processes: Vec::new(), dir: tempfile::tempdir_in(bench.dir.path())? })
    }

    /// Starts `weed` in its own directory, and returns the process id.
    pub(crate) fn start(&mut self, weed: &mut Command) -> Result<u32> {
        let own = self.dir.path().join(self.processes.len().to_string());
        fs::create_dir(&own)?;
        // Override `HOME`, so that `weed` does not read the user's settings.
        weed.current_dir(&own).env("HOME", &own).args(["-ip=127.0.0.1", "-ip.bind=127.0.0.1"]);
        let process = Process::start(weed, &own.with_extension("output"))?;
        let id = process.id();
        self.processes.push(process);
        Ok(id)
    }

    /// Waits until the master can create volumes. Call this before the first put.
    pub(crate) fn warm_up() {
        thread::sleep(WARM_UP);
    }
}
