//! Host-side standard streams for a running WASI command.

use super::Folders;
use crate::{attempt::Attempt, workspace::disk_error};
use althing_protocol::{Error, Result, limits::JOB_LOG_BYTES_MAX};
use althing_wasi::{Bytes, Host};
use std::{
    fs::File,
    io::{self, BufWriter, Read as _, Write as _},
    os::unix::fs::FileExt as _,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
    vec,
};

const READ_BYTES: u64 = 64 << 10;
/// How much of stdout a failed attempt logs. The other half of the log keeps the end of stderr.
const LOGGED_BYTES_MAX: u64 = JOB_LOG_BYTES_MAX as u64 / 2;
/// Interval between counts of the files that the command has written.
const COUNT_EVERY: Duration = Duration::from_millis(250);

pub(super) struct Streams {
    attempt: Arc<Attempt>,
    /// Remaining input files, which are concatenated to form stdin.
    inputs: vec::IntoIter<PathBuf>,
    reading: Option<File>,
    stdout: BufWriter<File>,
    stdout_bytes: u64,
    folders: Folders,
    counted: Instant,
    begun: Instant,
    time_max: Duration,
}

impl Streams {
    pub(super) fn new(
        attempt: &Arc<Attempt>,
        inputs: Vec<PathBuf>,
        stdout: File,
        folders: Folders,
        time_max: Duration,
    ) -> Self {
        Self {
            attempt: Arc::clone(attempt),
            inputs: inputs.into_iter(),
            reading: None,
            stdout: BufWriter::new(stdout),
            stdout_bytes: 0,
            folders,
            counted: Instant::now(),
            begun: Instant::now(),
            time_max,
        }
    }

    /// Flushes stdout, and checks the limits once more, since a command may end between two checks.
    pub(super) fn finish(&mut self) -> Result<()> {
        self.stdout.flush().map_err(disk_error)?;
        self.count_files()
    }

    pub(super) fn has_printed(&self) -> bool {
        self.stdout_bytes > 0
    }

    /// Copies the end of stdout to the job's log.
    pub(super) fn log_stdout(&mut self) -> io::Result<()> {
        self.stdout.flush()?;
        let file = self.stdout.get_ref();
        let bytes = file.metadata()?.len();
        let skipped = bytes.saturating_sub(LOGGED_BYTES_MAX);
        let mut end = vec![0; (bytes - skipped) as usize];
        file.read_exact_at(&mut end, skipped)?;
        self.log(if skipped == 0 { b"\n[stdout]\n" } else { b"\n[end of stdout]\n" });
        self.log(&end);
        Ok(())
    }

    fn count_files(&mut self) -> Result<()> {
        self.folders.check(self.attempt.worker.settings.output_bytes_max)?;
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
