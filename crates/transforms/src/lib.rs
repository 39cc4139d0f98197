//! Transforms: programs that change a file while it is read.
//!
//! ```text
//!   Policy      names the programs and their limits, as its author writes it
//!   Transforms  compiles the programs that the policy names
//!   Chain       runs it: bytes go in, other bytes come out
//! ```
//!
//! Does not know: where bytes come from and go to.

mod policy;
mod transform;

pub use policy::{Policy, Resources, Transform, Trigger, Verification};
pub use transform::{Chain, Transforms};

/// Limits of every transform.
pub mod limits {
    use std::time::Duration;

    /// A chunk that a transform gets, in bytes.
    pub const CHUNK_BYTES: usize = 64 << 10;
    /// Transforms of a policy.
    pub const TRANSFORMS_MAX: usize = 16;
    /// Arguments of a transform, as JSON, in bytes.
    pub const ARGS_BYTES_MAX: usize = 64 << 10;
    /// A transform's module, in bytes.
    pub const IMAGE_BYTES_MAX: u64 = 64 << 20;
    /// Memory of a transform, in pages of 64 KiB: 256 MiB.
    pub const MEMORY_PAGES_MAX: u32 = 4_096;
    /// A call of a transform must end within this time.
    pub const CALL_TIME_MAX: Duration = Duration::from_secs(60);
    /// Elements of a transform's tables.
    pub const TABLE_ELEMENTS_MAX: usize = 100_000;
}
