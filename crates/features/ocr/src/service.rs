//! The per-node OCR service. Forwards files to another member if this node cannot run models.
//!
//! A request between members is a [`Question`] as JSON, a zero byte, and the file.

use crate::{
    Cache, Keeper, OcrOutput, OcrPages, Runner,
    elsewhere::{Others, decode, encode},
    limits::{CACHE_BYTES_MAX, FILE_BYTES_MAX, PAGE_WAIT_MAX, SENT_BYTES_MAX},
    model::OCR,
    queue::{Queue, Queued},
};
use althing_capsules::{WHOLE, collect};
use althing_models_wire::Request;
use althing_operations::{Context, RequiredGrant};
use althing_protocol::{Error, Hash, Result};
use althing_realm::{Freshness, PeerService};
use bytes::Bytes;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub(crate) const READERS: Others = Others {
    topic: "ocr",
    lack: "no node runs the OCR model; run `althing config set ai.run_models true` on one",
};

/// Reads pictures and PDFs.
pub struct Ocr {
    pub(crate) queue: Queue,
    /// Result cache. The key omits the model, since each binary pins one and the request records whether it is used.
    pub(crate) cache: Cache<(Hash, Request)>,
    pub(crate) keeper: Keeper,
    pub(crate) runner: Arc<Runner>,
}

/// The parameters of an OCR call, excluding the file content.
#[derive(Serialize, Deserialize)]
pub(crate) struct Question {
    /// File name used as a prefix in error messages.
    pub(crate) name: String,
    pub(crate) pages: OcrPages,
    pub(crate) read: Freshness,
}

pub(crate) fn need() -> RequiredGrant {
    RequiredGrant::new("node", "ocr")
}

impl Ocr {
    /// Starts the service. Call this once per node, so that there is a single queue and worker.
    pub fn start(runner: &Arc<Runner>) -> Arc<Self> {
        let cache = Cache::new("OCR", CACHE_BYTES_MAX);
        let keeper = Keeper::new(runner, &OCR);
        let ocr = Arc::new(Self { queue: Queue::new(), cache, keeper, runner: runner.clone() });
        runner.capsules.realm().offer_service(READERS.topic, Arc::<Self>::downgrade(&ocr));
        ocr
    }

    /// Returns the text on the first page of the capsule at `path`.
    ///
    /// # Errors
    /// Returns the same errors as `query:ai.ocr.v1`.
    pub async fn first_page(&self, context: &Context, path: &str) -> Result<String> {
        context.allow(&need()).await?;
        let file = self.load(context, path).await?;
        let pages = OcrPages { first: None, last: Some(1) };
        let question = Question { name: path.to_owned(), pages, read: context.read };
        Ok(self.read(&question, file).await?.text)
    }

    pub(crate) async fn load(&self, context: &Context, path: &str) -> Result<Queued> {
        let capsules = &self.runner.capsules;
        let queue = &self.queue;
        let found = capsules.open(context, path, false).await?;
        let place = queue.enter(path, found.size().unwrap_or(FILE_BYTES_MAX as u64))?;
        let body = capsules.read(context, &found, WHOLE).await?;
        Ok((place, collect(path, body, FILE_BYTES_MAX).await?.into()))
    }

    pub(crate) async fn read(&self, question: &Question, file: Queued) -> Result<OcrOutput> {
        let realm = self.runner.capsules.realm();
        let member = self.runner.choose(&READERS, OCR.name).await;
        let member = member.map_err(|error| error.at(&question.name))?;
        if member == realm.me() {
            return self.read_here(question, file).await;
        }
        let (_place, bytes) = file;
        if bytes.len() > SENT_BYTES_MAX {
            return Err(Error::invalid(format!(
                "{}: has more than {} MiB, and this node does not run models; use a node that does",
                question.name,
                SENT_BYTES_MAX >> 20
            )));
        }
        let message = [&encode(question)?[..], &[0], &bytes].concat();
        READERS.ask(realm, member, message.into(), PAGE_WAIT_MAX).await
    }
}

impl PeerService for Ocr {
    fn answer(self: Arc<Self>, message: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let end = message.iter().position(|byte| *byte == 0);
            let Some(end) = end else { return self.runner.offer(&OCR).await };
            self.runner.check_offered()?;
            let (question, bytes): (Question, _) =
                (decode(&message[..end])?, message.slice(end + 1..));
            let place = self.queue.enter(&question.name, bytes.len() as u64)?;
            encode(&self.read_here(&question, (place, bytes)).await?)
        })
    }
}
