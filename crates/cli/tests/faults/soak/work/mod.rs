//! The soak test's clients. Each runs one workload against random nodes, and records the responses.

mod automation;
mod capsules;
mod documents;
mod jobs;
mod private;
mod readings;
mod trash;

use super::{
    figures::{Figures, Row},
    house::House,
};
use crate::{load::brisk, lots::Lots};
use althing_client::{Client, Options, Token};
use althing_operations::Freshness;
use althing_protocol::{Kind, Result};
use althing_testing::{PATIENCE, until};
use futures::future::{BoxFuture, join_all};
use private::{ANN, BEN, Private};
use serde_json::json;
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::{task::JoinHandle, time::sleep};

/// How often to poll for the realm's outstanding work.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

trait Work: Send + Sync {
    /// Returns the workload's name in the report.
    fn name(&self) -> &'static str;

    /// Returns the token for the final check, if `local` cannot read this workload's data.
    fn token(&self) -> Option<&Token> {
        None
    }

    /// Performs one operation against `node` and records the result.
    fn step<'a>(&'a mut self, node: &'a Client, lots: &'a mut Lots) -> BoxFuture<'a, Result<()>>;

    fn acknowledged(&self) -> usize;

    /// Returns the amount of acknowledged work that is still pending.
    fn open<'a>(&'a self, _node: &'a Client) -> BoxFuture<'a, usize> {
        Box::pin(async { 0 })
    }

    /// Compares the records with one node. Returns a line for each difference.
    fn differences<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, Vec<String>>;

    /// Returns a line for each difference that the client saw during the run, or that only a write can reveal. Runs
    /// once, after the comparisons.
    fn conclude<'a>(&'a self, _nodes: &'a [Client]) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async { Vec::new() })
    }
}

/// The text at `key`, and the entry that wrote it. The text of a capsule is empty.
async fn value_at(node: &Client, key: &str) -> Result<Option<(String, u64)>> {
    let input = json!({"key": key});
    let item = match node.call("query:kv.get.v1", input, Freshness::Linearizable).await {
        Err(error) if error.kind == Kind::NotFound => return Ok(None),
        item => item?,
    };
    let text = item["value"].as_str().unwrap_or_default().to_owned();
    Ok(Some((text, item["modify"].as_u64().unwrap())))
}

/// A finished workload and its errors.
type WorkloadResult = (Box<dyn Work>, Vec<String>);

/// A running client.
struct RunningWorkload {
    name: &'static str,
    /// Number of successful steps.
    steps: Arc<AtomicU64>,
    task: JoinHandle<WorkloadResult>,
}

/// All running clients.
#[derive(Default)]
pub(super) struct Workloads {
    hands: Vec<RunningWorkload>,
    is_over: Arc<AtomicBool>,
}

impl Workloads {
    pub(super) async fn start(house: &House, think: Duration, lots: &mut Lots) -> Self {
        // Use a long timeout: puts can be slow on a busy machine, and giving up early only adds load.
        let options = Options { answer_timeout: PATIENCE / 3, ..brisk() };
        let mut crew = Self::default();
        let nodes = house.clients(false, &options).await;
        let all: [(Box<dyn Work>, bool); 5] = [
            (Box::new(capsules::Capsules::default()), false),
            (Box::new(documents::Documents::default()), false),
            (Box::new(jobs::Jobs::new(&nodes[0]).await), true),
            (Box::new(readings::Readings::new(&nodes[0]).await), false),
            (Box::new(automation::Automation::new(&nodes[0]).await), false),
        ];
        for (work, signs) in all {
            crew.hire(work, house.clients(signs, &options).await, think, lots.part());
        }
        // These workloads send several requests per step, so they pause for longer.
        let trash = Box::new(trash::Trash::new(nodes));
        crew.hire(trash, house.clients(false, &options).await, think * 2, lots.part());
        for (holder, other) in [(ANN, BEN), (BEN, ANN)] {
            let token = house.admit(holder.login, &holder.folder()).await;
            let nodes = house.clients_with(&token, &options).await;
            crew.hire(Box::new(Private::new(holder, token, other)), nodes, think * 2, lots.part());
        }
        crew
    }

    fn hire(
        &mut self,
        mut work: Box<dyn Work>,
        nodes: Vec<Client>,
        think: Duration,
        mut lots: Lots,
    ) {
        let name = work.name();
        let steps = Arc::new(AtomicU64::new(0));
        let done = Arc::clone(&steps);
        let is_over = Arc::clone(&self.is_over);
        let task = tokio::spawn(async move {
            let mut errors = Vec::new();
            while !is_over.load(Ordering::SeqCst) {
                match work.step(&nodes[lots.below(nodes.len())], &mut lots).await {
                    Ok(()) => drop(done.fetch_add(1, Ordering::SeqCst)),
                    Err(error) => errors.push(error.to_string()),
                }
                sleep(think).await;
            }
            (work, errors)
        });
        self.hands.push(RunningWorkload { name, steps, task });
    }

    /// Waits until each client has had one more success.
    pub(super) async fn until_each_gets_on(&self) {
        let before: Vec<_> =
            self.hands.iter().map(|hand| hand.steps.load(Ordering::SeqCst)).collect();
        for (RunningWorkload { name, steps, task }, before) in self.hands.iter().zip(before) {
            until(&format!("the client of {name} gets on"), async || {
                assert!(!task.is_finished(), "the client of {name} has panicked");
                steps.load(Ordering::SeqCst) > before
            })
            .await;
        }
    }

    pub(super) async fn stop(self) -> WorkloadResults {
        self.is_over.store(true, Ordering::SeqCst);
        let ended = join_all(self.hands.into_iter().map(|hand| hand.task)).await;
        WorkloadResults(ended.into_iter().map(|book| book.unwrap()).collect())
    }
}

pub(super) struct WorkloadResults(Vec<WorkloadResult>);

impl WorkloadResults {
    /// Waits for the realm's outstanding work. If it stalls, the final check reports that work.
    pub(super) async fn until_nothing_is_open(&self, node: &Client) {
        for (work, _) in &self.0 {
            let mut least = work.open(node).await;
            let mut since = Instant::now();
            while least > 0 && since.elapsed() < PATIENCE {
                sleep(POLL_INTERVAL).await;
                let open = work.open(node).await;
                if open < least {
                    (least, since) = (open, Instant::now());
                }
            }
        }
    }

    pub(super) async fn count(self, house: &House, figures: &mut Figures) {
        for (work, errors) in self.0 {
            let nodes = match work.token() {
                Some(token) => house.clients_with(token, &Options::default()).await,
                None => house.clients(false, &Options::default()).await,
            };
            let mut differences = Vec::new();
            let found = join_all(nodes.iter().map(|node| work.differences(node))).await;
            for (lines, member) in found.into_iter().zip(1..) {
                differences.extend(lines.iter().map(|line| format!("member {member}: {line}")));
            }
            differences.extend(work.conclude(&nodes).await);
            let name = work.name();
            let acknowledged = work.acknowledged();
            figures.rows.push(Row { name, acknowledged, errors, differences });
        }
    }
}
