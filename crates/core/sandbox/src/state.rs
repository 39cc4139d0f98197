//! The data in an instance's store, and the limits on the growth of memories and tables.

use crate::{
    Halt, Host, Level,
    fault::{Broken, Stop},
    limits, meter,
    wasi::Wasi,
};
use althing_protocol::limits::GUEST_LOG_BYTES_MAX;
use wasmtime::{ResourceLimiter, Trap};

/// Whether the guest is being instantiated or is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    Starting,
    Running,
}

/// The host's data for one instance.
pub(crate) struct State {
    pub(crate) host: Box<dyn Host>,
    /// Whether the running function may have side effects (write, emit, send).
    pub(crate) may_change: bool,
    pub(crate) phase: Phase,
    pub(crate) is_observed: bool,
    pub(crate) log_bytes: usize,
    pub(crate) logs_dropped: u32,
    pub(crate) wasi: Wasi,
    pub(crate) memory_bytes_max: u64,
    /// The total size of the instance's memories.
    memory_bytes: u64,
    /// Whether growth was refused because of `memory_bytes_max`.
    pub(crate) memory_refused: bool,
}

impl State {
    /// The state before instantiation.
    pub(crate) fn new(host: Box<dyn Host>, memory_bytes_max: u64) -> Self {
        Self {
            is_observed: host.observes(),
            host,
            may_change: false,
            phase: Phase::Starting,
            log_bytes: 0,
            logs_dropped: 0,
            wasi: Wasi::default(),
            memory_bytes_max,
            memory_bytes: 0,
            memory_refused: false,
        }
    }

    /// Adopts a pre-created instance's state. Host functions cannot run during instantiation, so only memory accounting
    /// has changed.
    pub(crate) fn take_over_start(&mut self, started: &Self) {
        self.phase = started.phase;
        self.memory_bytes = started.memory_bytes;
        self.memory_refused = started.memory_refused;
    }

    pub(crate) fn log_room(&self) -> usize {
        GUEST_LOG_BYTES_MAX - self.log_bytes
    }

    /// Logs `line` if it fits. The newline counts too, which bounds the number of empty lines. `None` stands for a
    /// line that was too long to copy.
    pub(crate) fn log(&mut self, level: Level, line: Option<&str>) {
        match line {
            Some(text) if text.len() < self.log_room() => {
                self.log_bytes += text.len() + 1;
                self.host.log(level, text);
            }
            _ => self.logs_dropped = self.logs_dropped.saturating_add(1),
        }
    }

    /// Classifies the `error` of a function. Most guests abort silently when they get no memory, so the message of an
    /// abort mentions any refused growth as a possible cause.
    pub(crate) fn stop(&self, error: &wasmtime::Error) -> Stop {
        match (Stop::new(error, true), error.downcast_ref()) {
            (Stop::Guest(kind, text), Some(Trap::UnreachableCodeReached))
                if self.memory_refused =>
            {
                let max = self.memory_bytes_max;
                let text = format!(
                    "{text}; it was refused more memory than its {max} bytes before that: keep less in \
                     it, or raise memory_bytes_max in its manifest"
                );
                Stop::Guest(kind, text)
            }
            (stop, _) => stop,
        }
    }
}

impl ResourceLimiter for State {
    /// Deterministically denies growth past the limit, which the guest can handle. `maximum` is the memory's declared
    /// maximum, since the pool's is at least `memory_bytes_max`.
    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let declared = maximum.is_none_or(|maximum| desired <= maximum);
        let bytes = self.memory_bytes.saturating_add(desired.saturating_sub(current) as u64);
        let grows = declared && bytes <= self.memory_bytes_max;
        match grows {
            true => self.memory_bytes = bytes,
            false => self.memory_refused |= declared,
        }
        Ok(grows)
    }

    /// Halts if permitted growth fails, which means that the host is out of memory.
    fn memory_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        Err(wasmtime::Error::new(Halt::new(format!("no memory for a guest: {error:#}"))))
    }

    fn table_growing(
        &mut self,
        _current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        if meter::is_overflow(desired, maximum) {
            return Err(wasmtime::Error::new(Broken::Depth));
        }
        let declared = maximum.is_none_or(|maximum| desired <= maximum);
        Ok(declared && desired <= limits::TABLE_ELEMENTS_MAX)
    }

    fn table_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        Err(wasmtime::Error::new(Halt::new(format!("no memory for a guest's table: {error:#}"))))
    }
}
