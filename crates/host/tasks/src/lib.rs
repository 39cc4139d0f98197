//! Runs tasks: guests of the world `althing:task`, which do the work of a job.
//!
//! ```text
//!   Engine::load ─> Task::run ─> Done or Failure
//!
//!   attempt   the contract with the worker       task      an instance, and its end
//!   gate      the functions that a task calls    outputs   paths and limits of a result
//!   scratch   scratch keys and checkpoints       grants    folders and addresses of the machine
//! ```
//!
//! Does not know: clients, realms, leases.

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

/// Limits of every task, beside its [`Bounds`].
pub mod limits {
    use std::time::Duration;

    /// Readers and writers that are open at once. Each may cost the worker a file descriptor.
    pub const STREAMS_MAX: usize = 64;
    /// One read, in bytes.
    pub const READ_BYTES_MAX: usize = 256 << 10;
    /// The values of all keys of a result, in bytes. One instruction carries them, beside paths and records.
    pub const VALUES_BYTES_MAX: usize = 512 << 10;
    /// Memories of a task, and tables, each. Even an empty memory takes 4 GiB of address space.
    pub const MEMORIES_MAX: u32 = 16;
    /// The path of a file or a key of a result, in bytes.
    pub const PATH_BYTES_MAX: usize = 2 << 10;
    /// A cancelled task has this time to return by itself.
    pub const GRACE_MAX: Duration = Duration::from_secs(1);
    /// A task has this time to describe itself.
    pub const DESCRIBE_MAX: Duration = Duration::from_secs(30);
    /// A granted address has this time to accept a connection.
    pub const CONNECT_MAX: Duration = Duration::from_secs(10);
}
