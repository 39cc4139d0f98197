//! The engine's configuration: every option that can change a guest's result or cost is set here, on or off, with its
//! reason. Nothing is left to a default.

use crate::{Backend, EngineOptions, Reservation, fuel, functions::Functions, limits, spare};
use althing_protocol::limits::GUEST_MEMORY_BYTES_MAX;
use std::{iter, sync::Arc};
use wasmparser::WasmFeatures as F;
use wasmtime::{
    Collector, Config, Enabled, Inlining, InstanceAllocationStrategy, OptLevel,
    PoolingAllocationConfig, ProfilingStrategy, RegallocAlgorithm, Strategy,
};

/// The target of the Pulley interpreter, for 64-bit hosts.
const PORTABLE_TARGET: &str = "pulley64";
/// Instance metadata size limit, set above what any component within the limits needs.
const INSTANCE_BYTES_MAX: usize = 64 << 20;
/// A smaller pool would leave too few slots for queries.
const SMALL_SLOTS_MIN: u32 = 16;
/// Stack space reserved for host functions called from the deepest guest frame.
const HOST_STACK_BYTES: usize = 2 << 20;

/// Core instances per call. To pass values between nested components, the engine adds at most one before each guest
/// instance, and one at the end. The meter adds one per component.
const CORE_SLOTS: u32 = 2 * limits::CORE_INSTANCES_MAX + 1 + limits::COMPONENT_INSTANCES_MAX;
/// Tables per call, including one per component for the meter.
const TABLE_SLOTS: u32 = limits::TABLES_MAX + limits::COMPONENT_INSTANCES_MAX;

/// Every WebAssembly proposal supported by the parser, whether replicated guests may use it, and why.
///
/// A test fails if a parser upgrade adds a proposal.
pub(crate) const FEATURES: &[(F, bool, &str)] = &[
    (F::COMPONENT_MODEL, true, "guests are components"),
    (F::MUTABLE_GLOBAL, true, "the stack pointer of every compiler"),
    (F::SATURATING_FLOAT_TO_INT, true, "emitted by default, fully specified"),
    (F::SIGN_EXTENSION, true, "emitted by default, fully specified"),
    (F::REFERENCE_TYPES, true, "needed by wit-component's tables; function references only"),
    (F::CALL_INDIRECT_OVERLONG, true, "encoding only, emitted with reference types"),
    (F::MULTI_VALUE, true, "emitted by default, fully specified"),
    (F::BULK_MEMORY, true, "memcpy and memset; charged per byte"),
    (F::BULK_MEMORY_OPT, true, "part of the above"),
    (F::EXTENDED_CONST, true, "constant expressions only"),
    (F::SIMD, true, "128-bit, fully specified but for NaNs, which are canonicalised"),
    (F::FLOATS, true, "fully specified but for NaNs, which are canonicalised"),
    (F::RELAXED_SIMD, false, "results depend on the processor"),
    (F::THREADS, false, "results depend on timing"),
    (F::SHARED_EVERYTHING_THREADS, false, "results depend on timing"),
    (F::TAIL_CALL, false, "no guest needs it, and it would have to be metered"),
    (
        F::MULTI_MEMORY,
        true,
        "the engine copies between nested components; guests have one a module",
    ),
    (F::MEMORY64, false, "costs bounds checks, and no guest needs more than the limit"),
    (F::EXCEPTIONS, false, "needs garbage collection"),
    (F::LEGACY_EXCEPTIONS, false, "superseded"),
    (F::GC, false, "when a collection runs is not specified"),
    (F::GC_TYPES, false, "needs garbage collection"),
    (F::FUNCTION_REFERENCES, false, "needs the types of garbage collection"),
    (F::STACK_SWITCHING, false, "not settled, and one processor only"),
    (F::CUSTOM_PAGE_SIZES, false, "memory is charged by pages of 64 KiB"),
    (F::MEMORY_CONTROL, false, "not settled"),
    (F::WIDE_ARITHMETIC, false, "not settled"),
    (F::CUSTOM_DESCRIPTORS, false, "not settled"),
    (F::COMPACT_IMPORTS, false, "not settled"),
    (F::CM_VALUES, false, "not settled"),
    (F::CM_NESTED_NAMES, false, "not settled"),
    (F::CM_ASYNC, false, "a replicated call is synchronous"),
    (F::CM_ASYNC_STACKFUL, false, "a replicated call is synchronous"),
    (F::CM_MORE_ASYNC_BUILTINS, false, "a replicated call is synchronous"),
    (F::CM_THREADING, false, "results depend on timing"),
    (F::CM_ERROR_CONTEXT, false, "its texts may differ between nodes"),
    (F::CM_FIXED_LENGTH_LISTS, false, "not settled"),
    (F::CM_GC, false, "needs garbage collection"),
    (F::CM_MAP, false, "not settled"),
    (F::CM64, false, "memories have 32-bit addresses"),
    (F::CM_CANON_NAMES, false, "not settled"),
    (F::CM_IMPLEMENTS, false, "not settled"),
];

/// The proposals that replicated guests may use.
pub(crate) fn features() -> F {
    FEATURES.iter().filter(|(_, on, _)| *on).fold(F::empty(), |all, (feature, ..)| all | *feature)
}

/// The proposals that unreplicated guests may use: WebAssembly 3.0, except 64-bit memories, which WASI cannot address.
///
/// Of threads, they get only the atomic instructions. No engine creates a shared memory, so no guest can block on one.
pub fn unreplicated_features() -> F {
    let mut all = features() | (F::WASM3 - F::MEMORY64);
    // Other processors may run the interpreter, which has no atomic instructions.
    all.set(F::THREADS, cfg!(any(target_arch = "x86_64", target_arch = "aarch64")));
    all
}

/// The guests that an engine runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guests {
    /// Every node runs them, and must get the same result.
    Replicated,
    /// One machine runs them.
    Unreplicated,
}

/// The settings that all nodes share. They decide a guest's results and costs.
pub(crate) fn semantics() -> Config {
    let mut config = Config::new();
    // Disables all proposals, including future ones, then enables those chosen in `FEATURES`.
    config.wasm_features(F::all(), false);
    config.wasm_features(features(), true);

    // Use the same compiler on every architecture. The alternative, Winch, does not canonicalise NaNs.
    config.strategy(Strategy::Cranelift);
    // NaN bit patterns are visible to guests and would otherwise vary by processor.
    config.cranelift_nan_canonicalization(true);
    // Relaxed SIMD is disabled above. Transforms may use it, and their output must not depend on the processor.
    config.relaxed_simd_deterministic(true);
    // Fuel depends only on the executed path, so it bounds run time deterministically.
    config.consume_fuel(true);
    config.operator_cost(fuel::operator_cost());
    // Every node compiles in the deadline checks, but only queries have a deadline. The epoch deadline of the apply
    // thread is unreachable (`deadline.rs`), so only fuel stops its calls.
    config.epoch_interruption(true);
    // Native frames differ by processor, so the meter limits recursion. A guest should never reach this native limit
    // first. If one does, the node stops.
    config.max_wasm_stack(limits::STACK_BYTES_MAX);
    // Unused by replicated guests, but must be at least `max_wasm_stack`.
    config.async_stack_size(limits::STACK_BYTES_MAX);
    // Calls are synchronous, and support for concurrency would slow down each one.
    config.concurrency_support(false);
    config.shared_memory(false);

    // Error messages become part of outcomes, so they must not contain frames, names or addresses.
    config.wasm_backtrace_max_frames(None);
    config.generate_address_map(false);
    config.debug_info(false);
    config.debug_symbols(false);
    config.profiler(ProfilingStrategy::None);

    // Fast code matters more than fast compilation: an image is compiled once per node.
    config.cranelift_opt_level(OptLevel::Speed);
    config.cranelift_regalloc_algorithm(RegallocAlgorithm::Backtracking);
    config.cranelift_debug_verifier(false);
    config.cranelift_wasmtime_debug_checks(false);
    config.compiler_inlining(Inlining::No);
    config.parallel_compilation(true);
    // These hints come from the guest's compiler, and are not validated.
    config.wasm_branch_hinting(false);

    // Memories are fully reserved up front, so they never need to move.
    config.memory_may_move(false);
    // Initialise tables lazily. This is not charged, because fuel is set after instantiation.
    config.table_lazy_init(true);
    config
}

/// The memory layout chosen from [`EngineOptions`], with [`Reservation::Auto`] resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Layout {
    /// The number of pool slots. `None` allocates memory for each call.
    pub(crate) slots: Option<u32>,
    /// Whether each memory reserves the full 4 GiB of address space.
    pub(crate) full: bool,
}

/// The layouts to try, best first.
pub(crate) fn layouts(options: &EngineOptions) -> Vec<Layout> {
    let most = options.instances_max.max(1);
    let full = Layout { slots: Some(most), full: true };
    let half = |slots: &u32| (*slots > SMALL_SLOTS_MIN).then(|| (slots / 2).max(SMALL_SLOTS_MIN));
    let small = iter::successors(Some(most), half).map(|n| Layout { slots: Some(n), full: false });
    let on_demand = Layout { slots: None, full: false };
    match (options.pooling, options.reservation, options.backend) {
        (true, Reservation::Full, _) => vec![full],
        (true, Reservation::Small, _) => small.collect(),
        // The interpreter bounds-checks every access, so a full reservation gains nothing.
        (true, Reservation::Auto, Backend::Portable) => small.chain([on_demand]).collect(),
        (true, Reservation::Auto, _) => iter::once(full).chain(small).chain([on_demand]).collect(),
        (false, Reservation::Full, _) => vec![Layout { slots: None, ..full }],
        (false, _, _) => vec![on_demand],
    }
}

/// Builds the engine configuration from the shared semantics and the node-local options.
pub(crate) fn config(
    guests: Guests,
    options: &EngineOptions,
    layout: Layout,
    functions: &Arc<Functions>,
) -> wasmtime::Result<Config> {
    let mut config = semantics();
    if guests == Guests::Unreplicated {
        config.wasm_features(unreplicated_features(), true);
        // The heap grows through the store's limiter, like a memory, so both count against one limit.
        config.collector(Collector::Copying);
    }
    // A cached function has the same code as a freshly compiled one, because its key is a hash of all compiler inputs.
    config.enable_incremental_compilation(Arc::clone(functions) as _)?;
    // WASI commands run on engine-allocated stacks, which must also fit host functions.
    config.async_stack_size(limits::STACK_BYTES_MAX + HOST_STACK_BYTES);
    match options.backend {
        Backend::Native => {
            // Native code relies on guard pages and CPU division faults, while the interpreter checks explicitly. Both
            // produce the same trap.
            config.signals_based_traps(true);
        }
        Backend::Portable => {
            config.target(PORTABLE_TARGET)?;
            config.signals_based_traps(false);
        }
    }
    if layout.full {
        config.memory_reservation(4 << 30);
        config.memory_guard_size(32 << 20);
        config.guard_before_linear_memory(true);
    } else {
        config.memory_reservation(GUEST_MEMORY_BYTES_MAX);
        config.memory_guard_size(64 << 10);
        config.guard_before_linear_memory(false);
    }
    config.memory_reservation_for_growth(0);
    config.memory_init_cow(options.copy_on_write);
    // Up to this size, a memory gets a copy-on-write image even if its data is sparse.
    config.memory_guaranteed_dense_image_size(16 << 20);
    // Guest frames are never unwound, and registering unwind information is slow for a large image.
    config.native_unwind_info(cfg!(windows));
    config.allocation_strategy(match layout.slots {
        Some(slots) => InstanceAllocationStrategy::Pooling(pool(slots + spare::slots(slots))),
        None => InstanceAllocationStrategy::OnDemand,
    });
    Ok(config)
}

/// A pool for `calls` concurrent calls. Each slot is as large as the limits allow, so a guest reaches a limit before it
/// exhausts its slot.
fn pool(calls: u32) -> PoolingAllocationConfig {
    let mut pool = PoolingAllocationConfig::new();
    pool.total_component_instances(calls)
        .total_core_instances(calls.saturating_mul(CORE_SLOTS))
        .total_memories(calls.saturating_mul(limits::MEMORIES_MAX))
        .total_tables(calls.saturating_mul(TABLE_SLOTS))
        // Replicated guests run on the stack of their thread.
        .total_stacks(0)
        .max_core_instances_per_component(CORE_SLOTS)
        .max_memories_per_component(limits::MEMORIES_MAX)
        .max_tables_per_component(TABLE_SLOTS)
        .max_memories_per_module(1)
        .max_tables_per_module(limits::TABLES_MAX)
        // One above the guest limit, because the meter's table is identified by this maximum.
        .table_elements(limits::TABLE_ELEMENTS_MAX + 1)
        .max_memory_size(usize::try_from(GUEST_MEMORY_BYTES_MAX).unwrap_or(usize::MAX))
        // The engine's metadata for an instance is on the heap, and the component's limits bound it. These sizes must
        // never refuse a component, because a node without a pool would accept it.
        .max_core_instance_size(INSTANCE_BYTES_MAX)
        .max_component_instance_size(INSTANCE_BYTES_MAX)
        // Any number of idle slots may keep the memory image of their last guest.
        .max_unused_warm_slots(calls)
        // Slots are wiped at once, because a slot that waits for a batch is unavailable to the next call.
        .decommit_batch_size(1)
        .pagemap_scan(Enabled::Auto)
        .linear_memory_keep_resident(memory_keep_bytes())
        // Python's table is 45 KiB. Each page above this limit would cost a page fault per call.
        .table_keep_resident(64 << 10);
    pool
}

/// Up to this much of the memory that a call dirtied is wiped in place, and stays mapped for the next call. The kernel
/// reports which pages are dirty (Linux 6.7). Without that, the full amount is wiped every time.
fn memory_keep_bytes() -> usize {
    if PoolingAllocationConfig::is_pagemap_scan_available() { 1 << 20 } else { 128 << 10 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_proposal_is_explicitly_enabled_or_disabled() {
        let decided = FEATURES.iter().fold(F::empty(), |all, (feature, ..)| all | *feature);
        assert_eq!(F::all() - decided, F::empty(), "proposals without a decision");
    }

    #[test]
    fn only_unreplicated_guests_get_the_newer_proposals() {
        let compiles = |guests, text: &str| {
            let layout = Layout { slots: None, full: false };
            let config = config(guests, &EngineOptions::default(), layout, &Arc::default());
            let engine = wasmtime::Engine::new(&config.unwrap()).unwrap();
            wasmtime::Module::new(&engine, wat::parse_str(text).unwrap()).is_ok()
        };
        for text in [
            "(module (tag) (func (throw 0)))",
            "(module (func (return_call 0)))",
            "(module (type (struct)) (func (drop (struct.new 0))))",
            "(module (func (param externref)))",
            "(module (func (param (ref func))))",
            "(module (func (param v128) (drop (i32x4.relaxed_trunc_f32x4_s (local.get 0)))))",
        ] {
            assert!(compiles(Guests::Unreplicated, text), "{text}");
            assert!(!compiles(Guests::Replicated, text), "{text}");
        }
    }

    /// The engine's defaults may change with its version. The resulting configuration must not.
    #[test]
    fn the_engine_config_matches_the_recorded_one() {
        // The engine keeps its compiler's settings in a map without an order.
        let config = format!("{:#?}\n", semantics());
        let open = "settings: {\n";
        let close = "            },\n            flags";
        let (head, tail) = config.split_once(open).unwrap();
        let (settings, tail) = tail.split_once(close).unwrap();
        let mut settings: Vec<&str> = settings.split_inclusive("),\n").collect();
        settings.sort_unstable();
        let found = [head, open, &settings.concat(), close, tail].concat();
        let recorded = include_str!("../tests/semantics-1.txt");
        for (line, (found, recorded)) in found.lines().zip(recorded.lines()).enumerate() {
            assert_eq!(found, recorded, "line {} of tests/semantics-1.txt", line + 1);
        }
        assert_eq!(found.len(), recorded.len(), "{found}");
    }
}
