//! Runs each distinct query again when its sources change.
//!
//! Callers share a run as long as the query does not ask who calls. The runs of one contract take turns, so they use one
//! query thread at most, and each rests for longer than it ran.

use super::{Answer, Query};
use crate::host::stopping;
use althing_operations::task::spawn;
use althing_protocol::{Error, Kind, PublicKey, Result};
use althing_realm::{Consulted, Queried, Realm};
use futures::{FutureExt, Stream, future::select_all, stream::try_unfold};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};
use tokio::{sync::watch, time::sleep};
use tokio_util::task::AbortOnDropHandle;

/// Distinct queries of one contract that are followed at one node.
const RUNS_MAX: usize = 1_024;
/// A query rests this many times as long as it ran, and at least `REST_MIN`.
const REST_FACTOR: u32 = 4;
const REST_MIN: Duration = Duration::from_millis(20);
/// The pause while the contract is being upgraded, or the node is busy.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// The caller of a shared run. If the query asks for it, the answer goes to nobody.
const NOBODY: PublicKey = PublicKey([0; 32]);

type Latest = watch::Sender<Arc<Answer>>;
/// A query, and the only caller for whom it runs, or `NOBODY`.
type RunKey = (Arc<Query>, PublicKey);

/// The live queries of a node.
pub(crate) struct Runs {
    realm: Arc<Realm>,
    by_program: Mutex<HashMap<String, Weak<ContractRuns>>>,
}

/// The live queries of one contract.
struct ContractRuns {
    realm: Arc<Realm>,
    turn: tokio::sync::Mutex<()>,
    runs: Mutex<HashMap<RunKey, Latest>>,
}

impl Runs {
    pub(crate) fn new(realm: Arc<Realm>) -> Self {
        Self { realm, by_program: Mutex::default() }
    }

    /// The current answer of `query` for `caller`, and then each that differs from the one before. Checks no grant.
    pub(super) fn follow(
        &self,
        query: Arc<Query>,
        caller: PublicKey,
    ) -> impl Stream<Item = Result<Arc<Answer>>> + use<> {
        let contract = self.of(&query.program);
        let follower = Follower { contract, query, caller, run: None, told: None };
        try_unfold(follower, |mut follower| async { Ok(Some((follower.next().await?, follower))) })
    }

    fn of(&self, program: &str) -> Arc<ContractRuns> {
        let mut by_program = self.by_program.lock();
        if let Some(contract) = by_program.get(program).and_then(Weak::upgrade) {
            return contract;
        }
        let (turn, runs) = Default::default();
        let contract = Arc::new(ContractRuns { realm: Arc::clone(&self.realm), turn, runs });
        by_program.retain(|_, contract| contract.strong_count() > 0);
        by_program.insert(program.to_owned(), Arc::downgrade(&contract));
        contract
    }
}

struct Follower {
    contract: Arc<ContractRuns>,
    query: Arc<Query>,
    caller: PublicKey,
    /// The run that it has joined, and that run's caller.
    run: Option<(watch::Receiver<Arc<Answer>>, PublicKey)>,
    told: Option<Arc<Answer>>,
}

impl Follower {
    async fn next(&mut self) -> Result<Arc<Answer>> {
        loop {
            let Some((run, runs_for)) = &mut self.run else {
                self.run = Some(self.join().boxed().await?);
                continue;
            };
            run.changed().await.map_err(|_| stopping())?;
            let answer = Arc::clone(&run.borrow_and_update());
            if answer.consulted.is_personal && *runs_for != self.caller {
                self.run = None;
            } else if self.told.as_ref().is_none_or(|told| told.json != answer.json) {
                return Ok(Arc::clone(self.told.insert(answer)));
            }
        }
    }

    /// Runs the query once for this caller, which gives a current answer, and shows whether a run can be shared.
    async fn join(&self) -> Result<(watch::Receiver<Arc<Answer>>, PublicKey)> {
        let (contract, query, caller) =
            (Arc::clone(&self.contract), Arc::clone(&self.query), self.caller);
        // A task of its own, because a follower whose client stalls is not polled, and must not keep the turn.
        let asked =
            AbortOnDropHandle::new(spawn(async move { contract.ask(&query, caller).await }));
        let (answer, _) = asked.await.map_err(|_| stopping())?;
        let runs_for = if answer.consulted.is_personal { caller } else { NOBODY };
        let mut run = self.contract.join((Arc::clone(&self.query), runs_for), answer)?;
        run.mark_changed();
        Ok((run, runs_for))
    }
}

impl ContractRuns {
    /// Subscribes to the run `key`, whose latest answer is then at least as new as `answer`.
    fn join(
        self: &Arc<Self>,
        key: RunKey,
        answer: Arc<Answer>,
    ) -> Result<watch::Receiver<Arc<Answer>>> {
        let mut runs = self.runs.lock();
        if let Some(latest) = runs.get(&key) {
            publish(latest, answer);
            return Ok(latest.subscribe());
        }
        if runs.len() >= RUNS_MAX {
            let error = Error::exhausted(format!(
                "live queries of {}: this node follows {RUNS_MAX} different ones, which is the limit; follow fewer",
                key.0.program
            ));
            return Err(error.retry_after_ms(1_000));
        }
        let (latest, run) = watch::channel(Arc::clone(&answer));
        runs.insert(key.clone(), latest.clone());
        spawn(Arc::clone(self).keep_current(key, latest, answer));
        Ok(run)
    }

    /// Ends with the last follower.
    async fn keep_current(self: Arc<Self>, key: RunKey, latest: Latest, mut answer: Arc<Answer>) {
        loop {
            let run_again = async {
                self.until_outdated(&answer).await;
                self.ask(&key.0, key.1).boxed().await
            };
            tokio::select! {
                (next, took) = run_again => {
                    answer = next;
                    publish(&latest, Arc::clone(&answer));
                    sleep(REST_MIN.max(took * REST_FACTOR)).await;
                }
                () = latest.closed() => {
                    let mut runs = self.runs.lock();
                    if latest.is_closed() {
                        runs.remove(&key);
                        return;
                    }
                }
            }
        }
    }

    async fn until_outdated(&self, answer: &Answer) {
        let changes = answer.consulted.sources.iter().map(|source| {
            let mut changes = self.realm.changes_of(source);
            Box::pin(async move { drop(changes.wait_for(|index| *index > answer.index).await) })
        });
        select_all(changes).await;
    }

    /// Runs `query` in its turn, until it has an answer. Also returns how long the guest ran.
    async fn ask(&self, query: &Arc<Query>, caller: PublicKey) -> (Arc<Answer>, Duration) {
        loop {
            let turn = self.turn.lock().await;
            let begun = Instant::now();
            let view = self.realm.local_view();
            let index = view.applied().index;
            let (realm, asked) = (Arc::clone(&self.realm), Arc::clone(query));
            let queried = self.realm.run_guest_async(move |deadline| {
                let Query { program, method, args } = &*asked;
                realm.query_as(view, caller, (program, method), args.as_bytes(), deadline)
            });
            let answer = match queried.await {
                Ok(Queried { output, consulted, .. }) => Answer::new(index, output, consulted),
                Err(error) if error.retry_after_ms.is_some() || is_of_node(&error) => {
                    drop(turn);
                    sleep(RETRY_PAUSE).await;
                    continue;
                }
                Err(error) => Answer::new(index, Err(error), Consulted::of(&query.program)),
            };
            return (Arc::new(answer), begun.elapsed());
        }
    }
}

/// Whether the node has failed, for instance because it is still compiling the contract.
fn is_of_node(error: &Error) -> bool {
    matches!(error.kind, Kind::Unavailable | Kind::Internal)
}

/// Wakes the followers only if `answer` is news to them.
fn publish(latest: &Latest, answer: Arc<Answer>) {
    latest.send_if_modified(|last| {
        if answer.index <= last.index {
            return false;
        }
        let is_news =
            answer.json != last.json || answer.consulted.is_personal != last.consulted.is_personal;
        *last = answer;
        is_news
    });
}
