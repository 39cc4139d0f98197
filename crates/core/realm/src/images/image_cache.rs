//! The images in memory: compiled, failed, or queued.

use super::Loaded;
use althing_machine::Halt;
use althing_protocol::{Error, Hash};
use althing_sandbox::{Image, Progress};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap, VecDeque},
    sync::{Arc, OnceLock},
};

/// The limit on compiled images in memory. Above it, unused ones are evicted.
const READY_MAX: usize = 64;
/// Maximum number of cached failures.
const FAILURES_MAX: usize = 256;

#[derive(Default)]
pub(super) struct ImageCache {
    pub(super) ready: HashMap<Hash, Arc<Image>>,
    /// Last failure per image. Rejections are permanent, while node failures can be retried.
    pub(super) failures: BTreeMap<Hash, Failure>,
    /// The jobs that are queued or running.
    pub(super) jobs: HashMap<Hash, Arc<Job>>,
    /// Jobs that wait for the compiler.
    pub(super) queue: VecDeque<Hash>,
    /// Jobs whose image is waiting to be fetched or is being fetched.
    pub(super) absent: VecDeque<Hash>,
    /// Images active at startup whose first compile job has not finished.
    pub(super) first: BTreeSet<Hash>,
    pub(super) is_closed: bool,
    /// The image currently blocking the apply thread.
    pub(super) waits_for: Option<Hash>,
    /// Whether the `waits_for` image is missing from all reachable nodes.
    pub(super) is_nowhere: bool,
}

#[derive(Clone)]
pub(super) enum Failure {
    Refused(Error),
    Node(Halt),
}

#[derive(Default)]
pub(super) struct Job {
    pub(super) progress: Arc<Progress>,
    pub(super) outcome: OnceLock<Loaded>,
}

impl ImageCache {
    /// Caches the result and completes the image's job.
    pub(super) fn end(&mut self, hash: &Hash, loaded: Loaded) {
        self.keep(hash, &loaded);
        self.first.remove(hash);
        if let Some(job) = self.jobs.remove(hash) {
            job.outcome.get_or_init(|| loaded);
        }
    }

    pub(super) fn keep(&mut self, hash: &Hash, loaded: &Loaded) {
        let failure = match loaded {
            Ok(Ok(image)) => {
                if self.ready.len() >= READY_MAX {
                    self.ready.retain(|_, image| Arc::strong_count(image) > 1);
                }
                self.ready.insert(*hash, Arc::clone(image));
                self.failures.remove(hash);
                return;
            }
            Ok(Err(error)) => Failure::Refused(error.clone()),
            Err(halt) => {
                tracing::error!(%hash, %halt, "preparing an image failed");
                Failure::Node(halt.clone())
            }
        };
        if self.failures.len() >= FAILURES_MAX {
            self.failures.pop_first();
        }
        self.failures.insert(*hash, failure);
    }
}
