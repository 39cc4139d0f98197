//! The worker: claims jobs, runs them on this machine, and signs their results. Start at [`Worker`].
//!
//! ```text
//!   polls ──> loop ───claims──> attempt ──> command ──> warden ──> the owner's program
//!              │  ^               │  │  └─> task, or wasi for a standard command
//!              │  └────reports────┘  └────> transfer: inputs and outputs
//!              └─> signer ──> link ──> one of the nodes
//! ```
//!
//! A worker is always a client, even when embedded in a node. The realm's fencing token decides which result is
//! accepted. The worker's clock only prevents overlapping attempts.

mod attempt;
mod command;
pub mod descendants;
mod failures;
mod link;
mod outputs;
mod polls;
mod settings;
mod signer;
mod task;
mod wasi;
mod worker;
mod worker_loop;
mod workspace;

pub use command::{Argument, ArgumentType, Usage, serve_if_helper};
pub use settings::{CommandSettings, Settings, TaskSettings};
pub use wasi::wasi_arguments;
pub use worker::{Labels, Worker, WorkerState};

use althing_operations::task::spawn_blocking;
use althing_protocol::{Error, Result};

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    spawn_blocking(work).await.map_err(|error| Error::internal(format!("worker: {error}")))?
}
