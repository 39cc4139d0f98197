//! How a simulated device fails.

use std::fmt;
use std::str::FromStr;

use crate::Fault;

/// A simulated failure mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeviceFault {
    /// The device has no power, and resets when reconnected.
    Unplugged,
    /// The device is powered but unresponsive.
    NoAnswer,
    /// The device holds its line, blocking the whole bus.
    Stuck,
    /// It sends wrong checksums.
    BadChecksum,
    /// Its measurements are very noisy.
    Noise,
}

impl DeviceFault {
    /// All failure modes.
    pub const ALL: [DeviceFault; 5] = [
        DeviceFault::Unplugged,
        DeviceFault::NoAnswer,
        DeviceFault::Stuck,
        DeviceFault::BadChecksum,
        DeviceFault::Noise,
    ];

    /// Why some devices cannot have this fault.
    pub(super) fn why_not(self) -> &'static str {
        match self {
            DeviceFault::Unplugged => "it is part of the board",
            DeviceFault::NoAnswer => "it never answers",
            DeviceFault::Stuck => "it cannot hold its line",
            DeviceFault::BadChecksum => "it sends no checksum",
            DeviceFault::Noise => "it measures nothing",
        }
    }
}

impl fmt::Display for DeviceFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            DeviceFault::Unplugged => "unplugged",
            DeviceFault::NoAnswer => "no-answer",
            DeviceFault::Stuck => "stuck",
            DeviceFault::BadChecksum => "bad-checksum",
            DeviceFault::Noise => "noise",
        })
    }
}

impl FromStr for DeviceFault {
    type Err = Fault;

    fn from_str(text: &str) -> Result<DeviceFault, Fault> {
        let named = DeviceFault::ALL.into_iter().find(|fault| fault.to_string() == text);
        named.ok_or_else(|| {
            let all = list(&DeviceFault::ALL);
            Fault::Invalid(format!("`{text:.40}` is not a device fault; expected one of: {all}"))
        })
    }
}

pub(super) fn list(faults: &[DeviceFault]) -> String {
    faults.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip() {
        for fault in DeviceFault::ALL {
            assert_eq!(fault.to_string().parse(), Ok(fault));
        }
        let error = "Unplugged".parse::<DeviceFault>().unwrap_err().to_string();
        assert!(error.contains("`Unplugged`"), "{error}");
        assert!(error.ends_with("unplugged, no-answer, stuck, bad-checksum, noise"), "{error}");
    }
}
