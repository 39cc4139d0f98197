//! Sends stderr to a file, including that of compilers and other child processes. Warnings stay visible.

use rustix::stdio::dup2_stderr;
use std::{
    fs::{self, File},
    io::{self, BufRead as _, BufReader, IsTerminal as _, Read, Write},
    os::{fd::AsFd as _, unix::fs::OpenOptionsExt as _},
    panic,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    thread,
};
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

/// Size at which the log is rotated to `NAME.old`.
const FILE_BYTES_MAX: u64 = 4 << 20;
/// Line buffer limit. Longer lines are copied in pieces.
const LINE_BYTES_MAX: u64 = 64 << 10;

/// The original stderr, saved while it is redirected.
static ORIGINAL: Mutex<Option<File>> = Mutex::new(None);

/// Captures stderr until it is dropped.
pub(crate) struct LogFile {
    path: PathBuf,
}

impl LogFile {
    pub(crate) fn capture_stderr(path: PathBuf) -> io::Result<Self> {
        append(&path, b"")?;
        let original = File::from(io::stderr().as_fd().try_clone_to_owned()?);
        // Go through a pipe: if stderr were the file itself, a full disk would make `eprintln!` panic.
        let (reader, writer) = io::pipe()?;
        let file = path.clone();
        thread::Builder::new()
            .name("althing-log-file".into())
            .spawn(move || copy(reader, &file))?;
        dup2_stderr(writer)?;
        *ORIGINAL.lock().unwrap_or_else(PoisonError::into_inner) = Some(original);
        let log_panic = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            show(format!("{panic}\n").as_bytes());
            log_panic(panic);
        }));
        Ok(Self { path })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for LogFile {
    fn drop(&mut self) {
        if let Some(original) = ORIGINAL.lock().unwrap_or_else(PoisonError::into_inner).take() {
            // There is nowhere to report a failure.
            let _ = dup2_stderr(original);
        }
    }
}

fn copy(from: impl Read, path: &Path) {
    let mut from = BufReader::new(from);
    let mut line = Vec::new();
    while from.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line).is_ok_and(|n| n > 0) {
        let text = String::from_utf8_lossy(&line);
        if append(path, console::strip_ansi_codes(&text).as_bytes()).is_err() {
            show(&line);
        }
        line.clear();
    }
}

fn append(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if path.metadata().is_ok_and(|file| file.len() >= FILE_BYTES_MAX) {
        fs::rename(path, path.with_added_extension("old"))?;
    }
    File::options().create(true).append(true).mode(0o600).open(path)?.write_all(bytes)
}

/// Writes `line` to the original stderr if it is currently redirected.
fn show(line: &[u8]) {
    if let Some(original) = ORIGINAL.lock().unwrap_or_else(PoisonError::into_inner).as_mut() {
        let erase_progress: &[u8] = if original.is_terminal() { b"\r\x1b[K" } else { b"" };
        let _ = original.write_all(&[erase_progress, line].concat());
    }
}

/// Writes diagnostics to stderr, and shows warnings even while a [`LogFile`] captures it.
pub(super) struct Stderr;

pub(super) struct EventWriter {
    is_warning: bool,
}

impl MakeWriter<'_> for Stderr {
    type Writer = EventWriter;

    fn make_writer(&self) -> EventWriter {
        EventWriter { is_warning: false }
    }

    fn make_writer_for(&self, event: &Metadata<'_>) -> EventWriter {
        EventWriter { is_warning: matches!(*event.level(), Level::WARN | Level::ERROR) }
    }
}

impl Write for EventWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if self.is_warning {
            show(line);
        }
        io::stderr().write_all(line).map(|()| line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_is_rotated_at_its_size_limit_and_colours_are_stripped() -> io::Result<()> {
        let dir = tempfile::tempdir()?;
        let path = dir.path().join("up.log");
        let flood = io::repeat(b'x').take(2 * FILE_BYTES_MAX);
        copy(flood.chain(&b"\x1b[32mINFO\x1b[0m last\n"[..]), &path);
        assert_eq!(fs::read_to_string(&path)?, "INFO last\n");
        assert_eq!(dir.path().join("up.log.old").metadata()?.len(), FILE_BYTES_MAX);
        Ok(())
    }
}
