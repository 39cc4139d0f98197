//! Runs standard WASI commands: programs with a `main`, built without an Althing SDK.
//!
//! ```text
//!   foreign   detects the kind of a module or component that was not made for Althing
//!   command   compiles a command, and runs it once
//!   stdio     connects the standard streams to a `Host`
//!   output    the stream behind stdout and stderr, which apps use too
//!   stderr    limits stderr and keeps an excerpt
//! ```
//!
//! Uses Wasmtime's WASI implementation. Commands get clocks, randomness and the folders in [`Run`], but no sockets.
//!
//! Out of scope: jobs, policies, data sources and storage.

mod command;
mod foreign;
mod output;
mod stderr;
mod stdio;

pub use bytes::Bytes;
pub use command::{Command, Failure, Folder, Run};
pub use foreign::{Foreign, Kind};
pub use output::Output;
pub use stdio::Host;

/// Fixed limits for all commands, in addition to those in [`Run`].
pub mod limits {
    /// Maximum total stderr output.
    pub const STDERR_BYTES_MAX: u64 = 16 << 20;
    /// Maximum open files, streams and timers. Each may use a host file descriptor.
    pub const HANDLES_MAX: usize = 256;
    /// Maximum number of memories, and of tables. Even an empty memory reserves address space.
    pub const MEMORIES_MAX: u32 = 8;
}
