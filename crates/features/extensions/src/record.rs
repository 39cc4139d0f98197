//! An extension's stored state: the record, written by owners, and the progress, written by the nodes that run it.

use crate::{
    Http, Limits, Manifest, Permit,
    api::AppDataUsage,
    application::contract::ContractPart,
    http::{keyvalue::layout, outage::Outage},
    limits::MANIFEST_BYTES_MAX,
    permit::{self, GrantRequest},
    schedule::{ScheduleCursors, ZonedSchedule},
};
use althing_capsules::{Change, path::NODES};
use althing_operations::shown::counted;
use althing_protocol::{Error, Hash, Result, limits::PROGRAM_VERSIONS_MAX};
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, ops::Not};

/// The upload path for components.
pub const FOLDER: &str = "/.althing/extensions";
pub(crate) const RECORDS: &str = "/.althing/extensions/records/";
/// Holds the components and settings of apps, and is closed to everybody but the nodes.
pub(crate) const APPS: &str = "/.althing/extensions/apps";

/// A stored version of an extension.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Version {
    pub(crate) manifest: Manifest,
    /// BLAKE3 of the component.
    pub(crate) image: String,
    pub(crate) publisher: Option<String>,
    /// The requested grants, resolved at staging so that operations added later cannot widen the approval.
    pub(crate) asked: Vec<GrantRequest>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) schedules: Vec<ZonedSchedule>,
    /// Whether it is an app without `start` and `events`. No node keeps an instance of it, or reports progress.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(crate) only_serves: bool,
    /// Whether it imports `wasi:keyvalue`.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(crate) has_storage: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) contract: Option<ContractPart>,
    /// The job types of the tasks in its package.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) tasks: Vec<String>,
}

impl Version {
    /// A hash of everything that the owner approves.
    pub(crate) fn id(&self) -> String {
        Hash::of(&encode(self)).to_string()
    }

    pub(crate) fn component_path(&self) -> String {
        match self.is_app() {
            true => format!("{APPS}/{}/{}", self.manifest.name, self.image),
            false => format!("{FOLDER}/components/{}/{}", self.manifest.name, self.image),
        }
    }

    pub(crate) fn is_app(&self) -> bool {
        self.manifest.http.is_some()
    }

    pub(crate) fn permits(&self) -> impl Iterator<Item = &Permit> {
        self.asked.iter().flat_map(|asked| &asked.permits)
    }

    /// The changes that the owner must approve before this version becomes the active one of `record`.
    pub(crate) fn news(&self, record: &Record) -> Vec<String> {
        let old = record.active.as_ref();
        let was_asked =
            |new: &&Permit| old.iter().flat_map(|old| old.permits()).any(|old| old.includes(new));
        let grants = permit::words(self.permits().filter(|new| !was_asked(new)));
        let asks = grants.iter().map(|words| format!("It asks to {words}."));
        asks.chain(self.cautions(record)).collect()
    }

    /// The changes to approve other than grants.
    pub(crate) fn cautions(&self, record: &Record) -> Vec<String> {
        let old = record.active.as_ref();
        let before = old.map_or_else(Limits::default, |old| old.manifest.limits);
        let limits = self.manifest.limits.beyond(before).join(", ");
        let higher = (!limits.is_empty()).then(|| format!("It asks for higher limits: {limits}."));
        let mut news = Vec::from_iter(higher);
        if let Some(old) = old.filter(|old| old.publisher != self.publisher) {
            let [new, old] =
                [self, old].map(|version| version.publisher.as_deref().unwrap_or("nobody"));
            news.push(format!(
                "It has a different publisher: {new} signed it, and {old} signed the active version."
            ));
        }
        let is_new = |name: &&String| !old.is_some_and(|old| old.manifest.jobs.contains(name));
        news.extend(self.manifest.jobs.iter().filter(is_new).map(|name| {
            format!("It runs the jobs of the type {name}: it sees their arguments, and decides their results.")
        }));
        news.extend(self.manifest.http.iter().flat_map(|http| http.news(record.http())));
        if self.contract.is_some() && !record.has_contract() {
            news.push(
                "It has a contract, all of whose calls and queries its visitors may use.".into(),
            );
        }
        let is_new = |name: &&String| !old.is_some_and(|old| old.tasks.contains(name));
        news.extend(self.tasks.iter().filter(is_new).map(|name| {
            format!("It installs the task {name}, in the place of any other of that name. Its jobs wait until a worker runs: see `althing worker --help`.")
        }));
        if self.has_storage && !old.is_some_and(|old| old.has_storage) {
            news.push(
                "It stores data in the realm, which owners and readers of the log can see too."
                    .into(),
            );
            news.extend(record.stored.map(|stored| self.inheritance(stored)));
        }
        news
    }

    fn inheritance(&self, stored: AppDataUsage) -> String {
        let name = &self.manifest.name;
        format!(
            "It inherits the data of an earlier app named {name} ({}). To start empty, choose another name, or \
             first run `althing extension erase {name}`.",
            counted(stored.keys, "key")
        )
    }
}

/// An extension's owner-controlled configuration.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Record {
    /// A random number. Changing it makes the nodes replace the instance.
    pub(crate) run: u64,
    pub(crate) is_disabled: bool,
    pub(crate) active: Option<Version>,
    pub(crate) staged: Option<Version>,
    /// Previous versions, most recently active first.
    pub(crate) earlier: Vec<Version>,
    /// Only the settings that the owner changed.
    pub(crate) settings: BTreeMap<String, String>,
    #[serde(skip)]
    pub(crate) revision: u64,
    /// The log index at which the record was created.
    #[serde(skip)]
    pub(crate) created: u64,
    /// The keys of per-member progress and outages. They are deleted with the extension.
    #[serde(skip)]
    pub(crate) member_keys: Vec<String>,
    /// The data under this name when the record was read. It outlives the extension.
    #[serde(skip)]
    pub(crate) stored: Option<AppDataUsage>,
}

impl Record {
    /// Loads the record of the extension `name`, if installed. Blocking.
    pub(crate) fn get(view: &View, name: &str) -> Result<Option<Self>> {
        let key = format!("{RECORDS}{name}");
        let Some(stored) = kv::get(view, &key)? else { return Ok(None) };
        let member_keys = Progress::of_members(view, name)?.into_keys();
        let member_keys = member_keys.map(|member| Progress::key(name, Some(member)));
        let outage_keys =
            Outage::all(view, name)?.into_iter().map(|it| Outage::key(name, it.member));
        let private = kv::get(view, &private_key(name))?;
        Ok(Some(Self {
            revision: stored.modify,
            created: stored.create,
            member_keys: member_keys.chain(outage_keys).collect(),
            // A damaged count must not keep the owner from disabling the app and erasing its data.
            stored: layout::usage(view, name).ok().filter(|usage| usage.keys > 0),
            ..decode(&key, &private.as_ref().unwrap_or(&stored).value)?
        }))
    }

    /// Like [`Self::get`], but fails if the extension is not installed. Blocking.
    pub(crate) fn require(view: &View, name: &str) -> Result<Self> {
        crate::manifest::check_name(name)?;
        Self::get(view, name)?.ok_or_else(|| {
            Error::not_found(format!(
                "extension {name}: is not installed; `althing extension list` shows the installed ones"
            ))
        })
    }

    /// The names of all extensions. Blocks.
    pub(crate) fn names(view: &View) -> Result<Vec<String>> {
        Ok(kv::below(view, RECORDS)?.into_iter().map(|(name, _)| name).collect())
    }

    /// The version that should run.
    pub(crate) fn running(&self) -> Option<&Version> {
        self.active.as_ref().filter(|_| !self.is_disabled)
    }

    /// The `[http]` table of the active version.
    pub(crate) fn http(&self) -> Option<&Http> {
        self.active.as_ref()?.manifest.http.as_ref()
    }

    /// Whether the active version is an application.
    pub(crate) fn has_contract(&self) -> bool {
        self.active.as_ref().is_some_and(|active| active.contract.is_some())
    }

    /// Whether the active version is an app without `start` and `events`.
    pub(crate) fn only_serves(&self) -> bool {
        self.active.as_ref().is_some_and(|active| active.only_serves)
    }

    fn versions(&self) -> impl Iterator<Item = &Version> {
        self.active.iter().chain(&self.staged).chain(&self.earlier)
    }

    pub(crate) fn activate(&mut self, version: Version) {
        let id = version.id();
        self.earlier.splice(..0, self.active.replace(version));
        self.earlier.retain(|earlier| earlier.id() != id);
        self.earlier.truncate(PROGRAM_VERSIONS_MAX);
    }

    /// The settings of the active version.
    pub(crate) fn settings(&self) -> BTreeMap<String, String> {
        let defaults = self.active.iter().flat_map(|active| &active.manifest.settings);
        let value = |name, default| self.settings.get(name).unwrap_or(default).clone();
        defaults.map(|(name, default)| (name.clone(), value(name, default))).collect()
    }

    /// Applies setting changes. `None` restores the default.
    pub(crate) fn set(&mut self, changes: BTreeMap<String, Option<String>>) -> Result<()> {
        let known: Vec<_> = self.settings().into_keys().collect();
        for (name, value) in changes {
            if !known.contains(&name) {
                return Err(Error::invalid(format!(
                    "setting {name:?}: is not in the manifest, which has {known:?}"
                )));
            }
            self.settings.remove(&name);
            self.settings.extend(value.map(|value| (name, value)));
        }
        if encode(&self.settings).len() > MANIFEST_BYTES_MAX {
            return Err(Error::invalid(format!(
                "settings: are larger than {MANIFEST_BYTES_MAX} bytes; shorten them"
            )));
        }
        Ok(())
    }

    /// The change from `old` to this record. A record without versions is deleted.
    pub(crate) fn replacing(&self, old: &Self, name: &str) -> Change {
        let key = format!("{RECORDS}{name}");
        let unused = old.versions().filter(|old| {
            self.versions().all(|kept| kept.component_path() != old.component_path())
        });
        let mut change =
            unused.fold(Change::default(), |change, old| change.delete(&old.component_path()));
        // No cursor advances while an app only serves. Resuming from an earlier one would replay stale events.
        let starts_afresh = old.only_serves() && !self.only_serves();
        if self.active.is_none() || starts_afresh {
            change = change.delete(&Progress::key(name, None));
            change = old.member_keys.iter().fold(change, |change, key| change.delete(key));
        }
        change = change.expect(&key, Some(old.revision));
        if self.has_app() {
            change = change.put(&private_key(name), encode(self));
            return change.put(&key, encode(&self.without_settings()));
        }
        if old.has_app() {
            change = change.delete(&private_key(name));
        }
        match self.versions().next() {
            Some(_) => change.put(&key, encode(self)),
            None => change.delete(&key),
        }
    }

    fn has_app(&self) -> bool {
        self.versions().any(Version::is_app)
    }

    /// Drops the defaults too, because a bare component's manifest holds the owner's values.
    fn without_settings(&self) -> Self {
        let mut public = Self { settings: BTreeMap::new(), ..self.clone() };
        for version in public.active.iter_mut().chain(&mut public.staged).chain(&mut public.earlier)
        {
            version.manifest.settings.clear();
        }
        public
    }
}

/// The key of an app's full record. The usual key cannot be closed to readers, because an owner's
/// conditional write needs `sys/get` on it.
fn private_key(name: &str) -> String {
    format!("{APPS}/{name}/record")
}

/// A node's report on its instance. The next instance resumes from it.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The [`Record::run`] that the other fields refer to.
    pub(crate) run: u64,
    /// The log index up to which all events have been handled.
    pub(crate) cursor: u64,
    /// Whether the first `resync` of this run is done.
    pub(crate) has_listed: bool,
    pub(crate) trouble: Option<String>,
    pub(crate) skipped: u64,
    /// The member that wrote this.
    #[serde(default)]
    pub(crate) member: u64,
    /// Unlike the other fields, these survive a reload.
    #[serde(default, skip_serializing_if = "ScheduleCursors::is_empty")]
    pub(crate) schedules: ScheduleCursors,
    /// The limit on notices or messages that this run has exceeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) flood: Option<String>,
}

/// A progress record with the log index that wrote it.
type Written = (u64, Progress);

impl Progress {
    /// Returns the key of `member`'s progress, or of the progress shared by leaders and lease holders.
    pub(crate) fn key(name: &str, member: Option<u64>) -> String {
        let own = member.map(|member| format!("/{member}")).unwrap_or_default();
        format!("{NODES}/extensions/{name}{own}")
    }

    /// Decodes progress. Corrupt data counts as missing, which triggers a resync.
    fn read(stored: &kv::Stored) -> Option<Written> {
        Some((stored.modify, serde_json::from_slice(&stored.value).ok()?))
    }

    /// Loads the progress shared by leaders and lease holders. Blocking.
    pub(crate) fn shared(view: &View, name: &str) -> Result<Option<Written>> {
        Ok(kv::get(view, &Self::key(name, None))?.as_ref().and_then(Self::read))
    }

    /// Loads each member's own progress. Blocking.
    pub(crate) fn of_members(view: &View, name: &str) -> Result<BTreeMap<u64, Written>> {
        let all = kv::below(view, &(Self::key(name, None) + "/"))?;
        Ok(all.iter().filter_map(|(_, it)| Self::read(it)).map(|it| (it.1.member, it)).collect())
    }

    /// Loads the progress to resume from, for `member` or for a single instance if `None`. After a placement change,
    /// shared and per-member progress substitute for each other. Blocking.
    pub(crate) fn resumed(view: &View, name: &str, member: Option<u64>) -> Result<Option<Self>> {
        let mut all = Self::of_members(view, name)?;
        all.retain(|writer, _| member.is_none_or(|member| member == *writer));
        let all = all.into_values().chain(Self::shared(view, name)?);
        Ok(all.max_by_key(|(entry, _)| *entry).map(|(_, progress)| progress))
    }
}

/// Encodes `value` as JSON. Cannot fail, since all maps in this crate have string keys.
pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).unwrap_or_default()
}

pub(crate) fn decode<T: DeserializeOwned>(name: &str, bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| {
        Error::conflict(format!("{name}: cannot be read ({error}); run the same version on all nodes, or undo any manual change"))
    })
}
