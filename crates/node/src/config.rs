//! Node configuration: one TOML file, overridden by the environment, then by flags.

use althing_protocol::{Error, Result, limits};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The default config file for a new data directory. It documents every key and its default.
pub(crate) const DEFAULT_FILE: &str = include_str!("host.toml");

/// Parses a commented-out section header like `# [worker]`. The header stays commented out until one of its keys is
/// set, because even an empty section takes effect.
fn section_off(line: &str) -> Option<&str> {
    line.strip_prefix("# [")?.strip_suffix(']')
}

/// Defines a config section as a struct, with a field and a default for each key.
macro_rules! section {
    ($(#[$doc:meta])* $name:ident { $($(#[$field_doc:meta])* $field:ident: $type:ty = $default:expr),* $(,)? }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(deny_unknown_fields, default)]
        pub struct $name {
            $($(#[$field_doc])* pub $field: $type,)*
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $($field: $default,)* }
            }
        }
    };
}

// These modules use the macro, so they must come after it.
mod backup;
mod board;
mod capsules;
mod cluster;
pub(crate) mod edit;
mod http;
mod keys;
mod load;
pub(crate) mod operations;
mod peers;
mod timings;

pub use althing_drivers::Settings as Plugin;
pub use backup::Backup;
pub use board::{Board, BoardKind};
pub use capsules::{Bucket, Capsules};
pub(crate) use cluster::DASHBOARD;
pub use cluster::{Cluster, ClusterRole};
pub use http::{Http, Name, Names, OuterAddress};
pub(crate) use keys::{variable, with_setting};
pub use load::{Config, Overrides};
pub(crate) use load::{file_with, read};
pub use peers::{Listen, Peers};
pub use timings::Timings;

section! {
    /// `[s3]`: the S3-compatible API for capsules.
    S3 {
        /// Listen address; empty to disable. Non-loopback connections are encrypted.
        listen: Listen = Listen(None),
        /// Domains other than `localhost` that accept virtual-hosted addressing (`BUCKET.DOMAIN`).
        domains: Names = Names::default(),
    }
}

section! {
    /// `[node]`: this machine.
    Machine {
        /// The address at which other machines reach a node behind published ports.
        address: OuterAddress = OuterAddress(None),
        /// Labels that the node reports in addition to those that it detects.
        labels: BTreeMap<String, String> = BTreeMap::new(),
        /// Marks this machine as a learner that is often offline, so that nothing waits for it.
        often_off: bool = false,
        /// Nice value for compilation, queries and chunk processing.
        background_niceness: u8 = althing_realm::background::NICENESS_DEFAULT,
    }
}

impl Machine {
    /// Returns the configured labels, plus the one implied by `often_off`.
    pub(crate) fn configured_labels(&self) -> BTreeMap<String, String> {
        let mut labels = self.labels.clone();
        labels.extend(self.often_off.then(|| (althing_protocol::OFTEN_OFF.into(), "yes".into())));
        labels
    }
}

section! {
    /// `[data]`: the state on disk.
    Data {
        /// Writes are rejected when free disk space falls below this.
        disk_low_water_bytes: u64 = 256 << 20,
        /// The size of the state's page cache, in bytes.
        cache_bytes: usize = althing_operations::memory::share(16 << 20),
        /// Applied entries are flushed to the state file after this long.
        flush_idle_ms: u64 = 60_000,
    }
}

section! {
    /// `[limits]`: rate and concurrency limits.
    Limits {
        /// Instructions and queries per second, per author and token.
        rate_per_second: u32 = 200_000,
        /// The largest burst of instructions and queries, per author and token.
        burst: u32 = 200_000,
        /// Per-subject limits on instructions and queries per second.
        subjects: BTreeMap<String, u32> = BTreeMap::new(),
        /// Maximum number of concurrent requests.
        requests_max: usize = 4_096,
        /// Maximum number of open streams.
        streams_max: usize = 256,
        /// Maximum number of envelopes queued for the log.
        queue_max: usize = 4_096,
        /// Maximum number of in-flight envelopes per submit stream.
        stream_window: usize = 64,
    }
}

section! {
    /// `[sandbox]`: how guests are run.
    Sandbox {
        /// The backend that runs guest code.
        backend: Backend = Backend::Native,
        /// How guest memory is reserved.
        reservation: Reservation = Reservation::Auto,
        /// Maximum number of concurrent guest instances. Further queries wait.
        instances_max: u32 = 64,
        /// Timeout for guest queries.
        query_deadline_ms: u64 = 5_000,
    }
}

/// `sandbox.backend`: the backend that runs guest code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Backend {
    /// Native machine code.
    Native,
    /// Bytecode for a portable interpreter.
    Portable,
}

/// `sandbox.reservation`: how address space is reserved for guest memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reservation {
    /// Picks the first mode below that fits in this system's address space.
    Auto,
    /// 4 GiB per guest, in preallocated slots.
    Full,
    /// The guest memory limit, in preallocated slots.
    Small,
    /// The guest memory limit, allocated for each call.
    OnDemand,
}

section! {
    /// `[log]`: the log on disk.
    Log {
        /// How long a flush waits in order to batch more entries.
        flush_wait_us: u64 = 50,
        /// The number of recent entries to keep.
        keep_entries: u64 = 1_000_000,
        /// Maximum log size to keep. Takes precedence over `keep_entries`.
        keep_bytes: u64 = 1_073_741_824,
    }
}

section! {
    /// `[observer]`: a node that follows the realm without being a member.
    Observe {
        /// If true, the observer does not execute entries and stores only the keys under `prefixes`.
        light: bool = false,
        /// Key prefixes that a light observer stores.
        prefixes: Vec<String> =
            ["/readings", "/readings-history", "/page"].map(str::to_owned).to_vec(),
    }
}

section! {
    /// `[polling]`: how often plugins measure.
    Polling {
        /// Seconds between polling cycles.
        interval_seconds: u32 = 5,
    }
}

section! {
    /// All sections of `host.toml`.
    Settings {
        /// `[http]`
        http: Http = Http::default(),
        /// `[s3]`
        s3: S3 = S3::default(),
        /// `[peers]`
        peers: Peers = Peers::default(),
        /// `[node]`
        node: Machine = Machine::default(),
        /// `[data]`
        data: Data = Data::default(),
        /// `[limits]`
        limits: Limits = Limits::default(),
        /// `[sandbox]`
        sandbox: Sandbox = Sandbox::default(),
        /// `[log]`
        log: Log = Log::default(),
        /// `[capsules]`
        capsules: Capsules = Capsules::default(),
        /// `[bucket]`
        bucket: Bucket = Bucket::default(),
        /// `[backup]`
        backup: Backup = Backup::default(),
        /// `[cluster]`
        cluster: Cluster = Cluster::default(),
        /// `[board]`
        board: Board = Board::default(),
        /// `[observer]`
        observer: Observe = Observe::default(),
        /// `[polling]`
        polling: Polling = Polling::default(),
        /// `[timings]`
        timings: Timings = Timings::default(),
        /// `[ai]`
        ai: althing_ai::Settings = althing_ai::Settings::default(),
        /// `[plugins.NAME]`. `NAME.toml` in the plugins folder accepts the same keys.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        plugins: BTreeMap<String, Plugin> = BTreeMap::new(),
        /// `[worker]`. If absent, the node does not run jobs.
        worker: Option<althing_jobs::Settings> = None,
    }
}

impl Settings {
    /// Like [`Peers::address`], but with the host of `node.address` unless `peers.advertise` is set.
    pub(crate) fn peer_address(&self) -> Result<String> {
        match &self.node.address.0 {
            Some(outer) if self.peers.advertise.is_empty() => {
                // The first invitation may open the port while the node runs.
                let port = self.peers.listen.0.map_or(0, |listen| listen.port());
                Ok(Name { port: None, ..outer.clone() }.address(port))
            }
            _ => self.peers.address(),
        }
    }

    /// Checks the constraints that the types do not enforce.
    pub(crate) fn check(&self) -> Result<()> {
        self.http.check()?;
        // Validate the wiring for every board kind, so that a config that works in simulation also starts on real
        // hardware.
        self.board.wiring()?;
        self.ai.check()?;
        self.backup.check()?;
        self.cluster.check()?;
        self.timings.check()?;
        if (self.limits.burst as usize) < limits::BATCH_PAYLOADS_MAX {
            return Err(Error::invalid(format!(
                "limits.burst {}: below one full batch; use {} or more",
                self.limits.burst,
                limits::BATCH_PAYLOADS_MAX
            )));
        }
        crate::admission::check_subjects(&self.limits.subjects)?;
        self.peer_address()?;
        for (name, plugin) in &self.plugins {
            plugin.check(name).map_err(|why| Error::invalid(format!("[plugins.{name}]: {why}")))?;
        }
        crate::labels::check(&self.node.labels)?;
        limits::within("node.background_niceness", self.node.background_niceness, 0..=19)?;
        self.worker.iter().try_for_each(althing_jobs::Settings::check)?;
        let positive = [
            ("capsules.chains_max", self.capsules.chains_max),
            ("http.connections_max", self.http.connections_max),
            ("limits.rate_per_second", self.limits.rate_per_second as usize),
            ("limits.requests_max", self.limits.requests_max),
            ("limits.streams_max", self.limits.streams_max),
            ("limits.queue_max", self.limits.queue_max),
            ("limits.stream_window", self.limits.stream_window),
            ("polling.interval_seconds", self.polling.interval_seconds as usize),
            ("sandbox.query_deadline_ms", self.sandbox.query_deadline_ms as usize),
        ];
        let zero = positive.iter().find(|(_, value)| *value == 0);
        zero.map_or(Ok(()), |(name, _)| Err(Error::invalid(format!("{name}: must be at least 1"))))
    }
}

#[cfg(test)]
mod tests;
