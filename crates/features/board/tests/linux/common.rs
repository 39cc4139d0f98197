//! Helpers for testing the Linux board.

use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, thread};

use althing_board::linux::{Buses, Strip, Wiring};
use rustix::fs::{CWD, Mode, mkfifoat};

pub(crate) const LONG: Duration = Duration::from_secs(30);

/// A wiring with all its files in `dir`, so that no test touches real hardware.
pub(crate) fn wiring(dir: &Path) -> Wiring {
    let i2c = dir.join("i2c");
    let spi = dir.join("spi");
    let uart = dir.join("uart");
    Wiring {
        buses: Buses { i2c, spi, uart, ..Buses::default() },
        gpio: dir.join("gpiochip"),
        iio: dir.join("iio"),
        ..Wiring::default()
    }
}

pub(crate) fn strip(dir: &Path, name: &str) -> Option<Strip> {
    Some(Strip { chip: althing_board::linux::LedChip::Ws2812, spi: dir.join(name), count: 3 })
}

pub(crate) fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < LONG, "waited in vain for {what}");
        thread::sleep(Duration::from_millis(5));
    }
}

/// Puts a pipe at `path`. A reader of this file blocks in the kernel until the test writes.
pub(crate) fn pipe(path: &Path) {
    fs::remove_file(path).ok();
    mkfifoat(CWD, path, Mode::RWXU).unwrap();
}

#[track_caller]
pub(crate) fn assert_says<T: std::fmt::Debug>(
    result: Result<T, althing_board::Fault>,
    words: &[&str],
) {
    let text = result.unwrap_err().to_string();
    assert!(words.iter().all(|word| text.contains(word)), "{words:?} in: {text}");
}
