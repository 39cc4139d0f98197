//! Transforms: programs that change a file while it is read or written.
//!
//! ```text
//!   Policy      user-written list of programs and their limits
//!   Transforms  compiles a policy's programs
//!   Chain       streams bytes through the compiled programs
//! ```
//!
//! Out of scope: data sources and storage.

mod chain;
mod command;
mod compile;
mod guest;
mod pipe;
mod placement;
mod policy;
mod stage;
mod verification;

pub use chain::{Body, Chain};
pub use command::ARGV;
pub use compile::Transforms;
pub use placement::Placement;
pub use policy::{
    Compression, Encryption, Policy, Resources, TRASH_TIME_DEFAULT, Transform, Trigger,
};
pub use verification::{Verification, sha256};

/// Identity transforms in WAT, for tests and benchmarks.
pub mod identity {
    /// A module of ABI v0.
    pub const V0: &str = include_str!("../wat/identity-v0.wat");
    /// A seekable component of ABI v1.
    pub const V1: &str = include_str!("../wat/identity-v1.wat");
}

/// Limits of every transform.
pub mod limits {
    use std::time::Duration;

    /// Size of the chunks passed to a transform.
    pub const CHUNK_BYTES: usize = 64 << 10;
    /// Maximum transforms per policy.
    pub const TRANSFORMS_MAX: usize = 16;
    /// Maximum size of a transform's JSON-encoded arguments.
    pub const ARGS_BYTES_MAX: usize = 64 << 10;
    /// Maximum total size of a placement program's argument names and values.
    pub const PLACEMENT_ARGS_BYTES_MAX: usize = 1 << 10;
    /// Maximum size of a transform module.
    pub const IMAGE_BYTES_MAX: u64 = 64 << 20;
    /// WebAssembly page size.
    pub const PAGE_BYTES: usize = 64 << 10;
    /// Maximum total memory per transform, in 64 KiB pages (256 MiB).
    pub const MEMORY_PAGES_MAX: u32 = 4_096;
    /// Timeout for each call into a transform.
    pub const CALL_TIME_MAX: Duration = Duration::from_secs(60);
    /// Maximum total table elements per transform.
    pub const TABLE_ELEMENTS_MAX: usize = 100_000;
    /// Maximum memories per transform. Each reserves address space even when empty.
    pub const MEMORIES_MAX: usize = 8;
    /// Maximum number of core instances, and of tables, per transform.
    pub const INSTANCES_MAX: usize = 64;
    /// Base output allowance, regardless of input size.
    pub const OUTPUT_BASE_BYTES: u64 = 256 << 20;
    /// Additional output allowed per input byte. DEFLATE expands by at most 1,032 times.
    pub const OUTPUT_FACTOR_MAX: u64 = 2_048;
    /// Maximum concurrently running transforms. Each uses a thread.
    pub const RUNNING_MAX: usize = 256;
}
