//! Tells what predates the last recovery or restore, and so may have been taken back in writes that were lost.

use althing_machine::Recovery;
use althing_protocol::{Error, Result};
use althing_realm::{View, now_us};

/// The last recovery or restore. The default stands for none.
#[derive(Clone, Copy, Debug, Default)]
pub struct LastRecovery {
    /// Its log index, or 0 if there was none.
    pub index: u64,
    at_us: u64,
}

impl LastRecovery {
    /// Reads it from the state. Blocks.
    pub fn read(view: &View) -> Result<Self> {
        let last = Recovery::of(view)
            .map_err(|halt| Error::internal(format!("the last recovery: {halt}")))?;
        Ok(last.map(|it| Self { index: it.index, at_us: it.at_us }).unwrap_or_default())
    }

    /// Whether it happened after the write with this revision.
    pub fn follows(self, revision: u64) -> bool {
        revision < self.index
    }

    /// Whether it happened after `time_us`. A date in the future is a clock error, and must not outdate new readings.
    pub fn is_after(self, time_us: u64) -> bool {
        time_us < self.at_us && self.at_us <= now_us()
    }
}
