//! Converts an OS error into a fault that names the file and the fix.

use std::io::{self, ErrorKind};
use std::path::Path;

use rustix::io::Errno;

use crate::Fault;

/// Setup hints for one kind of device file.
pub(super) struct Remedy {
    /// The line in a Raspberry Pi's `config.txt` that enables the device.
    line: &'static str,
    /// The `[board]` setting for the device path.
    key: &'static str,
    /// The group that may use the file.
    group: &'static str,
}

pub(super) const I2C: Remedy =
    Remedy { line: "`dtparam=i2c_arm=on` (and load the module i2c-dev)", key: "i2c", group: "i2c" };
pub(super) const SPI: Remedy = Remedy { line: "`dtparam=spi=on`", key: "spi", group: "spi" };
pub(super) const STRIP: Remedy = Remedy { key: "led_spi", ..SPI };
pub(super) const UART: Remedy = Remedy { line: "`enable_uart=1`", key: "uart", group: "dialout" };
pub(super) const PWM: Remedy = Remedy { line: "`dtoverlay=pwm-2chan`", key: "pwm", group: "gpio" };
/// The GPIO chip needs no `config.txt` line.
pub(super) const GPIO: Remedy = Remedy { line: "", key: "gpio", group: "gpio" };

impl Remedy {
    pub(super) fn fault(&self, path: &Path, error: &io::Error) -> Fault {
        let Remedy { line, key, group } = self;
        let path = path.display();
        let correct = format!("correct `{key}` in [board] of host.toml");
        match error.kind() {
            ErrorKind::NotFound if line.is_empty() => {
                Fault::Absent(format!("{path}: there is no such file; {correct}"))
            }
            ErrorKind::NotFound => Fault::Absent(format!(
                "{path}: there is no such file; on a Raspberry Pi, add {line} to \
                 /boot/firmware/config.txt and reboot, or {correct}"
            )),
            ErrorKind::PermissionDenied => Fault::Broken(format!(
                "{path}: the node's user is not allowed to use it; run `sudo usermod -aG {group} USER`, log \
                 in again and restart the node"
            )),
            _ if is(error, Errno::NOTTY) => {
                Fault::Broken(format!("{path}: is the wrong kind of file; {correct}"))
            }
            _ => Fault::Broken(format!("{path}: {error}")),
        }
    }
}

pub(super) fn is(error: &io::Error, errno: Errno) -> bool {
    Errno::from_io_error(error) == Some(errno)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses a synthetic error, since tests may run as root and bypass permission checks.
    #[test]
    fn a_permission_error_names_the_file_and_the_group() {
        let fault = UART.fault(Path::new("/dev/ttyS0"), &Errno::ACCESS.into()).to_string();
        assert!(fault.starts_with("/dev/ttyS0: ") && fault.contains("-aG dialout"), "{fault}");
    }
}
