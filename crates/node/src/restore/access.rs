//! Who has access in a restored or recovered state, which knows nothing of later revocations.

use althing_apps::HOOK_RECORDS;
use althing_capsules::share;
use althing_machine::{Halt, Images, Machine};
use althing_protocol::{Error, Hash, PublicKey, RealmId, Result};
use althing_realm::{GrantTable, View, kv};
use althing_sandbox::Image;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The tokens, links and webhooks that a restored or recovered realm accepts.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RestoredAccess {
    /// The names of the realm's tokens.
    pub people: Vec<String>,
    /// The number of shared links. Their terms are sealed, so this includes some that have ended.
    pub links: u64,
    /// Whether any app has a webhook.
    pub has_webhooks: bool,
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
        let tokens = grants.tokens().filter(|(_, key)| grants.names(key, now_us));
        let people = tokens.map(|(name, _)| name.to_owned());
        // A guest token has a record too, but is listed by its name.
        let is_token = |key: &str| {
            key.parse::<PublicKey>().is_ok_and(|key| grants.roles(&key).next().is_some())
        };
        let records = kv::below(view, share::RECORDS)?;
        let links = records.iter().filter(|(key, _)| !is_token(key));
        let has_webhooks = !kv::below(view, HOOK_RECORDS)?.is_empty();
        Ok(Self { people: people.collect(), links: links.count() as u64, has_webhooks })
    }
}

/// Reading grants runs no program.
struct NoImages;

impl Images for NoImages {
    fn image(&self, _: &Hash) -> Result<Result<Arc<Image>>, Halt> {
        Err(Halt::new("no image is run while the node is stopped"))
    }
}
