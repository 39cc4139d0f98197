//! Fault tests on real nodes: local `althing` processes are killed, paused, partitioned and lose their disks while
//! clients use them. Every acknowledged write must exist exactly once on every node, and each key must behave as a
//! linearizable register.
//!
//! - `ALTHING_FAULT_SEED=N` chooses the faults and their targets. Every randomized test prints its seed. Scheduling can
//!   still make runs with the same seed differ.
//! - `ALTHING_FAULT_ROUNDS=N` sets the rounds of each loop. Use a few hundred for an overnight run.
//!
//! Tests fail if they need root or a tool that is unavailable. `cargo xtask test --slow` skips and lists them.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod apps;
mod behind;
mod capsules;
mod care;
mod cgroup;
mod damaged;
mod disks;
mod entries;
mod extensions;
mod greedy;
mod history;
mod jobs;
mod killed;
mod linearizable;
mod load;
mod outside;
mod preload;
mod restarted;
mod severed;
mod slow_links;
mod soak;
mod stopped;
mod survival;
mod switch;
mod transfers;
mod upgrade;

use althing_harness::lots;
