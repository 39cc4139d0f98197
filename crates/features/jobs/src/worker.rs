//! Worker setup, and the state shared between attempts.

use crate::{
    Settings, command::Commands, link::Link, settings::SLOTS_MAX, task::Tasks, worker_loop,
    workspace::Workspace,
};
use althing_client::Endpoint;
use althing_protocol::{Error, PublicKey, Result, SecretKey};
use futures::future::BoxFuture;
use std::{collections::BTreeMap, fmt, path::Path, sync::Arc, thread};
use tokio::sync::watch::{self, Receiver};
use tokio_util::sync::CancellationToken;

/// Maps label names to values.
pub type Labels = BTreeMap<String, String>;

/// Whether a worker is accepting jobs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkerState {
    /// No node has answered yet.
    Starts,
    /// The realm has accepted the worker's offer.
    Works,
    /// The worker retries until someone fixes this error.
    Waits(Error),
}

impl WorkerState {
    /// Returns the state for a `key` that lacks the worker role. The error includes the command to add the role.
    pub fn without_role(key: &PublicKey) -> Self {
        Self::Waits(Error::denied(format!(
            "its key lacks grants. Run this once, on the machine that created the realm:\n  \
             althing role add worker {key}"
        )))
    }
}

impl fmt::Display for WorkerState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Starts => f.write_str("starts"),
            Self::Works => f.write_str("is accepting jobs"),
            Self::Waits(cause) => write!(f, "is not accepting jobs: {}", cause.message),
        }
    }
}

/// Runs the jobs of a realm on this machine.
pub struct Worker {
    pub(crate) settings: Settings,
    pub(crate) link: Link,
    pub(crate) workspace: Workspace,
    pub(crate) commands: Commands,
    pub(crate) tasks: Tasks,
    pub(crate) failures: parking_lot::Mutex<crate::failures::Failures>,
    standing: watch::Sender<WorkerState>,
}

impl Worker {
    /// Creates a worker that stores its files in `dir`, signs with `key`, and tries `endpoints` in order.
    ///
    /// If `settings` has commands, the program's `main` must begin with [`serve_if_helper`](crate::serve_if_helper).
    ///
    /// # Errors
    /// Returns `invalid` for bad settings, or `conflict` if another worker has locked `dir`.
    pub fn new(
        mut settings: Settings,
        dir: &Path,
        endpoints: Vec<Endpoint>,
        key: SecretKey,
    ) -> Result<Self> {
        settings.check()?;
        if settings.slots == 0 {
            let cores = thread::available_parallelism().map_or(1, usize::from);
            settings.slots = cores.min(SLOTS_MAX as usize) as u32;
        }
        Ok(Self {
            link: Link::new(endpoints, key, settings.lease())?,
            workspace: Workspace::open(dir, settings.reserve_bytes)?,
            commands: Commands::find(&settings)?,
            tasks: Tasks::default(),
            failures: Default::default(),
            standing: watch::Sender::new(WorkerState::Starts),
            settings,
        })
    }

    /// Returns a human-readable summary of the worker's job types and the limits enforced on this machine.
    pub fn describe(&self) -> Vec<String> {
        let Settings { slots, lease_seconds, tasks, .. } = self.settings;
        let tasks = if tasks { "yes" } else { "no" };
        let first = format!("slots: {slots}, lease: {lease_seconds} s, tasks: {tasks}");
        [first].into_iter().chain(self.commands.notes.clone()).collect()
    }

    /// Returns the worker's public signing key.
    pub fn key(&self) -> PublicKey {
        self.link.key.public()
    }

    /// Subscribes to the worker's state. Each change is reported once, and the channel closes when the worker stops.
    pub fn standing(&self) -> Receiver<WorkerState> {
        self.standing.subscribe()
    }

    /// Runs until `stop`, then releases its jobs. Survives lost nodes and missing grants. Renews its offer when the
    /// `machine` labels change.
    pub fn run(
        self: Arc<Self>,
        machine: Receiver<Labels>,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        Box::pin(worker_loop::run(self, machine, stop))
    }

    pub(crate) fn stand(&self, now: WorkerState) {
        self.standing.send_if_modified(|shown| std::mem::replace(shown, now) != *shown);
    }
}
