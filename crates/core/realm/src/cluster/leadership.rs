//! Hands over the leadership, on request or before the node stops.

use super::{
    Cluster, body_of,
    forward::{Leader, no_leader},
    kind, number,
};
use crate::Realm;
use althing_protocol::{Error, Result};
use bytes::Bytes;
use std::time::Duration;

/// Timeout for a handover, including the election.
const HAND_OVER_WAIT: Duration = Duration::from_secs(15);
/// Names the message's body in errors.
const WHO: &str = "id of the next leader";
/// Stands for "the fittest voter" in a message. No member has this id.
const ANY: u64 = 0;

impl Realm {
    /// Makes the leader hand over to voter `to`, or else to the fittest other voter. Works on any node. Returns the new
    /// leader.
    ///
    /// # Errors
    /// `conflict` when that voter cannot lead now; `unavailable` when there is no leader.
    pub async fn transfer_leader(&self, to: Option<u64>) -> Result<u64> {
        self.core.stop.check()?;
        match self.core.cluster.leader()? {
            Leader::Here => self.core.cluster.hand_over(to).await,
            Leader::At(id) => {
                let body = body_of(to.unwrap_or(ANY));
                let ask = self.core.cluster.links.ask(id, kind::TRANSFER, body, HAND_OVER_WAIT);
                number(WHO, &ask.await?)
            }
            Leader::Nowhere => Err(no_leader()),
        }
    }
}

impl Cluster {
    /// Serves another member's request for a handover.
    pub(super) async fn hand_over_for(&self, body: &[u8]) -> Result<Bytes> {
        let to = Some(number(WHO, body)?).filter(|id| *id != ANY);
        self.hand_over(to).await.map(body_of)
    }

    /// Before a shutdown: stops standing for election, and hands over if this node leads. Otherwise the realm would
    /// have no leader until the others notice.
    pub(crate) async fn step_aside(&self) {
        let Ok(log) = self.log() else { return };
        let standing = log.standing();
        if standing.members.voters.len() <= 1 {
            return;
        }
        log.set_campaigns(false);
        if standing.leads
            && let Err(error) = self.hand_over(None).await
        {
            tracing::warn!(%error, "handing over the leadership before stopping failed");
        }
    }

    /// Gives the leadership to voter `to`, or else to the fittest that takes it.
    pub(super) async fn hand_over(&self, to: Option<u64>) -> Result<u64> {
        let log = self.log()?;
        if let Some(to) = to {
            log.transfer_leader(to).await?;
            return Ok(to);
        }
        let mut failed = Error::conflict(
            "leadership: no other voter is able to take over; see `althing members`",
        );
        for successor in self.successors() {
            match log.transfer_leader(successor).await {
                Ok(()) => return Ok(successor),
                Err(error) => failed = error.into(),
            }
        }
        Err(failed)
    }
}
