//! Enforces guest resource limits and reports which one was exceeded.

use super::Program;
use crate::{Resources, limits};
use althing_plugins::{Stop, Ticking};
use althing_protocol::{Error, Result};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use wasmtime::{Engine, ResourceLimiter, Trap, UpdateDeadline};

pub(super) type Store = wasmtime::Store<Bounds>;

/// A guest's remaining resource budget.
pub(super) struct Bounds {
    resources: Resources,
    memory_bytes: Budget,
    table_elements: Budget,
    pub(super) output: OutputBudget,
    call_time: Duration,
    deadline: Instant,
    /// Whether the guest deliberately rejected its input in the last call.
    pub(super) has_refused: bool,
    stop: Arc<Stop>,
    _ticking: Ticking,
}

pub(super) fn store(engine: &Engine, program: &Program, stop: Arc<Stop>) -> Result<Store> {
    let resources = program.transform.resources;
    let memory_bytes = resources.max_memory_pages as usize * limits::PAGE_BYTES;
    let bounds = Bounds {
        resources,
        memory_bytes: Budget { left: memory_bytes, was_short: false },
        table_elements: Budget { left: limits::TABLE_ELEMENTS_MAX, was_short: false },
        output: OutputBudget::default(),
        call_time: program.call_time,
        deadline: Instant::now(),
        has_refused: false,
        stop,
        _ticking: program.clock.start()?,
    };
    let mut store = Store::new(engine, bounds);
    store.limiter(|bounds| bounds);
    // The engine checks a component's result size against this before allocating.
    store.set_hostcall_fuel(memory_bytes);
    store.set_max_component_handles(althing_plugins::limits::HANDLES_MAX);
    store.set_epoch_deadline(1);
    store.epoch_deadline_callback(|store| store.data().on_tick());
    Ok(store)
}

/// Calls into the guest with fresh fuel and a fresh deadline. `failure` is the error message prefix.
pub(super) fn call<T>(
    store: &mut Store,
    failure: &str,
    call: impl FnOnce(&mut Store) -> wasmtime::Result<T>,
) -> Result<T> {
    let bounds = store.data_mut();
    bounds.deadline = Instant::now() + bounds.call_time;
    let fuel = bounds.fuel();
    let result = store.set_fuel(fuel).and_then(|()| call(store));
    let bounds = store.data_mut();
    bounds.has_refused = result.as_ref().is_err_and(|error| bounds.is_refusal(error));
    result
        .map_err(|error| Error::guest_failed(format!("{failure}: {}", store.data().reason(&error))))
}

impl Bounds {
    /// Whether the guest raised `error` deliberately, rather than by hitting a limit. In ABI v0, `unreachable` is the
    /// only way to reject input.
    fn is_refusal(&self, error: &wasmtime::Error) -> bool {
        error.downcast_ref::<Trap>() == Some(&Trap::UnreachableCodeReached)
            && !self.memory_bytes.was_short
            && !self.table_elements.was_short
    }

    fn fuel(&self) -> u64 {
        self.resources.fuel_limit.unwrap_or(u64::MAX)
    }

    fn on_tick(&self) -> wasmtime::Result<UpdateDeadline> {
        // Cancellation can share the timeout trap, since its error is never read.
        match self.stop.is_told() || Instant::now() > self.deadline {
            true => Err(Trap::Interrupt.into()),
            false => Ok(UpdateDeadline::Continue(1)),
        }
    }

    /// Describes a guest failure, with a hint if it exceeded a limit.
    fn reason(&self, error: &wasmtime::Error) -> String {
        match error.downcast_ref::<Trap>() {
            Some(Trap::OutOfFuel) => lack_of_fuel(self.resources),
            Some(Trap::Interrupt) => format!(
                "a call took longer than {} s; use a smaller input, or fix the transform",
                self.call_time.as_secs_f64()
            ),
            _ if self.memory_bytes.was_short => lack_of_memory(self.resources),
            _ if self.table_elements.was_short => format!(
                "its tables need more than {} elements; fix the transform",
                limits::TABLE_ELEMENTS_MAX
            ),
            Some(Trap::UnreachableCodeReached) => {
                "it gave up; the input may be damaged, or in a format that it does not read"
                    .to_owned()
            }
            _ => error.root_cause().to_string(),
        }
    }
}

pub(crate) fn lack_of_fuel(resources: Resources) -> String {
    format!(
        "a call needs more than {} units of fuel; raise resources.fuel_limit{}",
        resources.fuel_limit.unwrap_or(u64::MAX),
        lifting_both(resources)
    )
}

pub(crate) fn lack_of_memory(resources: Resources) -> String {
    let pages = resources.max_memory_pages;
    if pages == limits::MEMORY_PAGES_MAX {
        return format!(
            "it needs more than {pages} pages of memory, the most that resources.max_memory_pages \
             allows; use a smaller input"
        );
    }
    format!(
        "it needs more than {pages} pages of memory; raise resources.max_memory_pages, up to {}{}",
        limits::MEMORY_PAGES_MAX,
        lifting_both(resources)
    )
}

/// Suggests removing both limits if both were lowered, since an input that exceeds one usually exceeds the other.
fn lifting_both(resources: Resources) -> &'static str {
    match resources.max_memory_pages < limits::MEMORY_PAGES_MAX && resources.fuel_limit.is_some() {
        true => ", or leave `resources` out, which lifts both max_memory_pages and fuel_limit",
        false => "",
    }
}

/// The output that a transform may still produce.
pub(crate) struct OutputBudget {
    bytes_left: u64,
}

impl Default for OutputBudget {
    fn default() -> Self {
        Self { bytes_left: limits::OUTPUT_BASE_BYTES }
    }
}

impl OutputBudget {
    /// Charges one call against the output budget, before its output is forwarded.
    pub(crate) fn count(&mut self, input_bytes: usize, output_bytes: usize) -> Result<()> {
        let allowed =
            self.bytes_left.saturating_add(input_bytes as u64 * limits::OUTPUT_FACTOR_MAX);
        self.bytes_left = allowed.checked_sub(output_bytes as u64).ok_or_else(|| {
            Error::guest_failed(format!(
                "produced too much output: the limit is {} MiB plus {} times its input; fix the transform",
                limits::OUTPUT_BASE_BYTES >> 20,
                limits::OUTPUT_FACTOR_MAX
            ))
        })?;
        Ok(())
    }
}

/// A growth budget shared by all of a guest's memories, or all of its tables.
struct Budget {
    left: usize,
    /// Whether the guest tried to exceed the budget.
    was_short: bool,
}

impl Budget {
    fn grow(&mut self, from: usize, to: usize, own_max: Option<usize>) -> bool {
        // This exceeds the module's declared maximum, so raising the host limit would not help.
        if own_max.is_some_and(|max| to > max) {
            return false;
        }
        let left = self.left.checked_sub(to.saturating_sub(from));
        self.left = left.unwrap_or(self.left);
        self.was_short |= left.is_none();
        left.is_some()
    }
}

impl ResourceLimiter for Bounds {
    fn memory_growing(
        &mut self,
        from: usize,
        to: usize,
        max: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(self.memory_bytes.grow(from, to, max))
    }

    fn table_growing(
        &mut self,
        from: usize,
        to: usize,
        max: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(self.table_elements.grow(from, to, max))
    }

    fn memories(&self) -> usize {
        limits::MEMORIES_MAX
    }

    fn instances(&self) -> usize {
        limits::INSTANCES_MAX
    }

    fn tables(&self) -> usize {
        limits::INSTANCES_MAX
    }
}
