//! Keeps a worker process alive while it is in use, and sends it the file and model.

use super::process::Worker;
use crate::{
    Runner,
    limits::{FREE_MEMORY_BYTES_MIN, PAGE_WAIT_MAX},
    model::{EMBEDDINGS, Model, OCR},
    queue::Place,
};
use althing_capsules::Capsules;
use althing_models_wire::{MediaRequest, PROGRAM, Request};
use althing_operations::memory::Memory;
use althing_protocol::{Error, Hash, Kind, Result};
use bytes::Bytes;
use std::{slice, sync::Arc, time::Duration};
use tokio::{
    sync::{Mutex, OwnedMutexGuard},
    task::JoinSet,
    time::{sleep, timeout},
};

/// A small board cannot fill [`FREE_MEMORY_BYTES_MIN`] in this time.
const MEMORY_POLL: Duration = Duration::from_millis(20);

/// A file in the queue.
pub(crate) struct File {
    pub(crate) bytes: Bytes,
    pub(crate) hash: Hash,
    pub(crate) _place: Place,
}

/// Manages one worker process.
#[derive(Clone)]
pub struct Keeper {
    runner: Arc<Runner>,
    /// The argument that selects the program's mode.
    work: &'static str,
    slot: Arc<Mutex<Option<WarmWorker>>>,
}

/// Exclusive access to the worker for one request.
pub struct Turn {
    keeper: Keeper,
    slot: OwnedMutexGuard<Option<WarmWorker>>,
}

struct WarmWorker {
    worker: Worker,
    open: Option<Hash>,
    has_model: bool,
    /// Timer that stops the worker when idle. Dropping the set cancels it.
    timer: JoinSet<()>,
}

impl Keeper {
    /// Creates a manager for `model`. The worker is started on the first request.
    pub fn new(runner: &Arc<Runner>, model: &'static Model) -> Self {
        Self { runner: Arc::clone(runner), work: model.name, slot: Arc::default() }
    }

    /// Like [`Self::new`], but for the thumbnail and date worker, which does not load a model.
    pub fn for_media(runner: &Arc<Runner>) -> Self {
        Self { runner: Arc::clone(runner), work: "media", slot: Arc::default() }
    }

    /// Like [`Self::for_media`], but the worker runs at the low priority of OCR.
    pub fn for_background_media(runner: &Arc<Runner>) -> Self {
        Self { work: "background-media", ..Self::for_media(runner) }
    }

    /// Waits for access to the worker. Access is FIFO, so a receipt can be read between two pages of a long PDF.
    pub async fn turn(&self) -> Turn {
        Turn { keeper: self.clone(), slot: self.slot.clone().lock_owned().await }
    }
}

impl Turn {
    /// Returns the embedding of `text` as JSON.
    ///
    /// # Errors
    /// Returns `conflict` if the executable or model is missing, or `unavailable` if the worker exits.
    pub async fn embed(&mut self, text: Bytes) -> Result<Bytes> {
        self.with_worker(async |kept, Keeper { runner, .. }| {
            kept.load(&runner.capsules, &EMBEDDINGS).await?;
            kept.worker.ask(Request::Embed, &[text]).await
        })
        .await
    }

    /// Runs `request` on `file` and returns the result as JSON.
    ///
    /// # Errors
    /// Returns `invalid` for a bad file, `conflict` if the executable is missing, or `unavailable` if the worker exits.
    pub async fn decode(&mut self, request: MediaRequest, file: Bytes) -> Result<Bytes> {
        self.with_worker(async |kept, _| kept.worker.ask(Request::Media(request), &[file]).await)
            .await
    }

    pub(crate) async fn read(&mut self, file: Arc<File>, request: Request) -> Result<Bytes> {
        let read = self.with_worker(async |kept, Keeper { runner, .. }| {
            if request == Request::Open {
                return kept.open(&file).await;
            }
            if kept.open != Some(file.hash) {
                kept.open(&file).await?;
            }
            if matches!(request, Request::Page { with_model: true, .. }) {
                kept.load(&runner.capsules, &OCR).await?;
            }
            let named = |it: Error| if it.kind == Kind::Conflict { OCR.missing() } else { it };
            kept.worker.ask(request, &[]).await.map_err(named)
        });
        // Dropping the work kills the worker, before the kernel would have to kill anything.
        tokio::select! {
            result = read => result,
            () = memory_runs_out() => Err(Error::unavailable(
                "needs more memory than the machine has free; close other programs, or run the models on another member",
            )),
        }
    }

    async fn with_worker(
        &mut self,
        work: impl AsyncFnOnce(&mut WarmWorker, Keeper) -> Result<Bytes>,
    ) -> Result<Bytes> {
        // The future owns the worker, so a timeout drops and kills it.
        let work = async {
            let mut kept = match self.slot.take_if(|kept| kept.worker.is_alive()) {
                Some(kept) => WarmWorker { timer: JoinSet::new(), ..kept },
                None => {
                    let Keeper { runner, work, .. } = &self.keeper;
                    let worker = Worker::start(&runner.program, work).await?;
                    WarmWorker { worker, open: None, has_model: false, timer: JoinSet::new() }
                }
            };
            let result = work(&mut kept, self.keeper.clone()).await;
            self.keep(kept);
            result
        };
        timeout(PAGE_WAIT_MAX, work).await.map_err(|_| {
            Error::unavailable(format!(
                "the machine is too busy for {PROGRAM}; try again when the load is lower"
            ))
        })?
    }

    fn keep(&mut self, mut kept: WarmWorker) {
        let slot = Arc::downgrade(&self.keeper.slot);
        let idle = self.keeper.runner.idle;
        kept.timer.spawn(async move {
            sleep(idle).await;
            if let Some(slot) = slot.upgrade() {
                *slot.lock().await = None;
            }
        });
        *self.slot = Some(kept);
    }
}

async fn memory_runs_out() {
    loop {
        sleep(MEMORY_POLL).await;
        if Memory::now().is_some_and(|memory| memory.free_bytes < FREE_MEMORY_BYTES_MIN) {
            return;
        }
    }
}

impl WarmWorker {
    async fn open(&mut self, file: &File) -> Result<Bytes> {
        let outline = self.worker.ask(Request::Open, slice::from_ref(&file.bytes)).await;
        self.open = outline.is_ok().then_some(file.hash);
        outline
    }

    async fn load(&mut self, capsules: &Arc<Capsules>, model: &'static Model) -> Result<()> {
        if self.has_model {
            return Ok(());
        }
        let load = async { self.worker.ask(Request::Load, &model.load(capsules).await?).await };
        load.await.map_err(|error| model.broken(error))?;
        self.has_model = true;
        Ok(())
    }
}
