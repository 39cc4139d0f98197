//! Who has access in a restored or recovered state, which knows nothing of later revocations.

use crate::visitors;
use althing_machine::{Halt, Images, Machine, Recovery};
use althing_protocol::{Error, Hash, PublicKey, RealmId, Result};
use althing_realm::{GrantTable, View, kv};
use althing_sandbox::Image;
use serde::Serialize;
use std::sync::Arc;

/// The records of shared links, by the guest's key.
const LINKS: &str = "/.althing/nodes/links/";

/// The tokens and links that a restored or recovered realm accepts.
#[derive(Clone, Debug, Serialize)]
pub struct RestoredAccess {
    /// The names of the realm's tokens.
    pub people: Vec<String>,
    /// The number of shared links. Their terms are sealed, so this includes some that have ended.
    pub links: u64,
}

impl RestoredAccess {
    /// Reads the state of a stopped realm. Blocks.
    pub(crate) fn at_rest(realm: RealmId, view: &View) -> Result<Self> {
        let machine = Machine::new(realm, Arc::new(NoImages), Vec::new());
        let grants = machine.grants(view).map_err(|halt| Error::internal(halt.to_string()))?;
        Self::of(view, &grants)
    }

    /// Blocks.
    pub(crate) fn of(view: &View, grants: &GrantTable) -> Result<Self> {
        let now_us = view.applied().timestamp_us;
        let recovered_at = recovered_at(view)?;
        let tokens = visitors::named(grants).into_iter();
        let people = tokens.filter(|(_, key)| grants.names(key, now_us)).map(|(name, _)| name);
        // A guest token has a record too, but is listed by its name.
        let is_token = |key: &str| {
            key.parse::<PublicKey>().is_ok_and(|key| grants.roles(&key).next().is_some())
        };
        let records = kv::below(view, LINKS)?;
        let links = records.iter().filter(|(key, it)| it.create <= recovered_at && !is_token(key));
        Ok(Self { people: people.collect(), links: links.count() as u64 })
    }

    /// Whether there are neither tokens nor links.
    pub fn is_empty(&self) -> bool {
        self.people.is_empty() && self.links == 0
    }
}

/// The log index of the last restore or recovery, or 0 if there was none. Blocks.
pub(crate) fn recovered_at(view: &View) -> Result<u64> {
    let recovery = Recovery::of(view).map_err(|halt| Error::internal(halt.to_string()))?;
    Ok(recovery.map_or(0, |it| it.index))
}

/// Reading grants runs no program.
struct NoImages;

impl Images for NoImages {
    fn image(&self, _: &Hash) -> Result<Result<Arc<Image>>, Halt> {
        Err(Halt::new("no image is run while the node is stopped"))
    }
}
