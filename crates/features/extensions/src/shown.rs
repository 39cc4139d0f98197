//! An extension as shown to users and clients. Each node derives this from its own state.

use crate::{
    Extensions, InstanceShown, Limits, Manifest, Permit, Placement, instances,
    permit::{GrantRequest, words},
    record::{Record, Version},
    signer::{Grants, Signer, grants_of},
};
use althing_capsules::Capsules;
use althing_context::NodeContext;
use althing_protocol::{Result, v1};
use althing_realm::{Freshness, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// An extension of the realm.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Extension {
    /// The name.
    pub name: String,
    /// The public key with which it signs.
    pub key: String,
    /// The state that its nodes last reported. If one instance is failing, so is the extension.
    pub state: State,
    /// If it is failing, the reason.
    pub trouble: Option<String>,
    /// Events that were skipped since the last reload, because the guest trapped or exceeded a limit.
    pub skipped: u64,
    /// The members that run it, or should run it.
    #[serde(default)]
    pub instances: Vec<InstanceShown>,
    /// Whether a key from before the last rotation still has its grants.
    pub needs_rekey: bool,
    /// The version that is running.
    pub active: Option<VersionShown>,
    /// The version that is waiting to be activated.
    pub staged: Option<VersionShown>,
    /// What the owner must approve before the staged version can run, one sentence each.
    pub waits_for: Vec<String>,
    /// The sentences of `waits_for` that are about limits or the publisher, and not about grants.
    pub cautions: Vec<String>,
    /// The versions for a rollback. The version that was active last comes first.
    pub earlier: Vec<VersionShown>,
    /// The settings of the active version.
    pub settings: BTreeMap<String, String>,
    /// The grants of its key. Grants for `any` and for roles count too, and are not listed.
    pub grants: Vec<Granted>,
}

/// The state of an extension.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// No version is active yet.
    Waiting,
    /// No node has started the active version yet.
    Starting,
    /// It is running.
    Running,
    /// It fails to start or to handle an event, or no member can run it. The nodes keep trying.
    Failing,
    /// The owner has disabled it.
    Disabled,
}

/// A package that is stored in the realm.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct VersionShown {
    /// Identifies the component, manifest and publisher together.
    pub id: String,
    /// The version in the manifest.
    pub version: String,
    /// The description in the manifest.
    pub description: String,
    /// BLAKE3 of the component.
    pub image: String,
    /// The public key that signed the component.
    pub publisher: Option<String>,
    /// The paths that it watches.
    pub events: Vec<String>,
    /// The topics to which it subscribes.
    #[serde(default)]
    pub topics: Vec<String>,
    /// The nodes on which it may run.
    #[serde(default)]
    pub placement: Placement,
    /// Whether a lease keeps it to one instance.
    #[serde(default)]
    pub single: bool,
    /// Its limits.
    #[serde(deserialize_with = "althing_operations::known_fields")]
    pub limits: Limits,
    /// The grants that it asks for.
    pub requests: Vec<RequestShown>,
}

/// One request for the owner to approve.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RequestShown {
    /// The purpose, in the author's words.
    pub reason: String,
    /// The grants in the node's words, like "read and write everything under /notes".
    pub words: Vec<String>,
    /// The grants.
    pub grants: Vec<Permit>,
    /// Whether the extension has them all.
    pub granted: bool,
}

/// A grant that an extension has.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Granted {
    /// The grant.
    pub grant: Permit,
    /// The grant in words.
    pub words: String,
}

impl Extensions {
    /// All extensions by name, or only the extension `name`. No grant is checked.
    ///
    /// # Errors
    /// `not-found` for `name`; the reason why this node lacks the realm keys.
    pub async fn list(&self, read: Freshness, name: Option<String>) -> Result<Vec<Extension>> {
        let node = self.node.clone();
        let all = self.capsules.inspect(read, move |capsules, view| {
            let names = name.map_or_else(|| Record::names(view), |name| Ok(vec![name]))?;
            if names.is_empty() {
                return Ok(Vec::new());
            }
            let grants = node.realm.grant_list(view)?;
            let members = node.realm.members()?;
            let shown = |name| Extension::of(&node, capsules, view, &grants, &members, name);
            names.into_iter().map(shown).collect()
        });
        all.await
    }

    /// One extension, with all changes up to now.
    pub(crate) async fn show(&self, name: &str) -> Result<Extension> {
        Ok(self.list(Freshness::Linearizable, Some(name.to_owned())).await?.remove(0))
    }
}

impl Extension {
    fn of(
        node: &NodeContext,
        capsules: &Capsules,
        view: &View,
        grants: &Grants,
        members: &[v1::Member],
        name: String,
    ) -> Result<Self> {
        let record = Record::require(view, &name)?;
        let signer = Signer::of(capsules, view, &name)?;
        let (state, trouble, instances) = instances::of(node, view, members, &record)?;
        let key = signer.key().public();
        let shown = |version| VersionShown::of(version, &signer);
        let granted = |grant| Granted { words: words([&grant]).concat(), grant };
        let active = record.active.as_ref();
        let staged = record.staged.as_ref();
        Ok(Self {
            name,
            key: key.to_string(),
            state,
            trouble,
            skipped: instances.iter().map(|instance| instance.skipped).sum(),
            instances,
            needs_rekey: signer.is_stale(),
            active: active.map(shown),
            staged: staged.map(shown),
            waits_for: staged.map(|staged| staged.news(active)).unwrap_or_default(),
            cautions: staged.map(|staged| staged.cautions(active)).unwrap_or_default(),
            earlier: record.earlier.iter().map(shown).collect(),
            settings: record.settings(),
            grants: grants_of(grants, &key).map(|(_, it)| granted(Permit::of(it))).collect(),
        })
    }
}

impl VersionShown {
    fn of(kept: &Version, signer: &Signer) -> Self {
        let may = signer.asker();
        let request = |GrantRequest { reason, permits }| RequestShown {
            reason,
            words: words(&permits),
            granted: permits.iter().all(|permit| may(&permit.need())),
            grants: permits.into_iter().collect(),
        };
        let Version { manifest, image, publisher, asked } = kept.clone();
        let Manifest { version, description, events, topics, placement, single, limits, .. } =
            manifest;
        let requests = asked.into_iter().map(request).collect();
        Self {
            id: kept.id(),
            version,
            description,
            image,
            publisher,
            events,
            topics,
            placement,
            single,
            limits,
            requests,
        }
    }
}
