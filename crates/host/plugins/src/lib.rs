//! The engine for guests that run on one machine and are not replicated.
//!
//! ```text
//!   Engine    compiles components, with the configuration and the cache of the sandbox
//!   Program   a component, linked with WASI and with what a feature offers it
//!   Guest     an instance on a thread of its own; it lives on between two calls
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

pub use althing_sandbox::{Level, features};
pub use bounds::Bounds;
pub use clock::{Clock, Ticking};
pub use engine::{Engine, Program};
pub use guest::{Ended, Guest, Run};
pub use lines::{Line, Lines, now_us};
pub use link::interface_name;
pub use state::{Memory, State};
pub use stop::Stop;

/// Limits of every guest, unless its [`Bounds`] say otherwise.
pub mod limits {
    pub use althing_sandbox::limits::STACK_BYTES_MAX;

    /// Linear memory. An interpreter of Python starts with 15 MiB.
    pub const MEMORY_BYTES_MAX: usize = 64 << 20;
    /// Elements of a table.
    pub const TABLE_ELEMENTS_MAX: usize = 100_000;
    /// Bytes that a guest can pass or return to the host at once.
    pub const TRANSFER_BYTES_MAX: usize = 2 << 20;
    /// Handles that a guest may hold.
    pub const HANDLES_MAX: usize = 1_024;
    /// Lines of a guest's log that are kept.
    pub const LINES_MAX: usize = 200;
    /// Bytes of one line. The rest is cut off.
    pub const LINE_BYTES_MAX: usize = 4 << 10;
}
