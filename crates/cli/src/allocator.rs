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
/// The allocator's own delay of a second adds half to the peak of a backup.
const PURGE_MS: c_long = 100;
/// With the usual delay, a large get spends a quarter of its time on fresh pages.
const PURGE_MS_STREAMING: c_long = 2_000;
const STREAMING_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// `mi_option_page_full_retain`: the full pages of each size that a thread keeps from the others.
const PAGE_FULL_RETAIN: c_int = 36;
/// The allocator reserves 1 GiB of addresses at the start. These blocks use them up, with a wide margin.
const FILLER_BYTES: usize = 2 << 20;
const FILLERS_MAX: usize = 2_048;
/// By then, the features of a node have started.
const SETTLED: Duration = Duration::from_secs(10);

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

/// Puts the next `bytes` of the heap into a nameless file in `dir`. The kernel can then page them out, even without
/// swap. That suits a compiler, which writes each function once, and reads it again only at the end.
pub(crate) fn spill_into(dir: &Path, bytes: u64) -> io::Result<()> {
    let file = tempfile::tempfile_in(dir)?;
    let disk = rustix::fs::fstatvfs(&file)?;
    // The node's log is on the same disk.
    if disk.f_bavail.saturating_mul(disk.f_frsize) / 2 < bytes {
        return Err(io::Error::other("it would take more than half of the free space"));
    }
    // A page without room on the disk would kill the process.
    fallocate(&file, FallocateFlags::empty(), 0, bytes).or_else(|_| file.set_len(bytes))?;
    let size = usize::try_from(bytes).map_err(io::Error::other)?;
    let access = ProtFlags::READ | ProtFlags::WRITE;
    // SAFETY: the mapping is new and full of zeros, no other process has its file, and it is never unmapped.
    let heap = unsafe {
        let start = mmap(ptr::null_mut(), size, access, MapFlags::SHARED, &file, 0)?;
        // Reading ahead would push out the pages that are in use.
        madvise(start, size, Advice::Random)?;
        mi_manage_os_memory(start, size, true, true, true, -1)
            .then(|| start.addr()..start.addr() + size)
    };
    // The allocator prefers its own addresses. Blocks that nobody writes to cost next to no memory.
    let is_in_use = heap.is_some_and(|heap| {
        (0..FILLERS_MAX).any(|_| heap.contains(&mi_malloc(FILLER_BYTES).addr()))
    });
    if is_in_use { Ok(()) } else { Err(io::Error::other("the allocator does not use the file")) }
}

/// Unmaps the startup code, then releases free memory periodically.
pub(crate) async fn release_unused_memory() -> Infallible {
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
