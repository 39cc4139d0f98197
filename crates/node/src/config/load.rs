//! Reads the configuration file, and lays the environment and the flags over it.

use super::keys::{default_of, defaults, key_of_variable, set, split_entry, with_setting};
use super::{DEFAULT_FILE, Settings};
use althing_protocol::{Error, Kind, Result, read_within, text_of};
use althing_realm::Elsewhere;
use serde::Deserialize;
use std::path::{Path, PathBuf};

const FILE_BYTES_MAX: usize = 1 << 20;

/// A node's startup configuration: its data directory and its settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The data directory.
    pub dir: PathBuf,
    /// The settings merged from the file, the environment and flags.
    pub settings: Settings,
    /// New addresses of members that moved while this node was offline.
    pub meet: Vec<Elsewhere>,
    /// Config file overrides, reapplied whenever a settings change reloads the file.
    pub overrides: Overrides,
}

/// Values that override the file. The command line fills them in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overrides {
    /// The file to read instead of `DATA/config/host.toml`; it must exist.
    pub file: Option<PathBuf>,
    /// Environment variables that start with `ALTHING_`. Those that do not match a section are meant for the CLI and
    /// are ignored.
    pub environment: Vec<(String, String)>,
    /// Flags, as `section.key` and a value. They override the environment.
    pub flags: Vec<(String, String)>,
}

impl Config {
    /// Reads the configuration of the data directory `dir`.
    ///
    /// # Errors
    /// `not-found` if an explicitly given file is missing. `invalid` for a malformed or disallowed setting; the message
    /// gives the file and line, variable or flag.
    pub fn load(dir: impl Into<PathBuf>, overrides: &Overrides) -> Result<Self> {
        let dir = dir.into();
        let path = overrides.path(&dir);
        let settings = overrides.apply(&path, &read(&path, overrides.file.is_some())?)?;
        settings.check()?;
        Ok(Self { dir, settings, meet: Vec::new(), overrides: overrides.clone() })
    }

    /// Loads the `[worker]` section for a standalone worker.
    ///
    /// # Errors
    /// As [`load`](Self::load); `invalid` when a file lacks the section.
    pub fn of_worker(overrides: &Overrides) -> Result<althing_jobs::Settings> {
        let Some(path) = &overrides.file else {
            return Ok(overrides.apply(Path::new(""), "")?.worker.unwrap_or_default());
        };
        let Settings { worker, node, .. } = overrides.apply(path, &read(path, true)?)?;
        let worker = worker.ok_or_else(|| {
            Error::invalid(format!("configuration {}: has no [worker]; add it", path.display()))
        })?;
        let labels = node.labels.into_iter().chain(worker.labels).collect();
        Ok(althing_jobs::Settings { labels, ..worker })
    }
}

pub(crate) fn read(path: &Path, required: bool) -> Result<String> {
    let name = format!("configuration {}", path.display());
    match read_within(path, FILE_BYTES_MAX) {
        Ok(bytes) => text_of(&name, &bytes),
        Err(error) if error.kind != Kind::NotFound => {
            Err(Error::new(error.kind, format!("configuration {}", error.message)))
        }
        Err(_) if !required => Ok(String::new()),
        Err(_) => Err(Error::not_found(format!("{name}: there is no such file; correct its path"))),
    }
}

impl Overrides {
    /// Overrides from this process's environment only.
    pub fn from_environment() -> Self {
        Self { environment: std::env::vars().collect(), ..Self::default() }
    }

    pub(super) fn path(&self, dir: &Path) -> PathBuf {
        self.file.clone().unwrap_or_else(|| crate::data_dir::config_file(dir))
    }

    pub(super) fn apply(&self, path: &Path, text: &str) -> Result<Settings> {
        let refused = |error: toml::de::Error| {
            Error::invalid(format!("configuration {}: {error}", path.display()))
        };
        // Parse into the typed struct first, because its errors include the line number.
        toml::from_str::<Settings>(text).map_err(refused)?;
        let mut table: toml::Table = toml::from_str(text).map_err(refused)?;
        let known = defaults()?;
        for (name, value) in &self.environment {
            if let Some(key) = key_of_variable(&known, name)? {
                set(&mut table, key, value, &format!("variable {name}"))?;
            }
        }
        for (name, value) in &self.flags {
            default_of(split_entry(name).0)?;
            set(&mut table, name, value, &format!("setting {name}"))?;
        }
        // Each override was checked when it was set.
        Ok(Settings::deserialize(table.clone()).map_err(refused)?.implied(&table))
    }
}

/// The config file for a new data directory, with the `section.key` and value pairs of `set` applied.
///
/// # Errors
/// `invalid` for an unknown key or an invalid value.
pub(crate) fn file_with(set: &[(String, String)]) -> Result<String> {
    let overrides = Overrides { flags: set.to_vec(), ..Overrides::default() };
    overrides.apply(Path::new("host.toml"), DEFAULT_FILE)?.check()?;
    let add = |text: String, (key, value): &(String, String)| with_setting(&text, key, Some(value));
    set.iter().try_fold(DEFAULT_FILE.to_owned(), add)
}
