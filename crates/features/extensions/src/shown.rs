//! An extension as shown to users and clients. Each node derives this from its own state.

use crate::{
    Extensions, Http, InstanceShown, Limits, Manifest, Permit, Placement,
    api::AppDataUsage,
    http::visitors,
    instances, missing,
    permit::{GrantRequest, words},
    record::{Record, Version},
    schedule::ZonedSchedule,
    signer::{Grants, Signer, contract_grants, grants_of},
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
    /// One message for each series, device, webhook or role that the running version names but the realm lacks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    /// The version that is running.
    pub active: Option<VersionShown>,
    /// The version that is waiting to be activated.
    pub staged: Option<VersionShown>,
    /// What the owner must approve before the staged version can run, one sentence each.
    pub waits_for: Vec<String>,
    /// The sentences of `waits_for` that are about limits, the publisher, visitors, webhooks or storage, and not about grants.
    pub cautions: Vec<String>,
    /// Versions available for rollback, most recently active first.
    pub earlier: Vec<VersionShown>,
    /// The settings of the active version.
    pub settings: BTreeMap<String, String>,
    /// Grants held directly by the extension's key. Grants for `any` and for roles also apply, but are not listed.
    pub grants: Vec<Granted>,
    /// The subjects that hold a grant to open this app. Owners need none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub visitors: Vec<String>,
    /// What it has stored through `wasi:keyvalue`, if anything. Removing the extension keeps this data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored: Option<AppDataUsage>,
    /// Whether the staged version's contract would replace a program that no active version has brought, and get its data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub inherits_program: bool,
    /// Whether the application is enabled, but its contract is not, or has another version.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_contract: bool,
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
    /// The series whose readings it receives.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readings: Vec<String>,
    /// A description of each schedule.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedules: Vec<String>,
    /// Present if it is an app.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<Http>,
    /// Whether it imports `wasi:keyvalue`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_storage: bool,
    /// Whether it is an application, whose package has a contract of the same name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_contract: bool,
    /// The nodes on which it may run.
    #[serde(default)]
    pub placement: Placement,
    /// Whether a lease keeps it to one instance.
    #[serde(default)]
    pub single: bool,
    /// Its limits.
    #[serde(deserialize_with = "althing_operations::known_fields")]
    pub limits: Limits,
    /// The requested grants.
    pub requests: Vec<RequestShown>,
}

/// A permission request for the owner to approve.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RequestShown {
    /// The purpose, in the author's words.
    pub reason: String,
    /// Descriptions generated by the node, like "read and write everything under /notes".
    pub words: Vec<String>,
    /// The grants.
    pub grants: Vec<Permit>,
    /// Whether all of these grants have been given.
    pub granted: bool,
}

/// A grant that an extension has.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Granted {
    /// The grant.
    pub grant: Permit,
    /// A human-readable description of the grant.
    pub words: String,
}

impl Extensions {
    /// Lists all extensions sorted by name, or only `name`. Does not check grants.
    ///
    /// # Errors
    /// `not-found` if `name` is not installed. Also fails if this node lacks the realm keys.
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

    /// Returns one extension, using a linearizable read.
    pub(crate) async fn show(&self, name: &str) -> Result<Extension> {
        Ok(self.list(Freshness::Linearizable, Some(name.to_owned())).await?.remove(0))
    }
}

impl Extension {
    /// Whether the staged version would get stored data that no active version uses.
    pub fn inherits_data(&self) -> bool {
        let stores = |version: &VersionShown| version.has_storage;
        let inherits_keys = self.stored.is_some()
            && self.staged.as_ref().is_some_and(stores)
            && !self.active.as_ref().is_some_and(stores);
        inherits_keys || self.inherits_program
    }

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
        let (state, trouble, instances) = instances::of(view, members, &record)?;
        let key = signer.key().public();
        let shown = |version| VersionShown::of(version, &signer);
        let granted = |grant| Granted { words: words([&grant]).concat(), grant };
        let active = record.active.as_ref();
        let staged = record.staged.as_ref();
        let (table, now_us) = node.realm.grants()?;
        let rights = visitors::Rights { grants, table: &table, now_us };
        let missing =
            record.running().map(|version| missing::find(view, &version.manifest, &rights));
        let visits = visitors::grants_for(grants, &name).filter(|grant| grant.is_live(now_us));
        let program = node.realm.program(view, &name)?.filter(|it| it.active.is_some());
        let inherits_program = program.is_some()
            && !record.has_contract()
            && staged.is_some_and(|staged| staged.contract.is_some());
        let inheritance = inherits_program.then(|| {
            format!(
                "Its contract replaces the program {name}, and gets its data. To start empty, choose another name, or \
                 first run `althing program remove {name}`."
            )
        });
        let with_inheritance =
            |news: Vec<String>| news.into_iter().chain(inheritance.clone()).collect();
        let runs = |version: &Version| {
            let runs_it = |it: &v1::ProgramInfo| it.disabled.is_none() && version.is_active_in(it);
            program.as_ref().is_some_and(runs_it)
        };
        let of_contract = contract_grants(grants, &name).filter(|_| record.has_contract());
        Ok(Self {
            inherits_program,
            lacks_contract: record.has_contract() && record.running().is_some_and(|it| !runs(it)),
            grants: grants_of(grants, &key)
                .chain(of_contract)
                .map(|(_, it)| granted(Permit::of(it)))
                .collect(),
            visitors: visits.map(|grant| grant.subject.clone()).collect(),
            stored: record.stored,
            name,
            key: key.to_string(),
            state,
            trouble,
            skipped: instances.iter().map(|instance| instance.skipped).sum(),
            instances,
            needs_rekey: signer.is_stale(),
            missing: missing.transpose()?.unwrap_or_default(),
            active: active.map(shown),
            staged: staged.map(shown),
            waits_for: with_inheritance(
                staged.map(|staged| staged.news(&record)).unwrap_or_default(),
            ),
            cautions: with_inheritance(
                staged.map(|staged| staged.cautions(&record)).unwrap_or_default(),
            ),
            earlier: record.earlier.iter().map(shown).collect(),
            settings: record.settings(),
        })
    }
}

impl VersionShown {
    fn of(kept: &Version, signer: &Signer) -> Self {
        let request = |GrantRequest { reason, permits }| RequestShown {
            reason,
            words: words(&permits),
            granted: permits.iter().all(|permit| signer.has(permit)),
            grants: permits.into_iter().collect(),
        };
        let Version { manifest, image, publisher, asked, schedules, .. } = kept.clone();
        let Manifest {
            version,
            description,
            events,
            topics,
            readings,
            http,
            placement,
            single,
            limits,
            ..
        } = manifest;
        let requests = asked.into_iter().map(request).collect();
        Self {
            id: kept.id(),
            has_storage: kept.has_storage,
            has_contract: kept.contract.is_some(),
            version,
            description,
            image,
            publisher,
            events,
            topics,
            readings,
            schedules: schedules.iter().map(ZonedSchedule::words).collect(),
            http,
            placement,
            single,
            limits,
            requests,
        }
    }
}
