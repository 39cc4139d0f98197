//! Load generator: clients write numbered keys and record the responses.

use althing_client::{Client, Options, RetryPolicy};
use althing_harness::{Cluster, Ran, User};
use althing_operations::Freshness;
use althing_protocol::{Error, Kind, sys, v1};
use althing_testing::until;
use prost::Message as _;
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::task::JoinSet;

/// Delay between a client's writes, to keep the log small enough to verify afterwards.
const THINK: Duration = Duration::from_millis(8);

/// Returns client options with short timeouts, so that writers move on if their node never comes back.
pub(crate) fn brisk() -> Options {
    let retry = RetryPolicy { total: Duration::from_secs(3), ..RetryPolicy::default() };
    let connect_timeout = Duration::from_secs(1);
    let answer_timeout = Duration::from_secs(3);
    Options { connect_timeout, answer_timeout, retry, ..Options::default() }
}

/// The exit code of a command that fails as `unavailable`.
const EXIT_UNAVAILABLE: i32 = 9;

/// The ways in which a client can submit writes.
pub(crate) enum Writer {
    /// The client signs with its own key.
    Signing(Client),
    /// The client has a token, and the node signs.
    Token(Client),
    /// Runs `althing kv put` against the node in this data directory.
    Command(User, PathBuf),
}

impl Writer {
    /// Creates a key. Returns the index of the entry.
    async fn put(&self, key: String, value: String) -> Result<u64, Error> {
        let revision: Value = match self {
            Self::Signing(client) => {
                return Ok(written(&client.submit(vec![sys::put(key, value)]).await?[0]));
            }
            Self::Token(client) => {
                let input = json!({"key": key, "value": value});
                client.call("action:kv.put.v1", input, Freshness::Linearizable).await?
            }
            Self::Command(user, data) => {
                let mut put = user.command(&["kv", "put", &key, &value, "--json", "--data"]);
                put.arg(data);
                let run = move || Ran::from(put.output().unwrap());
                let ran = tokio::task::spawn_blocking(run).await.unwrap();
                if ran.code == EXIT_UNAVAILABLE {
                    return Err(Error::unavailable(ran.err));
                }
                assert_eq!(ran.code, 0, "{ran:?}");
                serde_json::from_str(&ran.out).unwrap()
            }
        };
        assert_eq!(revision["create"], revision["modify"], "a key was written before");
        Ok(revision["modify"].as_u64().unwrap())
    }
}

/// The running clients.
pub(crate) struct Load {
    shared: Arc<Shared>,
    writers: JoinSet<Page>,
}

#[derive(Default)]
struct Shared {
    acknowledged: AtomicU64,
    /// The writers with an acknowledged write since [`Load::more_of_each`] began.
    served: Mutex<BTreeSet<usize>>,
    is_over: AtomicBool,
}

/// One writer's results.
struct Page {
    writer: usize,
    /// The entry index of each acknowledged write, by write number.
    acknowledged: BTreeMap<u64, u64>,
    errors: Vec<Error>,
    /// Maximum write latency.
    stall: Duration,
}

/// The results of all writers.
pub(crate) struct Ledger(Vec<Page>);

impl Load {
    pub(crate) fn start(clients: Vec<Client>) -> Self {
        Self::of(clients.into_iter().map(Writer::Signing).collect(), THINK)
    }

    /// Starts the `clients`, each pausing for `think` between writes.
    pub(crate) fn of(clients: Vec<Writer>, think: Duration) -> Self {
        let shared = Arc::new(Shared::default());
        let mut writers = JoinSet::new();
        for (writer, client) in clients.into_iter().enumerate() {
            writers.spawn(write(client, writer, think, Arc::clone(&shared)));
        }
        Self { shared, writers }
    }

    /// Waits until `count` more writes were acknowledged.
    pub(crate) async fn more(&mut self, count: u64) {
        let goal = self.shared.acknowledged.load(Ordering::SeqCst) + count;
        until("writes are acknowledged", async || {
            if let Some(ended) = self.writers.try_join_next() {
                panic!("a writer ended: {:?}", ended.map(|page| page.writer));
            }
            self.shared.acknowledged.load(Ordering::SeqCst) >= goal
        })
        .await;
    }

    /// Waits until each writer has one more acknowledged write.
    pub(crate) async fn more_of_each(&mut self) {
        self.shared.served.lock().unwrap().clear();
        until("each writer is served", async || {
            self.more(1).await;
            self.shared.served.lock().unwrap().len() == self.writers.len()
        })
        .await;
    }

    /// Stops the clients after their pending writes finish.
    pub(crate) async fn stop(self) -> Ledger {
        self.shared.is_over.store(true, Ordering::SeqCst);
        Ledger(self.writers.join_all().await)
    }
}

fn key(writer: usize, number: u64) -> String {
    format!("/w/{writer}/{number:08}")
}

async fn write(client: Writer, writer: usize, think: Duration, shared: Arc<Shared>) -> Page {
    let acknowledged = BTreeMap::new();
    let errors = Vec::new();
    let mut page = Page { writer, acknowledged, errors, stall: Duration::ZERO };
    for number in 0.. {
        if shared.is_over.load(Ordering::SeqCst) {
            break;
        }
        let begun = Instant::now();
        match client.put(key(writer, number), number.to_string()).await {
            Ok(entry) => {
                page.acknowledged.insert(number, entry);
                shared.served.lock().unwrap().insert(writer);
                shared.acknowledged.fetch_add(1, Ordering::SeqCst);
            }
            Err(error) => page.errors.push(error),
        }
        page.stall = page.stall.max(begun.elapsed());
        tokio::time::sleep(think).await;
    }
    page
}

/// Returns the log index at which a put created its key.
fn written(outcome: &v1::Outcome) -> u64 {
    let Some(v1::outcome::Result::Output(output)) = &outcome.result else {
        panic!("a put failed: {outcome:?}");
    };
    let revision = v1::Written::decode(output.as_slice()).unwrap().revision.unwrap();
    assert_eq!(revision.create, revision.modify, "a key was written before");
    revision.modify
}

impl Ledger {
    pub(crate) fn acknowledged(&self) -> usize {
        self.0.iter().map(|page| page.acknowledged.len()).sum()
    }

    /// Counts the clients' errors by message.
    pub(crate) fn errors(&self) -> BTreeMap<String, usize> {
        let mut errors = BTreeMap::new();
        for error in self.0.iter().flat_map(|page| &page.errors) {
            *errors.entry(error.to_string()).or_default() += 1;
        }
        errors
    }

    /// Returns the maximum write latency across all writers.
    pub(crate) fn stall(&self) -> Duration {
        self.0.iter().map(|page| page.stall).max().unwrap()
    }

    /// Checks each running machine's local state: every acknowledged write exists exactly once, at the acknowledged
    /// index.
    pub(crate) async fn check(&self, cluster: &mut Cluster) {
        for error in self.0.iter().flat_map(|page| &page.errors) {
            assert_eq!(error.kind, Kind::Unavailable, "no fault is a reason for: {error}");
        }
        cluster.agree().await;
        for client in cluster.clients(Options::default()).await {
            self.check_at(&client).await;
        }
        cluster.verify();
    }

    /// Checks that the node of `client` has every acknowledged write exactly once, at the acknowledged index.
    pub(crate) async fn check_at(&self, client: &Client) {
        for page in &self.0 {
            let found = keys(client, page.writer).await;
            for (number, entry) in &page.acknowledged {
                let revisions = found.get(number);
                assert_eq!(revisions, Some(&(*entry, *entry)), "{}, {number}", page.writer);
            }
            assert!(found.values().all(|(made, last)| made == last), "written twice");
        }
    }
}

/// Maps each number written by `writer` to its key's create and modify indexes.
async fn keys(client: &Client, writer: usize) -> BTreeMap<u64, (u64, u64)> {
    let mut found = BTreeMap::new();
    for item in items(client, &format!("/w/{writer}/")).await {
        let number: u64 = item["value"].as_str().unwrap().parse().unwrap();
        let index = |name: &str| item[name].as_u64().unwrap();
        assert_eq!(item["key"], key(writer, number));
        found.insert(number, (index("create"), index("modify")));
    }
    found
}

/// Lists all keys under `prefix` from the node's local state, as `kv.list` items.
pub(crate) async fn items(client: &Client, prefix: &str) -> Vec<Value> {
    let mut input = json!({"prefix": prefix, "limit": 1000});
    let mut items = Vec::new();
    loop {
        let page = client.call("query:kv.list.v1", input.clone(), Freshness::Local).await.unwrap();
        items.extend_from_slice(page["items"].as_array().unwrap());
        if page["more"] == false {
            return items;
        }
        input["after"] = items[items.len() - 1]["key"].clone();
    }
}
