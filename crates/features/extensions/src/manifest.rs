//! `althing.toml` of an extension.

use crate::{
    Contract, Http, Schedule, fence, limits::MANIFEST_BYTES_MAX, record::encode, schedule,
};
use althing_protocol::{
    EXTENSION_ROLE, Error, ProgramId, Result, check_labels,
    limits::{GUEST_MEMORY_BYTES_MAX, PROGRAM_ID_BYTES_MAX, within},
    v1,
};
use althing_readings::Series;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, iter::zip};

/// An extension's name, configuration and requested permissions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    /// Lowercase letters, digits, `-` and `_`, starting with a letter.
    pub name: String,
    /// For display only.
    #[serde(default)]
    pub version: String,
    /// For display only.
    #[serde(default)]
    pub description: String,
    /// The extension is notified of changes at these paths and below them. It requires `sys/list` there.
    #[serde(default)]
    pub events: Vec<String>,
    /// The extension receives the events that are published to these topics and below them. A contract's events are at
    /// `program:NAME/TOPIC`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub topics: Vec<String>,
    /// The extension receives the new readings of these series.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readings: Vec<String>,
    /// The extension receives an event at these times.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedules: Vec<Schedule>,
    /// The extension runs the jobs of these types.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub jobs: Vec<String>,
    /// Makes the extension an app, which answers HTTP requests on every member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<Http>,
    /// Makes the app an application, whose package has a contract.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contract: Option<Contract>,
    /// The nodes on which it may run. Default: the leader.
    #[serde(default, skip_serializing_if = "is_default")]
    pub placement: Placement,
    /// Whether to run exactly one instance among the nodes selected by `placement`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub single: bool,
    /// The requested grants.
    #[serde(default)]
    pub grants: Vec<Request>,
    /// Resource limits.
    #[serde(default)]
    pub limits: Limits,
    /// The settings that the owner may change, with their defaults.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
}

/// The nodes on which an extension may run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Placement {
    /// The leader.
    #[default]
    Leader,
    /// Each member.
    EveryNode,
    /// Each member that has all these labels.
    Labels(BTreeMap<String, String>),
}

/// Used to omit default fields, so that a new field changes no version id.
fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A permission request for the owner to approve.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// Names of operations. A name that ends with `*` stands for all names with that prefix: `query:vdfs.*`.
    pub operations: Vec<String>,
    /// The folder, or the id of an actor. Operations on the tree need a path. Downloads and fetched emails go there.
    pub path: Option<String>,
    /// The program, for operations that call one.
    pub program: Option<String>,
    /// The method of `program` to allow. Default: all.
    pub method: Option<String>,
    /// The job types, for operations that dispatch jobs. Their results go under `path`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub job_types: Vec<String>,
    /// Allowed HTTP destinations, like `api.example.com` or `GET https://*.example.com:8443/v1`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_domains: Vec<String>,
    /// Whether HTTP destinations may resolve to loopback, private or link-local addresses.
    #[serde(default, skip_serializing_if = "is_default")]
    pub private_addresses: bool,
    /// The names of the credentials that the operations may use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub credentials: Vec<String>,
    /// The names of the mail accounts, for operations that fetch mail.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accounts: Vec<String>,
    /// The topics, for operations that publish or subscribe to events, or publish MQTT messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub topics: Vec<String>,
    /// The switches, as `DEVICE/NAME`, whose state the extension may demand.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<String>,
    /// Prompts may go to a language model, which may run on another machine.
    #[serde(default, skip_serializing_if = "is_default")]
    pub prompts: bool,
    /// The purpose, in the author's words.
    pub reason: String,
}

/// The limits of an extension.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Limits {
    /// Maximum operation calls per minute. They may be made in one burst.
    pub calls_per_minute: u32,
    /// Maximum linear memory size.
    pub memory_bytes_max: u32,
    /// CPU time for one call of an export.
    pub cpu_ms_max: u32,
    /// Elapsed time for one call of an export, including any waiting.
    pub wall_ms_max: u32,
    /// Maximum size of an operation's input.
    pub payload_bytes_max: u32,
    /// Maximum size of an operation's output.
    pub reply_bytes_max: u32,
    /// The number of its jobs that may be waiting or running at once.
    #[serde(skip_serializing_if = "is_default_jobs_max")]
    pub jobs_max: u32,
    /// The number of notices that it may send in an hour.
    #[serde(skip_serializing_if = "is_default_notices_per_hour")]
    pub notices_per_hour: u32,
}

fn is_default_notices_per_hour(notices: &u32) -> bool {
    *notices == Limits::default().notices_per_hour
}

fn is_default_jobs_max(jobs: &u32) -> bool {
    *jobs == Limits::default().jobs_max
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            calls_per_minute: 6_000,
            memory_bytes_max: 64 << 20,
            cpu_ms_max: 5_000,
            wall_ms_max: 300_000,
            payload_bytes_max: 1 << 20,
            reply_bytes_max: 4 << 20,
            jobs_max: 100,
            notices_per_hour: 30,
        }
    }
}

impl Limits {
    /// The key, value, maximum and description of each limit.
    fn each(self) -> [(&'static str, u32, u32, String); 8] {
        let count = |key, count, most, of| (key, count, most, format!("{count} {of}"));
        let time = |key, ms, most, of| (key, ms, most, format!("{} s {of}", f64::from(ms) / 1e3));
        let size = |key, bytes: u32, most, of| match bytes.is_multiple_of(1 << 20) {
            true => (key, bytes, most, format!("{} MiB {of}", bytes >> 20)),
            false => (key, bytes, most, format!("{bytes} bytes {of}")),
        };
        let most_memory = GUEST_MEMORY_BYTES_MAX as u32;
        [
            count("calls_per_minute", self.calls_per_minute, u32::MAX, "calls a minute"),
            size("memory_bytes_max", self.memory_bytes_max, most_memory, "of memory"),
            time("cpu_ms_max", self.cpu_ms_max, 60_000, "of CPU time for an event"),
            time("wall_ms_max", self.wall_ms_max, 3_600_000, "in total for an event"),
            size("payload_bytes_max", self.payload_bytes_max, 4 << 20, "for a payload"),
            size("reply_bytes_max", self.reply_bytes_max, 16 << 20, "for a reply"),
            count("jobs_max", self.jobs_max, 10_000, "jobs at one time"),
            count("notices_per_hour", self.notices_per_hour, 10_000, "notices an hour"),
        ]
    }

    /// Describes the limits that are higher than in `old`.
    pub(crate) fn beyond(self, old: Self) -> Vec<String> {
        let higher = zip(self.each(), old.each()).filter(|((_, new, ..), (_, old, ..))| new > old);
        higher.map(|((.., words), _)| words).collect()
    }
}

impl Manifest {
    /// Validates everything except operation names, which need a node's registry.
    ///
    /// # Errors
    /// `invalid`, naming the key.
    pub fn check(&self) -> Result<()> {
        let refuse = |reason: String| Err(Error::invalid(format!("manifest: {reason}")));
        if encode(self).len() > MANIFEST_BYTES_MAX {
            return refuse(format!("has more than {MANIFEST_BYTES_MAX} bytes; shorten it"));
        }
        check_name(&self.name)?;
        for (key, value, most, _) in self.limits.each() {
            within(&format!("manifest: limits.{key}"), value, 1..=most)?;
        }
        let is_bad = |path: &&String| !path.starts_with('/') || path.contains('*');
        if let Some(path) = self.events.iter().find(is_bad) {
            return refuse(format!(
                "events has {path:?}; use a path like \"/notes\", without a pattern"
            ));
        }
        for series in &self.readings {
            series.parse::<Series>().map_err(|error| error.at("manifest: readings"))?;
        }
        schedule::check(&self.schedules).map_err(|error| error.at("manifest"))?;
        if self.single && !self.jobs.is_empty() {
            return refuse(
                "jobs: run in instances of their own, which `single` forbids; drop one of the two"
                    .into(),
            );
        }
        for job_type in &self.jobs {
            fence::check_job_type(job_type)
                .map_err(|error| Error::invalid(error.message).at("manifest"))?;
        }
        if let Some(http) = &self.http {
            http.check(&self.name).map_err(|error| error.at("manifest"))?;
        }
        self.check_application().map_err(|error| error.at("manifest"))?;
        if let Placement::Labels(labels) = &self.placement {
            if labels.is_empty() {
                return refuse("placement: has no label; name one, or use \"every-node\"".into());
            }
            let checked = check_labels(&v1::Label::list(labels.clone()));
            checked.map_err(|error| error.at("manifest: placement"))?;
        }
        let is_bare = |it: &Request| it.operations.is_empty() || it.reason.trim().is_empty();
        if self.grants.iter().chain(self.contract.iter().flat_map(|it| &it.grants)).any(is_bare) {
            return refuse("an item of grants is incomplete; add operations and a reason".into());
        }
        Ok(())
    }
}

/// Validates an extension name for use in role names and keys.
pub(crate) fn check_name(name: &str) -> Result<()> {
    const BYTES_MAX: usize = PROGRAM_ID_BYTES_MAX - EXTENSION_ROLE.len();
    if name.len() <= BYTES_MAX && ProgramId::new(name).is_ok() {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "extension {name:?}: is not a valid name; use 1 to {BYTES_MAX} of a-z 0-9 - _, starting with a letter"
    )))
}
