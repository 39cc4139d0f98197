//! Catches a parser that allocates whatever length its input claims. libFuzzer's own `-malloc_limit_mb` needs a
//! sanitizer, which stable Rust lacks.
#![allow(unsafe_code)]

use std::{
    alloc::{GlobalAlloc, Layout, System},
    ptr,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

#[cfg_attr(feature = "libfuzzer", global_allocator)]
static ALLOCATOR: Limited = Limited { bytes_max: AtomicUsize::new(usize::MAX) };

struct Limited {
    bytes_max: AtomicUsize,
}

/// Makes all later allocations above `bytes_max` fail. Rust then prints the size and aborts.
pub(crate) fn limit(bytes_max: usize) {
    ALLOCATOR.bytes_max.store(bytes_max, Relaxed);
}

// SAFETY: each call either reports a failure, or goes to the system's allocator unchanged.
unsafe impl GlobalAlloc for Limited {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // Lift the limit while panicking, because the backtrace needs more memory than a parser is allowed.
        if layout.size() > self.bytes_max.load(Relaxed) && !std::thread::panicking() {
            return ptr::null_mut();
        }
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        unsafe { System.dealloc(pointer, layout) }
    }
}
