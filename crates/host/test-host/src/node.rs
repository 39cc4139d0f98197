//! A test node that hosts features and calls their operations.

use crate::{OWNER, TestHost, context, key, until};
use althing_capsules::{Capsules, KEEPS, LABEL};
use althing_context::{Feature, Features, NodeContext, ProblemReport, RunningNode};
use althing_operations::{Context, Freshness, Operation, Registry};
use althing_protocol::{Error, Result, SecretKey, v1};
use althing_realm::{Realm, kv};
use futures::future::{BoxFuture, err};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::{
    sync::{Arc, OnceLock, Weak},
    time::Duration,
};
use tempfile::TempDir;

/// An in-process node without an HTTP server.
pub struct TestNode {
    /// The node's realm.
    pub realm: Arc<Realm>,
    /// The node's signing key.
    pub key: SecretKey,
    /// The node's data directory.
    pub dir: TempDir,
    pub(crate) host: TestHost,
    capsules: OnceLock<Arc<Capsules>>,
    /// One list per feature, so that each can be stopped separately, paired with the registry that the feature calls.
    features: Mutex<Vec<(Features, Arc<Operations>)>>,
    operations: Mutex<Arc<Operations>>,
}

impl TestNode {
    pub(crate) async fn open(host: TestHost, dir: TempDir, key: SecretKey) -> Self {
        let realm = Realm::open(host.options(&dir, &key)).await.unwrap();
        let operations = Mutex::new(Operations::of(&realm, []));
        Self {
            realm,
            key,
            dir,
            host,
            capsules: OnceLock::new(),
            features: Mutex::default(),
            operations,
        }
    }

    /// Shuts the node down, and opens its directory again, without features.
    pub async fn reopen(self) -> Self {
        for (list, _) in self.features.into_inner().into_iter().rev() {
            list.stop().await.unwrap();
        }
        self.realm.shutdown().await.unwrap();
        drop((self.realm, self.capsules, self.operations));
        Self::open(self.host, self.dir, self.key).await
    }

    /// Adds and starts a feature. It can call its own operations, and those of the earlier features.
    pub fn add<F: Feature>(&self, make: impl FnOnce(NodeContext) -> Arc<F>) -> Arc<F> {
        let mut list = Features::new(&self.realm, self.key.clone());
        let feature = list.add(make);
        self.start(list);
        feature
    }

    /// Adds a feature that has only operations.
    pub fn offer<T: Send + Sync + 'static>(
        &self,
        handle: &Arc<T>,
        operations: fn(&Arc<T>) -> Vec<Operation>,
    ) {
        let mut list = Features::new(&self.realm, self.key.clone());
        list.offer(handle, operations);
        self.start(list);
    }

    fn start(&self, list: Features) {
        let mut features = self.features.lock();
        let operations =
            Operations::of(&self.realm, features.iter().map(|it| &it.0).chain([&list]));
        list.start(&(Arc::downgrade(&operations) as Weak<dyn RunningNode>));
        *self.operations.lock() = Arc::clone(&operations);
        features.push((list, operations));
    }

    /// Stops `feature`'s tasks if they are running. Its operations stay registered until the next feature is added.
    pub async fn stop<F: Feature>(&self, feature: &Arc<F>) {
        let is_meant =
            |it: &Arc<dyn Feature>| std::ptr::addr_eq(Arc::as_ptr(it), Arc::as_ptr(feature));
        let found =
            self.features.lock().extract_if(.., |(list, _)| list.iter().any(is_meant)).next();
        if let Some((list, _)) = found {
            list.stop().await.unwrap();
        }
    }

    /// Returns the capsule service, starting it on first use.
    pub fn capsules(&self) -> Arc<Capsules> {
        let options = althing_capsules::Options {
            dir: self.dir.path().join("capsules"),
            snapshot_dirs: Vec::new(),
            gc_holds: Vec::new(),
            bucket: None,
            free_bytes_min: 0,
            cache_bytes: 0,
            chains_max: 1,
            background_bytes_per_second: None,
            gone_after: Duration::MAX,
            is_often_off: false,
            steady_for: Duration::MAX,
            collect_every: None,
            scrub_every: None,
        };
        let start = || self.add(|node| Capsules::start(node, options).unwrap());
        Arc::clone(self.capsules.get_or_init(start))
    }

    /// Like [`Self::capsules`], but also labels this node as a keeper so that it can store chunks.
    pub async fn storing_capsules(&self) -> Arc<Capsules> {
        let capsules = self.capsules();
        self.realm.set_label(LABEL, Some(KEEPS.into()));
        let has_label = |member: &v1::Member| {
            member.id == self.realm.me() && member.labels.iter().any(|label| label.name == LABEL)
        };
        until("the label", async || self.realm.members().unwrap().iter().any(has_label)).await;
        capsules
    }

    /// Runs an operation as test identity `caller`.
    pub async fn call_as(&self, caller: u8, operation: &str, input: Value) -> Result<Value> {
        let operations = Arc::clone(&self.operations.lock());
        operations.0.dispatch(context(&self.realm, caller), operation, input).await
    }

    /// Runs an operation as the owner, panicking on error.
    pub async fn call(&self, operation: &str, input: Value) -> Value {
        self.call_as(OWNER, operation, input).await.unwrap()
    }

    /// Asserts that the operation fails for the owner with an error containing `words`.
    pub async fn refuses(&self, operation: &str, input: Value, words: &str) {
        let error = self.call_as(OWNER, operation, input).await.unwrap_err();
        assert!(error.message.contains(words), "{error}");
    }

    /// Submits an instruction as the owner, panicking on error.
    pub async fn submit(&self, instruction: v1::Instruction) {
        let mut outcomes = self.realm.submit_as(&key(OWNER), vec![instruction]).await.unwrap();
        outcomes.remove(0).into_output().unwrap();
    }

    /// Counts the `sys` keys under `prefix`, up to one page.
    pub async fn keys(&self, prefix: &str) -> usize {
        let page = self.call("query:kv.list.v1", json!({"prefix": prefix})).await;
        page["items"].as_array().unwrap().len()
    }

    /// Reads the latest value of a `sys` key.
    pub async fn get(&self, key: &str) -> Option<Vec<u8>> {
        let view = self.realm.view(Freshness::Linearizable).await.unwrap();
        kv::get(&view, key).unwrap().map(|stored| stored.value)
    }
}

struct Operations(Registry);

impl Operations {
    fn of<'a>(realm: &Arc<Realm>, lists: impl IntoIterator<Item = &'a Features>) -> Arc<Self> {
        let mut all = althing_realm_api::operations(realm);
        all.extend(lists.into_iter().flat_map(Features::operations));
        Arc::new(Self(Registry::new(all).unwrap()))
    }
}

impl RunningNode for Operations {
    fn registry(&self) -> &Registry {
        &self.0
    }

    fn call(
        self: Arc<Self>,
        context: Context,
        operation: String,
        input: Value,
    ) -> BoxFuture<'static, Result<Value>> {
        Box::pin(async move { self.0.dispatch(context, &operation, input).await })
    }

    fn problem_report(&self) -> BoxFuture<'_, Result<ProblemReport>> {
        Box::pin(err(Error::unavailable("test host: has no house; test needs with a whole node")))
    }
}
