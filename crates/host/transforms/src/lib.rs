//! Transforms: programs that change a file while it is read or written.
//!
//! ```text
//!   Policy      names the programs and their limits, as its author writes it
//!   Transforms  compiles the programs that the policy names
//!   Chain       runs it: bytes go in, other bytes come out
//! ```
//!
//! Does not know: where bytes come from and go to.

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

/// Transforms that change nothing, in WebAssembly text, for tests and measurements.
pub mod identity {
    /// A module of ABI v0.
    pub const V0: &str = include_str!("../wat/identity-v0.wat");
    /// A seekable component of ABI v1.
    pub const V1: &str = include_str!("../wat/identity-v1.wat");
}

/// Limits of every transform.
pub mod limits {
    use std::time::Duration;

    /// A chunk that a transform gets, in bytes.
    pub const CHUNK_BYTES: usize = 64 << 10;
    /// Transforms of a policy.
    pub const TRANSFORMS_MAX: usize = 16;
    /// Arguments of a transform, as JSON, in bytes.
    pub const ARGS_BYTES_MAX: usize = 64 << 10;
    /// Names and values of the arguments of a placement program, in bytes.
    pub const PLACEMENT_ARGS_BYTES_MAX: usize = 1 << 10;
    /// A transform's module, in bytes.
    pub const IMAGE_BYTES_MAX: u64 = 64 << 20;
    /// A page of memory, in bytes.
    pub const PAGE_BYTES: usize = 64 << 10;
    /// All memories of a transform together, in pages of 64 KiB: 256 MiB.
    pub const MEMORY_PAGES_MAX: u32 = 4_096;
    /// A call of a transform must end within this time.
    pub const CALL_TIME_MAX: Duration = Duration::from_secs(60);
    /// Elements of a transform's tables.
    pub const TABLE_ELEMENTS_MAX: usize = 100_000;
    /// Memories of a transform. Each takes address space, even while it is empty.
    pub const MEMORIES_MAX: usize = 8;
    /// Core instances of a transform, and its tables.
    pub const INSTANCES_MAX: usize = 64;
    /// Output that a transform may produce for any input, in bytes.
    pub const OUTPUT_BASE_BYTES: u64 = 256 << 20;
    /// Further bytes of output for each byte of input. DEFLATE unpacks a byte to 1,032 at most.
    pub const OUTPUT_FACTOR_MAX: u64 = 2_048;
    /// Transforms that work on streams at once. Each has a thread.
    pub const RUNNING_MAX: usize = 256;
}
