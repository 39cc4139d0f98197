//! The questions that members ask each other about their stores.

use crate::{Capsules, json, tasks::turn, wire::Request};
use althing_protocol::{Error, Result};
use futures::{future::BoxFuture, future::join_all};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};
use uuid::Uuid;

/// Neither a page nor a move must wait long for a member that is off.
pub(super) const ANSWER_WAIT: Duration = Duration::from_secs(4);

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Question {
    /// Say how often each capsule was read in the last day.
    Reads,
    /// Say of which of these capsules you have all parts, as of entry `index` or later.
    Complete { index: u64, ids: Vec<Uuid> },
    /// Read your parts of these capsules, because one of them is missing or damaged.
    Doubt { ids: Vec<Uuid> },
    /// Say which work you have left, as of entry `index` or later.
    // The name is part of the message between nodes.
    Standing { index: u64 },
    /// Say how your store is, as of entry `index` or later.
    Report { index: u64 },
    /// Delete your unused chunks.
    Collect,
    /// Read your chunks of the capsules under a prefix.
    Verify { prefix: String },
}

impl Capsules {
    /// The answer, as JSON. A collection asks further questions, so the future is boxed.
    pub(crate) fn reply<'a>(
        self: &'a Arc<Self>,
        question: Question,
    ) -> BoxFuture<'a, Result<Vec<u8>>> {
        Box::pin(async move {
            Ok(match question {
                Question::Reads => {
                    json::encode(&self.care.reads.lock().of_last_day(Instant::now()))
                }
                Question::Complete { index, ids } => {
                    json::encode(&self.complete(index, ids).await?)
                }
                Question::Doubt { ids } => {
                    let census = &mut self.records.index().census;
                    ids.into_iter().for_each(|id| census.doubt(id));
                    json::encode(&())
                }
                Question::Standing { index } => json::encode(&self.repair_backlog(index).await?),
                Question::Report { index } => json::encode(&self.report_at(index).await?),
                Question::Collect => json::encode(&self.collect().await?),
                Question::Verify { prefix } => json::encode(&self.verify(&prefix, None).await?),
            })
        })
    }

    /// The answers of all members, this node too.
    pub(super) async fn ask_members<T: DeserializeOwned>(
        self: &Arc<Self>,
        question: Question,
    ) -> BTreeMap<u64, Result<T>> {
        let members = self.store.placement().map(|placement| placement.members);
        self.ask_each(members.unwrap_or_default(), question).await
    }

    pub(super) async fn ask_each<T: DeserializeOwned>(
        self: &Arc<Self>,
        members: Vec<u64>,
        question: Question,
    ) -> BTreeMap<u64, Result<T>> {
        // The leader has waited for these members already.
        let silent = timeout(ANSWER_WAIT, self.realm.silences()).await.ok().and_then(Result::ok);
        let wait = |member| match silent.as_ref().is_some_and(|all| all.contains_key(&member)) {
            true => ANSWER_WAIT / 16,
            false => ANSWER_WAIT,
        };
        let ask = |member| Arc::clone(self).ask_one(member, question.clone(), wait(member));
        join_all(members.into_iter().map(ask)).await.into_iter().collect()
    }

    /// The answer of `member`, with its number. This node answers itself, and `wait` does not bound that.
    pub(crate) async fn ask_one<T: DeserializeOwned>(
        self: Arc<Self>,
        member: u64,
        question: Question,
        wait: Duration,
    ) -> (u64, Result<T>) {
        let answer = if member == self.realm.me() {
            self.reply(question).await
        } else {
            let ask = async {
                let _place = turn(&self.store.questions, "questions to other nodes").await?;
                Ok(self.store.ask(member, &Request::Care(question)).await?.awaited().await?.into())
            };
            timeout(wait, ask).await.unwrap_or_else(|_| Err(Error::unavailable("does not answer")))
        };
        (member, answer.and_then(|answer| json::decode("message of another node", &answer)))
    }
}
