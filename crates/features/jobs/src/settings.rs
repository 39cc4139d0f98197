//! The `[worker]` configuration section.

use crate::{Argument, Labels, command::Template};
use althing_protocol::{
    Error, Result, check_labels,
    limits::{self, each_within, within},
    v1,
};
use althing_tasks::{Bounds, Grants, limits::PACKAGE_BYTES_MAX};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::RangeInclusive, path::PathBuf, time::Duration};

/// Maximum number of concurrent jobs per worker.
pub(crate) const SLOTS_MAX: u32 = 1_024;
const TIMEOUT_SECONDS: RangeInclusive<u64> = 1..=366 * 24 * 3_600;
/// Valid memory limits. Smaller values are most likely a unit mistake.
const MEMORY_BYTES: RangeInclusive<u64> = 1 << 20..=1 << 50;

/// `[worker]`: the jobs that this machine runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The name that the worker advertises. If empty in a configuration, the machine's name is used.
    pub name: String,
    /// Maximum number of concurrent jobs. 0 means one per core.
    pub slots: u32,
    /// Jobs are requeued if the worker is unresponsive for this long.
    pub lease_seconds: u64,
    /// Labels that override the machine's labels.
    pub labels: Labels,
    /// Maximum number of concurrent jobs per selector.
    pub limits: BTreeMap<String, u32>,
    /// Maximum total size of a job's output files.
    pub output_bytes_max: u64,
    /// Minimum free disk space. Below this, the worker stops claiming jobs and aborts running attempts.
    pub reserve_bytes: u64,
    /// Whether the worker runs tasks.
    pub tasks: bool,
    /// `[worker.task.NAME]`
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub task: BTreeMap<String, TaskSettings>,
    /// `[worker.commands.NAME]`
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub commands: BTreeMap<String, CommandSettings>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            name: String::new(),
            slots: 0,
            lease_seconds: 30,
            labels: Labels::new(),
            limits: BTreeMap::new(),
            output_bytes_max: 16 << 30,
            reserve_bytes: 512 << 20,
            tasks: true,
            task: BTreeMap::new(),
            commands: BTreeMap::new(),
        }
    }
}

/// `[worker.commands.NAME]`: exposes a local program as a job type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CommandSettings {
    /// The program and its arguments, with placeholders like `{input}`.
    pub run: Vec<String>,
    /// One-line description for the job type catalogue.
    pub description: String,
    /// The arguments that a job may pass.
    pub arguments: BTreeMap<String, Argument>,
    /// Name of the output file that captures the program's stdout.
    pub stdout: Option<String>,
    /// Environment variables to set in addition to `PATH`, `HOME`, `TMPDIR` and `LANG`.
    pub environment: BTreeMap<String, String>,
    /// Maximum number of concurrent jobs of this type.
    pub jobs_max: Option<u32>,
    /// Timeout for one run. Defaults to an hour.
    pub timeout_seconds: Option<u64>,
    /// Memory limit per process. With a cgroup, it also limits the total for all processes.
    pub memory_bytes_max: Option<u64>,
    /// CPU time limit per process.
    pub cpu_seconds_max: Option<u64>,
    /// The limit on processes and threads. Enforced only with a cgroup.
    pub processes_max: Option<u64>,
    /// Exit codes that indicate a permanent failure, which is not retried.
    pub permanent_exit_codes: Vec<u8>,
}

/// `[worker.task.NAME]`: limits and grants of one installed task.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TaskSettings {
    /// Memory limit for the guest.
    pub memory_bytes_max: Option<u64>,
    /// Timeout for one run.
    pub timeout_seconds: Option<u64>,
    /// Size limit for the task's `.wasm` file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub package_bytes_max: Option<u64>,
    /// Local folders that the task may read, keyed by name.
    pub folders: BTreeMap<String, PathBuf>,
    /// `HOST:PORT` to which the task may connect, by name.
    pub addresses: BTreeMap<String, String>,
}

impl Settings {
    /// Validates the settings.
    ///
    /// # Errors
    /// Returns `invalid` with the offending key in the message.
    pub fn check(&self) -> Result<()> {
        within("worker.slots", self.slots, 0..=SLOTS_MAX)?;
        let leases = limits::LEASE_US_MIN / 1_000_000..=limits::LEASE_US_MAX / 1_000_000;
        within("worker.lease_seconds", self.lease_seconds, leases)?;
        within("worker.output_bytes_max", self.output_bytes_max, 1..=1 << 50)?;
        let labels = v1::Label::list(self.labels.clone());
        check_labels(&labels).map_err(|error| error.at("worker.labels"))?;
        within("number of worker.limits", self.all_limits().len(), 0..=limits::JOB_LIMITS_MAX)?;
        for (name, command) in &self.commands {
            command.check(name).map_err(|error| error.at(format!("worker.commands.{name}")))?;
        }
        for (name, task) in &self.task {
            task.check(name).map_err(|error| error.at(format!("worker.task.{name}")))?;
        }
        Ok(())
    }

    pub(crate) fn lease(&self) -> Duration {
        Duration::from_secs(self.lease_seconds)
    }

    /// Merges `limits` with each command's `jobs_max`.
    pub(crate) fn all_limits(&self) -> BTreeMap<String, u32> {
        let mut all = self.limits.clone();
        for (name, command) in &self.commands {
            if let Some(jobs_max) = command.jobs_max {
                let limit = all.entry(format!("type={name}")).or_insert(jobs_max);
                *limit = jobs_max.min(*limit);
            }
        }
        all
    }
}

impl CommandSettings {
    fn check(&self, name: &str) -> Result<()> {
        check_type_name(name)?;
        each_within([
            ("jobs_max", self.jobs_max.map(u64::from), 1..=SLOTS_MAX.into()),
            ("timeout_seconds", self.timeout_seconds, TIMEOUT_SECONDS),
            ("memory_bytes_max", self.memory_bytes_max, MEMORY_BYTES),
            ("cpu_seconds_max", self.cpu_seconds_max, TIMEOUT_SECONDS),
            ("processes_max", self.processes_max, 1..=1 << 22),
        ])?;
        if let Some(name) = self.environment.keys().find(|n| n.is_empty() || n.contains('=')) {
            return Err(Error::invalid(format!(
                "environment: {name:?} is not a valid variable name; write NAME = \"value\""
            )));
        }
        Template::parse(self).map(drop)
    }

    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_secs(self.timeout_seconds.unwrap_or(3_600))
    }
}

impl TaskSettings {
    fn check(&self, name: &str) -> Result<()> {
        // A path is not allowed as a name, because any key that can write there would get the grants.
        check_type_name(name)?;
        each_within([
            ("timeout_seconds", self.timeout_seconds, TIMEOUT_SECONDS),
            ("memory_bytes_max", self.memory_bytes_max, MEMORY_BYTES),
            ("package_bytes_max", self.package_bytes_max, 1 << 20..=PACKAGE_BYTES_MAX),
        ])?;
        self.grants().check()
    }

    pub(crate) fn grants(&self) -> Grants {
        Grants { folders: self.folders.clone(), addresses: self.addresses.clone() }
    }

    pub(crate) fn bounds(&self, output_bytes_max: u64) -> Bounds {
        let usual = Bounds::default();
        Bounds {
            memory_bytes_max: self.memory_bytes_max.unwrap_or(usual.memory_bytes_max),
            time_max: self.timeout_seconds.map_or(usual.time_max, Duration::from_secs),
            output_bytes_max,
        }
    }
}

fn check_type_name(name: &str) -> Result<()> {
    let is_inner = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if name.starts_with(|c: char| c.is_ascii_alphanumeric()) && name.chars().all(is_inner) {
        return Ok(());
    }
    Err(Error::invalid(
        "is not a valid name; use a-z A-Z 0-9 - _ and dots, starting with a letter or digit",
    ))
}
