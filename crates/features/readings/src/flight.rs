//! Readings on their way into the realm.

use crate::claim;
use crate::newest::Newest;
use crate::series::{READINGS, Series};
use crate::store;
use crate::submit::submit;
use crate::waiting::Load;
use althing_operations::{Freshness, task::spawn};
use althing_protocol::{Result, SecretKey};
use althing_realm::{Realm, View};
use std::ops::ControlFlow;
use std::sync::Arc;
use tokio::task::JoinHandle;

/// Readings on their way.
pub(crate) struct Flight {
    pub(crate) task: JoinHandle<Result<Landed>>,
    /// Kept until the realm has it.
    pub(crate) load: Load,
}

/// What is known once they are there.
pub(crate) struct Landed {
    pub(crate) node: String,
    /// The readings that the realm had before, if this was the first flight.
    pub(crate) known: Vec<(String, Newest)>,
}

impl Flight {
    /// Sends `load` off. The first flight finds out which name `node` has.
    pub(crate) fn start(
        realm: &Arc<Realm>,
        secret: &SecretKey,
        wish: &str,
        node: Option<String>,
        load: Load,
        now_us: u64,
    ) -> Self {
        let (realm, secret, wish) = (Arc::clone(realm), secret.clone(), wish.to_owned());
        let mut taken = load.clone();
        let task = spawn(async move {
            let (node, known) = match node {
                Some(node) => (node, Vec::new()),
                None => {
                    let node = claim::claim(&realm, &secret, &wish).await?;
                    let known = known(&realm.view(Freshness::Linearizable).await?, &node)?;
                    (node, known)
                }
            };
            taken.retain_newest(|name, newest| {
                let mut others = known.iter().filter(|(other, _)| other == name);
                others.all(|(_, other)| newest.time_us > other.time_us || other.time_us > now_us)
            });
            submit(&realm, &secret, taken.writes(&node)).await?;
            Ok(Landed { node, known })
        });
        Self { task, load }
    }
}

/// The newest readings of `node`, by `PLUGIN/NAME`.
pub(crate) fn known(view: &View, node: &str) -> Result<Vec<(String, Newest)>> {
    let mut known = Vec::new();
    store::each(view, &format!("{READINGS}{node}/"), None, |key, stored| {
        if let (Some(series), Some(newest)) =
            (Series::of_newest(&key), Newest::parse(&stored.value))
        {
            known.push((format!("{}/{}", series.plugin, series.name), newest));
        }
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(known)
}
