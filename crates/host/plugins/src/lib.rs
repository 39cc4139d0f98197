//! The engine for guests that run on one machine and are not replicated.
//!
//! ```text
//!   Engine    compiles components, using the sandbox's configuration and cache
//!   Program   a component linked with WASI and a feature's host functions
//!   Guest     an instance on its own thread, reused across calls
//!   Clock     makes each running guest check its limits
//!   Lines     a guest's most recent log lines
//! ```
//!
//! A feature provides the interfaces and the calls. This crate provides what all such guests share: system clocks and
//! randomness, no files or network, a memory limit, and a deadline that stops a guest even while it sleeps.

mod bounds;
mod clock;
mod engine;
mod guest;
mod lines;
mod link;
mod state;
mod stop;
mod wasi;

pub use althing_sandbox::{Level, unreplicated_features};
pub use bounds::Bounds;
pub use clock::{Clock, Ticking};
pub use engine::{Engine, Program};
pub use guest::{Ended, Guest, Run};
pub use lines::{Line, Lines, now_us};
pub use link::interface_name;
pub use state::{Memory, State};
pub use stop::Stop;

/// Default guest limits, unless overridden by [`Bounds`].
pub mod limits {
    pub use althing_sandbox::limits::STACK_BYTES_MAX;

    /// Maximum linear memory. A Python interpreter needs 15 MiB to start.
    pub const MEMORY_BYTES_MAX: usize = 64 << 20;
    /// Maximum elements per table.
    pub const TABLE_ELEMENTS_MAX: usize = 100_000;
    /// Bytes that a guest can pass or return to the host at once.
    pub const TRANSFER_BYTES_MAX: usize = 2 << 20;
    /// Handles that a guest may hold.
    pub const HANDLES_MAX: usize = 1_024;
    /// Number of log lines retained per guest.
    pub const LINES_MAX: usize = 200;
    /// Maximum log line length. Longer lines are truncated.
    pub const LINE_BYTES_MAX: usize = 4 << 10;
}
