//! The SPI bus.

use std::io;
use std::path::Path;
use std::time::Duration;

use rustix::io::Errno;
use spidev::{SpiModeFlags, Spidev, SpidevOptions, SpidevTransfer};

use super::port::{Port, SLACK, with_open};
use super::remedy::{Remedy, is};
use crate::Fault;

/// The clock settings that a device requires.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Clock {
    pub(super) hz: u32,
    /// Polarity and phase, 0 to 3.
    pub(super) mode: u8,
}

/// An open SPI bus.
pub(super) struct Bus {
    file: Spidev,
    clock: Option<Clock>,
}

/// Sends `data` in one transfer, with chip select held throughout. Returns the received bytes.
pub(super) fn transfer(
    port: &Port<Option<Bus>>,
    remedy: &'static Remedy,
    clock: Clock,
    data: Vec<u8>,
) -> Result<Vec<u8>, Fault> {
    // Allow twice the time, since the controller may round the clock down by up to half.
    let within = SLACK + Duration::from_secs(2 * 8 * data.len() as u64) / clock.hz.max(1);
    port.run(within, move |path, slot| {
        let fault = |error: io::Error| {
            if is(&error, Errno::MSGSIZE) {
                too_long(path, data.len())
            } else {
                remedy.fault(path, &error)
            }
        };
        let open = || Ok(Bus { file: Spidev::open(path).map_err(fault)?, clock: None });
        with_open(slot, open, |bus| bus.transfer(clock, &data).map_err(fault))
    })
}

impl Bus {
    fn transfer(&mut self, clock: Clock, data: &[u8]) -> io::Result<Vec<u8>> {
        if self.clock != Some(clock) {
            let mode = SpiModeFlags::from_bits_truncate(clock.mode.into());
            let mut options = SpidevOptions::new();
            self.file.configure(options.bits_per_word(8).max_speed_hz(clock.hz).mode(mode))?;
            self.clock = Some(clock);
        }
        let mut received = vec![0; data.len()];
        if !data.is_empty() {
            self.file.transfer(&mut SpidevTransfer::read_write(data, &mut received))?;
        }
        Ok(received)
    }
}

fn too_long(path: &Path, len: usize) -> Fault {
    Fault::Invalid(format!(
        "{}: {len} bytes do not fit the buffer of spidev; send less at once, or add \
         `spidev.bufsiz=65536` to the kernel's command line",
        path.display()
    ))
}
