//! A channel of hardware PWM: a folder like `/sys/class/pwm/pwmchip0/pwm1`.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use super::port::{Port, SLACK};
use super::remedy::PWM;
use crate::Fault;

/// How long to wait for udev to set a new channel's permissions. Until then it is root-only.
const UDEV_MAX: Duration = Duration::from_millis(500);

/// Parses the channel number from a sysfs path.
pub fn pwm_channel(path: &Path) -> Option<u32> {
    let digits = path.file_name()?.to_str()?.strip_prefix("pwm")?;
    digits.parse().ok().filter(|number: &u32| number.to_string() == digits)
}

pub(super) fn set(port: &Port<()>, frequency_hz: u32, duty: f64) -> Result<(), Fault> {
    let period_ns = 1_000_000_000 / frequency_hz.max(1);
    let high_ns = (f64::from(period_ns) * duty).round() as u32;
    port.run(SLACK, move |channel, ()| {
        let is_new = export(channel)?;
        let begun = Instant::now();
        loop {
            match program(channel, period_ns, high_ns) {
                Ok(()) => return Ok(()),
                Err(error) if error.kind() == ErrorKind::InvalidInput => {
                    let channel = channel.display();
                    let reason = format!("{channel}: the chip cannot generate {frequency_hz} Hz");
                    return Err(Fault::Invalid(reason));
                }
                Err(_) if is_new && begun.elapsed() < UDEV_MAX => thread::sleep(UDEV_MAX / 50),
                Err(error) => return Err(PWM.fault(channel, &error)),
            }
        }
    })
}

/// Exports the channel unless its folder exists. Returns whether the folder is new.
fn export(channel: &Path) -> Result<bool, Fault> {
    if channel.exists() {
        return Ok(false);
    }
    let number = pwm_channel(channel).ok_or(ErrorKind::NotFound.into());
    let exported = number.and_then(|number| write(&channel.with_file_name("export"), number));
    exported.map(|()| true).map_err(|error| PWM.fault(channel, &error))
}

/// Sets period and duty cycle. Keeps the channel enabled even when off, since a disabled channel's level is undefined.
fn program(channel: &Path, period_ns: u32, high_ns: u32) -> io::Result<()> {
    let old = fs::read_to_string(channel.join("period"))?;
    if old.trim() != period_ns.to_string() {
        // The kernel rejects a period shorter than the duty cycle, and any duty cycle without a period.
        if old.trim() != "0" {
            write(&channel.join("duty_cycle"), 0)?;
        }
        write(&channel.join("period"), period_ns)?;
    }
    write(&channel.join("duty_cycle"), high_ns)?;
    write(&channel.join("enable"), 1)
}

/// Never creates the file, because sysfs would report a wrong name as a permission error.
fn write(file: &Path, number: u32) -> io::Result<()> {
    File::options().write(true).truncate(true).open(file)?.write_all(number.to_string().as_bytes())
}
