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
/// Failures that are remembered.
const FAILURES_MAX: usize = 256;

#[derive(Default)]
pub(super) struct ImageCache {
    pub(super) ready: HashMap<Hash, Arc<Image>>,
    /// Why the last attempt failed. A refusal stays, a failure of this node may be tried again.
    pub(super) failures: BTreeMap<Hash, Failure>,
    /// The jobs that are queued or running.
    pub(super) jobs: HashMap<Hash, Arc<Job>>,
    /// Jobs that wait for the compiler.
    pub(super) queue: VecDeque<Hash>,
    /// Jobs that wait for their bytes. A job stays here during its transfer.
    pub(super) absent: VecDeque<Hash>,
    /// Images that programs ran when the realm was opened, until their first job ends.
    pub(super) first: BTreeSet<Hash>,
    pub(super) is_closed: bool,
    /// The image that apply needs and that is not ready.
    pub(super) waits_for: Option<Hash>,
    /// Whether no node that answers has that image.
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
    /// Ends the job of an image.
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
