//! The bounded queues that feed the log on this node.

use super::{Answer, Arrival, shares::Shares};
use crate::{Options, authors::Authors, halt::internal, proposer::Proposal};
use althing_protocol::{Error, Result};
use arc_swap::ArcSwapOption;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// Capacity of the channel for envelopes awaiting the intake's checks.
const ARRIVALS_MAX: usize = 1_024;
/// Capacity of the channel for tick and checkpoint proposals.
const OWN_PROPOSALS_MAX: usize = 64;
/// The retry delay for callers when the queue is full, in milliseconds.
const QUEUE_RETRY_MS: u64 = 50;

/// Limits the number and total size of in-flight envelopes. Cannot be reopened once closed.
pub(crate) struct Intake {
    envelopes: Arc<Semaphore>,
    bytes: Arc<Semaphore>,
    envelopes_max: usize,
    pub(crate) authors: Authors,
    pub(crate) shares: Arc<Shares>,
    /// The channel to the intake's checks.
    pub(crate) arrivals: ArcSwapOption<mpsc::Sender<Arrival>>,
    pub(crate) proposals: ArcSwapOption<mpsc::Sender<Proposal>>,
}

impl Intake {
    /// Creates the queue, along with the receivers for the intake task and the proposer.
    pub(crate) fn new(
        options: &Options,
    ) -> (Self, mpsc::Receiver<Arrival>, mpsc::Receiver<Proposal>) {
        let (arrivals_in, arrivals) = mpsc::channel(ARRIVALS_MAX);
        let (proposals_in, proposals) = mpsc::channel(OWN_PROPOSALS_MAX);
        let intake = Self {
            envelopes: Arc::new(Semaphore::new(options.queue_envelopes_max)),
            bytes: Arc::new(Semaphore::new(options.queue_bytes_max)),
            envelopes_max: options.queue_envelopes_max,
            authors: Authors::default(),
            shares: Arc::default(),
            arrivals: ArcSwapOption::from_pointee(arrivals_in),
            proposals: ArcSwapOption::from_pointee(proposals_in),
        };
        (intake, arrivals, proposals)
    }

    /// # Errors
    /// `exhausted` when the queue is full. The caller is refused at once instead of waiting.
    pub(crate) fn enter(&self, bytes: usize) -> Result<[OwnedSemaphorePermit; 2]> {
        let full = |_| {
            Error::exhausted("queue of the realm: full; try again shortly")
                .retry_after_ms(QUEUE_RETRY_MS)
        };
        let bytes = u32::try_from(bytes).map_err(internal)?;
        let one = Arc::clone(&self.envelopes).try_acquire_owned().map_err(full)?;
        let bytes = Arc::clone(&self.bytes).try_acquire_many_owned(bytes).map_err(full)?;
        Ok([one, bytes])
    }

    pub(crate) fn waiting(&self) -> usize {
        self.envelopes_max.saturating_sub(self.envelopes.available_permits())
    }

    /// Proposes an entry that the realm itself created.
    pub(crate) async fn propose(&self, entry: Vec<u8>, answer: Option<Answer>) -> Result<()> {
        let proposal = Proposal { entry, answer, _permits: None, _place: None };
        let closed = || Error::unavailable("realm: is shutting down on this node");
        let proposals = self.proposals.load_full().ok_or_else(closed)?;
        proposals.send(proposal).await.map_err(|_| closed())
    }
}
