//! A deterministic cluster simulation. The log, machine and state are real; network, disks, clocks and randomness are
//! driven by a seed.
//!
//! ```text
//!   simulation    one run: steps, faults, and the checks after every step
//!     |-- faults      what goes wrong, and when
//!     |     `-- switch      old binaries and semantics switches
//!     |-- client, operator    the workload: writes, reads, membership changes
//!     |-- node        a node from start to crash: log, replica and background tasks
//!     |     |-- net         the log's transport over turmoil's TCP
//!     |     |-- replica     the state machine and its store
//!     |     `-- log_disk, state_disk    lose what was not synced
//!     `-- ledger      invariants; the first violation ends the run
//! ```
//!
//! A run is a function of its seed: turmoil is single-threaded, randomness comes from the seed, and our runtime removes
//! tokio's own randomness.

mod binary;
mod bug;
mod chance;
mod client;
mod counts;
mod faults;
mod hunt;
mod keys;
mod ledger;
mod log_disk;
mod net;
mod node;
mod operator;
mod panics;
mod power;
mod replica;
mod request;
mod runtime;
mod simulation;
mod state_disk;
mod switch;
mod trace;
mod watch;
mod worker;
mod world;

pub use bug::Bug;
pub use counts::Counts;
pub use hunt::{hunt, threads};
pub use simulation::{Options, Report, run};
pub use trace::Line;
