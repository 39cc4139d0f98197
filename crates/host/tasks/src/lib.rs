//! Runs tasks: WebAssembly guests of the `althing:task` world that execute jobs.
//!
//! ```text
//!   Engine::load ─> Task::run ─> Done or Failure
//!
//!   attempt   the interface to the worker        task      instance lifecycle
//!   gate      the functions that a task calls    outputs   paths and limits of a result
//!   scratch   scratch keys and checkpoints       grants    folders and addresses of the machine
//! ```
//!
//! Out of scope: clients, realms and leases.

mod attempt;
mod gate;
mod grants;
mod outputs;
mod scratch;
mod task;

pub use althing_plugins::Stop;
pub use attempt::{Attempt, Bounds, Done, Failure, Host};
pub use gate::wit::exports::althing::task::work::Description;
pub use grants::Grants;
pub use task::{Code, Engine, Task};

/// Fixed limits for all tasks, in addition to their [`Bounds`].
pub mod limits {
    use std::time::Duration;

    /// Maximum size of a package, unless the worker's settings give another.
    pub const PACKAGE_BYTES_DEFAULT: u64 = 64 << 20;
    /// The largest package that a worker's settings may allow. Compiling takes many times this much memory.
    pub const PACKAGE_BYTES_MAX: u64 = 256 << 20;
    /// Maximum open readers and writers. Each may use a file descriptor.
    pub const STREAMS_MAX: usize = 64;
    /// Maximum bytes per read.
    pub const READ_BYTES_MAX: usize = 256 << 10;
    /// Maximum total size of key-value outputs, which must fit in one instruction along with paths and records.
    pub const VALUES_BYTES_MAX: usize = 512 << 10;
    /// Maximum number of memories, and of tables. Even an empty memory reserves 4 GiB of address space.
    pub const MEMORIES_MAX: u32 = 16;
    /// Maximum length of an output path.
    pub const PATH_BYTES_MAX: usize = 2 << 10;
    /// Grace period for a cancelled task to exit.
    pub const GRACE_MAX: Duration = Duration::from_secs(1);
    /// Timeout for a task's `describe` call.
    pub const DESCRIBE_MAX: Duration = Duration::from_secs(30);
    /// TCP connect timeout.
    pub const CONNECT_MAX: Duration = Duration::from_secs(10);
}
