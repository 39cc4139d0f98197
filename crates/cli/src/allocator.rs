//! The global allocator, and returning unused memory to the system.

#![allow(unsafe_code)]

use althing_capsules::STREAMED;
use althing_operations::memory;
use mimalloc::MiMalloc;
use rustix::{
    fs::{FallocateFlags, fallocate},
    mm::{Advice, MapFlags, ProtFlags, madvise, mmap},
};
use std::{
    convert::Infallible,
    ffi::{c_int, c_long, c_void},
    fs, io,
    path::Path,
    ptr,
    time::Duration,
};

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// `mi_option_purge_delay` of `mimalloc.h`: the milliseconds after which freed memory goes back to the system.
const PURGE_DELAY: c_int = 15;
/// Purge delay. mimalloc's default of one second raises a backup's peak memory use by 50%.
const PURGE_MS: c_long = 100;
/// Purge delay while streaming. With the normal delay, a large download spends a quarter of its time on page faults.
const PURGE_MS_STREAMING: c_long = 2_000;
const STREAMING_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// `mi_option_page_full_retain`: how many full pages per size class a thread retains instead of sharing them.
const PAGE_FULL_RETAIN: c_int = 36;
/// Size of the dummy allocations that exhaust mimalloc's initial 1 GiB of address space, with a wide margin.
const FILLER_BYTES: usize = 2 << 20;
const FILLERS_MAX: usize = 2_048;
/// How long to wait for a node's features to finish starting.
const SETTLE_TIME: Duration = Duration::from_secs(10);

// SAFETY: these are the declarations of `mimalloc.h`, and the safe functions take any argument.
unsafe extern "C" {
    safe fn mi_option_set_default(option: c_int, value: c_long);
    safe fn mi_collect(force: bool);
    safe fn mi_malloc(size: usize) -> *mut c_void;
    fn mi_manage_os_memory(
        start: *mut c_void,
        size: usize,
        is_committed: bool,
        is_pinned: bool,
        is_zero: bool,
        numa_node: c_int,
    ) -> bool;
}

pub(crate) fn configure() {
    mi_option_set_default(PURGE_DELAY, if memory::is_scarce() { 0 } else { PURGE_MS });
    // One thread often frees what another has allocated.
    mi_option_set_default(PAGE_FULL_RETAIN, 0);
}

/// Keeps freed memory for longer while files stream through this node.
pub(crate) async fn follow_streams() -> Infallible {
    while !memory::is_scarce() {
        STREAMED.notified().await;
        mi_option_set_default(PURGE_DELAY, PURGE_MS_STREAMING);
        tokio::time::sleep(STREAMING_POLL_INTERVAL).await;
        // An ongoing stream has already signalled, so the delay is raised again immediately.
        mi_option_set_default(PURGE_DELAY, PURGE_MS);
    }
    std::future::pending().await
}

/// Backs the next `bytes` of the heap with an unlinked file in `dir`, so the kernel can page them out even without
/// swap. This suits a compiler, which writes each function once and reads it back only at the end.
pub(crate) fn spill_into(dir: &Path, bytes: u64) -> io::Result<()> {
    let file = tempfile::tempfile_in(dir)?;
    let disk = rustix::fs::fstatvfs(&file)?;
    // Leave free space for the node's log, which is on the same disk.
    if disk.f_bavail.saturating_mul(disk.f_frsize) / 2 < bytes {
        return Err(io::Error::other("it would take more than half of the free space"));
    }
    // Preallocate, because writing to a mapped page on a full disk would kill the process.
    fallocate(&file, FallocateFlags::empty(), 0, bytes).or_else(|_| file.set_len(bytes))?;
    let size = usize::try_from(bytes).map_err(io::Error::other)?;
    let access = ProtFlags::READ | ProtFlags::WRITE;
    // SAFETY: the mapping is new and full of zeros, no other process has its file, and it is never unmapped.
    let heap = unsafe {
        let start = mmap(ptr::null_mut(), size, access, MapFlags::SHARED, &file, 0)?;
        // Disable readahead, which would evict pages that are in use.
        madvise(start, size, Advice::Random)?;
        mi_manage_os_memory(start, size, true, true, true, -1)
            .then(|| start.addr()..start.addr() + size)
    };
    // mimalloc prefers its own arena, so exhaust that first. Untouched blocks use almost no memory.
    let is_in_use = heap.is_some_and(|heap| {
        (0..FILLERS_MAX).any(|_| heap.contains(&mi_malloc(FILLER_BYTES).addr()))
    });
    if is_in_use { Ok(()) } else { Err(io::Error::other("the allocator does not use the file")) }
}

/// Unmaps the startup code, then releases free memory periodically.
pub(crate) async fn release_unused_memory() -> Infallible {
    tokio::time::sleep(SETTLE_TIME).await;
    unmap_own_code();
    loop {
        // mimalloc only purges during allocator calls, so an idle node would never release freed memory.
        mi_collect(true);
        tokio::time::sleep(SETTLE_TIME).await;
    }
}

/// Drops this binary's code pages from memory. The kernel faults them back in on demand.
fn unmap_own_code() -> Option<()> {
    let binary = fs::read_link("/proc/self/exe").ok()?;
    let maps = fs::read_to_string("/proc/self/maps").ok()?;
    for line in maps.lines().filter(|line| binary.to_str().is_some_and(|it| line.ends_with(it))) {
        // Skip the other segments: they may be read-only now, but the loader has modified them.
        if let [range, "r-xp", ..] | [range, "r--p", "00000000", ..] =
            line.split(' ').collect::<Vec<_>>()[..]
        {
            let address = |hex| usize::from_str_radix(hex, 16).ok();
            let (start, end) = range.split_once('-')?;
            let start = address(start)?;
            let end = address(end)?;
            // SAFETY: nothing has written to these pages, so the file holds the same bytes.
            unsafe {
                madvise(ptr::without_provenance_mut(start), end - start, Advice::LinuxDontNeed)
            }
            .ok()?;
        }
    }
    Some(())
}
