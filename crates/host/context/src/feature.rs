//! The [`Feature`] trait, and startup and shutdown of a node's features.

use crate::{Closure, Duty, NodeContext, ProblemKinds, ProblemReport, Problems, TaskStatus};
use althing_operations::{Context, Operation, Registry};
use althing_protocol::{PublicKey, Result, SecretKey};
use althing_realm::Realm;
use futures::future::{BoxFuture, ok};
use serde_json::Value;
use std::sync::{Arc, Weak};

/// A node subsystem built on top of the realm. Its constructor takes a [`NodeContext`] and the features it depends on.
pub trait Feature: Send + Sync + 'static {
    /// A display name, like `mail accounts`.
    fn name(&self) -> &'static str;

    /// Returns the operations to register.
    fn operations(self: Arc<Self>) -> Vec<Operation>;

    /// Spawns background tasks once the registry exists. The reference is weak because the node owns its features.
    fn start(self: Arc<Self>, _node: Weak<dyn RunningNode>) {}

    /// Describes the problems that [`Self::problems`] can return.
    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds::default()
    }

    /// Returns current problems based on local state, for the web UI and `althing status`.
    fn problems(&self, _now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(ok(Problems::default()))
    }

    /// Returns the work this machine performs that not every machine can. `althing status --without` uses it to report
    /// what would stop.
    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        Box::pin(ok(Vec::new()))
    }

    /// Returns the feature's signing keys, so that log and grant listings can show their names.
    fn named_keys(&self) -> BoxFuture<'_, Result<Vec<NamedKey>>> {
        Box::pin(ok(Vec::new()))
    }

    /// Names what would end with the rights of `key`, like `the automation heat`.
    fn estate(self: Arc<Self>, _key: PublicKey) -> BoxFuture<'static, Result<Vec<String>>> {
        Box::pin(ok(Vec::new()))
    }

    /// Gives the caller of `heir` whatever would end with the rights of the key `from`. Returns what it has moved, or
    /// failed to move.
    fn hand_over(
        self: Arc<Self>,
        _from: PublicKey,
        _heir: Context,
    ) -> BoxFuture<'static, Result<Vec<Result<String>>>> {
        Box::pin(ok(Vec::new()))
    }

    /// Stops any work not spawned through the context, whose tasks are already cancelled.
    fn stop(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(ok(()))
    }
}

/// A key that a feature signs with.
#[derive(Clone, Debug)]
pub struct NamedKey {
    /// The public key.
    pub key: PublicKey,
    /// The key's display name.
    pub name: String,
    /// The kind of owner, as one word. It becomes the field `is` of `query:name.list.v1`.
    pub kind: &'static str,
}

/// A feature's interface to the whole node.
pub trait RunningNode: Send + Sync {
    /// Returns the node's operation registry.
    fn registry(&self) -> &Registry;

    /// Runs an operation with the same admission control and metrics as an HTTP request.
    fn call(
        self: Arc<Self>,
        context: Context,
        operation: String,
        input: Value,
    ) -> BoxFuture<'static, Result<Value>>;

    /// Returns all problems visible to this node. Fails if cluster status is currently unavailable.
    fn problem_report(&self) -> BoxFuture<'_, Result<ProblemReport>>;
}

/// A node's features, in dependency order.
#[derive(Clone)]
pub struct Features {
    realm: Arc<Realm>,
    key: SecretKey,
    closure: Closure,
    list: Vec<(Arc<dyn Feature>, NodeContext)>,
}

impl Features {
    /// An empty list. `key` is the node's own key.
    pub fn new(realm: &Arc<Realm>, key: SecretKey) -> Self {
        Self { realm: Arc::clone(realm), key, closure: Closure::default(), list: Vec::new() }
    }

    /// Makes the features that are added from now on wait while the realm is closed.
    pub fn obey(&mut self, closure: Closure) {
        self.closure = closure;
    }

    /// Adds the feature that `make` builds from a new context.
    pub fn add<F: Feature>(&mut self, make: impl FnOnce(NodeContext) -> Arc<F>) -> Arc<F> {
        let node = NodeContext::new(&self.realm, self.key.clone(), self.closure.clone());
        let feature = make(node.clone());
        self.list.push((Arc::<F>::clone(&feature), node));
        feature
    }

    /// As [`Self::add`], for a constructor that can fail.
    pub fn try_add<F: Feature>(
        &mut self,
        make: impl FnOnce(NodeContext) -> Result<Arc<F>>,
    ) -> Result<Arc<F>> {
        let node = NodeContext::new(&self.realm, self.key.clone(), self.closure.clone());
        let feature = make(node.clone())?;
        self.list.push((Arc::<F>::clone(&feature), node));
        Ok(feature)
    }

    /// Adds a feature that has only operations.
    pub fn offer<T: Send + Sync + 'static>(
        &mut self,
        handle: &Arc<T>,
        operations: impl Fn(&Arc<T>) -> Vec<Operation> + Send + Sync + 'static,
    ) {
        let handle = Arc::clone(handle);
        self.add(|_| Arc::new(OnlyOperations(Box::new(move || operations(&handle)))));
    }

    /// Iterates over the features in dependency order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<dyn Feature>> {
        self.list.iter().map(|(feature, _)| feature)
    }

    /// The operations of all features.
    pub fn operations(&self) -> Vec<Operation> {
        self.iter().flat_map(|feature| Arc::clone(feature).operations()).collect()
    }

    /// Starts all features.
    pub fn start(&self, node: &Weak<dyn RunningNode>) {
        self.iter().for_each(|feature| Arc::clone(feature).start(Weak::clone(node)));
    }

    /// The background tasks of all features.
    pub fn tasks(&self) -> Vec<TaskStatus> {
        self.list.iter().flat_map(|(feature, node)| node.statuses(feature.name())).collect()
    }

    /// Stops the features in reverse dependency order. Afterwards, no task holds a reference to the realm.
    ///
    /// # Errors
    /// The first error encountered. The remaining features are still stopped.
    pub async fn stop(&self) -> Result<()> {
        let mut stopped = Ok(());
        for (feature, node) in self.list.iter().rev() {
            let ended = node.stop();
            stopped = stopped.and(feature.stop().await);
            ended.await;
        }
        stopped
    }

    /// Cancels all tasks without waiting for them.
    pub fn abandon(&self) {
        self.list.iter().for_each(|(_, node)| node.stopping().cancel());
    }
}

struct OnlyOperations(Box<dyn Fn() -> Vec<Operation> + Send + Sync>);

impl Feature for OnlyOperations {
    fn name(&self) -> &'static str {
        "operations"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        self.0()
    }
}
