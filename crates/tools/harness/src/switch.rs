//! Helpers for switching a realm to semantics version 2.

use crate::{Cluster, Machine};
use althing_testing::until;
use serde_json::Value;
use std::path::PathBuf;

impl Machine {
    /// The snapshot that the leader saves before it proposes the switch.
    pub fn snapshot_before_switch(&self) -> PathBuf {
        self.data().join("realm/snapshots/before-semantics-2.snapshot")
    }

    /// Runs `althing semantics ARGS`, which must fail with this `kind` and these `words`.
    #[track_caller]
    pub fn refuses_switch(&self, args: &[&str], kind: &str, words: &str) {
        let (_, found, message) = self.user.fails(&[&["semantics"], args].concat());
        assert!(found == kind && message.contains(words), "{args:?}: {found}: {message}");
    }

    /// Waits until the dry run of the switch fails with `words`. The switch must then fail too.
    pub async fn comes_to_refuse_switch(&self, words: &str) {
        let dry_run = || self.user.run(&["semantics", "2", "--dry-run"]);
        until(words, async || dry_run().err.contains(words)).await;
        self.refuses_switch(&["2"], "conflict", words);
    }

    /// Waits until all members required for the switch have reported to the leader.
    pub async fn until_ready_to_switch(&self, flags: &[&str]) {
        let dry_run = [&["semantics", "2", "--dry-run"], flags].concat();
        until("the realm can switch", async || self.user.run(&dry_run).code == 0).await;
    }

    /// Waits until the realm is ready, then switches. Returns the command's output.
    pub async fn switch(&self, flags: &[&str]) -> Value {
        self.until_ready_to_switch(flags).await;
        self.user.json(&[&["semantics", "2"], flags].concat())
    }
}

impl Cluster {
    /// Returns the semantics version, asserting that all running machines agree.
    pub async fn semantics(&mut self) -> u64 {
        self.agree().await;
        let mut numbers = Vec::new();
        for machine in self.machines.iter_mut().filter(|machine| machine.runs()) {
            numbers.push(machine.number("semantics").await);
        }
        assert!(numbers.iter().all(|number| *number == numbers[0]), "{numbers:?}");
        numbers[0]
    }
}
