//! Plugins that measure, display and render. They are found in a folder, polled in cycles, reloaded when they change,
//! and restarted when they fail.
//!
//! ```text
//!   folder, settings, plan   the files of plugins and the sections of host.toml; which plugins they ask for
//!   permissions, permit      permission.toml, and one section of it
//!   world, instance_host, reach  the interfaces of `wit/driver`; what a plugin reaches through them; its denials
//!   foreign_buses            `i2c`, `spi` and `uart` of other packages, over ours
//!   loader, instance         a plugin's file, compiled; a plugin that runs
//!   plugin                   the thread of one plugin: poll, fail, wait, restart, hand over to a new version
//!   roster                   starts and ends those threads as the folder changes
//!   cycle, edge              when plugins are polled; hands their readings on together
//!   lights, command          the LEDs and the fan, which plugins share with commands
//!   Drivers, page            what others may ask of all this
//! ```

pub mod api;
mod command;
mod cycle;
mod drivers;
mod edge;
mod folder;
mod foreign_buses;
mod instance;
mod instance_host;
mod latest;
mod lights;
mod loader;
mod operations;
mod page;
mod permissions;
mod permit;
mod plan;
mod plugin;
mod reach;
mod roster;
mod settings;
mod shown;
mod toml_file;
mod world;

pub use althing_board::simulated::Device;
pub use drivers::{Drivers, Options};
pub use operations::{Devices, FaultOutput, operations};
pub use plan::first_enabled;
pub use settings::{Address, Settings};
pub use shown::{Denial, LineShown, PluginShown};

/// Limits of plugins.
pub mod limits {
    use std::{ops::RangeInclusive, time::Duration};

    /// Maximum plugins per machine. Further files are ignored.
    pub const PLUGINS_MAX: usize = 200;
    /// Maximum plugin file size. The Python interpreter with its library is 18 MB.
    pub const FILE_BYTES_MAX: u64 = 64 << 20;
    /// Maximum size of `permission.toml` and each `NAME.toml`.
    pub const TOML_BYTES_MAX: u64 = 64 << 10;
    /// Time between two scans of the files. A change takes effect once two scans agree.
    pub const LOOK_EVERY: Duration = Duration::from_millis(250);
    /// Plugin startup timeout.
    pub const START_MAX: Duration = Duration::from_secs(20);
    /// Default call timeout, overridden by `call_ms_max`. A single board request can take seconds.
    pub const CALL_MAX: Duration = Duration::from_secs(10);
    /// Allowed range of `call_ms_max`.
    pub const CALL_MS: RangeInclusive<u64> = 10..=60_000;
    /// Allowed range of `interval_seconds`. The history supports at most 31 days.
    pub const INTERVAL_SECONDS: RangeInclusive<u64> = 1..=31 * 24 * 3_600;
    /// Allowed range of `memory_bytes_max`, capped by the engine's address space reservation.
    pub const MEMORY_BYTES: RangeInclusive<u64> =
        1 << 20..=althing_plugins::limits::MEMORY_BYTES_MAX as u64;
    /// How long a cycle waits for all readings, capped at half the poll interval.
    pub const GATHER_MAX: Duration = Duration::from_secs(1);
    /// The minimum time between edge-triggered polls. Each poll is a log entry.
    pub const EDGE_PAUSE: Duration = Duration::from_millis(100);
    /// How long shutdown waits for plugins to save their state.
    pub const STOP_MAX: Duration = Duration::from_secs(5);
    /// Maximum readings per poll.
    pub const READINGS_MAX: usize = 64;
    /// Maximum board requests per plugin call.
    pub const BOARD_CALLS_MAX: usize = 10_000;
    /// Maximum permission denials logged and shown per plugin.
    pub const DENIALS_MAX: usize = 16;
    /// Maximum number of notices logged and shown.
    pub const NOTICES_MAX: usize = 20;
    /// Maximum length of a notice or failure reason.
    pub const REASON_CHARS_MAX: usize = 2_000;
    /// Maximum size of a plugin's saved state.
    pub const SAVED_BYTES_MAX: usize = 64 << 10;
    /// A plugin's state is flushed to disk at this interval, so that it survives a power cut.
    pub const SAVED_EVERY: Duration = Duration::from_secs(600);
    /// How many of the last log lines are searched for the reason for a failure.
    pub const LAST_WORDS: usize = 10;
    /// Maximum size of a page plugin's HTML.
    pub const PAGE_BYTES_MAX: usize = 1 << 20;
    /// A plugin restarts from its saved state after this many calls, because language runtimes leak a few bytes per
    /// call.
    pub const POLLS_MAX: u64 = 20_000;
    /// The longest pause before a failing plugin is restarted.
    pub const BACK_OFF_MAX: Duration = Duration::from_secs(300);
}
