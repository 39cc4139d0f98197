//! The context through which a feature accesses its node and spawns background tasks.

use crate::Closure;
use crate::records::{Record, Records};
use crate::task::{self, TaskStatus};
use crate::titles::TitleKind;
use althing_operations::{Authority, Caller, Context};
use althing_protocol::{RequiredGrant, Result, SecretKey, TOKEN_ROLE, v1};
use althing_realm::{Freshness, Realm, View, blocking};
use futures::{FutureExt as _, future::BoxFuture};
use parking_lot::Mutex;
use std::sync::Arc;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tracing::Instrument as _;

/// One feature's handle to the node. All clones share the feature's tasks.
#[derive(Clone)]
pub struct NodeContext {
    /// The realm that the node runs.
    pub realm: Arc<Realm>,
    /// The node's own key.
    pub key: SecretKey,
    /// While the realm is closed, the tasks of this feature wait, and it must contact no other system.
    pub closure: Closure,
    tracker: TaskTracker,
    stopping: CancellationToken,
    statuses: Arc<Mutex<Vec<task::Shared>>>,
}

impl NodeContext {
    pub(crate) fn new(realm: &Arc<Realm>, key: SecretKey, closure: Closure) -> Self {
        let tracker = TaskTracker::new();
        let stopping = CancellationToken::new();
        Self { realm: Arc::clone(realm), key, closure, tracker, stopping, statuses: Arc::default() }
    }

    /// Returns a call context for background work, using the node's key and the `role:node` grants.
    pub fn as_caller(&self, read: Freshness) -> Context {
        let caller = Caller::new(self.key.public(), "node");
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
    pub fn log_time_ms(&self) -> u64 {
        self.realm.log_time_us() / 1_000
    }

    /// What people call `caller`, for the reasons and histories that they read.
    pub async fn name_of(&self, caller: &Caller) -> Result<String> {
        let Some(id) = caller.name.strip_prefix(TOKEN_ROLE) else { return Ok(caller.name.clone()) };
        let key = caller.key.to_string();
        let title = self.read(Freshness::Local, move |view| TitleKind::Person.get(view, &key));
        Ok(title.await?.unwrap_or_else(|| id.to_owned()))
    }

    /// Starts `task` on `part`, and again after a panic. It is dropped when the feature stops. `althing doctor` lists
    /// it by its name. Work that repeats belongs in [`Self::repeat`].
    pub fn spawn<P: Send + Sync + 'static, F: Future<Output = ()> + Send + 'static>(
        &self,
        name: impl Into<String>,
        part: &Arc<P>,
        task: impl Fn(Arc<P>) -> F + Send + Sync + 'static,
    ) {
        let stopping = self.stopping.clone();
        self.spawn_graceful(name, part, move |part| {
            stopping.clone().run_until_cancelled_owned(task(part).boxed()).map(drop)
        });
    }

    /// Like [`Self::spawn`], for tasks that need cleanup, such as releasing a lease. The task must exit once
    /// [`Self::stopping`] is cancelled.
    pub fn spawn_graceful<P: Send + Sync + 'static, F: Future<Output = ()> + Send + 'static>(
        &self,
        name: impl Into<String>,
        part: &Arc<P>,
        task: impl Fn(Arc<P>) -> F + Send + Sync + 'static,
    ) {
        let part = Arc::clone(part);
        self.list_and_spawn(name.into(), Box::new(move || task(Arc::clone(&part)).boxed()));
    }

    /// Registers and spawns a task. It is unregistered on exit, unless it has panicked.
    fn list_and_spawn(&self, name: String, start: task::Start) {
        // Use a root span, since the task outlives the request that spawned it.
        let span = tracing::warn_span!(parent: None, "task", name);
        let status = task::status(name);
        let statuses = Arc::clone(&self.statuses);
        statuses.lock().push(Arc::clone(&status));
        let stopping = self.stopping.clone();
        let closure = self.closure.clone();
        self.tracker.spawn(async move {
            // A graceful task of an open realm runs even if the feature stops first, because it may have to clean up.
            let is_open = closure.closed_by().is_none()
                || stopping.run_until_cancelled(closure.until_open()).await.is_some();
            if is_open {
                task::run(&status, start, &stopping).instrument(span).await;
            }
            if status.lock().crashed_us.is_none() {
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
