//! Host state for an instance.

use crate::{Bounds, Level, Lines, Stop, bounds::Cpu, limits};
use std::{sync::Arc, time::Instant};
use wasmtime::{ResourceLimiter, component::ResourceTable};

/// Host state for an instance: the feature's data, and the state common to all guests.
pub struct State<T> {
    /// The feature's data.
    pub data: T,
    /// The guest's log.
    pub lines: Arc<Lines>,
    /// The stop signal. Host functions that wait must check it.
    pub stop: Arc<Stop>,
    pub(crate) memory: Memory,
    pub(crate) cpu: Cpu,
    pub(crate) handles: ResourceTable,
    pub(crate) started: Instant,
    /// Unterminated output on stdout and stderr.
    pub(crate) open_lines: [Vec<u8>; 2],
}

impl<T> State<T> {
    pub(crate) fn new(data: T, lines: Arc<Lines>, stop: Arc<Stop>, bounds: Bounds) -> Self {
        let mut handles = ResourceTable::new();
        handles.set_max_capacity(limits::HANDLES_MAX);
        let started = Instant::now();
        Self {
            data,
            lines,
            stop,
            memory: Memory::new(bounds.memory_bytes_max),
            cpu: Cpu::new(&bounds),
            handles,
            started,
            open_lines: Default::default(),
        }
    }

    /// Linear memory that the guest has, in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.memory.bytes
    }

    /// Whether the guest's thread priority has been lowered. If so, it must not hold contended locks, or spawn threads,
    /// which would inherit the priority.
    pub fn yields(&self) -> bool {
        self.cpu.yields
    }

    /// Buffers guest output and logs each complete line.
    pub(crate) fn write(&mut self, level: Level, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let line = self.open_line(level);
            let room = limits::LINE_BYTES_MAX.saturating_sub(line.len());
            line.extend_from_slice(&piece[..piece.len().min(room)]);
            if piece.ends_with(b"\n") {
                self.end_line(level);
            }
        }
    }

    /// Logs any buffered partial lines.
    pub(crate) fn flush(&mut self) {
        for level in [Level::Info, Level::Warn] {
            if !self.open_line(level).is_empty() {
                self.end_line(level);
            }
        }
    }

    fn open_line(&mut self, level: Level) -> &mut Vec<u8> {
        &mut self.open_lines[usize::from(level == Level::Warn)]
    }

    fn end_line(&mut self, level: Level) {
        let line = std::mem::take(self.open_line(level));
        self.lines.add(level, String::from_utf8_lossy(&line).trim_end_matches('\n'));
    }
}

/// Tracks and limits a guest's memory usage.
#[derive(Debug)]
pub struct Memory {
    bytes: usize,
    pub(crate) bytes_max: usize,
    was_refused: bool,
}

impl Memory {
    /// Allows `bytes_max` for all memories of a guest and its garbage-collected heap together.
    pub fn new(bytes_max: usize) -> Self {
        Self { bytes: 0, bytes_max, was_refused: false }
    }

    /// Whether the last attempt to grow memory exceeded the limit.
    pub fn was_refused(&self) -> bool {
        self.was_refused
    }
}

impl ResourceLimiter for Memory {
    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        _: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let bytes = self.bytes - current.min(self.bytes) + desired;
        let fits = bytes <= self.bytes_max;
        self.was_refused = !fits;
        if fits {
            self.bytes = bytes;
        }
        Ok(fits)
    }

    fn table_growing(
        &mut self,
        _: usize,
        desired: usize,
        _: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(desired <= limits::TABLE_ELEMENTS_MAX)
    }
}
