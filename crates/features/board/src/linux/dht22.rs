//! The DHT22, through the kernel's IIO driver `dht11`. The driver times the pulses in its interrupt.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use rustix::io::Errno;

use super::port::Ports;
use super::remedy::is;
use crate::{Climate, Fault};

/// The sensor requires this much time between two reads.
const PAUSE: Duration = Duration::from_secs(2);
/// Timeout for the first read. The driver itself waits one second for missing pulses.
const FIRST_MAX: Duration = Duration::from_millis(1900);
/// Timeout for the retry. A good read takes 25 ms, so a longer one has missed pulses again.
const SECOND_MAX: Duration = Duration::from_millis(600);

#[derive(Default)]
pub(super) struct Sensor {
    /// Start time and error of the last read, if it failed.
    failed: Option<(Instant, Fault)>,
}

enum Answer {
    Final(Result<Climate, Fault>),
    /// The first corrupt response after a successful read.
    Garbled(Instant, Fault),
}

/// Reads the sensor, retrying once. The retry delay counts from the first read's start, so it includes the driver's
/// timeout. A persistently failing sensor is not retried, to avoid slowing every cycle.
pub(super) fn read(ports: &Ports<Sensor>, iio: &Path, pin: u8) -> Result<Option<Climate>, Fault> {
    let Some(folder) = find(iio, pin) else { return Ok(None) };
    let port = ports.at(&folder);
    let ask = |within| port.run(within, move |folder, sensor| Ok(sensor.ask(folder, pin)));
    match ask(FIRST_MAX)? {
        Answer::Final(result) => result.map(Some),
        Answer::Garbled(asked, fault) => {
            thread::sleep(PAUSE.saturating_sub(asked.elapsed()));
            match ask(SECOND_MAX) {
                Ok(Answer::Final(result)) => result.map(Some),
                _ => Err(fault),
            }
        }
    }
}

/// Finds the IIO device for `pin` via the device tree, since device numbers vary between boots.
fn find(iio: &Path, pin: u8) -> Option<PathBuf> {
    let mut folders = fs::read_dir(iio).ok()?.flatten().map(|entry| entry.path());
    folders.find(|folder| {
        let property = |name| fs::read(folder.join("of_node").join(name)).unwrap_or_default();
        // The cells of `gpios` are the chip, the line and flags.
        property("compatible").split(|byte| *byte == 0).any(|name| name == b"dht11")
            && property("gpios").get(4..8) == Some(&u32::from(pin).to_be_bytes())
    })
}

impl Sensor {
    fn ask(&mut self, folder: &Path, pin: u8) -> Answer {
        if let Some((asked, fault)) = &self.failed
            && asked.elapsed() < PAUSE
        {
            return Answer::Final(Err(fault.clone()));
        }
        let asked = Instant::now();
        let had_failed = self.failed.take().is_some();
        let error = match measure(folder) {
            Ok(climate) => return Answer::Final(Ok(climate)),
            Err(error) => error,
        };
        let Some(what) = garbling(&error) else {
            return Answer::Final(Err(Fault::Broken(format!("{}: {error}", folder.display()))));
        };
        let fault = Fault::Broken(format!(
            "the DHT22 at pin {pin} {what}; check its wires and its pull-up resistor"
        ));
        self.failed = Some((asked, fault.clone()));
        if had_failed { Answer::Final(Err(fault)) } else { Answer::Garbled(asked, fault) }
    }
}

/// Describes `error` if it means that the driver missed pulses.
fn garbling(error: &io::Error) -> Option<&'static str> {
    let known = [(Errno::IO, "sends garbled pulses"), (Errno::TIMEDOUT, "sends too few pulses")];
    known.into_iter().find_map(|(errno, what)| is(error, errno).then_some(what))
}

/// The driver caches a measurement for two seconds, so both files come from the same one.
fn measure(folder: &Path) -> io::Result<Climate> {
    let value = |name| {
        let text = fs::read_to_string(folder.join(name))?;
        let no_number = |_| io::Error::other(format!("{name} does not contain a number"));
        let thousandths = text.trim().parse::<i32>().map_err(no_number);
        thousandths.map(|number| f64::from(number) / 1000.0)
    };
    let celsius = fix_twos_complement(value("in_temp_input")?);
    Ok(Climate { celsius, humidity_percent: value("in_humidityrelative_input")? })
}

/// Some sensors send negative temperatures in two's complement. The driver reads sign and magnitude, so -18.1 becomes
/// -3258.7.
fn fix_twos_complement(celsius: f64) -> f64 {
    let tenths = -32_768.0 - (celsius * 10.0).round();
    if (-400.0..0.0).contains(&tenths) { tenths / 10.0 } else { celsius }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn negative_temperatures_are_read_in_both_encodings() {
        let read = [-3258.7, -3276.7, -3236.8, -3236.7, -18.1, 21.5].map(fix_twos_complement);
        assert_eq!(format!("{read:?}"), "[-18.1, -0.1, -40.0, -3236.7, -18.1, 21.5]");
    }

    /// Tested here because regular files cannot return `ETIMEDOUT`. The board tests cover `EIO`.
    #[test]
    fn a_driver_timeout_is_retried() {
        assert!(garbling(&Errno::TIMEDOUT.into()).is_some());
        assert!(garbling(&Errno::ACCESS.into()).is_none());
    }
}
