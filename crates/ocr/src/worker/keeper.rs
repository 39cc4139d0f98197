//! Keeps a worker for as long as there is work, and gives the worker the file and the model.

use super::{Request, process::Worker};
use crate::{
    limits::{PAGE_WAIT_MAX, WORKER_IDLE_MAX},
    model::OCR,
    queue::Place,
};
use althing_capsules::Capsules;
use althing_protocol::{Error, Hash, Result};
use bytes::Bytes;
use std::{slice, sync::Arc};
use tokio::{
    sync::{Mutex, OwnedMutexGuard},
    task::JoinSet,
    time::{sleep, timeout},
};

/// A file in the queue.
pub(crate) struct File {
    pub(crate) bytes: Bytes,
    pub(crate) hash: Hash,
    pub(crate) _place: Place,
}

#[derive(Default)]
pub(crate) struct Keeper(Arc<Mutex<Option<Kept>>>);

/// The right to send one request.
pub(crate) struct Turn(OwnedMutexGuard<Option<Kept>>);

struct Kept {
    worker: Worker,
    open: Option<Hash>,
    has_model: bool,
    /// Ends the worker when the worker is idle. Dropping the set stops the timer.
    timer: JoinSet<()>,
}

impl Keeper {
    /// Turns come in the order of asking. So a receipt gets in between two pages of a long PDF.
    pub(crate) async fn turn(&self) -> Turn {
        Turn(self.0.clone().lock_owned().await)
    }
}

impl Turn {
    pub(crate) async fn ask(
        &mut self,
        capsules: &Arc<Capsules>,
        file: &File,
        request: Request,
    ) -> Result<Bytes> {
        // The future owns the worker, so the deadline kills the worker.
        let work = async {
            let mut kept = match self.0.take_if(|kept| kept.worker.is_alive()) {
                Some(kept) => Kept { timer: JoinSet::new(), ..kept },
                None => Kept::start().await?,
            };
            let result = kept.ask(capsules, file, request).await;
            self.keep(kept);
            result
        };
        timeout(PAGE_WAIT_MAX, work).await.map_err(|_| {
            Error::unavailable("the machine is too busy for OCR; try again when it has less to do")
        })?
    }

    fn keep(&mut self, mut kept: Kept) {
        let slot = Arc::downgrade(OwnedMutexGuard::mutex(&self.0));
        kept.timer.spawn(async move {
            sleep(WORKER_IDLE_MAX).await;
            if let Some(slot) = slot.upgrade() {
                *slot.lock().await = None;
            }
        });
        *self.0 = Some(kept);
    }
}

impl Kept {
    async fn start() -> Result<Self> {
        let worker = Worker::start().await?;
        Ok(Self { worker, open: None, has_model: false, timer: JoinSet::new() })
    }

    async fn ask(
        &mut self,
        capsules: &Arc<Capsules>,
        file: &File,
        request: Request,
    ) -> Result<Bytes> {
        let Request::Page { with_model, .. } = request else { return self.open(file).await };
        if self.open != Some(file.hash) {
            self.open(file).await?;
        }
        if with_model && !self.has_model {
            self.load(capsules).await.map_err(|error| OCR.broken(error))?;
        }
        self.worker.ask(request, &[]).await
    }

    async fn open(&mut self, file: &File) -> Result<Bytes> {
        let outline = self.worker.ask(Request::Open, slice::from_ref(&file.bytes)).await;
        self.open = outline.is_ok().then_some(file.hash);
        outline
    }

    async fn load(&mut self, capsules: &Arc<Capsules>) -> Result<()> {
        self.worker.ask(Request::Load, &OCR.load(capsules).await?).await?;
        self.has_model = true;
        Ok(())
    }
}
