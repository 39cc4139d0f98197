//! WebAssembly exports used by [`transform!`](crate::transform!).
//!
//! The host allocates a buffer with `alloc`, copies a chunk into it, calls `process`, copies the output, and frees both
//! buffers with `dealloc`. Outputs are packed as `(address << 32) | length`.

#![allow(unsafe_code)]

use super::{Args, Transform, start};
use crate::{Result, panics};
use core::{
    arch::wasm32,
    cell::{Cell, RefCell},
    slice,
};
use std::{
    alloc::{self as heap, Layout},
    panic,
};

/// The address of an empty buffer, outside the heap.
const EMPTY: u32 = 1;

thread_local! {
    /// Packed address and length of the error or panic message that aborted the run.
    static REFUSAL: Cell<u64> = const { Cell::new(0) };
}

/// Allocates a buffer of `len` bytes.
#[inline]
pub fn alloc(len: u32) -> u32 {
    let Some(layout) = layout(len) else { return EMPTY };
    // SAFETY: the layout has a non-zero size.
    let buffer = unsafe { heap::alloc(layout) };
    if buffer.is_null() {
        wasm32::unreachable();
    }
    buffer as u32
}

/// Frees an output buffer, or a buffer returned by [`alloc`].
#[inline]
pub fn dealloc(ptr: u32, len: u32) {
    if let Some(layout) = layout(len) {
        // SAFETY: the host returns a buffer that we allocated with this layout.
        unsafe { heap::dealloc(ptr as *mut u8, layout) };
    }
}

/// The layout of a buffer; none when it is empty.
#[inline]
fn layout(len: u32) -> Option<Layout> {
    let layout = || Layout::array::<u8>(len as usize).unwrap_or_else(|_| wasm32::unreachable());
    (len > 0).then(layout)
}

/// The instance's transform, created by [`configure`](Self::configure) or on the first chunk.
#[derive(Debug)]
pub struct Run<T> {
    transform: RefCell<Option<T>>,
}

impl<T: Transform> Run<T> {
    /// Creates a run that has not started.
    #[expect(clippy::new_without_default, reason = "a default is no constant")]
    pub const fn new() -> Self {
        Self { transform: RefCell::new(None) }
    }

    /// Creates the transform from the JSON arguments at `ptr`.
    pub fn configure(&self, ptr: u32, len: u32) {
        self.transform.replace(Some(begin(&or_trap(Args::from_json(bytes(ptr, len))))));
    }

    /// Processes the chunk at `ptr` and returns the output buffer.
    pub fn process(&self, ptr: u32, len: u32) -> u64 {
        let input = bytes(ptr, len);
        // Most outputs are about as long as their inputs.
        self.output(Vec::with_capacity(input.len()), |transform, output| {
            transform.process(input, output)
        })
    }

    /// Finishes the stream and returns the remaining output.
    pub fn finish(&self) -> u64 {
        self.output(Vec::new(), T::finish)
    }

    /// Returns the buffer with the error or panic message after a trap.
    pub fn refusal(&self) -> u64 {
        REFUSAL.get()
    }

    fn output(
        &self,
        mut output: Vec<u8>,
        work: impl FnOnce(&mut T, &mut Vec<u8>) -> Result<()>,
    ) -> u64 {
        let mut run = self.transform.borrow_mut();
        let transform = run.get_or_insert_with(|| begin(&Args::default()));
        or_trap(work(transform, &mut output));
        hand_over(output)
    }
}

fn begin<T: Transform>(args: &Args) -> T {
    panic::set_hook(Box::new(|panic| REFUSAL.set(hand_over(panics::line_of(panic).into_bytes()))));
    or_trap(start(args))
}

/// Unwraps `result` or traps, which is the only way to report an error to the host.
fn or_trap<V>(result: Result<V>) -> V {
    result.unwrap_or_else(|error| {
        REFUSAL.set(hand_over(error.into_text().into_bytes()));
        wasm32::unreachable()
    })
}

#[inline]
fn hand_over(output: Vec<u8>) -> u64 {
    // `dealloc` only receives the length, so the buffer must have no spare capacity.
    let output = Box::leak(output.into_boxed_slice());
    (u64::from(output.as_ptr() as u32) << 32) | output.len() as u64
}

/// Borrows a buffer that the host obtained from [`alloc`] and filled.
#[inline]
fn bytes<'a>(ptr: u32, len: u32) -> &'a [u8] {
    // SAFETY: the buffer has `len` bytes, and the host frees it only after the call that reads it.
    unsafe { slice::from_raw_parts(ptr as *const u8, len as usize) }
}
