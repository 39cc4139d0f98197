//! Deletes the copies of people's tokens that 0.1.2 kept for its sign-in codes.

use super::People;
use althing_context::{Transaction, Wake, records};
use althing_operations::Freshness;
use althing_protocol::Result;
use std::{sync::Arc, time::Duration};

const PREFIX: &str = "/.althing/nodes/sign-in/";
/// Fits into one transaction.
const BATCH_MAX: usize = 32;
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl People {
    pub(super) async fn delete_spares(self: Arc<Self>) -> Result<Wake> {
        // Until then, a member of 0.1.2 may write more.
        if !self.node.realm.is_upgraded()? {
            return Ok(Wake::OnChange(POLL_INTERVAL));
        }
        let names =
            self.node.read(Freshness::Local, |view| records::names(view, PREFIX, BATCH_MAX));
        let keys = Vec::from_iter(names.await?.iter().map(|name| format!("{PREFIX}{name}")));
        if keys.is_empty() {
            return Ok(Wake::Never);
        }
        let deletion = keys.iter().fold(Transaction::default(), |all, key| all.delete(key));
        self.node.commit(deletion).await.map(|()| Wake::After(POLL_INTERVAL))
    }
}
