//! The allocator of this binary, and the return of memory that a node no longer needs.

#![allow(unsafe_code)]

use althing_operations::memory;
use mimalloc::MiMalloc;
use rustix::mm::{Advice, madvise};
use std::{
    convert::Infallible,
    ffi::{c_int, c_long},
    fs, ptr,
    time::Duration,
};

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// `mi_option_purge_delay` of `mimalloc.h`: the milliseconds after which freed memory goes back to the system.
const PURGE_DELAY: c_int = 15;
/// By then, the features of a node have started.
const SETTLED: Duration = Duration::from_secs(10);

// SAFETY: these are the declarations of `mimalloc.h`, and the functions take any argument.
unsafe extern "C" {
    safe fn mi_option_set_default(option: c_int, value: c_long);
    safe fn mi_collect(force: bool);
}

/// The allocator's own delay of a second adds half to the peak of a backup. With a shorter delay, a get spends
/// its time on fresh pages.
pub(crate) fn configure() {
    mi_option_set_default(PURGE_DELAY, if memory::is_scarce() { 0 } else { 100 });
}

/// Gives back the code that only the start of a node has run, and from then on the memory that is free.
pub(crate) async fn give_back() -> Infallible {
    tokio::time::sleep(SETTLED).await;
    unmap_own_code();
    loop {
        // The allocator purges only while it is used, so an idle node would keep the memory of its last work.
        mi_collect(true);
        tokio::time::sleep(SETTLED).await;
    }
}

/// The kernel maps each page again when it is needed.
fn unmap_own_code() -> Option<()> {
    let binary = fs::read_link("/proc/self/exe").ok()?;
    let maps = fs::read_to_string("/proc/self/maps").ok()?;
    for line in maps.lines().filter(|line| binary.to_str().is_some_and(|it| line.ends_with(it))) {
        // The loader has written to the other parts, which are read-only by now too.
        if let [range, "r-xp", ..] | [range, "r--p", "00000000", ..] =
            line.split(' ').collect::<Vec<_>>()[..]
        {
            let address = |hex| usize::from_str_radix(hex, 16).ok();
            let (start, end) = range.split_once('-')?;
            let (start, end) = (address(start)?, address(end)?);
            // SAFETY: nothing has written to these pages, so the file holds the same bytes.
            unsafe {
                madvise(ptr::without_provenance_mut(start), end - start, Advice::LinuxDontNeed)
            }
            .ok()?;
        }
    }
    Some(())
}
