//! Host-side standard streams for a running WASI command.

use crate::{
    attempt::Attempt,
    outputs::too_many,
    workspace::{OUT_ENTRIES_MAX, disk_error},
};
use althing_protocol::{Error, Result};
use althing_wasi::{Bytes, Host};
use std::{
    fs::File,
    io::{BufWriter, Read as _, Write as _},
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
    vec,
};
use walkdir::WalkDir;

const READ_BYTES: u64 = 64 << 10;
/// Interval between file counts in the output folder.
const COUNT_EVERY: Duration = Duration::from_millis(250);

pub(super) struct Streams {
    attempt: Arc<Attempt>,
    /// Remaining input files, which are concatenated to form stdin.
    inputs: vec::IntoIter<PathBuf>,
    reading: Option<File>,
    stdout: BufWriter<File>,
    stdout_bytes: u64,
    out: PathBuf,
    counted: Instant,
    begun: Instant,
    time_max: Duration,
}

impl Streams {
    pub(super) fn new(
        attempt: &Arc<Attempt>,
        inputs: Vec<PathBuf>,
        stdout: File,
        out: PathBuf,
        time_max: Duration,
    ) -> Self {
        Self {
            attempt: Arc::clone(attempt),
            inputs: inputs.into_iter(),
            reading: None,
            stdout: BufWriter::new(stdout),
            stdout_bytes: 0,
            out,
            counted: Instant::now(),
            begun: Instant::now(),
            time_max,
        }
    }

    pub(super) fn flush(&mut self) -> Result<()> {
        self.stdout.flush().map_err(disk_error)
    }

    /// Enforces the output file count limit. The size limit is not enough, because empty files can also fill a disk.
    fn count_files(&mut self) -> Result<()> {
        if WalkDir::new(&self.out).into_iter().nth(OUT_ENTRIES_MAX).is_some() {
            return Err(too_many(&format!("{OUT_ENTRIES_MAX} files and folders")));
        }
        self.counted = Instant::now();
        Ok(())
    }
}

impl Host for Streams {
    fn read(&mut self) -> Result<Option<Bytes>> {
        loop {
            let mut piece = Vec::new();
            if let Some(file) = &self.reading {
                file.take(READ_BYTES).read_to_end(&mut piece).map_err(disk_error)?;
            }
            if !piece.is_empty() {
                return Ok(Some(piece.into()));
            }
            let Some(next) = self.inputs.next() else { return Ok(None) };
            self.reading = Some(File::open(next).map_err(disk_error)?);
        }
    }

    fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.stdout_bytes += bytes.len() as u64;
        self.attempt.check_output(self.stdout_bytes)?;
        self.stdout.write_all(bytes).map_err(disk_error)
    }

    fn log(&mut self, bytes: &[u8]) {
        self.attempt.news.lock().log.push(bytes);
    }

    fn check(&mut self) -> Result<()> {
        if self.attempt.halt.is_cancelled() {
            return Err(Error::unavailable("attempt: is over"));
        }
        if self.begun.elapsed() > self.time_max {
            return Err(Error::guest_failed(format!(
                "did not finish within {} s; raise timeout_seconds in the worker's [worker.task.{}]",
                self.time_max.as_secs(),
                self.attempt.spec.job_type
            )));
        }
        if self.counted.elapsed() > COUNT_EVERY { self.count_files() } else { Ok(()) }
    }
}
