//! A deterministic WebAssembly sandbox for replicated guests.
//!
//! ```text
//!   inspect   a component's imports and exports, before anything is compiled
//!   description   a contract's description of its calls and queries
//!   Engine    compiles and caches components, with every option set explicitly
//!   Image     a component, metered and linked once; each call gets a fresh instance of it
//!   Call      one call of a contract, with the machine as the Host
//!   Turn      the result of an actor's message, a function of the message and of the actor's state
//!   placement   pure functions that decide where a capsule is stored
//! ```
//!
//! A fault of the guest (a trap, an exhausted limit, a broken rule of the canonical ABI) is an
//! [`Error`](althing_protocol::Error) with a text that is the same on every machine: no address, no backtrace. A
//! failure of the node (no memory, no disk) is a [`Halt`], never an outcome.
//!
//! Guests that are not replicated run elsewhere. [`Compiler`] compiles them under the same configuration, with more
//! WebAssembly proposals enabled.

mod actor;
mod bounds;
mod cache;
mod call;
mod census;
mod child;
mod claim;
mod compiler;
mod config;
mod deadline;
mod description;
mod engine;
mod fault;
mod fuel;
mod functions;
mod host;
mod image;
mod imports;
mod inspect;
mod interfaces;
mod link;
mod meter;
mod options;
pub mod placement;
mod report;
mod shared;
mod signature;
mod spare;
mod state;
pub mod wasi;

pub use actor::{ActorLimits, Next, Sent, Turn};
pub use call::{Call, Export, Finished};
pub use child::Compilation;
pub use compiler::Compiler;
pub use config::unreplicated_features;
pub use deadline::Deadline;
pub use description::description;
pub use engine::{Engine, LoadError};
pub use functions::Progress;
pub use host::{
    CallContext, Callee, Caller, CapsuleInfo, Deleted, Effort, Halt, Holds, Host, HostError,
    HostResult, Later, LaterCall, Level, Observed, Order, Page, Pair, Person, Range, Streams,
    TableEffort, Tables,
};
pub use image::Image;
pub use inspect::{Inspection, Kind, inspect, inspect_under};
pub use options::{Allocation, Backend, EngineOptions, Reservation};
pub use report::{Function, Import, Report, report};
pub use shared::share_compiled_guests;

/// Sandbox limits. They are part of the semantics, because a node with different limits would produce different
/// outcomes.
pub mod limits {
    /// Maximum core modules per component, including nested components. Python's runtime has 14.
    pub const MODULES_MAX: u32 = 32;
    /// Maximum core instances per component instance.
    pub const CORE_INSTANCES_MAX: u32 = 32;
    /// Maximum component instances per instantiation, including nested ones.
    pub const COMPONENT_INSTANCES_MAX: u32 = 16;
    /// Maximum lowered functions per component. The engine compiles an adapter for each cross-component function,
    /// however large its types.
    pub const LOWERED_MAX: u32 = 2_000;
    /// Maximum component nesting depth.
    pub const COMPONENTS_DEPTH_MAX: usize = 4;
    /// Maximum memories per instance: the guest's own, plus an empty one for a runtime stub.
    pub const MEMORIES_MAX: u32 = 2;
    /// Maximum tables per instance.
    pub const TABLES_MAX: u32 = 8;
    /// Maximum elements per table.
    pub const TABLE_ELEMENTS_MAX: usize = 32_768;
    /// Maximum bytes passed or returned to the host at once, enforced by the canonical ABI. Most values have a lower
    /// limit.
    pub const TRANSFER_BYTES_MAX: usize = 2 << 20;
    /// Maximum resource handles per call.
    pub const HANDLES_MAX: usize = 1_024;
    /// Maximum bytes per capsule `read` or `write`.
    pub const CAPSULE_BLOCK_BYTES_MAX: usize = 4 << 10;
    /// Maximum core functions per component. Python's runtime has 13,385.
    pub const FUNCTIONS_MAX: u32 = 65_536;
    /// Maximum imports per core module. Python's largest has 918.
    pub const IMPORTS_MAX: u32 = 8_192;
    /// Maximum globals defined per core module. Python's linker generates 508.
    pub const GLOBALS_MAX: u32 = 8_192;
    /// Maximum parameters per core function. A call copies them all, so three bytes of code could otherwise become a
    /// thousand moves. Compilers pass large values in memory, and Python's runtime uses at most 18.
    pub const PARAMS_MAX: usize = 64;
    /// Maximum results per core function. Compilers emit one.
    pub const RESULTS_MAX: usize = 16;
    /// Maximum locals per function, excluding parameters. Python's runtime has one with 273.
    pub const LOCALS_MAX: usize = 4_096;
    /// Maximum function body size, since compile time is superlinear. The largest real bodies are linker-generated
    /// store sequences (427 KB for Python). Interpreter loops are 76 KB in Python and 54 KB in QuickJS.
    pub const FUNCTION_BYTES_MAX: usize = 1 << 20;
    /// Maximum operators per function, also counting each value passed in a call. Python's linker-generated stores have
    /// 166,865, and its interpreter about 40,000.
    pub const FUNCTION_OPERATORS_MAX: u64 = 1 << 18;
    /// Maximum block nesting depth, since compile time and memory are quadratic in it. Python's runtime reaches 782.
    pub const FUNCTION_NESTING_MAX: u64 = 2_048;
    /// Maximum product of locals (including parameters) and branches per function, since the compiler tracks each local
    /// through each branch. Python's interpreter has 188,160.
    pub const FUNCTION_FLOW_MAX: u64 = 1 << 19;
    /// Maximum sum of locals times branches over a component's functions. Python's runtime has 5,148,994.
    pub const FLOW_MAX: u64 = 1 << 24;
    /// Stack budget per call, in meter slots. Rust frames cost 20 to 200, allowing tens of thousands. QuickJS's
    /// interpreter frame costs 6,300 (320 nested JavaScript calls), and Python's 9,200 (228 nested calls through C;
    /// pure Python calls do not nest frames).
    pub const STACK_BUDGET: u32 = 2 << 20;
    /// Bytes of native stack for each slot. The worst function known takes 10.7 (a loop that adds up
    /// constant vectors); ordinary ones take 3 to 6.
    pub const STACK_SLOT_BYTES: usize = 16;
    /// Native stack size per call, in bytes. Large enough that the metered budget always runs out first, with headroom
    /// for the engine's own frames. A thread running a guest needs this plus stack for host functions.
    pub const STACK_BYTES_MAX: usize = STACK_BUDGET as usize * STACK_SLOT_BYTES + (1 << 20);
    /// Stack size for threads that run guests, in bytes. Each nested program call needs a full guest stack on top of
    /// its caller's host frames.
    pub const THREAD_STACK_BYTES: usize = (althing_protocol::limits::CALL_DEPTH_MAX as usize + 1)
        * (STACK_BYTES_MAX + (512 << 10))
        + (1 << 20);
    /// Instances that queries cannot use: enough for the apply thread at full call depth, plus one for trial
    /// instantiation.
    pub const RESERVED_INSTANCES: u32 = althing_protocol::limits::CALL_DEPTH_MAX + 2;
}
