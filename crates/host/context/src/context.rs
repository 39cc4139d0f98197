//! The context through which a feature accesses its node and spawns background tasks.

use crate::records::{Record, Records};
use crate::task::{self, TaskStatus};
use althing_operations::{Authority, Caller, Context};
use althing_protocol::{RequiredGrant, Result, SecretKey, v1};
use althing_realm::{Freshness, Realm, View, blocking};
use futures::{FutureExt as _, future::BoxFuture};
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use tokio::time::sleep;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tracing::Instrument as _;

/// How often to poll for leadership. The polled value can itself be this stale.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// One feature's handle to the node. All clones share the feature's tasks.
#[derive(Clone)]
pub struct NodeContext {
    /// The realm that the node runs.
    pub realm: Arc<Realm>,
    /// The node's own key.
    pub key: SecretKey,
    tracker: TaskTracker,
    stopping: CancellationToken,
    statuses: Arc<Mutex<Vec<task::Shared>>>,
}

impl NodeContext {
    pub(crate) fn new(realm: &Arc<Realm>, key: SecretKey) -> Self {
        let tracker = TaskTracker::new();
        let stopping = CancellationToken::new();
        Self { realm: Arc::clone(realm), key, tracker, stopping, statuses: Arc::default() }
    }

    /// Returns a call context for background work, using the node's key and the `role:node` grants.
    pub fn as_caller(&self, read: Freshness) -> Context {
        let caller = Caller { key: self.key.public(), name: "node".into() };
        Context { caller, read, authority: Arc::new(self.clone()) }
    }

    /// Creates the record store for `prefix`. Call this once per prefix, since each store has its own cache and lock.
    pub fn records<T: Record + Clone>(&self, prefix: &'static str) -> Records<T> {
        Records::new(self.clone(), prefix)
    }

    /// Runs blocking `work` on a view with the requested freshness.
    pub async fn read<T: Send + 'static>(
        &self,
        read: Freshness,
        work: impl FnOnce(&View) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let view = self.realm.view(read).await?;
        blocking(move || work(&view)).await
    }

    /// The current time by the log's clock, in milliseconds since the Unix epoch. Timers and grants follow this clock.
    pub fn log_time_ms(&self) -> Result<u64> {
        let (_, now_us) = self.realm.grants()?;
        Ok(now_us / 1_000)
    }

    /// Starts a background task, and drops it when the feature stops. `althing doctor` lists it by its name.
    pub fn spawn(&self, name: impl Into<String>, task: impl Future<Output = ()> + Send + 'static) {
        let stopping = self.stopping.clone();
        self.spawn_graceful(name, stopping.run_until_cancelled_owned(task.boxed()).map(drop));
    }

    /// Like [`Self::spawn`], for tasks that need cleanup, such as releasing a lease. The task must exit once
    /// [`Self::stopping`] is cancelled.
    pub fn spawn_graceful(
        &self,
        name: impl Into<String>,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        self.list_and_spawn(name.into(), task.boxed());
    }

    /// Registers and spawns a task. It is unregistered on exit, unless it panicked.
    fn list_and_spawn(&self, name: String, task: BoxFuture<'static, ()>) {
        // Use a root span, since the task outlives the request that spawned it.
        let span = tracing::warn_span!(parent: None, "task", name);
        let status = task::status(name);
        let statuses = Arc::clone(&self.statuses);
        statuses.lock().push(Arc::clone(&status));
        self.tracker.spawn(async move {
            if task::run(&status, task).instrument(span).await {
                statuses.lock().retain(|other| !Arc::ptr_eq(other, &status));
            }
        });
    }

    /// Tracks short per-request tasks. Stopping the feature waits for them, but they are not listed.
    pub fn tracker(&self) -> &TaskTracker {
        &self.tracker
    }

    /// Returns a token that is cancelled when the feature stops.
    pub fn stopping(&self) -> &CancellationToken {
        &self.stopping
    }

    /// Runs `work` whenever this node is leader, cancelling it when leadership is lost. Never returns.
    pub async fn while_leader<F: Future<Output = ()>>(&self, mut work: impl FnMut() -> F) {
        let until_leads = |wanted| async move {
            while self.realm.leads() != wanted {
                sleep(LEADER_POLL_INTERVAL).await;
            }
        };
        loop {
            task::note_state("waits until this node leads");
            until_leads(true).await;
            task::note_state(task::RUNS);
            tokio::select! {
                biased;
                () = until_leads(false) => {}
                () = work() => until_leads(false).await,
            }
        }
    }

    /// Cancels the tasks immediately. The future waits until they have ended.
    pub fn stop(&self) -> impl Future<Output = ()> {
        self.stopping.cancel();
        self.tracker.close();
        self.tracker.wait()
    }

    pub(crate) fn statuses(&self, feature: &str) -> Vec<TaskStatus> {
        let named = |it: &task::Shared| TaskStatus { feature: feature.into(), ..it.lock().clone() };
        self.statuses.lock().iter().map(named).collect()
    }
}

impl Authority for NodeContext {
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()> {
        self.realm.allow(&caller.key, need)
    }

    fn submit<'a>(
        &'a self,
        _: &'a Caller,
        instructions: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(self.realm.submit_as(&self.key, instructions))
    }
}
