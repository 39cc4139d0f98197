//! Sends chunk store queries to multiple members.

use crate::{
    Store,
    tasks::turn,
    wire::{Question, Request},
};
use althing_protocol::{Error, Result};
use futures::{
    FutureExt,
    future::{BoxFuture, OptionFuture, join, join_all},
};
use serde::de::DeserializeOwned;
use std::{collections::BTreeMap, time::Duration};
use tokio::time::timeout;

/// Response timeout. Short, so that an offline member does not stall the web UI or a data move.
pub const ANSWER_WAIT: Duration = Duration::from_secs(4);
/// Shorter timeout for members that the leader already considers unresponsive.
const SILENT_WAIT: Duration = Duration::from_millis(250);

impl Store {
    /// Queries `members` and returns the responses by id. `own` computes this node's response.
    pub async fn ask_each<T: DeserializeOwned>(
        &self,
        members: Vec<u64>,
        question: Question,
        own: BoxFuture<'_, Result<T>>,
    ) -> BTreeMap<u64, Result<T>> {
        let silent = timeout(ANSWER_WAIT, self.realm.silences()).await.ok().and_then(Result::ok);
        let silent = silent.unwrap_or_default();
        let wait = |member| if silent.contains_key(&member) { SILENT_WAIT } else { ANSWER_WAIT };
        let waits = members.into_iter().map(|member| (member, wait(member))).collect();
        self.ask_within(waits, question, own).await
    }

    /// Like `ask_each`, with a timeout per member. `own` has no timeout.
    pub async fn ask_within<T: DeserializeOwned>(
        &self,
        mut waits: BTreeMap<u64, Duration>,
        question: Question,
        own: BoxFuture<'_, Result<T>>,
    ) -> BTreeMap<u64, Result<T>> {
        let me = self.realm.me();
        let request = &Request::Maintenance(question);
        let own = OptionFuture::from(waits.remove(&me).map(|_| own));
        let ask = |(member, wait)| {
            let answer = timeout(wait, async move {
                let _place = turn(&self.questions, "questions to other nodes").await?;
                self.ask(member, request).await?.await_reply().await
            });
            let silent = |_| Err(Error::unavailable("is not responding"));
            answer.map(move |answer| (member, answer.unwrap_or_else(silent)))
        };
        let (own, others) = join(own, join_all(waits.into_iter().map(ask))).await;
        others.into_iter().chain(own.map(|answer| (me, answer))).collect()
    }
}
