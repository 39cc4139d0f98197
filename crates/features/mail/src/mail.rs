//! The per-node mail service.

use crate::{follow, operations, problems, scope, status};
use althing_capsules::Capsules;
use althing_context::{Feature, NodeContext, ProblemKinds, Problems, RunningNode, Runs};
use althing_operations::Operation;
use althing_outbound::Outbound;
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::{
    collections::BTreeSet,
    sync::{Arc, Weak},
};

/// Syncs the realm's mail accounts and runs one-off fetches. Its methods do not check grants.
pub struct Mail {
    pub(crate) node: NodeContext,
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) outbound: Arc<Outbound>,
    /// Accounts in use on this node. Needed because a lease only excludes other nodes.
    busy: Mutex<BTreeSet<String>>,
}

/// A guard that keeps this node's other tasks from working on the account.
pub(crate) struct Turn {
    mail: Arc<Mail>,
    name: String,
}

impl Mail {
    /// Creates the service. Once started, it competes with other members for each connected account's lease.
    pub fn new(node: NodeContext, capsules: &Arc<Capsules>, outbound: &Arc<Outbound>) -> Arc<Self> {
        let capsules = Arc::clone(capsules);
        let outbound = Arc::clone(outbound);
        Arc::new(Self { node, capsules, outbound, busy: Mutex::default() })
    }

    pub(crate) fn turn(self: &Arc<Self>, name: &str) -> Result<Turn> {
        match self.busy.lock().insert(name.to_owned()) {
            true => Ok(Turn { mail: Arc::clone(self), name: name.to_owned() }),
            false => Err(occupied(name)),
        }
    }
}

impl Feature for Mail {
    fn name(&self) -> &'static str {
        "mail accounts"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::operations(&self)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.work("watching the accounts", Runs::OnMembers, &self, follow::Accounts::new);
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["mail-*"], are_found_late: true, ..ProblemKinds::default() }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move {
            let mut problems = problems::all(&status::read(self, Freshness::Local).await?, now_us);
            problems.present.extend(scope::problems(self).await?);
            Ok(problems)
        })
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.mail.busy.lock().remove(&self.name);
    }
}

pub(crate) fn occupied(name: &str) -> Error {
    Error::conflict(format!(
        "account {name}: another fetch is running; try again when it has finished"
    ))
}
