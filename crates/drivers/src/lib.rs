//! Plugins that measure, show and render: found in a folder, polled in cycles, started anew when they fail.
//!
//! ```text
//!   folder     the files of plugins: NAME.wasm, or NAME.py for the interpreter that all of Python share
//!   world      the interfaces of `wit/driver`, over a board; each world has its own
//!   instance   a plugin that runs: its exports, its lights, its memory
//!   plugin     the life of one: load, start, poll, fail, wait, start anew
//!   cycle      polls all of them at once, writes the LEDs once, hands the readings on
//!   Drivers    the thread of the cycles, and what others may ask of it
//! ```

mod cycle;
mod drivers;
mod folder;
mod instance;
mod latest;
mod lights;
mod machine;
mod operations;
mod plugin;
mod world;

pub use drivers::{Drivers, Options};
pub use machine::Machine;
pub use operations::{Device, Devices, FaultOutput, LineShown, PluginShown, operations};

/// Limits of plugins.
pub mod limits {
    use std::time::Duration;

    /// Plugins of one machine. The folder's other files are left alone.
    pub const PLUGINS_MAX: usize = 200;
    /// Size of a plugin's file. An interpreter of Python with its library has 18 MB.
    pub const FILE_BYTES_MAX: u64 = 64 << 20;
    /// A plugin must have started, and restored its memory, within this time.
    pub const START_MAX: Duration = Duration::from_secs(20);
    /// A poll may take this time, however short the interval is.
    pub const POLL_MIN: Duration = Duration::from_millis(500);
    /// A plugin may take this time to say what it wants to keep. The others wait.
    pub const SAVE_MAX: Duration = Duration::from_millis(500);
    /// Readings of one poll.
    pub const READINGS_MAX: usize = 64;
    /// What a plugin may save.
    pub const SAVED_BYTES_MAX: usize = 64 << 10;
    /// What a plugin saves is on disk after so many polls, also if the machine loses its power.
    pub const POLLS_SAVED: u64 = 120;
    /// Lines among which the reason of a failure is.
    pub const LAST_WORDS: usize = 10;
    /// HTML of a page.
    pub const PAGE_BYTES_MAX: usize = 1 << 20;
    /// Polls after which a plugin that can save its memory starts anew: runtimes of languages lose some
    /// bytes at each call.
    pub const POLLS_MAX: u64 = 20_000;
    /// A plugin that keeps failing is started anew after this time at the latest.
    pub const BACK_OFF_MAX: Duration = Duration::from_secs(300);
}
