use super::*;

const MACHINE: (&str, &str) =
    ("proc/meminfo", "MemTotal: 4096 kB\nMemFree: 1 kB\nMemAvailable: 2048 kB\nSwapFree: 0 kB\n");

/// Returns the memory limit and free memory detected in a fake root containing `files`.
fn memory(files: &[(&str, &str)]) -> Option<(u64, u64)> {
    let root = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    Memory::below(root.path()).map(|memory| (memory.limit_bytes, memory.free_bytes))
}

#[test]
fn uses_system_memory_and_swap_without_a_cgroup() {
    assert_eq!(memory(&[]), None);
    assert_eq!(memory(&[MACHINE]), Some((4 << 20, 2 << 20)));
    let swapping = MACHINE.1.replace("SwapFree: 0", "SwapFree: 1024");
    assert_eq!(memory(&[(MACHINE.0, &swapping)]), Some((4 << 20, 3 << 20)));
}

#[test]
fn the_lowest_ancestor_limit_applies_and_page_cache_is_ignored() {
    let found = memory(&[
        MACHINE,
        ("proc/self/cgroup", "0::/system.slice/althing.service/worker\n"),
        ("sys/fs/cgroup/system.slice/althing.service/worker/memory.max", "max\n"),
        ("sys/fs/cgroup/system.slice/althing.service/memory.max", "1000\n"),
        (
            "sys/fs/cgroup/system.slice/althing.service/memory.stat",
            "anon_thp 7\nanon 300\nfile 600\n",
        ),
        ("sys/fs/cgroup/system.slice/memory.max", "5000\n"),
    ]);
    assert_eq!(found, Some((1000, 700)));
}

#[test]
fn cgroup_v1_is_supported() {
    let found = memory(&[
        MACHINE,
        ("proc/self/cgroup", "5:cpu:/other\n4:memory:/box\n0::/\n"),
        ("sys/fs/cgroup/memory/box/memory.limit_in_bytes", "1000\n"),
        ("sys/fs/cgroup/memory/box/memory.stat", "rss 1\ntotal_rss 400\n"),
        ("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"),
    ]);
    assert_eq!(found, Some((1000, 600)));
}
