//! An in-flight write of readings to the realm.

use crate::newest::Newest;
use crate::store::fenced_transactions;
use crate::submit::submit_transactions;
use crate::waiting::Waiting;
use crate::{Recorder, claim, list};
use althing_operations::{Freshness, task::spawn};
use althing_protocol::Result;
use althing_realm::View;
use std::{collections::BTreeMap, sync::Arc};
use tokio_util::task::AbortOnDropHandle;

/// An in-flight write.
pub(crate) struct Flight {
    /// Returns the node's name and, for the first write, the readings that the realm already had.
    pub(crate) task: AbortOnDropHandle<Result<(String, BTreeMap<String, Newest>)>>,
    /// The data being written, retained until it is committed.
    pub(crate) load: Waiting,
}

impl Flight {
    /// Submits `load`. The first write also resolves the name of `node`.
    pub(crate) fn start(of: &Recorder, node: Option<String>, load: Waiting, now_us: u64) -> Self {
        let realm = Arc::clone(&of.realm);
        let secret = of.secret.clone();
        let wish = of.wish.clone();
        let fence = of.fence.clone();
        let mut taken = load.clone();
        let task = spawn(async move {
            let (node, known) = match node {
                Some(node) => (node, BTreeMap::new()),
                None => {
                    let node = claim::claim(&realm, &secret, &wish).await?;
                    let known = known(&realm.view(Freshness::Linearizable).await?, &node)?;
                    (node, known)
                }
            };
            // The realm may have a newer reading from before this node was started.
            taken.newest.retain(|name, newest| {
                known.get(name).is_none_or(|it| newest.time_us > it.time_us || it.time_us > now_us)
            });
            let transactions = fenced_transactions(taken.writes(&node), fence.as_ref());
            submit_transactions(&realm, &secret, transactions).await?;
            Ok((node, known))
        });
        Self { task: AbortOnDropHandle::new(task), load }
    }
}

/// The newest readings of `node`, by `PLUGIN/NAME`.
pub(crate) fn known(view: &View, node: &str) -> Result<BTreeMap<String, Newest>> {
    let mut known = BTreeMap::new();
    list::each(view, node, |series, newest, _| {
        known.insert(format!("{}/{}", series.plugin, series.name), newest);
        Ok(())
    })?;
    Ok(known)
}
