//! Embeddings: from the cache, from a worker of this node, or from a member that runs models.

use crate::{Queue, limits::CACHE_BYTES_MAX};
use althing_models_wire::Meaning;
use althing_ocr::{
    Cache, Keeper, Runner,
    elsewhere::{Others, decode, encode},
    model::EMBEDDINGS,
};
use althing_protocol::{Error, Hash, Result};
use althing_realm::{Freshness, PeerService};
use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use serde::{Deserialize, Serialize};
use std::{sync::Arc, time::Duration};

const RUNNERS: Others = Others {
    topic: "embeddings",
    lack: "no node runs the embedding model; run `althing config set ai.run_models true` on one",
};
/// Timeout for remote requests, allowing for the member to download and load the model.
const ANSWER_WAIT: Duration = Duration::from_secs(300);
/// Maximum tokenizer input: 16 bytes per token of the model's context.
const BEGINNING_BYTES_MAX: usize = 4 << 10;

pub(crate) struct Embeddings {
    runner: Arc<Runner>,
    queue: Queue,
    /// Each executable pins one model, so the text alone is the cache key.
    cache: Cache<Hash>,
    /// The model worker. Concurrent calls are interleaved one text at a time.
    keeper: Keeper,
}

#[derive(Serialize, Deserialize)]
struct Question {
    texts: Vec<String>,
    read: Freshness,
}

impl Embeddings {
    pub(crate) fn start(runner: &Arc<Runner>) -> Arc<Self> {
        let this = Arc::new(Self {
            runner: Arc::clone(runner),
            queue: Queue::new(),
            cache: Cache::new("AI", CACHE_BYTES_MAX),
            keeper: Keeper::new(runner, &EMBEDDINGS),
        });
        runner.capsules.realm().offer_service(RUNNERS.topic, Arc::<Self>::downgrade(&this));
        this
    }

    /// Returns the member that ran the model, and each text's embedding.
    pub(crate) async fn of(&self, texts: &[&str], read: Freshness) -> Result<(u64, Vec<Meaning>)> {
        let _place = self.queue.enter(EMBEDDINGS.title)?;
        let (texts, cuts): (_, Vec<_>) = texts.iter().map(|text| beginning(text)).unzip();
        let member = self.runner.choose(&RUNNERS, EMBEDDINGS.name).await?;
        let question = Question { texts, read };
        let realm = self.runner.capsules.realm();
        let mut meanings = match member == realm.me() {
            true => self.here(question).await?,
            false => RUNNERS.ask(realm, member, encode(&question)?, ANSWER_WAIT).await?,
        };
        meanings.iter_mut().zip(cuts).for_each(|(meaning, is_cut)| meaning.is_cut |= is_cut);
        Ok((member, meanings))
    }

    /// Like [`of`](Self::of), for one text.
    pub(crate) async fn of_one(&self, text: &str, read: Freshness) -> Result<(u64, Meaning)> {
        let (member, mut meanings) = self.of(&[text], read).await?;
        Ok((member, meanings.pop().ok_or_else(|| Error::internal("embedding: is missing"))?))
    }

    async fn here(&self, question: Question) -> Result<Vec<Meaning>> {
        if !EMBEDDINGS.is_installed(&self.runner.capsules, question.read).await? {
            return Err(EMBEDDINGS.missing().at("text"));
        }
        let mut meanings = Vec::new();
        for text in question.texts {
            let key = Hash::of(text.as_bytes());
            let turn = self.keeper.turn().map(Ok);
            let meaning = self.cache.get_or_make(key, turn, |turn| turn.embed(text.into()).boxed());
            meanings.push(decode(&meaning.await?)?);
        }
        Ok(meanings)
    }
}

impl PeerService for Embeddings {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            if question.is_empty() {
                return self.runner.offer(&EMBEDDINGS).await;
            }
            self.runner.check_offered()?;
            let _place = self.queue.enter(EMBEDDINGS.title)?;
            encode(&self.here(decode(&question)?).await?)
        })
    }
}

/// Collapses whitespace, which the model ignores, and truncates `text`. Also returns whether it was truncated.
fn beginning(text: &str) -> (String, bool) {
    let mut words = String::new();
    for word in text.split_whitespace() {
        let room = BEGINNING_BYTES_MAX.saturating_sub(words.len());
        words.push_str(&word[..word.floor_char_boundary(room)]);
        if word.len() > room {
            return (words, true);
        }
        words.push(' ');
    }
    (words, false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn collapses_whitespace_and_truncates_at_a_character_boundary() {
        let padded = format!("{}rye\r\n\tbread", " ".repeat(100_000));
        assert_eq!(beginning(&padded), ("rye bread ".into(), false));
        let (words, is_cut) = beginning(&"€".repeat(100_000));
        assert!(is_cut && (BEGINNING_BYTES_MAX - 2..=BEGINNING_BYTES_MAX).contains(&words.len()));
    }
}
