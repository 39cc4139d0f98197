//! Information about the machine itself, from the Linux files below `/proc` and `/sys`.

use std::fs;
use std::path::{Path, PathBuf};

use crate::{Board, Fault};

/// Name prefixes of CPU thermal zones and hwmon chips on Arm, Intel and AMD.
const PROCESSOR_SENSORS: [&str; 8] =
    ["cpu", "soc", "x86_pkg_temp", "bigcore", "littlecore", "coretemp", "k10temp", "zenpower"];

/// Memory of the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Memory {
    /// Total memory.
    pub total_bytes: u64,
    /// Memory still available to programs.
    pub available_bytes: u64,
}

/// The computer itself. As a board, it offers plugins only system information.
pub struct Machine {
    /// The directory containing `proc` and `sys`.
    root: PathBuf,
}

impl Board for Machine {}

impl Machine {
    /// This computer.
    pub fn here() -> Machine {
        Machine { root: PathBuf::from("/") }
    }

    /// Returns the highest CPU sensor temperature, in degrees Celsius.
    pub(crate) fn cpu_temperature(&self) -> Result<f64, Fault> {
        let zones = self.sensors("sys/class/thermal", "type");
        let chips = self.sensors("sys/class/hwmon", "name");
        let hottest = zones.chain(chips).flat_map(|sensor| temperatures(&sensor)).reduce(f64::max);
        hottest
            .ok_or_else(|| Fault::Absent("this machine has no processor temperature sensor".into()))
    }

    /// The one-minute load average.
    pub fn load(&self) -> Result<f64, Fault> {
        self.first_number("proc/loadavg")
    }

    /// The machine's memory.
    pub fn memory(&self) -> Result<Memory, Fault> {
        let file = self.read("proc/meminfo")?;
        let bytes = |field: &str| {
            let line = file.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'))?;
            line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()?.checked_mul(1024)
        };
        let both = bytes("MemTotal").zip(bytes("MemAvailable"));
        let (total_bytes, available_bytes) = both.ok_or_else(|| unreadable("proc/meminfo"))?;
        Ok(Memory { total_bytes, available_bytes })
    }

    /// Seconds since the machine started.
    pub fn uptime(&self) -> Result<u64, Fault> {
        self.first_number("proc/uptime").map(|seconds| seconds as u64)
    }

    fn first_number(&self, path: &str) -> Result<f64, Fault> {
        let first = self.read(path)?.split_whitespace().next().and_then(|word| word.parse().ok());
        first.filter(|it: &f64| it.is_finite() && *it >= 0.0).ok_or_else(|| unreadable(path))
    }

    fn read(&self, path: &str) -> Result<String, Fault> {
        fs::read_to_string(self.root.join(path)).map_err(|error| {
            Fault::Absent(format!("the system does not provide this value: /{path}: {error}"))
        })
    }

    /// Lists the CPU sensors in the sysfs `class`, identified by their `label` file.
    fn sensors(&self, class: &str, label: &'static str) -> impl Iterator<Item = PathBuf> {
        let folders = fs::read_dir(self.root.join(class)).into_iter().flatten().flatten();
        folders.map(|folder| folder.path()).filter(move |folder| {
            let name = fs::read_to_string(folder.join(label)).unwrap_or_default();
            PROCESSOR_SENSORS.iter().any(|known| name.starts_with(known))
        })
    }
}

/// The temperatures in a sensor's folder, in degrees Celsius. A zone has the file `temp`, and a chip has
/// `temp1_input` and so on.
fn temperatures(sensor: &Path) -> Vec<f64> {
    let files = fs::read_dir(sensor).into_iter().flatten().flatten();
    let measured = files.filter(|file| {
        let name = file.file_name();
        let name = name.to_string_lossy();
        name == "temp" || (name.starts_with("temp") && name.ends_with("_input"))
    });
    measured
        .filter_map(|file| fs::read_to_string(file.path()).ok()?.trim().parse::<i32>().ok())
        .map(|millidegrees| f64::from(millidegrees) / 1000.0)
        .collect()
}

fn unreadable(path: &str) -> Fault {
    Fault::Broken(format!("/{path} has an unexpected format"))
}

#[cfg(test)]
mod tests;
