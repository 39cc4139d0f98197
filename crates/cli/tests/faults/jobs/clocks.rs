//! Tests wall clock jumps while jobs are running.

use super::{PLACE, Queue, each_took_effect_once, worker::Worker};
use crate::preload;
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;
use std::{fs, os::unix::fs::symlink, path::PathBuf};
use tempfile::TempDir;

pub(crate) const YEAR: i64 = 365 * 86_400;

/// C shim that offsets the wall clock by the number of seconds stored as the target of the symlink `SHIFT`.
const SHIFTED: &str = r#"
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec *time) {
    char seconds[32] = {0};
    int failed = syscall(SYS_clock_gettime, clock, time);
    if (!failed && clock == CLOCK_REALTIME && readlink(SHIFT, seconds, 31) > 0)
        time->tv_sec += atol(seconds);
    return failed;
}
"#;

/// Controls one node's wall clock.
pub(crate) struct Clock(TempDir);

impl Clock {
    pub(crate) fn of(machine: &mut Machine) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let definition = format!("SHIFT={:?}", dir.path().join("shift"));
        let library = preload::library(dir.path(), SHIFTED, &definition);
        machine.set_variable("LD_PRELOAD", &library);
        Self(dir)
    }

    /// Returns the `LD_PRELOAD` library, for running other commands with the same clock.
    pub(crate) fn library(&self) -> PathBuf {
        self.0.path().join("preload.so")
    }

    pub(crate) fn shift(&self, seconds: i64) {
        let next = self.0.path().join("next");
        symlink(seconds.to_string(), &next).unwrap();
        fs::rename(next, self.0.path().join("shift")).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_with_a_wrong_clock_does_not_expire_leases() {
    let mut machines: Vec<_> = (0..3).map(|_| Machine::new(&[])).collect();
    let clock = Clock::of(&mut machines[0]);
    let mut cluster = Cluster::on(machines).await;
    let queue = Queue::at(&cluster, 0).await;
    let worker = Worker::at(&cluster.machines[0], "steady", &["--lease", "50s"]);
    queue.add(1, "gate", json!({})).await;
    cluster.running().user.says(&["job", "submit", "gate", "--to", PLACE, "--in", "1d"]);
    worker.until_at_gate().await;
    for (seconds, is_busy) in [(60, true), (-60, true), (YEAR, false)] {
        cluster.hand_over(0).await;
        clock.shift(seconds);
        // In an idle realm, a tick would be the first entry with the wrong time.
        if is_busy {
            queue.call("action:kv.put.v1", json!({"key": "/a", "value": "1"})).await.unwrap();
        }
        until("another node leads", async || cluster.leader().await != 0).await;
        clock.shift(0);
        let now = queue.overview().await;
        assert_eq!((now.lost, now.counts.running, now.counts.delayed), (0, 1, 1), "{seconds} s");
    }
    worker.open_gate();
    each_took_effect_once(&mut cluster, 1).await;
    assert_eq!(queue.job(1).await["attempt"], 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leases_still_expire_after_a_single_node_clock_was_a_year_ahead() {
    let mut node = Machine::new(&[]);
    let clock = Clock::of(&mut node);
    let mut cluster = Cluster::on(vec![node]).await;
    let queue = Queue::at(&cluster, 0).await;
    let user = &cluster.running().user;
    user.says(&["job", "submit", "gate", "--to", PLACE, "--in", "1d"]);
    user.says(&["job", "schedule", "set", "daily", "@daily", "gate", "--to", PLACE]);
    clock.shift(YEAR);
    user.says(&["kv", "put", "/a", "1"]);
    until("both jobs are due", async || queue.overview().await.counts.queued == 2).await;
    user.says(&["job", "schedule", "rm", "daily"]);
    clock.shift(0);

    let mut killed = Worker::at(cluster.running(), "killed", &["--lease", "3s"]);
    killed.until_at_gate().await;
    killed.kill();
    let heir = Worker::at(cluster.running(), "heir", &[]);
    heir.open_gate();
    each_took_effect_once(&mut cluster, 2).await;
}
