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
/// Description of the request body, for error messages.
const BODY_DESCRIPTION: &str = "id of the next leader";
/// Sentinel member id that selects the best available voter.
const ANY: u64 = 0;

impl Realm {
    /// Transfers leadership to voter `to`, or to the best other voter if `None`, and returns the new leader. Can be
    /// called on any node.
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
                number(BODY_DESCRIPTION, &ask.await?)
            }
            Leader::Nowhere => Err(no_leader()),
        }
    }
}

impl Cluster {
    /// Serves another member's request for a handover.
    pub(super) async fn hand_over_for(&self, body: &[u8]) -> Result<Bytes> {
        let to = Some(number(BODY_DESCRIPTION, body)?).filter(|id| *id != ANY);
        self.hand_over(to).await.map(body_of)
    }

    /// Stops campaigning and transfers leadership before a shutdown. Otherwise the realm would be leaderless until the
    /// others time out.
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

    /// Transfers leadership to voter `to`, or to the best voter that accepts it if `None`.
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
