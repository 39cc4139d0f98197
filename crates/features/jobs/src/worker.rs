//! A worker before it runs, and the parts that its attempts share.

use crate::{
    Settings, command::Commands, link::Link, settings::SLOTS_MAX, task::Tasks, worker_loop,
    workspace::Workspace,
};
use althing_client::Endpoint;
use althing_protocol::{Error, PublicKey, Result, SecretKey};
use futures::future::BoxFuture;
use std::{collections::BTreeMap, fmt, path::Path, thread};
use tokio::sync::watch::{self, Receiver};
use tokio_util::sync::CancellationToken;

/// Values of labels, by name.
pub type Labels = BTreeMap<String, String>;

/// Whether a worker takes jobs.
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
    /// The state of a worker whose `key` lacks the role. Includes the command that adds all its grants.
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
    /// A worker that keeps its files in `dir`, signs with `key`, and asks `endpoints` in their order.
    ///
    /// If `settings` has commands, the program's `main` must begin with [`serve_if_helper`](crate::serve_if_helper).
    ///
    /// # Errors
    /// `invalid` for the settings; `conflict` when another worker has `dir`.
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

    /// Lines for the owner: the job types of the worker, and the limits that hold on this machine.
    pub fn describe(&self) -> Vec<String> {
        let Settings { slots, lease_seconds, tasks, .. } = self.settings;
        let tasks = if tasks { "yes" } else { "no" };
        let first = format!("slots: {slots}, lease: {lease_seconds} s, tasks: {tasks}");
        [first].into_iter().chain(self.commands.notes.clone()).collect()
    }

    /// The key that signs.
    pub fn key(&self) -> PublicKey {
        self.link.key.public()
    }

    /// Reports each change of the worker's state once. The channel closes when the worker has stopped.
    pub fn standing(&self) -> Receiver<WorkerState> {
        self.standing.subscribe()
    }

    /// Runs until `stop`, then releases its jobs. Survives lost nodes and missing grants. Renews its offer when the
    /// `machine` labels change.
    pub fn run(self, machine: Receiver<Labels>, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(worker_loop::run(self, machine, stop))
    }

    pub(crate) fn stand(&self, now: WorkerState) {
        self.standing.send_if_modified(|shown| std::mem::replace(shown, now) != *shown);
    }
}
