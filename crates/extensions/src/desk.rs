//! Questions that only the leader can answer, from any node.

use crate::{
    Extensions, Logs,
    code::Code,
    extensions::lock,
    instance::Instance,
    record::{Record, decode, encode},
    seat::Seat,
};
use althing_plugins::Level;
use althing_protocol::{Error, Result};
use althing_realm::{Desk, Freshness};
use bytes::Bytes;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

/// A small leader compiles a large component within this time.
const ANSWER_WAIT: Duration = Duration::from_secs(600);
/// An election, and the first look of the new leader, end within this time.
const LEADER_WAIT: Duration = Duration::from_secs(5);
/// An instance that has passed its trial waits this long for its record.
const RECORD_WAIT: Duration = Duration::from_secs(60);

#[derive(Serialize, Deserialize)]
pub(crate) enum Question {
    Audit,
    Logs,
    /// Does the active version of this record start? The realm does not have the record yet.
    Trial(Box<Record>),
}

/// The instances that have passed their trial, by [`Record::run`]. A timer ends when its sender is dropped.
#[derive(Default)]
pub(crate) struct Trials(Mutex<HashMap<u64, (Instance, oneshot::Sender<()>)>>);

impl Trials {
    pub(crate) fn take(&self, run: u64) -> Option<Instance> {
        lock(&self.0).remove(&run).map(|(instance, _)| instance)
    }
}

impl Extensions {
    /// Asks the leader about the extension `name`, which exists.
    pub(crate) async fn ask<T: DeserializeOwned>(
        &self,
        name: &str,
        question: Question,
    ) -> Result<T> {
        let (question, begun) = (Bytes::from(encode(&(name, question))), Instant::now());
        loop {
            match self.realm().ask_leader(question.clone(), ANSWER_WAIT).await {
                Err(Error { retry_after_ms: Some(ms), .. }) if begun.elapsed() < LEADER_WAIT => {
                    sleep(Duration::from_millis(ms)).await
                }
                answer => return decode("answer of the leader", &answer?),
            }
        }
    }

    async fn try_out(self: &Arc<Self>, seat: Arc<Seat>, record: &Record) -> Result<()> {
        let Some(version) = record.running() else { return Ok(()) };
        // The component and the grants were written a moment ago.
        self.realm().view(Freshness::Linearizable).await?;
        let started = Instance::start(self, &seat, Code::load(self, record, version).await?).await;
        let instance = started.inspect_err(|error| {
            seat.note(Level::Error, &format!("a reload failed: {}", error.message))
        })?;
        let (this, run, (waits, taken)) = (Arc::clone(self), record.run, oneshot::channel());
        lock(&self.trials.0).insert(run, (instance, waits));
        self.tasks.spawn(async move {
            seat.ended.run_until_cancelled(timeout(RECORD_WAIT, taken)).await;
            if let Some(unused) = this.trials.take(run) {
                unused.clean_up(&seat).await;
            }
        });
        Ok(())
    }
}

impl Desk for Extensions {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let (name, question): (String, Question) =
                decode("question for the leader", &question)?;
            let unseated = || {
                Error::unavailable(format!(
                    "extension {name}: the leader has not taken it up; try again"
                ))
                .retry_after_ms(50)
            };
            let seat = lock(&self.seats).get(&name).cloned().ok_or_else(unseated)?;
            Ok(Bytes::from(match question {
                Question::Audit => encode(&seat.journal.audit()),
                Question::Logs => encode(&Logs {
                    lines: seat.lines.last(usize::MAX).into_iter().map(Into::into).collect(),
                }),
                Question::Trial(record) => {
                    let trial = self.try_out(Arc::clone(&seat), &record);
                    encode(&seat.ended.run_until_cancelled(trial).await.ok_or_else(unseated)??)
                }
            }))
        })
    }
}
