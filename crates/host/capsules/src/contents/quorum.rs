//! Ensures on the leader that a quorum of voters can read a capsule before any log entry references it.

use super::{Supplier, serve::Request, stock::Order};
use crate::{Capsules, record::Record};
use althing_chunks::{tasks::turn, wire::of_member};
use althing_machine::capsules::Capsule;
use althing_protocol::{Error, Kind, Result};
use althing_realm::blocking;
use futures::{FutureExt, StreamExt, stream::FuturesUnordered};
use parking_lot::Mutex;
use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep, timeout_at},
};

/// Timeout for reaching a quorum. The voters keep fetching afterwards, so a retry gets further.
const QUORUM_WAIT: Duration = Duration::from_secs(60);
/// Delay before retrying an unreachable member.
const ASK_AGAIN: Duration = Duration::from_millis(200);
/// Maximum pending requests per member, since they share a connection with log replication.
const ASKS_MAX: usize = 8;

/// Limits concurrent requests to each member.
#[derive(Default)]
pub(super) struct Asks(Mutex<HashMap<u64, Arc<Semaphore>>>);

/// See [`althing_realm::Supply::prepare`].
pub(super) async fn prepare(
    supplier: Arc<Supplier>,
    named: Vec<Capsule>,
    voters: BTreeSet<u64>,
) -> Result<Vec<u8>> {
    let capsules = supplier.member()?;
    let (_, keys) = capsules.keyring.provide().await?;
    let key = keys.newest_id();
    let order = blocking(move || {
        for capsule in &named {
            Record::open(&keys, capsule.path.as_bytes(), &capsule.record)?
                .ok_or_else(|| unsealed(&capsule.path))?;
        }
        Ok(Arc::new(Order::new(keys.newest_id(), &named)))
    });
    let leader = Leader { supplier, capsules, order: order.await? };
    leader.wait_for(&voters).await.map(|()| key)
}

pub(super) fn unsealed(path: &str) -> Error {
    Error::invalid(format!(
        "capsule {path}: no node sealed this record for this path; store files with `althing file put`"
    ))
}

#[derive(Clone)]
struct Leader {
    supplier: Arc<Supplier>,
    capsules: Arc<Capsules>,
    order: Arc<Order>,
}

impl Leader {
    /// Waits for a quorum of `voters`. Learners are asked to prefetch too, but do not count.
    async fn wait_for(&self, voters: &BTreeSet<u64>) -> Result<()> {
        let until = Instant::now() + QUORUM_WAIT;
        let mut members = voters.clone();
        members.extend(self.supplier.fellows.others());
        let ask = |member| self.poll_until_ready(member, until).map(move |answer| (member, answer));
        let mut answers: FuturesUnordered<_> = members.into_iter().map(ask).collect();
        let needed = voters.len() / 2 + 1;
        let mut ready = 0;
        let mut failures = Vec::new();
        while ready < needed && failures.len() + needed <= voters.len() {
            match answers.next().await {
                Some((member, _)) if !voters.contains(&member) => {}
                Some((_, Ok(()))) => ready += 1,
                Some((member, Err(error))) if voters.len() > 1 => {
                    failures.push(of_member(member)(error))
                }
                Some((_, Err(error))) => return Err(error),
                None => break,
            }
        }
        if ready >= needed {
            return Ok(());
        }
        let reasons: Vec<_> = failures.iter().map(|error| error.message.clone()).collect();
        let all = voters.len();
        let reasons = reasons.join("; ");
        let message =
            format!("capsules of the call: {needed} of {all} voters must have them: {reasons}");
        Err(Error { message, ..failures.pop().unwrap_or_else(|| Error::unavailable("")) })
    }

    /// Polls `member` until it is ready, fails permanently, or the deadline passes.
    async fn poll_until_ready(&self, member: u64, until: Instant) -> Result<()> {
        let mut last = still_fetches();
        let ask_on = async {
            loop {
                match self.ask(member).await {
                    Ok(true) => return Ok(()),
                    Ok(false) => last = still_fetches(),
                    Err(error) if error.kind == Kind::Unavailable => {
                        last = error;
                        sleep(ASK_AGAIN).await;
                    }
                    Err(error) => return Err(error),
                }
            }
        };
        let answer = timeout_at(until, ask_on).await;
        answer.unwrap_or_else(|_| Err(last.retry_after_ms(5_000)))
    }

    /// Asks `member` to fetch the capsules. The request outlives the leader's wait, so slow members still fetch them.
    async fn ask(&self, member: u64) -> Result<bool> {
        if member == self.capsules.realm.me() {
            return self.supplier.has_soon(&self.order).await;
        }
        let new_room = || Arc::new(Semaphore::new(ASKS_MAX));
        let room = Arc::clone(self.supplier.asks.0.lock().entry(member).or_insert_with(new_room));
        let place = turn(&room, "calls with capsules").await?;
        let this = self.clone();
        let ask = async move {
            let _place = place;
            let request = Request::Stock(Order::clone(&this.order));
            this.supplier.ask(member, &request).await?.hear().await
        };
        self.capsules.tasks.spawn(ask).await
    }
}

fn still_fetches() -> Error {
    Error::unavailable("the node is still fetching or checking the capsules of the call; try again")
}
