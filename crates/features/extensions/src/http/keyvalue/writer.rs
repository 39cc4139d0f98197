//! Commits each app's writes, one transaction at a time. Writes that arrive meanwhile share the next one.
//!
//! Members send their writes to the leader's writer. If each ran its own compare-and-swap, the leader would always be
//! first, and followers would starve. Correctness rests on the transaction's conditions alone, so two writers may
//! overlap when the leader changes.

use super::batch::{Batch, BatchSize, Count, ItemWrite};
use crate::record::{decode, encode};
use althing_capsules::Capsules;
use althing_context::NodeContext;
use althing_protocol::{Error, Kind, Result, sys, v1};
use althing_realm::{Freshness, PeerService, blocking};
use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{collections::HashMap, sync::Arc, time::Duration};
use tokio::sync::oneshot;

/// The topic of the peer service.
pub(super) const TOPIC: &str = "app-data";
/// Longer than the leader takes to give up on a write.
const ANSWER_WAIT: Duration = Duration::from_secs(15);
/// Maximum calls of one app that wait for a transaction.
const WAITING_MAX: usize = 1_024;
/// How often a transaction is built before its callers get an error.
const ATTEMPTS_MAX: usize = 64;

/// The writes of one call. They fit into one transaction.
#[derive(Serialize, Deserialize)]
pub(super) struct WriteCall {
    pub(super) app: String,
    pub(super) writes: Vec<ItemWrite>,
}

struct WaitingCall {
    writes: Vec<ItemWrite>,
    answer: oneshot::Sender<Result<Count>>,
}

pub(super) struct Writer {
    node: NodeContext,
    capsules: Arc<Capsules>,
    /// An app has an entry for as long as a task is draining it.
    queues: Mutex<HashMap<String, Vec<WaitingCall>>>,
}

impl Writer {
    pub(super) fn new(node: NodeContext, capsules: Arc<Capsules>) -> Arc<Self> {
        Arc::new(Self { node, capsules, queues: Mutex::default() })
    }

    /// Commits `call` at most once.
    pub(super) async fn write(self: &Arc<Self>, call: WriteCall) -> Result<Count> {
        let realm = &self.node.realm;
        if realm.leads() {
            return self.write_here(call).await.map_err(uncertain);
        }
        // The call cannot be repeated, but a read can. So let one wait for a leader that answers.
        realm.view(Freshness::Linearizable).await?;
        let leader = realm.standing()?.leader.unwrap_or(realm.me());
        let answer = realm.ask_member(leader, TOPIC, encode(&call).into(), ANSWER_WAIT).await;
        decode("answer of the leader", &answer.map_err(uncertain)?)
    }

    pub(super) async fn write_here(self: &Arc<Self>, call: WriteCall) -> Result<Count> {
        let answer = self.enqueue(call)?;
        let answer = self.node.stopping().run_until_cancelled(answer).await.and_then(Result::ok);
        answer.ok_or_else(|| Error::unavailable("the node is shutting down"))?
    }

    fn enqueue(self: &Arc<Self>, call: WriteCall) -> Result<oneshot::Receiver<Result<Count>>> {
        let WriteCall { app, writes } = call;
        let mut queues = self.queues.lock();
        let queue = queues.entry(app).or_insert_with_key(|app| {
            let drain = Box::pin(Arc::clone(self).drain(app.clone()));
            self.node
                .tracker()
                .spawn(self.node.stopping().clone().run_until_cancelled_owned(drain));
            Vec::new()
        });
        queue.retain(|call| !call.answer.is_closed());
        if queue.len() >= WAITING_MAX {
            return Err(Error::exhausted(format!(
                "{WAITING_MAX} writes of the app are already waiting; try again later"
            )));
        }
        let (answer, answered) = oneshot::channel();
        queue.push(WaitingCall { writes, answer });
        Ok(answered)
    }

    async fn drain(self: Arc<Self>, app: String) {
        while let Some(calls) = self.take_calls(&app) {
            let (writes, answers): (Vec<_>, Vec<_>) =
                calls.into_iter().map(|call| (call.writes, call.answer)).unzip();
            let results = self.commit(&app, writes.into()).await;
            let results = results.unwrap_or_else(|error| vec![Err(error); answers.len()]);
            for (answer, result) in answers.into_iter().zip(results) {
                // The request may have ended meanwhile.
                let _ = answer.send(result);
            }
        }
    }

    /// Takes the oldest calls that fit into a transaction. If there are none, the calling task must end.
    fn take_calls(&self, app: &str) -> Option<Vec<WaitingCall>> {
        let mut queues = self.queues.lock();
        let queue = queues.get_mut(app)?;
        queue.retain(|call| !call.answer.is_closed());
        if queue.is_empty() {
            queues.remove(app);
            return None;
        }
        let mut size = BatchSize::default();
        let fitting = queue.iter().take_while(|call| call.writes.iter().all(|it| size.add(it)));
        let count = fitting.count().max(1);
        Some(queue.drain(..count).collect())
    }

    /// Returns a result for each call. Tries again only after an outcome that proves that nothing was written.
    async fn commit(&self, app: &str, calls: Arc<[Vec<ItemWrite>]>) -> Result<Vec<Result<Count>>> {
        // The conditions detect a stale view, so the first attempt need not ask the other voters.
        let mut read = Freshness::Local;
        // Like the realm when it applies one, plan a lone small write without a switch of threads.
        let is_small =
            matches!(&*calls, [writes] if matches!(&writes[..], [write] if write.is_small()));
        for _ in 0..ATTEMPTS_MAX {
            let app = app.to_owned();
            let calls = Arc::clone(&calls);
            let capsules = Arc::clone(&self.capsules);
            let view = self.node.realm.view(read).await?;
            let plan = move || -> Result<_> {
                let mut batch = Batch::new(&view, capsules.keyring.sealer(&view)?, &app)?;
                let results: Vec<_> = calls.iter().map(|writes| batch.add(writes)).collect();
                Ok((results, batch.finish().map(|transaction| sys::txn(&transaction.message()))))
            };
            let (results, transaction) = if is_small { plan()? } else { blocking(plan).await? };
            let is_final = match transaction {
                Some(transaction) => self.submit(transaction).await?,
                None => read == Freshness::Linearizable,
            };
            if is_final {
                return Ok(results);
            }
            read = Freshness::Linearizable;
        }
        Err(Error::conflict(
            "another member keeps changing the app's data, so this write was not made; try again",
        ))
    }

    /// Returns whether the transaction's conditions held.
    async fn submit(&self, transaction: v1::Instruction) -> Result<bool> {
        let mut outcomes = self.node.realm.submit_as(&self.node.key, vec![transaction]).await?;
        let output = outcomes.pop().unwrap_or_default().into_output()?;
        Ok(althing_protocol::decode::<v1::TxnResult>("output of sys/txn", &output)?.succeeded)
    }
}

impl PeerService for Writer {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let count = self.write_here(decode("write of an app", &question)?).await?;
            Ok(encode(&count).into())
        })
    }
}

fn uncertain(error: Error) -> Error {
    if error.kind != Kind::Unavailable {
        return error;
    }
    error.reworded(format!("the write may or may not take effect: {}", error.message))
}
