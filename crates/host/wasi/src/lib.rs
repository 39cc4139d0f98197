//! Runs standard WASI commands: programs with a `main`, which were built without an SDK of ours.
//!
//! ```text
//!   foreign   detects the kind of a module or component that was not made for Althing
//!   command   compiles a command, and runs it once
//!   stdio     connects its three streams to a `Host`
//!   stderr    bounds one of them, and keeps an excerpt
//! ```
//!
//! WASI itself is that of wasmtime. A command has clocks, randomness and the folders of its [`Run`], and never
//! a socket.
//!
//! Does not know: jobs, policies, where the bytes come from and go to.

mod command;
mod foreign;
mod stderr;
mod stdio;

pub use bytes::Bytes;
pub use command::{Command, Failure, Folder, Run};
pub use foreign::{Foreign, Kind};
pub use stdio::Host;

/// Limits of every command, beside those of its [`Run`].
pub mod limits {
    /// All that a command writes to stderr, in bytes.
    pub const STDERR_BYTES_MAX: u64 = 16 << 20;
    /// Open files, streams and timers. Each may cost the machine a file descriptor.
    pub const HANDLES_MAX: usize = 256;
    /// Memories of a command, and tables, each. Even an empty memory takes address space.
    pub const MEMORIES_MAX: u32 = 8;
}
