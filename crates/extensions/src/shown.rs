//! An extension as people and clients see it. Each node makes this of its own state.

use crate::{
    Extensions, Limits, Manifest, Permit,
    permit::{Asked, words},
    record::{Progress, Record, Version},
    signer::{Grants, Signer, grants_of},
};
use althing_capsules::Capsules;
use althing_protocol::Result;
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
    /// The leader's last word about it.
    pub state: State,
    /// If it is failing, the reason.
    pub trouble: Option<String>,
    /// Events that were skipped since the last reload, because the guest trapped or passed a limit.
    pub skipped: u64,
    /// Whether a key from before the last rotation still has its grants.
    pub needs_rekey: bool,
    /// The version that runs.
    pub active: Option<VersionShown>,
    /// The version that waits to be activated.
    pub staged: Option<VersionShown>,
    /// The things to which the owner must agree before the staged version runs, a sentence each.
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
    /// The leader has not started the active version yet.
    Starting,
    /// It runs.
    Running,
    /// Its start or an event fails. The leader tries again.
    Failing,
    /// The owner has disabled it.
    Disabled,
}

/// A package that the realm keeps.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct VersionShown {
    /// Names component, manifest and publisher together.
    pub id: String,
    /// The version in the manifest.
    pub version: String,
    /// The description in the manifest.
    pub description: String,
    /// BLAKE3 of the component.
    pub image: String,
    /// The public key that signed the component.
    pub publisher: Option<String>,
    /// The paths of which it hears.
    pub events: Vec<String>,
    /// Its limits.
    #[serde(deserialize_with = "althing_operations::known_fields")]
    pub limits: Limits,
    /// The grants that it asks for.
    pub requests: Vec<RequestShown>,
}

/// One question to the owner.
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
        let all = self.capsules.look(read, move |capsules, view| {
            let names = name.map_or_else(|| Record::names(view), |name| Ok(vec![name]))?;
            let grants =
                if names.is_empty() { Vec::new() } else { capsules.realm().grant_list(view)? };
            names.into_iter().map(|name| Extension::of(capsules, view, &grants, name)).collect()
        });
        all.await
    }

    /// One extension, with all changes up to now.
    pub(crate) async fn show(&self, name: &str) -> Result<Extension> {
        Ok(self.list(Freshness::Linearizable, Some(name.to_owned())).await?.remove(0))
    }
}

impl Extension {
    fn of(capsules: &Capsules, view: &View, grants: &Grants, name: String) -> Result<Self> {
        let (record, signer) = (Record::require(view, &name)?, Signer::of(capsules, view, &name)?);
        let progress = Progress::get(view, &name)?.filter(|progress| progress.run == record.run);
        let state = match &progress {
            _ if record.is_disabled => State::Disabled,
            _ if record.active.is_none() => State::Waiting,
            None => State::Starting,
            Some(Progress { trouble: None, .. }) => State::Running,
            Some(_) => State::Failing,
        };
        let (Progress { trouble, skipped, .. }, key) =
            (progress.unwrap_or_default(), signer.key().public());
        let shown = |version| VersionShown::of(version, &signer);
        let grants = grants_of(grants, &key).map(|(_, grant)| Permit::of(grant));
        Ok(Self {
            name,
            key: key.to_string(),
            state,
            trouble,
            skipped,
            needs_rekey: signer.is_stale(),
            active: record.active.as_ref().map(shown),
            staged: record.staged.as_ref().map(shown),
            waits_for: record
                .staged
                .iter()
                .flat_map(|staged| staged.news(record.active.as_ref()))
                .collect(),
            cautions: record
                .staged
                .iter()
                .flat_map(|staged| staged.cautions(record.active.as_ref()))
                .collect(),
            earlier: record.earlier.iter().map(shown).collect(),
            settings: record.settings(),
            grants: grants
                .map(|grant| Granted { words: words([&grant]).concat(), grant })
                .collect(),
        })
    }
}

impl VersionShown {
    fn of(kept: &Version, signer: &Signer) -> Self {
        let request = |Asked { reason, permits }| RequestShown {
            reason,
            words: words(&permits),
            granted: permits.iter().all(|permit| signer.may(&permit.need())),
            grants: permits.into_iter().collect(),
        };
        let Version { manifest, image, publisher, asked } = kept.clone();
        let Manifest { version, description, events, limits, .. } = manifest;
        let requests = asked.into_iter().map(request).collect();
        Self { id: kept.id(), version, description, image, publisher, events, limits, requests }
    }
}
