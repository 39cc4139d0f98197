//! Embeddings: from the cache, from the model in this process, or from a member that runs models.

mod engine;

pub(crate) use engine::{Meaning, dot};

use crate::{Queue, limits::CACHE_BYTES_MAX, outliving};
use althing_capsules::Capsules;
use althing_ocr::{
    Cache,
    elsewhere::{Others, decode, encode},
    model::EMBEDDINGS,
};
use althing_protocol::{Error, Hash, Result};
use althing_realm::{Desk, Freshness, blocking};
use bytes::Bytes;
use engine::Engine;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::{sync::Arc, time::Duration};
use tokio::sync::Mutex;

const RUNNERS: Others = Others {
    topic: "embeddings",
    lack: "no node runs the embedding model; set ai.run_models = true in the host.toml of one node",
};
/// A member may have to fetch and load the model first.
const ANSWER_WAIT: Duration = Duration::from_secs(300);
/// The tokenizer sees this much of a text. That is 16 bytes for each token that the model reads.
const BEGINNING_BYTES_MAX: usize = 4 << 10;

pub(crate) struct Embeddings {
    capsules: Arc<Capsules>,
    runs_models: bool,
    queue: Queue,
    /// An executable pins one model, so the text alone names a result.
    cache: Mutex<Cache<Hash>>,
    /// Calls take turns text by text.
    engine: Arc<Mutex<Option<Arc<Engine>>>>,
}

#[derive(Serialize, Deserialize)]
struct Question {
    texts: Vec<String>,
    read: Freshness,
}

impl Embeddings {
    pub(crate) fn start(capsules: &Arc<Capsules>, runs_models: bool) -> Arc<Self> {
        let this = Arc::new(Self {
            capsules: Arc::clone(capsules),
            runs_models,
            queue: Queue::new(),
            cache: Mutex::new(Cache::new(CACHE_BYTES_MAX)),
            engine: Arc::default(),
        });
        capsules.realm().open_desk(RUNNERS.topic, Arc::<Self>::downgrade(&this));
        this
    }

    /// The member that would run the model now.
    async fn runner(&self) -> Result<u64> {
        let realm = self.capsules.realm();
        match self.runs_models {
            true => Ok(realm.me()),
            false => Ok(RUNNERS.find::<String>(realm, |_| true).await?.0),
        }
    }

    /// The member that ran the model, and the meaning of each text.
    pub(crate) async fn of(
        self: &Arc<Self>,
        texts: &[&str],
        read: Freshness,
    ) -> Result<(u64, Vec<Meaning>)> {
        let _place = self.queue.enter(EMBEDDINGS.title)?;
        let (texts, cuts): (_, Vec<_>) = texts.iter().map(|text| beginning(text)).unzip();
        let (question, member) = (Question { texts, read }, self.runner().await?);
        let mut meanings = match self.runs_models {
            true => self.here(question).await?,
            false => {
                RUNNERS.ask(self.capsules.realm(), member, encode(&question)?, ANSWER_WAIT).await?
            }
        };
        meanings.iter_mut().zip(cuts).for_each(|(meaning, is_cut)| meaning.is_cut |= is_cut);
        Ok((member, meanings))
    }

    /// Like [`of`](Self::of), for one text.
    pub(crate) async fn of_one(
        self: &Arc<Self>,
        text: &str,
        read: Freshness,
    ) -> Result<(u64, Meaning)> {
        let (member, mut meanings) = self.of(&[text], read).await?;
        Ok((member, meanings.pop().ok_or_else(|| Error::internal("embedding: is missing"))?))
    }

    async fn here(self: &Arc<Self>, question: Question) -> Result<Vec<Meaning>> {
        if !EMBEDDINGS.is_installed(&self.capsules, question.read).await? {
            *self.engine.lock().await = None;
            let missing = EMBEDDINGS.missing();
            return Err(Error { message: format!("text: {}", missing.message), ..missing });
        }
        let mut meanings = Vec::new();
        for text in question.texts {
            let key = Hash::of(text.as_bytes());
            let cached = self.cache.lock().await.get(&key);
            meanings.push(match cached {
                Some(bytes) => decode(&bytes)?,
                None => self.compute(key, text).await?,
            });
        }
        Ok(meanings)
    }

    async fn compute(self: &Arc<Self>, key: Hash, text: String) -> Result<Meaning> {
        let (this, mut turn) = (Arc::clone(self), Arc::clone(&self.engine).lock_owned().await);
        outliving(async move {
            let engine = match turn.clone() {
                Some(engine) => engine,
                None => this.load().await.map_err(|error| EMBEDDINGS.broken(error))?,
            };
            *turn = Some(Arc::clone(&engine));
            let meaning = blocking(move || engine.read(&text)).await?;
            this.cache.lock().await.insert(key, encode(&meaning)?);
            Ok(meaning)
        })
        .await
    }

    async fn load(&self) -> Result<Arc<Engine>> {
        let files = EMBEDDINGS.load(&self.capsules).await?;
        blocking(move || Engine::load(&files).map(Arc::new)).await
    }
}

impl Desk for Embeddings {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            if question.is_empty() {
                return encode(&self.runs_models.then_some(EMBEDDINGS.title));
            }
            if !self.runs_models {
                return Err(Error::unavailable("the member runs no models any more; try again"));
            }
            let _place = self.queue.enter(EMBEDDINGS.title)?;
            encode(&self.here(decode(&question)?).await?)
        })
    }
}

/// The first words of `text` with one space between them, and whether more follows. The model ignores layout.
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
    fn layout_takes_no_room_and_a_long_text_is_cut_between_characters() {
        let padded = format!("{}rye\r\n\tbread", " ".repeat(100_000));
        assert_eq!(beginning(&padded), ("rye bread ".into(), false));
        let (words, is_cut) = beginning(&"€".repeat(100_000));
        assert!(is_cut && (BEGINNING_BYTES_MAX - 2..=BEGINNING_BYTES_MAX).contains(&words.len()));
    }
}
