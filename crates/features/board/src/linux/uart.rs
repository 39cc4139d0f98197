//! Non-blocking serial port access, in 8N1 mode.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::path::Path;
use std::time::Duration;

use serialport::{SerialPort as _, TTYPort};

use super::port::{Port, SLACK, with_open};
use super::remedy::UART;
use crate::Fault;

/// Maximum bytes returned by one read.
pub const UART_READ_BYTES_MAX: usize = 64 * 1024;
/// Bytes that a writable port accepts without blocking.
const CHUNK_BYTES: usize = 256;

#[derive(Default)]
pub(super) struct Line {
    /// The open port and its baud rate.
    open: Option<(TTYPort, u32)>,
    /// The baud rate set by a plugin. It survives reopening the file.
    wanted: Option<u32>,
}

pub(super) fn read(port: &Port<Line>, baud: u32, len_max: usize) -> Result<Vec<u8>, Fault> {
    let read = move |tty: &mut TTYPort| {
        let mut data = vec![0; len_max.min(UART_READ_BYTES_MAX)];
        let len = while_ready(data.len(), |done| tty.read(&mut data[done..]))?;
        data.truncate(len);
        Ok(data)
    };
    port.run(SLACK, move |path, line| line.with_tty(path, baud, read))
}

pub(super) fn write(port: &Port<Line>, baud: u32, data: Vec<u8>) -> Result<usize, Fault> {
    let write = move |tty: &mut TTYPort| {
        while_ready(data.len(), |done| tty.write(&data[done..data.len().min(done + CHUNK_BYTES)]))
    };
    port.run(SLACK, move |path, line| line.with_tty(path, baud, write))
}

pub(super) fn set_baud(port: &Port<Line>, baud: u32) -> Result<(), Fault> {
    port.run(SLACK, move |path, line| {
        line.wanted = Some(baud);
        line.with_tty(path, baud, |_| Ok(()))
    })
}

/// Repeats `step` until `len` bytes are transferred or the line is not ready. Returns the byte count.
fn while_ready(len: usize, mut step: impl FnMut(usize) -> io::Result<usize>) -> io::Result<usize> {
    let mut done = 0;
    while done < len {
        match step(done) {
            Ok(more @ 1..) => done += more,
            Err(error) if matches!(error.kind(), ErrorKind::TimedOut | ErrorKind::Interrupted) => {
                break;
            }
            // The next call will hit the error again, and these bytes must not be lost.
            _ if done > 0 => break,
            Ok(_) => return Err(ErrorKind::BrokenPipe.into()),
            Err(error) => return Err(error),
        }
    }
    Ok(done)
}

impl Line {
    fn with_tty<T>(
        &mut self,
        path: &Path,
        baud: u32,
        work: impl FnOnce(&mut TTYPort) -> io::Result<T>,
    ) -> Result<T, Fault> {
        let baud = self.wanted.unwrap_or(baud);
        let open = || Ok((open(path, baud)?, baud));
        with_open(&mut self.open, open, |(tty, speed)| {
            if *speed != baud {
                tty.set_baud_rate(baud).map_err(|error| failed(path, &error.into()))?;
                *speed = baud;
            }
            work(tty).map_err(|error| failed(path, &error))
        })
    }
}

fn open(path: &Path, baud: u32) -> Result<TTYPort, Fault> {
    let options = serialport::new(path.to_string_lossy(), baud).timeout(Duration::ZERO);
    options.open_native().map_err(|error| match error.kind() {
        serialport::ErrorKind::NoDevice => Fault::Broken(format!(
            "{}: another program is using the line; stop that program, or the login on the serial console",
            path.display()
        )),
        serialport::ErrorKind::Unknown => Fault::Broken(format!(
            "{}: does not work as a serial line ({error}); correct `uart` in [board] of host.toml",
            path.display()
        )),
        _ => failed(path, &error.into()),
    })
}

fn failed(path: &Path, error: &io::Error) -> Fault {
    match error.kind() {
        ErrorKind::BrokenPipe => {
            Fault::Broken(format!("{}: the line has hung up; plug it in again", path.display()))
        }
        _ => UART.fault(path, error),
    }
}
