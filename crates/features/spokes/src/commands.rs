//! Commands for the buzzer, the fan and the LEDs of one machine.

mod obey;
mod operations;
mod store;

pub(crate) use obey::{carry_out, serve, sweep};
pub(crate) use operations::operations;
pub use operations::{
    BeepInput, CommandShown, Commands, FanInput, LedInput, ListInput, Sent, ShowInput, Target,
};
pub(crate) use store::{ClaimedCommand, CommandStore};

use althing_protocol::{Error, Result, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, ops::RangeInclusive, sync::Arc};

/// Commands and their records are stored under this path.
const ROOT: &str = "/commands";
/// Maximum command timeout: one hour.
pub(crate) const WITHIN_MS_MAX: u64 = 3_600_000;
/// The audible range.
const FREQUENCY_HZ: RangeInclusive<u64> = 20..=20_000;
/// Valid beep durations, the same as for plugins.
const DURATION_MS: RangeInclusive<u64> = 1..=10_000;
/// Enough for a one-sentence failure reason.
const REASON_CHARS_MAX: usize = 200;

/// Executes a command on this machine's board. May block.
pub type Obey = Arc<dyn Fn(&Command) -> Result<()> + Send + Sync>;

/// A command for a board.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum Command {
    /// Sounds the buzzer.
    Beep {
        /// The pitch.
        frequency_hz: u32,
        /// The duration.
        duration_ms: u32,
    },
    /// Sets the fan.
    Fan {
        /// The speed, from 0 to 1. `None` returns control to the plugins.
        speed: Option<f64>,
    },
    /// Sets one LED.
    Led {
        /// The LED's zero-based position.
        index: u8,
        /// The RGB colour. `None` returns control to the plugins.
        colour: Option<[u8; 3]>,
    },
}

impl Command {
    /// Returns the command's key suffix: `buzzer`, `fan` or `led/INDEX`.
    fn device(&self) -> String {
        match self {
            Self::Beep { .. } => "buzzer".into(),
            Self::Fan { .. } => "fan".into(),
            Self::Led { index, .. } => format!("led/{index}"),
        }
    }

    fn check(&self) -> Result<()> {
        match *self {
            Self::Beep { frequency_hz, duration_ms } => {
                within("frequency_hz", frequency_hz.into(), FREQUENCY_HZ)?;
                within("duration_ms", duration_ms.into(), DURATION_MS)
            }
            Self::Fan { speed: Some(speed) } if !(0.0..=1.0).contains(&speed) => {
                Err(Error::invalid(format!("speed {speed}: must be between 0 and 1")))
            }
            Self::Fan { .. } | Self::Led { .. } => Ok(()),
        }
    }
}

fn within(name: &str, value: u64, range: RangeInclusive<u64>) -> Result<()> {
    let refused =
        || format!("{name} {value}: must be between {} and {}", range.start(), range.end());
    range.contains(&value).then_some(()).ok_or_else(|| Error::invalid(refused()))
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Beep { frequency_hz, duration_ms } => {
                write!(f, "beep at {frequency_hz} Hz for {duration_ms} ms")
            }
            Self::Fan { speed: Some(speed) } => write!(f, "fan at {:.0} %", speed * 100.0),
            Self::Fan { speed: None } => f.write_str("fan back to the plugins"),
            Self::Led { index, colour: Some([r, g, b]) } => {
                write!(f, "LED {index} to #{r:02x}{g:02x}{b:02x}")
            }
            Self::Led { index, colour: None } => write!(f, "LED {index} back to the plugins"),
        }
    }
}

/// The progress of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum CommandState {
    Waiting,
    Taken,
    Done,
    Failed,
    Late,
    Replaced,
    Unknown,
}

/// A command's result, as reported by the target machine.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) id: u64,
    pub(crate) state: CommandState,
    pub(crate) reason: Option<String>,
}

impl Report {
    /// Whether a machine may report this state.
    pub(crate) fn is_result(&self) -> bool {
        matches!(self.state, CommandState::Done | CommandState::Failed | CommandState::Late)
    }
}

/// Returns the grant that lets all nodes claim commands and record their results.
pub fn grants() -> Vec<v1::Grant> {
    vec![althing_readings::grant_at(ROOT)]
}
