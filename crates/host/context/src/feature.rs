//! The trait of a feature, and the list that starts and stops all features of a node.

use crate::{Duty, NodeContext, ProblemKinds, ProblemReport, Problems, TaskStatus};
use althing_operations::{Context, Operation, Registry};
use althing_protocol::{PublicKey, Result, SecretKey};
use althing_realm::Realm;
use futures::future::{BoxFuture, ok};
use serde_json::Value;
use std::sync::{Arc, Weak};

/// A part of a node above the realm. Its constructor takes a [`NodeContext`] and the features that it uses.
pub trait Feature: Send + Sync + 'static {
    /// A display name, like `mail accounts`.
    fn name(&self) -> &'static str;

    /// The operations that it adds to the registry.
    fn operations(self: Arc<Self>) -> Vec<Operation>;

    /// Spawns its tasks, once the registry exists. The reference is weak, because the node holds its features.
    fn start(self: Arc<Self>, _node: Weak<dyn RunningNode>) {}

    /// Describes the problems that [`Self::problems`] can return.
    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds::default()
    }

    /// The feature's problems in this node's state, for the page and `althing status`.
    fn problems(&self, _now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(ok(Problems::default()))
    }

    /// The work that this machine does for the realm, and that not every machine can do. `althing status --without`
    /// names the work that would stop.
    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        Box::pin(ok(Vec::new()))
    }

    /// The keys that it signs with, so that the log and the grants can show a name for each.
    fn named_keys(&self) -> BoxFuture<'_, Result<Vec<NamedKey>>> {
        Box::pin(ok(Vec::new()))
    }

    /// Stops any work that is not a task of its context. Those tasks have already been cancelled.
    fn stop(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(ok(()))
    }
}

/// A key that a feature signs with.
#[derive(Clone, Debug)]
pub struct NamedKey {
    /// The public key.
    pub key: PublicKey,
    /// The name that people see in place of the key.
    pub name: String,
    /// The kind of owner, as one word. It becomes the field `is` of `query:name.list.v1`.
    pub kind: &'static str,
}

/// A feature's interface to the whole node.
pub trait RunningNode: Send + Sync {
    /// All its operations.
    fn registry(&self) -> &Registry;

    /// Admits, counts and runs an operation, exactly as for a client of HTTP.
    fn call(
        self: Arc<Self>,
        context: Context,
        operation: String,
        input: Value,
    ) -> BoxFuture<'static, Result<Value>>;

    /// All problems that the node sees. Fails if the node cannot assess the house right now.
    fn problem_report(&self) -> BoxFuture<'_, Result<ProblemReport>>;
}

/// The features of one node. Each is listed after the features that it uses.
#[derive(Clone)]
pub struct Features {
    realm: Arc<Realm>,
    key: SecretKey,
    list: Vec<(Arc<dyn Feature>, NodeContext)>,
}

impl Features {
    /// An empty list. `key` is the node's own key.
    pub fn new(realm: &Arc<Realm>, key: SecretKey) -> Self {
        Self { realm: Arc::clone(realm), key, list: Vec::new() }
    }

    /// Adds the feature that `make` builds from a new context.
    pub fn add<F: Feature>(&mut self, make: impl FnOnce(NodeContext) -> Arc<F>) -> Arc<F> {
        let node = NodeContext::new(&self.realm, self.key.clone());
        let feature = make(node.clone());
        self.list.push((Arc::<F>::clone(&feature), node));
        feature
    }

    /// As [`Self::add`], for a constructor that can fail.
    pub fn try_add<F: Feature>(
        &mut self,
        make: impl FnOnce(NodeContext) -> Result<Arc<F>>,
    ) -> Result<Arc<F>> {
        let node = NodeContext::new(&self.realm, self.key.clone());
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

    /// Each feature, in the order of the list.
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

    /// Stops each feature before the features that it uses. Afterwards, no task holds the realm.
    ///
    /// # Errors
    /// The first error of a feature. The other features are stopped all the same.
    pub async fn stop(&self) -> Result<()> {
        let mut stopped = Ok(());
        for (feature, node) in self.list.iter().rev() {
            let ended = node.stop();
            stopped = stopped.and(feature.stop().await);
            ended.await;
        }
        stopped
    }

    /// Tells all tasks to end, and does not wait.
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
