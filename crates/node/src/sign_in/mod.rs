//! Sign-in codes, which carry a person's token to a browser that lacks it.
//!
//! The browser gets the same token, so it has the same rights, and loses them at the same moment. These are routes and
//! not operations, which keeps them out of reach of extensions, apps and assistants.

mod codes;
mod sealed;
mod secret;
mod spares;

pub(crate) use codes::{NewCode, Redeemed};

use crate::visitors;
use althing_capsules::{Capsules, need};
use althing_context::{Feature, NodeContext};
use althing_operations::{Freshness, Operation};
use althing_protocol::{PublicKey, Result};
use althing_realm::GrantTable;
use althing_webdav::Guesses;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Makes and redeems codes, and keeps the spare tokens from which owners make them.
pub(crate) struct SignIns {
    node: NodeContext,
    capsules: Arc<Capsules>,
    guesses: Guesses,
}

impl SignIns {
    pub(crate) fn new(node: NodeContext, capsules: &Arc<Capsules>) -> Arc<Self> {
        Arc::new(Self { node, capsules: Arc::clone(capsules), guesses: Guesses::default() })
    }

    /// The read is linearizable, so no member overlooks a revocation, and later local reads are as fresh.
    async fn household(&self) -> Result<Household> {
        let guests = self.capsules.inspect(Freshness::Linearizable, |it, view| it.link_keys(view));
        let guests = guests.await?;
        let (grants, now_us) = self.capsules.realm().grants()?;
        let people = visitors::named(&grants)
            .into_iter()
            .filter(|(_, key)| grants.names(key, now_us) && !guests.contains(key))
            .map(|(name, key)| (key, name))
            .collect();
        let owners = owners(&grants, now_us).difference(&guests).copied().collect();
        Ok(Household { people, owners, now_us })
    }
}

impl Feature for SignIns {
    fn name(&self) -> &'static str {
        "sign-in codes"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }
}

/// Who has access at one moment.
struct Household {
    /// The names of the valid realm-wide tokens, without guests.
    people: BTreeMap<PublicKey, String>,
    /// The keys that may grant. Another person's token gives them no right that they could not take.
    owners: BTreeSet<PublicKey>,
    now_us: u64,
}

fn owners(grants: &GrantTable, now_us: u64) -> BTreeSet<PublicKey> {
    let granting = need("grant", "");
    grants
        .subjects()
        .filter(|subject| grants.allows(*subject, &granting, now_us))
        .filter_map(|subject| subject.to_string().strip_prefix("key:")?.parse::<PublicKey>().ok())
        .filter(|key| grants.names(key, now_us))
        .collect()
}
