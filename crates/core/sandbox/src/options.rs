//! Node-local engine options. They never affect results or costs, so nodes in a realm may differ.

use std::{fmt, path::PathBuf};

/// The engine settings of one node.
#[derive(Clone, Debug)]
pub struct EngineOptions {
    /// The backend that runs guest code. Default: [`Backend::Native`].
    pub backend: Backend,
    /// Whether to reuse preallocated instance slots instead of allocating per call, which halves call time. Default:
    /// true.
    pub pooling: bool,
    /// Address space of each memory. Default: [`Reservation::Auto`].
    pub reservation: Reservation,
    /// A memory starts as a copy-on-write image of its first pages, rather than by copying data into it: pages that a
    /// call does not write are never copied. Default: true.
    pub copy_on_write: bool,
    /// Slots of the pool: the instances that may run at once, for the apply thread and queries together. Each nested
    /// call takes a slot too. An exhausted pool causes a [`Halt`](crate::Halt), so the engine limits queries to fewer
    /// slots. Default: 32.
    pub instances_max: u32,
    /// Where compiled images are kept between starts; without it, each start compiles them again. The directory is
    /// created with mode 0700, because its files are executed.
    pub cache_dir: Option<PathBuf>,
}

impl Default for EngineOptions {
    fn default() -> Self {
        Self {
            backend: Backend::Native,
            pooling: true,
            reservation: Reservation::Auto,
            copy_on_write: true,
            instances_max: 32,
            cache_dir: None,
        }
    }
}

/// Execution backend for guest code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Backend {
    /// Machine code for this processor.
    Native,
    /// The portable Pulley interpreter, for unsupported processors and for cross-checking the native backend. More than
    /// ten times slower.
    Portable,
}

/// How much address space a memory has, which decides how its bounds are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Reservation {
    /// Uses the first mode that fits the available address space: full, small, or small without a pool.
    Auto,
    /// Reserves the full 4 GiB that a guest can address, so hardware checks bounds for free.
    Full,
    /// Reserves only the guest's memory limit, with explicit bounds checks. For boards with a small address space.
    Small,
}

/// The allocation strategy that an [`Engine`](crate::Engine) chose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Allocation {
    /// A pool with 4 GiB of address space per slot.
    Full,
    /// A pool whose slots reserve only the guest memory limit.
    Small,
    /// No pool: memory is allocated for each call.
    OnDemand,
}

impl fmt::Display for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Native => "native",
            Self::Portable => "portable",
        })
    }
}

impl fmt::Display for Allocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Full => "full",
            Self::Small => "small",
            Self::OnDemand => "on-demand",
        })
    }
}
