//! The handle of mail on one node.

use crate::{AccountList, follow, status};
use althing_neighbours::Site;
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use parking_lot::{Mutex, MutexGuard};
use std::{collections::BTreeSet, sync::Arc};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// Follows the realm's mail accounts, and runs single fetches. No method checks a grant.
pub struct Mail {
    pub(crate) site: Arc<Site>,
    pub(crate) tasks: TaskTracker,
    pub(crate) stopping: CancellationToken,
    /// The accounts at which this node works. A lease keeps only the other nodes out.
    busy: Mutex<BTreeSet<String>>,
}

/// While it lives, no other task of this node works at the account.
pub(crate) struct Turn {
    mail: Arc<Mail>,
    name: String,
}

impl Mail {
    /// A member competes for the lease on each connected account.
    pub fn start(site: &Arc<Site>) -> Arc<Self> {
        let mail = Arc::new(Self {
            site: Arc::clone(site),
            tasks: TaskTracker::new(),
            stopping: CancellationToken::new(),
            busy: Mutex::default(),
        });
        if !site.realm.observes() {
            mail.tasks.spawn(follow::run(Arc::clone(&mail)));
        }
        mail.tasks.close();
        mail
    }

    /// Tells the work to end, at once. The future waits until the node has given up its leases.
    pub fn stop(&self) -> impl Future<Output = ()> {
        self.stopping.cancel();
        self.tasks.wait()
    }

    /// The accounts and their states, whichever nodes follow them.
    ///
    /// # Errors
    /// `unavailable` when the state cannot be as fresh as `read`.
    pub async fn accounts(&self, read: Freshness) -> Result<AccountList> {
        status::read(&self.site, read).await
    }

    pub(crate) fn turn(self: &Arc<Self>, name: &str) -> Result<Turn> {
        match self.busy().insert(name.to_owned()) {
            true => Ok(Turn { mail: Arc::clone(self), name: name.to_owned() }),
            false => Err(occupied(name)),
        }
    }

    fn busy(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.busy.lock()
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.mail.busy().remove(&self.name);
    }
}

pub(crate) fn occupied(name: &str) -> Error {
    Error::conflict(format!("account {name}: another fetch runs; try again when it has ended"))
}
