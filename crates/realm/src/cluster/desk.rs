//! The seam for work that only the leader does: each member can ask the leader about that work.

use super::{forward::Leader, kind};
use crate::{Realm, realm::Core};
use althing_protocol::{Error, Result};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::{
    sync::{Arc, Weak},
    time::Duration,
};

/// Answers questions while this node leads.
pub trait Desk: Send + Sync {
    /// Answers a member. That member has checked the grants of its caller.
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>>;
}

impl Realm {
    /// Names the desk of this node. Only the first call counts.
    pub fn open_desk(&self, desk: Weak<dyn Desk>) {
        self.core.cluster.desk.get_or_init(|| desk);
    }

    /// Asks the [`Desk`] of the leader, which may be this node. Another node must answer `within` this time.
    ///
    /// # Errors
    /// `unavailable` when no leader answers, and the errors of the desk.
    pub async fn ask_leader(&self, question: Bytes, within: Duration) -> Result<Bytes> {
        match self.core.leader()? {
            Leader::Here => answer(&self.core, question).await,
            Leader::At(id) => self.core.cluster.links.ask(id, kind::DESK, question, within).await,
            Leader::Nowhere => Err(changing()),
        }
    }
}

pub(super) async fn answer(core: &Core, question: Bytes) -> Result<Bytes> {
    let desk = core.cluster.desk.get().and_then(Weak::upgrade).filter(|_| core.cluster.leads());
    desk.ok_or_else(changing)?.answer(question).await
}

fn changing() -> Error {
    Error::unavailable("leader: is changing; try again").retry_after_ms(200)
}
