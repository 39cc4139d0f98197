//! Reuses the memories, tables and stacks of finished requests, which is cheaper than mapping new ones.
//!
//! The pool never refuses a request. If it is full, or the app does not fit, or the machine lacks the address space,
//! the instance is allocated on demand.

use super::link::{AppProgram, linker};
use crate::limits::APP_REQUESTS_MAX;
use althing_plugins::{Clock, Engine, limits::TABLE_ELEMENTS_MAX};
use althing_protocol::limits::GUEST_MEMORY_BYTES_MAX;
use parking_lot::Mutex;
use std::sync::{Arc, Weak};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wasmtime::{Enabled, PoolingAllocationConfig, component::Component, ensure, format_err};

/// Pooled instances of all apps together.
const INSTANCES_MAX: usize = APP_REQUESTS_MAX;
/// Wasmtime searches its slots in shards, and could miss the last free one. So there are some to spare.
const SLOTS: u32 = INSTANCES_MAX as u32 + 16;
/// The toolchains for Rust, Python and JavaScript use two.
const TABLES_MAX: u32 = 4;
const WASM_PAGE_BYTES: u64 = 64 << 10;
/// This much of a stack or a table is wiped in place. The rest goes back to the kernel.
const KEPT_BYTES: usize = 64 << 10;
/// The same for a memory, if the kernel reports which pages are dirty (Linux 6.7).
const KEPT_DIRTY_BYTES: usize = 512 << 10;

/// A node's pool. It exists from the first request until the last app that uses it is unloaded.
#[derive(Default)]
pub(crate) struct LazyPool(Mutex<Weak<Pool>>);

struct Pool {
    engine: wasmtime::Engine,
    clock: Arc<Clock>,
    free: Arc<Semaphore>,
}

/// An app that is linked for the pool.
pub(super) struct PooledProgram {
    program: Arc<AppProgram>,
    pool: Arc<Pool>,
}

/// The right to one instance of `program`. It must outlive that instance's store.
pub(super) struct Allocation {
    pub(super) program: Arc<AppProgram>,
    _slot: Option<OwnedSemaphorePermit>,
}

impl LazyPool {
    /// Links `program`, which `engine` has compiled, a second time. Both map the same cached image. Blocks.
    pub(super) fn link(
        &self,
        engine: &Engine,
        program: &AppProgram,
    ) -> wasmtime::Result<PooledProgram> {
        ensure!(fits(program.linked.component()), "its memories or tables do not fit into a slot");
        let pool = self.get(engine)?;
        let component = engine.cached_for(&pool.engine, &program.hash);
        let component = component.ok_or_else(|| format_err!("its image is not in the cache"))?;
        let linked = linker(&pool.engine)?.instantiate_pre(&component)?;
        let program = AppProgram::new(program.hash, linked, Arc::clone(&pool.clock));
        Ok(PooledProgram { program: Arc::new(program), pool })
    }

    fn get(&self, on_demand: &Engine) -> wasmtime::Result<Arc<Pool>> {
        let mut current = self.0.lock();
        if let Some(pool) = current.upgrade() {
            return Ok(pool);
        }
        let engine = pooling_engine(on_demand.wasmtime())?;
        let free = Arc::new(Semaphore::new(INSTANCES_MAX));
        let pool = Arc::new(Pool { clock: Clock::new(&engine), engine, free });
        *current = Arc::downgrade(&pool);
        Ok(pool)
    }
}

impl PooledProgram {
    /// Returns `None` if the pool is full.
    pub(super) fn allocate(&self) -> Option<Allocation> {
        let slot = Arc::clone(&self.pool.free).try_acquire_owned().ok()?;
        Some(Allocation { program: Arc::clone(&self.program), _slot: Some(slot) })
    }
}

impl Allocation {
    pub(super) fn on_demand(program: &Arc<AppProgram>) -> Self {
        Self { program: Arc::clone(program), _slot: None }
    }
}

/// Whether an instance takes no more than its share, so that it cannot use up the slots of others.
fn fits(component: &Component) -> bool {
    component.resources_required().is_some_and(|needs| {
        needs.num_memories <= 1
            && needs.num_tables <= TABLES_MAX
            && needs.max_initial_memory_size.unwrap_or(0)
                <= GUEST_MEMORY_BYTES_MAX / WASM_PAGE_BYTES
            && needs.max_initial_table_size.unwrap_or(0) <= TABLE_ELEMENTS_MAX as u64
    })
}

/// Reserves about 60 GiB of address space. A board with 39-bit addresses has 512 GiB.
fn pooling_engine(on_demand: &wasmtime::Engine) -> wasmtime::Result<wasmtime::Engine> {
    let knows_dirty_pages = PoolingAllocationConfig::is_pagemap_scan_available();
    let mut pool = PoolingAllocationConfig::new();
    pool.total_component_instances(SLOTS)
        .total_stacks(SLOTS)
        .total_gc_heaps(SLOTS)
        // A garbage-collected heap takes a memory too.
        .total_memories(2 * SLOTS)
        .max_memory_size(GUEST_MEMORY_BYTES_MAX as usize)
        .total_tables(TABLES_MAX * SLOTS)
        .max_tables_per_module(TABLES_MAX)
        .table_elements(TABLE_ELEMENTS_MAX)
        // These reserve nothing, and must not refuse an app that would run without the pool.
        .total_core_instances(u32::MAX)
        .max_core_instance_size(usize::MAX / 2)
        .max_component_instance_size(usize::MAX / 2)
        .pagemap_scan(Enabled::Auto)
        .linear_memory_keep_resident(if knows_dirty_pages { KEPT_DIRTY_BYTES } else { KEPT_BYTES })
        .table_keep_resident(KEPT_BYTES)
        .async_stack_keep_resident(KEPT_BYTES);
    let mut config = on_demand.config().clone();
    // Without zeroing, the pages of one deep recursion would stay in memory.
    config.async_stack_zeroing(true).allocation_strategy(pool);
    wasmtime::Engine::new(&config)
}

#[cfg(test)]
mod tests {
    use super::{super::link::link, *};
    use althing_testing::compiled;
    use std::iter::from_fn;

    const APP: &str = include_str!("../../tests/all/app.wat");

    fn pooled(pool: &LazyPool, text: &str) -> wasmtime::Result<PooledProgram> {
        let engine = Engine::new(&compiled()).unwrap();
        let program = link(&engine, &wat::parse_str(text).unwrap()).unwrap();
        pool.link(&engine, &program)
    }

    #[test]
    fn apps_share_a_pool_that_ends_with_the_last_one() {
        let pool = LazyPool::default();
        let apps = [APP; 2].map(|text| pooled(&pool, text).unwrap());
        assert!(apps[0].program.linked.engine().get_pooling_config().is_some());
        let mut held: Vec<_> = from_fn(|| apps[0].allocate()).collect();
        assert!(apps[1].allocate().is_none());
        held.pop();
        assert!(apps[1].allocate().is_some());
        drop(apps);
        assert!(pool.0.lock().upgrade().is_none());
    }

    #[test]
    fn an_app_with_two_memories_stays_outside() {
        let text = APP.replace("(global $next", "(memory 1) (global $next");
        let error = pooled(&LazyPool::default(), &text).map(drop).unwrap_err();
        assert_eq!(error.to_string(), "its memories or tables do not fit into a slot");
    }
}
