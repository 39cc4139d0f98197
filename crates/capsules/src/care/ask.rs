//! The questions that members ask each other about repairs.

use crate::{
    Capsules, json,
    tasks::{lock, turn},
    wire::{Line, Request},
};
use althing_protocol::{Error, Result};
use futures::future::join_all;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{sync::Arc, time::Duration};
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
    Standing { index: u64 },
    /// Note your holds, and send them when the sender asks.
    Holds,
}

impl Capsules {
    pub(crate) async fn serve_care(
        self: &Arc<Self>,
        line: &mut Line,
        question: Question,
    ) -> Result<()> {
        match question {
            Question::Holds => self.serve_holds(line).await,
            question => line.send(self.reply(question).await?.into()).await,
        }
    }

    /// The answer, as JSON.
    async fn reply(self: &Arc<Self>, question: Question) -> Result<Vec<u8>> {
        Ok(match question {
            Question::Reads => json::encode(&lock(&self.care.reads).of_last_day(Instant::now())),
            Question::Complete { index, ids } => json::encode(&self.complete(index, ids).await?),
            Question::Doubt { ids } => {
                let census = &mut self.catalog.index().census;
                ids.into_iter().for_each(|id| census.doubt(id));
                json::encode(&())
            }
            Question::Standing { index } => json::encode(&self.standing(index).await?),
            Question::Holds => return Err(Error::invalid("holds: take a line of their own")),
        })
    }

    /// The answers of all members, this node too.
    pub(super) async fn ask_members<T: DeserializeOwned>(
        self: &Arc<Self>,
        question: Question,
    ) -> Vec<(u64, Result<T>)> {
        let members = self.store.placement().map(|placement| placement.members);
        self.ask_each(members.unwrap_or_default(), question).await
    }

    pub(super) async fn ask_each<T: DeserializeOwned>(
        self: &Arc<Self>,
        members: Vec<u64>,
        question: Question,
    ) -> Vec<(u64, Result<T>)> {
        // The leader has waited for these members already.
        let silent = timeout(ANSWER_WAIT, self.realm.silences()).await.ok().and_then(Result::ok);
        let ask = |member| {
            let is_silent = silent.as_ref().is_some_and(|silent| silent.contains_key(&member));
            Arc::clone(self).ask_one(member, question.clone(), is_silent)
        };
        let answers = join_all(members.iter().copied().map(ask)).await;
        let decode = |answer: Result<Vec<u8>>| json::decode("message of another node", &answer?);
        members.into_iter().zip(answers.into_iter().map(decode)).collect()
    }

    async fn ask_one(
        self: Arc<Self>,
        member: u64,
        question: Question,
        is_silent: bool,
    ) -> Result<Vec<u8>> {
        if member == self.realm.me() {
            return self.reply(question).await;
        }
        let answer = async {
            let _place = turn(&self.store.questions, "questions to other nodes").await?;
            Ok(self.store.ask(member, &Request::Care(question)).await?.frame().await?.into())
        };
        let wait = if is_silent { ANSWER_WAIT / 16 } else { ANSWER_WAIT };
        timeout(wait, answer).await.unwrap_or_else(|_| Err(Error::unavailable("does not answer")))
    }
}
