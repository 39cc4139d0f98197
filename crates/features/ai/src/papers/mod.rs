//! Reads papers for the search. The leader decides what is next, and a member that runs models does it.
//!
//! ```text
//!   scheduler, operation ─> step: some pages of one paper, on any member ─> text: a page's words
//! ```
//!
//! A request between members is a [`Task`] as JSON. The member fetches the file itself, so its size does not matter.

pub(crate) mod operation;
mod scheduler;
mod step;
mod text;

pub(crate) use scheduler::Scheduler;

use althing_capsules::Capsules;
use althing_ocr::{
    Ocr, Runner,
    elsewhere::{Others, decode, encode},
    limits::PAGE_WAIT_MAX,
    model::OCR,
};
use althing_protocol::Result;
use althing_realm::{Freshness, PeerService};
use althing_vdfs::{
    Tree,
    words::{Reader, Readiness},
};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::sync::Arc;
use step::{Left, Task};

const READERS: Others = Others {
    topic: "papers",
    lack: "no node reads papers; run `althing config set ai.run_models true` on one",
};

pub(crate) struct Papers {
    capsules: Arc<Capsules>,
    runner: Arc<Runner>,
    ocr: Arc<Ocr>,
}

impl Papers {
    pub(crate) fn start(runner: &Arc<Runner>, ocr: &Arc<Ocr>, tree: &Tree) -> Arc<Self> {
        let papers = Arc::new(Self {
            capsules: Arc::clone(&runner.capsules),
            runner: Arc::clone(runner),
            ocr: Arc::clone(ocr),
        });
        runner.capsules.realm().offer_service(READERS.topic, Arc::<Self>::downgrade(&papers));
        tree.attach_reader(Arc::<Self>::downgrade(&papers));
        papers
    }

    /// Returns a member that can read papers.
    async fn choose(&self) -> Result<u64> {
        self.runner.choose(&READERS, OCR.name).await
    }

    async fn has_model(&self) -> Result<bool> {
        OCR.is_installed(&self.capsules, Freshness::Local).await
    }

    async fn step(&self, member: u64, task: &Task) -> Result<Left> {
        let realm = self.capsules.realm();
        if member == realm.me() {
            return self.step_here(task).await;
        }
        READERS.ask(realm, member, encode(task)?, PAGE_WAIT_MAX).await
    }
}

impl PeerService for Papers {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            if question.is_empty() {
                return self.runner.offer(&OCR).await;
            }
            self.runner.check_offered()?;
            encode(&self.step_here(&decode(&question)?).await?)
        })
    }
}

impl Reader for Papers {
    fn readiness(&self) -> BoxFuture<'_, Result<Readiness>> {
        Box::pin(async move {
            let has_program = self.choose().await.is_ok();
            Ok(Readiness { has_program, has_model: self.has_model().await? })
        })
    }
}
