//! Loads images from blobs, compiles them with the sandbox, and keeps them in memory.
//!
//! One thread compiles one image at a time. All callers that need an image share its compilation. An image in the
//! sandbox's cache loads within milliseconds on the calling thread, so a running compilation does not delay it.

mod compile;
mod descriptions;
mod fetch;
mod image_cache;
mod kept;

pub(crate) use fetch::Lane;
pub(crate) use kept::KeptImages;

use crate::{
    apply::{IS_APPLY, ahead},
    tasks::spawn_thread,
    unfit::Unfit,
};
use althing_blobs::{Blobs, Owner};
use althing_machine::{Halt, Images};
use althing_protocol::{Error, Hash, Result};
use althing_sandbox::{Engine, Image, limits::THREAD_STACK_BYTES};
use descriptions::Descriptions;
use fetch::{Claims, Source};
use image_cache::{Failure, ImageCache, Job};
use parking_lot::{Condvar, Mutex};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    sync::{Arc, OnceLock},
};

/// Maximum number of images queued for fetching or compilation.
const WAITING_MAX: usize = 64;

/// The result of loading an image. The inner error is a deterministic rejection by the sandbox.
type Loaded = Result<Result<Arc<Image>>, Halt>;

/// Fetches, compiles and caches this node's images.
pub(crate) struct NodeImages {
    blobs: Arc<Blobs>,
    pub(crate) engine: Engine,
    image_cache: Mutex<ImageCache>,
    changed: Condvar,
    /// Fetches the images that this node lacks.
    source: OnceLock<Source>,
    pub(crate) claims: Arc<Claims>,
    pub(crate) kept: KeptImages,
    descriptions: Descriptions,
}

crate::prove_send_sync! { NodeImages {
    blobs, engine, image_cache, changed, source, claims, kept, descriptions,
} }

/// The state of an image on this node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImageStatus {
    /// The image's preparation stage on this node.
    pub state: ImageState,
    /// Number of functions compiled so far.
    pub functions_done: u32,
    /// Number of functions in the image. 0 until the node begins to compile.
    pub functions_total: u32,
    /// Why the image was refused, or why this node could not compile it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Each member's progress. Returned by `image.prepare` until this node, the leader and a majority of voters are
    /// ready.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<String>,
}

/// The stage that an image has reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ImageState {
    /// The image is not on this node.
    #[default]
    Absent,
    /// The image is on this node, but not compiled.
    Present,
    /// The node is compiling the image, or will soon.
    Compiling,
    /// The image can be called.
    Ready,
    /// No node can run the image.
    Refused,
}

impl NodeImages {
    pub(crate) fn new(blobs: Arc<Blobs>, engine: Engine, kept: KeptImages) -> Self {
        let image_cache = Mutex::default();
        let changed = Condvar::new();
        let claims = Arc::default();
        let (source, descriptions) = Default::default();
        Self { blobs, engine, image_cache, changed, source, claims, kept, descriptions }
    }

    /// Starts the threads that compile and fetch, and queues the images in `first`.
    ///
    /// # Errors
    /// When a thread cannot be spawned.
    pub(crate) fn start(self: &Arc<Self>, first: BTreeSet<Hash>) -> Result<()> {
        let mut image_cache = self.image_cache.lock();
        image_cache.jobs.extend(first.iter().map(|hash| (*hash, Arc::default())));
        image_cache.queue.extend(&first);
        image_cache.first = first;
        drop(image_cache);
        self.blobs.add_owner("images", Arc::<Self>::downgrade(self));
        // Initialising an image runs guest code, so the compiler thread needs a guest-sized stack.
        self.spawn("althing-compile", THREAD_STACK_BYTES, Self::compile_all)?;
        self.spawn("althing-fetch", 2 << 20, |images| images.fetch_all(Lane::Apply))?;
        self.spawn("althing-prefetch", 2 << 20, |images| images.fetch_all(Lane::Background))
    }

    /// Spawns a detached thread. Shutdown need not wait for it, because unsaved work is redone later.
    fn spawn(self: &Arc<Self>, name: &str, stack_bytes: usize, run: fn(&Self)) -> Result<()> {
        let images = Arc::clone(self);
        spawn_thread(name, stack_bytes, move || run(&images)).map(drop)
    }

    /// Sets the source of missing images.
    pub(crate) fn set_source(&self, source: Source) {
        self.source.set(source).ok();
    }

    /// Returns the image that is blocking the apply thread, if any.
    pub(crate) fn waits_for(&self) -> Option<Unfit> {
        let image_cache = self.image_cache.lock();
        let hash = image_cache.waits_for?;
        let is_absent = image_cache.absent.contains(&hash);
        Some(if is_absent { Unfit::AwaitsImage(hash) } else { Unfit::Compiling(hash) })
    }

    /// Returns the image blocking the apply thread if no reachable node has it.
    pub(crate) fn nowhere(&self) -> Option<Hash> {
        let image_cache = self.image_cache.lock();
        image_cache.waits_for.filter(|_| image_cache.is_nowhere)
    }

    /// Drops the compiled image from memory.
    #[cfg(test)]
    pub(crate) fn forget(&self, hash: &Hash) {
        self.image_cache.lock().ready.remove(hash);
    }

    /// Stops compiling after the current image, and wakes all waiters.
    pub(crate) fn close(&self) {
        self.image_cache.lock().is_closed = true;
        self.changed.notify_all();
    }

    /// Returns the number of loaded images and of pending compile jobs.
    pub(crate) fn counts(&self) -> (usize, usize) {
        let image_cache = self.image_cache.lock();
        (image_cache.ready.len(), image_cache.jobs.len())
    }

    /// Returns how many of the images active at startup are not yet prepared.
    pub(crate) fn unprepared(&self) -> usize {
        self.image_cache.lock().first.len()
    }

    /// Returns whether the image's blob is stored locally.
    fn is_present(&self, hash: &Hash) -> bool {
        self.blobs.size(hash).is_ok_and(|size| size.is_some())
    }

    pub(crate) fn status(&self, hash: &Hash) -> ImageStatus {
        let at = |state| ImageStatus { state, ..ImageStatus::default() };
        let image_cache = self.image_cache.lock();
        if image_cache.ready.contains_key(hash) {
            return at(ImageState::Ready);
        }
        if let Some(job) = image_cache.jobs.get(hash) {
            let (functions_done, functions_total) = job.progress.functions();
            return ImageStatus { functions_done, functions_total, ..at(ImageState::Compiling) };
        }
        let failure = image_cache.failures.get(hash).cloned();
        drop(image_cache);
        let found = if self.is_present(hash) { ImageState::Present } else { ImageState::Absent };
        let (state, reason) = match failure {
            Some(Failure::Refused(error)) => (ImageState::Refused, Some(error.message)),
            Some(Failure::Node(halt)) => (found, Some(halt.to_string())),
            None => (found, None),
        };
        ImageStatus { reason, ..at(state) }
    }

    /// Describes the progress of an image that is not ready. A changed text signals progress, so retries keep the same
    /// text.
    pub(crate) fn progress(&self, hash: &Hash) -> String {
        let bytes = self.blobs.stat(hash).map_or(0, |blob| blob.received);
        let image_cache = self.image_cache.lock();
        if let Some(Failure::Node(halt)) = image_cache.failures.get(hash) {
            return format!("is retrying after a failure ({halt})");
        }
        let others: u32 = image_cache.jobs.values().map(|job| job.progress.functions().0).sum();
        match image_cache.jobs.get(hash).map_or((0, 0), |job| job.progress.functions()) {
            (_, 0) if others > 0 => format!("has compiled {others} functions of another image"),
            (_, 0) => format!("has {bytes} bytes of it"),
            (done, total) if done == total => "is linking it".into(),
            (done, total) => format!("has compiled {done} of {total} functions"),
        }
    }

    /// Starts preparing an image, unless that is already in progress.
    ///
    /// # Errors
    /// `not-found` if the image was not uploaded; `exhausted` if the queue is full.
    pub(crate) fn prepare(&self, hash: &Hash) -> Result<ImageStatus> {
        self.check_present(hash)?;
        self.prepare_from_anywhere(hash)
    }

    /// As `prepare`, but fetches a missing image from another node.
    ///
    /// # Errors
    /// `exhausted` if the queue is full.
    pub(crate) fn prepare_from_anywhere(&self, hash: &Hash) -> Result<ImageStatus> {
        if self.find(hash).is_none() {
            self.enqueue(hash, false)?;
        }
        Ok(self.status(hash))
    }

    /// Returns a locally stored image, waiting for compilation if needed.
    ///
    /// # Errors
    /// `not-found` if the image was not uploaded, or the sandbox's rejection.
    pub(crate) fn here(&self, hash: &Hash) -> Result<Arc<Image>> {
        if self.find(hash).is_none() {
            self.check_present(hash)?;
        }
        self.load(hash, false).map_err(|halt| match self.image_cache.lock().is_closed {
            true => crate::halt::stopped("it is shutting down"),
            false => crate::halt::internal(halt),
        })?
    }

    fn check_present(&self, hash: &Hash) -> Result<()> {
        match self.is_present(hash) {
            true => Ok(()),
            false => Err(Error::not_found(format!(
                "image {hash}: not on this node; upload it first, with `althing deploy`"
            ))),
        }
    }

    /// Returns the cached image or rejection, if any.
    fn find(&self, hash: &Hash) -> Option<Result<Arc<Image>>> {
        let image_cache = self.image_cache.lock();
        if let Some(image) = image_cache.ready.get(hash) {
            return Some(Ok(Arc::clone(image)));
        }
        match image_cache.failures.get(hash) {
            Some(Failure::Refused(error)) => Some(Err(error.clone())),
            _ => None,
        }
    }

    /// Waits until the image is compiled. `is_urgent` means that it blocks the apply thread.
    fn load(&self, hash: &Hash, is_urgent: bool) -> Loaded {
        if let Some(found) = self.find(hash) {
            return Ok(found);
        }
        if ahead::give_up() {
            return Err(Halt::new(format!("image {hash}: is not ready")));
        }
        if let Some(image) = self.engine.cached(hash) {
            let loaded = Ok(Ok(Arc::new(image)));
            self.image_cache.lock().keep(hash, &loaded);
            return loaded;
        }
        let job = self.enqueue(hash, is_urgent).map_err(|error| Halt::new(error.message))?;
        let mut image_cache = self.image_cache.lock();
        self.changed
            .wait_while(&mut image_cache, |it| job.outcome.get().is_none() && !it.is_closed);
        if is_urgent {
            (image_cache.waits_for, image_cache.is_nowhere) = (None, false);
        }
        let loaded = job.outcome.get().cloned();
        loaded
            .unwrap_or_else(|| Err(Halt::new(format!("image {hash}: the realm is shutting down"))))
    }

    /// Finds or queues the compile job for `hash`. Urgent jobs survive a failed fetch, because the fetch thread checks
    /// `waits_for` under the same lock before failing a job.
    fn enqueue(&self, hash: &Hash, is_urgent: bool) -> Result<Arc<Job>> {
        let mut image_cache = self.image_cache.lock();
        if is_urgent {
            image_cache.waits_for = Some(*hash);
            // Wake the fetch threads: a missing image now moves to the priority lane.
            self.changed.notify_all();
        }
        if let Some(job) = image_cache.jobs.get(hash) {
            let job = Arc::clone(job);
            if is_urgent
                && let Some(at) = image_cache.queue.iter().position(|queued| queued == hash)
            {
                image_cache.queue.swap(0, at);
            }
            return Ok(job);
        }
        if image_cache.queue.len() + image_cache.absent.len() >= WAITING_MAX && !is_urgent {
            return Err(Error::exhausted(format!(
                "image {hash}: {WAITING_MAX} others are waiting to be compiled; try again later"
            ))
            .retry_after_ms(1_000));
        }
        let job = Arc::<Job>::default();
        image_cache.jobs.insert(*hash, Arc::clone(&job));
        match is_urgent {
            true => image_cache.queue.push_front(*hash),
            false => image_cache.queue.push_back(*hash),
        }
        self.changed.notify_all();
        Ok(job)
    }

    /// Blocks until `find` returns work. Returns `None` on shutdown.
    fn wait_for<T>(&self, find: impl Fn(&mut ImageCache) -> Option<T>) -> Option<T> {
        let mut image_cache = self.image_cache.lock();
        while !image_cache.is_closed {
            if let Some(found) = find(&mut image_cache) {
                return Some(found);
            }
            self.changed.wait(&mut image_cache);
        }
        None
    }
}

fn missing(hash: &Hash, why: &str) -> Halt {
    Halt::new(format!("image {hash}: missing on this node{why}; upload it again, then restart"))
}

/// Reads the component bytes of a just-compiled image.
pub(crate) fn component(blobs: &Blobs, hash: &Hash) -> Result<Vec<u8>, Halt> {
    let bytes = blobs.get(hash).map_err(|error| Halt::new(format!("image {hash}: {error}")))?;
    bytes.ok_or_else(|| missing(hash, ""))
}

impl Owner for NodeImages {
    fn held(&self) -> Result<BTreeSet<Hash>> {
        Ok(self.kept.hashes())
    }
}

impl Images for NodeImages {
    fn image(&self, hash: &Hash) -> Loaded {
        let is_apply = IS_APPLY.get();
        if is_apply {
            self.kept.note(hash);
        }
        self.load(hash, is_apply)
    }

    fn ready(&self, hash: &Hash) -> Option<Arc<Image>> {
        self.find(hash)?.ok()
    }

    fn component(&self, hash: &Hash) -> Result<Vec<u8>, Halt> {
        component(&self.blobs, hash)
    }
}

#[cfg(test)]
mod tests;
