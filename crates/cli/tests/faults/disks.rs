//! Tests full and slow disks.

use crate::{
    capsules::{HttpClients as _, noise},
    load::{Load, brisk},
    preload,
};
use althing_harness::{Cluster, Machine};
use althing_testing::{promise, until};
use std::{
    fs::{self, File},
    io::Write as _,
    path::PathBuf,
    process::Command,
    time::{Duration, Instant},
};

const WRITES: u64 = 40;
pub(crate) const MIB: u64 = 1 << 20;
const RESERVE_BYTES: u64 = 24 * MIB;

/// A small dedicated file system mounted in a machine's home directory.
pub(crate) struct SmallDisk(PathBuf);

impl SmallDisk {
    pub(crate) fn of(machine: &Machine, bytes: u64) -> Self {
        let at = machine.user.path("");
        let size = format!("size={bytes}");
        let mount =
            Command::new("mount").args(["-t", "tmpfs", "-o", &size, "none"]).arg(&at).output();
        let mount = mount.unwrap();
        assert!(mount.status.success(), "a small disk needs root: {mount:?}");
        Self(at)
    }

    /// Creates a disk with small reserves, for use with [`leave_room`](Self::leave_room).
    pub(crate) fn for_files(machine: &mut Machine, room_bytes: u64) -> Self {
        machine.set(&format!("data.disk_low_water_bytes={MIB}"));
        machine.set(&format!("capsules.reserve_bytes={}", RESERVE_BYTES - 2 * MIB));
        Self::of(machine, room_bytes + RESERVE_BYTES + 16 * MIB)
    }

    /// Fills the disk until at most `bytes` are available for chunks.
    pub(crate) fn leave_room(&self, bytes: u64) {
        self.fill(RESERVE_BYTES + bytes);
    }

    fn free_bytes(&self) -> u64 {
        let disk = rustix::fs::statvfs(&self.0).unwrap();
        disk.f_bavail * disk.f_frsize
    }

    /// Fills the disk until at most `bytes` are free.
    pub(crate) fn fill(&self, bytes: u64) {
        let mut ballast = File::options().create(true).append(true).open(self.ballast()).unwrap();
        while self.free_bytes() > bytes {
            let most = (self.free_bytes() - bytes).min(MIB);
            if ballast.write_all(&vec![0; most as usize]).is_err() {
                return;
            }
        }
    }

    pub(crate) fn empty(&self) {
        fs::remove_file(self.ballast()).unwrap();
    }

    fn ballast(&self) -> PathBuf {
        self.0.join("ballast")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_with_a_full_disk_steps_down_and_recovers_when_space_is_freed() {
    let machines: Vec<_> =
        (0..3).map(|_| Machine::new(&["data.disk_low_water_bytes=16777216"])).collect();
    let disk = SmallDisk::of(&machines[0], 96 * MIB);
    let mut cluster = Cluster::on(machines).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    assert_eq!(cluster.leader().await, 0, "nobody else had a reason to lead");

    disk.fill(12 * MIB);
    until("another leads", async || cluster.leader().await != 0).await;
    load.more(WRITES).await;

    // With no space left, the node cannot acknowledge writes and reports that. The others continue.
    disk.fill(0);
    until("the realm stops there", async || match cluster.machines[0].status().await {
        Some(status) => status["stopped"].is_string(),
        None => true,
    })
    .await;
    load.more(WRITES).await;
    cluster.machines[0].fails().await;
    let said = cluster.machines[0].log();
    assert!(said.contains("No space left"), "{said}");

    disk.empty();
    cluster.machines[0].start().await;
    load.more(WRITES).await;
    load.stop().await.check(&mut cluster).await;
    drop(cluster);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_low_on_disk_serves_requests_but_does_not_lead() {
    let mut cluster = Cluster::of(3).await;
    let short = cluster.leader().await;
    cluster.machines[short].terminate();
    cluster.machines[short].set(&format!("data.disk_low_water_bytes={}", i64::MAX));
    cluster.machines[short].start().await;
    // The node may restart as leader if no other node took over while it was down.
    until("it knows, and another leads", async || {
        let status = cluster.machines[short].status().await;
        status.is_some_and(|status| {
            let leader = &status["leader"];
            status["is_disk_low"] == true && leader.is_number() && *leader != status["member"]
        })
    })
    .await;
    let member = cluster.machines[short].status().await.unwrap()["member"].to_string();
    // The leader learns of this a moment later. Until then, the low-disk node accepts the leadership and passes it on.
    let user = &cluster.machines[short].user;
    until("it is not let lead", async || user.run(&["transfer-leader", &member]).code == 5).await;
    let (_, kind, message) = user.fails(&["transfer-leader", &member]);
    assert_eq!(kind, "conflict", "{message}");
    user.says(&["kv", "put", "/a", "through it"]);

    // Of the two remaining nodes, only the one with enough disk space can lead.
    let leader = cluster.leader().await;
    assert_ne!(leader, short);
    cluster.machines[leader].kill();
    let heir = cluster.leader().await;
    assert_ne!(heir, short);
    cluster.machines[short].user.says(&["kv", "put", "/b", "through it"]);
    cluster.machines[leader].start().await;
    cluster.agree().await;
    cluster.verify();
}

/// The extra latency of a flush on a slow disk, in milliseconds.
pub(crate) const FLUSH_MS: u64 = 400;

/// Intercepts the system's flush calls. They block while the file named by `STALL_WHILE` exists.
pub(crate) const SLOW: &str = r#"
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
static int slowly(long call, int fd) {
    struct timespec wait = {0, FLUSH_MS * 1000000L};
    const char *stall = getenv("STALL_WHILE");
    do nanosleep(&wait, 0);
    while (stall && access(stall, F_OK) == 0);
    return syscall(call, fd);
}
int fdatasync(int fd) { return slowly(SYS_fdatasync, fd); }
int fsync(int fd) { return slowly(SYS_fsync, fd); }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_slow_disk_of_three_does_not_delay_writes() {
    let dir = tempfile::tempdir().unwrap();
    let library = preload::library(dir.path(), SLOW, &format!("FLUSH_MS={FLUSH_MS}"));
    let mut cluster = Cluster::of(3).await;
    let slow = cluster.follower().await;
    cluster.machines[slow].terminate();
    let stall = dir.path().join("stall");
    cluster.machines[slow].set_variable("LD_PRELOAD", &library);
    cluster.machines[slow].set_variable("STALL_WHILE", &stall);
    cluster.machines[slow].start().await;
    cluster.agree().await;

    // Write sequentially through the nodes with fast disks.
    let mut clients = Vec::new();
    for machine in cluster.machines.iter().enumerate().filter(|(n, _)| *n != slow).map(|(_, m)| m) {
        clients.push(machine.client(&cluster.key, brisk()).await);
    }
    let count = clients.len() as u64;
    let flushes =
        |status: Option<serde_json::Value>| status.unwrap()["log_flushes"].as_u64().unwrap();
    let flushed = flushes(cluster.machines[slow].status().await);
    let begun = Instant::now();
    let mut load = Load::start(clients);
    load.more(WRITES).await;
    let took = begun.elapsed();
    let flushed = flushes(cluster.machines[slow].status().await) - flushed;
    let most = took.as_millis() as u64 / FLUSH_MS + 1;
    assert!(flushed <= most, "its disk is slow: {flushed} flushes in {took:?}");
    let had_it_been_waited_for = Duration::from_millis(WRITES / count * FLUSH_MS);
    promise("writes beside a slow disk", took, had_it_been_waited_for / 3);

    // Writes must continue even while the slow disk is completely stalled.
    std::fs::write(&stall, "").unwrap();
    load.more(WRITES).await;
    std::fs::remove_file(&stall).unwrap();
    let ledger = load.stop().await;
    assert!(ledger.errors().is_empty(), "{:#?}", ledger.errors());
    ledger.check(&mut cluster).await;
}

#[tokio::test]
async fn capsule_writes_fail_before_log_writes_and_gc_frees_space() {
    let mut node =
        Machine::new(&["data.disk_low_water_bytes=8388608", "capsules.reserve_bytes=25165824"]);
    let disk = SmallDisk::of(&node, 96 * MIB);
    node.start().await;
    let http = node.http();
    let bytes = noise(1, 16 << 20);
    http.put("/fits", &bytes).ok();
    http.put("/large", &noise(2, 80 << 20)).refused(429, "is too full for");
    node.user.says(&["kv", "put", "/still", "written"]);
    assert!(http.get("/fits").ok() == bytes);
    let before = disk.free_bytes();
    http.remove("/fits");
    http.gc();
    assert!(disk.free_bytes() > before + 15 * MIB);
}

#[tokio::test]
async fn low_disk_space_purges_the_oldest_trash_and_is_reported() {
    let mut node =
        Machine::new(&["data.disk_low_water_bytes=1048576", "capsules.reserve_bytes=8388608"]);
    let disk = SmallDisk::of(&node, 96 * MIB);
    node.start().await;
    let http = node.http();
    for (seed, path) in [(1, "/oldest"), (2, "/middle"), (3, "/newest")] {
        http.put(path, &noise(seed, 16 << 20)).ok();
        node.user.says(&["file", "rm", path]);
    }
    let trash = || node.user.says(&["file", "list", "--deleted"]);
    assert!(trash().contains("/oldest") && !http.needs("trash-cut"));
    http.put("/fits-only-then", &noise(4, (disk.free_bytes() - 6 * MIB) as usize)).ok();
    assert!(!trash().contains("/oldest") && trash().contains("/middle"), "{}", trash());

    // These two files are large, but compressed or deduplicated, so purging them would free almost nothing.
    http.put("/zeros", &vec![0; 40 << 20]).ok();
    http.put("/twin", &http.get("/fits-only-then").ok()).ok();
    for path in ["/zeros", "/twin"] {
        node.user.says(&["file", "rm", path]);
    }

    // Another program fills the disk.
    std::fs::write(node.user.path("data/other"), vec![1; (disk.free_bytes() - 10 * MIB) as usize])
        .unwrap();
    http.put("/too-large-even-then", &noise(5, 50 << 20)).refused(429, "is too full for");
    let piped = tempfile::NamedTempFile::new().unwrap();
    fs::write(&piped, noise(5, 50 << 20)).unwrap();
    let without_size = ["-H", "Transfer-Encoding: chunked", "-T", piped.path().to_str().unwrap()];
    http.capsule("/piped", &without_size).refused(429, "whole size is announced");
    assert!(trash().contains("/middle"), "{}", trash());
    http.put("/small", &noise(6, 1 << 20)).ok();
    assert!(!trash().contains("/middle") && http.needs("trash-cut"));
    node.user.says(&["file", "undelete", "/newest"]);
    assert!(http.get("/newest").ok() == noise(3, 16 << 20));
}
