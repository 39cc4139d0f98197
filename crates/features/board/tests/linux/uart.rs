//! The serial line, over a pty.

use std::fs;
use std::io::{Read as _, Write as _};
use std::path::Path;

use althing_board::linux::{Buses, UART_READ_BYTES_MAX};
use althing_board::{Board, Linux};
use serialport::{SerialPort as _, TTYPort};

use crate::{LONG, assert_says, until, wiring};

/// Creates a pty at `link`. Returns the other end, which shares its baud rate.
pub(crate) fn plug(link: &Path) -> TTYPort {
    let (mut device, line) = TTYPort::pair().unwrap();
    fs::remove_file(link).ok();
    std::os::unix::fs::symlink(line.name().unwrap(), link).unwrap();
    device.set_timeout(LONG).unwrap();
    device
}

pub(crate) fn receive(board: &dyn Board, len: usize) -> Vec<u8> {
    let mut data = Vec::new();
    until("the bytes", || {
        data.extend(board.uart_read(len - data.len()).unwrap());
        data.len() >= len
    });
    data
}

#[test]
fn every_byte_passes_unchanged_in_both_directions() {
    let dir = tempfile::tempdir().unwrap();
    let mut device = plug(&dir.path().join("uart"));
    let board = Linux::new(wiring(dir.path()));
    assert_eq!(board.uart_read(usize::MAX), Ok(vec![]));
    assert_eq!(device.baud_rate().unwrap(), 9600);
    let bytes: Vec<u8> = (0..=u8::MAX).cycle().take(700).collect();
    device.write_all(&bytes).unwrap();
    assert_eq!(receive(&board, 10), bytes[..10]);
    assert_eq!(receive(&board, 690), bytes[10..]);

    assert_eq!(board.uart_write(&bytes), Ok(bytes.len()));
    let mut heard = vec![0; bytes.len()];
    device.read_exact(&mut heard).unwrap();
    assert_eq!(heard, bytes);
}

#[test]
fn a_full_buffer_causes_a_short_write_and_loses_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let mut device = plug(&dir.path().join("uart"));
    let board = Linux::new(wiring(dir.path()));
    let bytes: Vec<u8> = (0..251).cycle().take(4 * UART_READ_BYTES_MAX).collect();
    let taken = board.uart_write(&bytes).unwrap();
    assert!(0 < taken && taken < bytes.len(), "{taken}");
    let mut heard = vec![0; taken];
    device.read_exact(&mut heard).unwrap();
    assert_eq!(heard, bytes[..taken]);
}

#[test]
fn baud_rate_is_restored_after_replugging() {
    let dir = tempfile::tempdir().unwrap();
    let link = dir.path().join("uart");
    let board = Linux::new(wiring(dir.path()));
    let device = plug(&link);
    board.uart_read(1).unwrap();
    board.uart_baud(115_200).unwrap();
    assert_eq!(device.baud_rate().unwrap(), 115_200);
    drop(device);
    // A process that another test starts may hold the other end for a moment.
    until("the fault", || board.uart_read(1).is_err_and(|f| f.to_string().contains("hung up")));

    let mut device = plug(&link);
    assert_eq!(board.uart_read(1), Ok(vec![]));
    assert_eq!(device.baud_rate().unwrap(), 115_200);
    device.write_all(b"back").unwrap();
    assert_eq!(receive(&board, 4), b"back");
}

#[test]
fn a_named_bus_uses_its_own_serial_line() {
    let dir = tempfile::tempdir().unwrap();
    let mut wiring = wiring(dir.path());
    let gps = Buses { uart: dir.path().join("gps"), baud: 38_400, ..wiring.buses.clone() };
    let _first = plug(&wiring.buses.uart);
    let mut second = plug(&gps.uart);
    wiring.named.insert("gps".into(), gps);
    let board = Linux::new(wiring.clone());
    let rival = Linux::new(wiring);
    assert_eq!(board.on_bus("gps").unwrap().uart_read(1), Ok(vec![]));
    assert_eq!(second.baud_rate().unwrap(), 38_400);
    second.write_all(b"$GP").unwrap();
    assert_eq!(board.uart_read(3), Ok(vec![]));
    assert_eq!(receive(&*board.on_bus("gps").unwrap(), 3), b"$GP");
    assert_says(board.on_bus("gsp").map(drop), &["\"gsp\"", "[board.buses]", "\"gps\""]);
    assert_says(rival.uart_read(1), &["another program is using the line"]);
}
