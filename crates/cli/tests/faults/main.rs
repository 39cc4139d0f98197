//! Real nodes, real faults: processes of `althing` on this machine are killed, stopped, cut off and
//! robbed of their disks while clients use them. What was acknowledged is there afterwards, once, on
//! every node; what clients saw is what one register per key would have shown them.
//!
//! - `ALTHING_FAULT_SEED=N` chooses what happens to whom. Every test that draws lots prints its seed,
//!   and when the system schedules otherwise the same lots still lead elsewhere.
//! - `ALTHING_FAULT_ROUNDS=N` makes each of the loops N rounds long: some hundreds for a night.
//!
//! A test fails if it lacks root or a tool. `cargo xtask test --slow` leaves such tests out, and lists them.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod behind;
mod capsules;
mod care;
mod damaged;
mod disks;
mod entries;
mod extensions;
mod history;
mod jobs;
mod killed;
mod linearizable;
mod load;
mod lots;
mod outside;
mod preload;
mod restarted;
mod severed;
mod soak;
mod stopped;
mod survival;
mod switch;
mod transfers;
mod upgrade;
