//! `althing.toml`: the name, version and limits of a package.

use althing_protocol::{Error, ProgramId, Result, read_within, text_of, v1};
use serde::{Deserialize, de::DeserializeOwned};
use std::path::{Path, PathBuf};

/// The file name of a project's manifest.
pub(crate) const FILE: &str = "althing.toml";

const FILE_BYTES_MAX: usize = 1 << 20;
/// Extension-only manifest keys, at the top level and in `limits`.
const EXTENSION_KEYS: [&str; 11] = [
    "contract",
    "events",
    "jobs",
    "grants",
    "settings",
    "topics",
    "readings",
    "schedules",
    "placement",
    "single",
    "http",
];
const EXTENSION_LIMITS: [&str; 7] = [
    "calls_per_minute",
    "cpu_ms_max",
    "wall_ms_max",
    "payload_bytes_max",
    "reply_bytes_max",
    "jobs_max",
    "notices_per_hour",
];

/// The contents of an `althing.toml`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManifestFile {
    /// The program id, unless overridden at deployment.
    pub name: ProgramId,
    /// The manifest that the realm stores with the image.
    pub package: v1::Manifest,
    /// An extension-only key found in the manifest. If set, only the name, version and description were parsed. The
    /// extension host defines the full type; see [`read_manifest`].
    pub extension_key: Option<&'static str>,
    /// Present if the project is a web app.
    pub(crate) http: Option<Http>,
    /// Whether it has `[contract]`.
    pub is_application: bool,
}

/// The part of `[http]` that affects a build. The extension host validates the table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Http {
    /// The folder of static files, relative to the project.
    pub files: Option<PathBuf>,
}

/// The on-disk format, in which the limits are a separate table.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    name: String,
    #[serde(default)]
    version: String,
    #[serde(default)]
    description: String,
    #[serde(default)]
    limits: Limits,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Limits {
    fuel_max: u64,
    memory_bytes_max: u64,
}

impl ManifestFile {
    /// Reads the manifest at `path`.
    ///
    /// # Errors
    /// `not-found` if the file is missing; `invalid`, with the offending line.
    pub fn read(path: &Path) -> Result<Self> {
        read_with(path, Self::parse)
    }

    /// Reads a manifest from its text.
    ///
    /// # Errors
    /// `invalid`, with the offending line.
    pub fn parse(text: &str) -> Result<Self> {
        let mut table: toml::Table = from_toml(text)?;
        let extension_key = extension_key(&table);
        let http = table.get("http").map(|http| Http {
            files: http.get("files").and_then(toml::Value::as_str).map(PathBuf::from),
        });
        let is_application = table.contains_key("contract");
        let written: Written = if extension_key.is_some() {
            table.retain(|key, _| ["name", "version", "description"].contains(&key));
            table.try_into().map_err(|e| Error::invalid(e.to_string()))?
        } else {
            from_toml(text)?
        };
        let Written { name, version, description, limits } = written;
        let Limits { fuel_max, memory_bytes_max } = limits;
        let package = v1::Manifest { version, description, fuel_max, memory_bytes_max };
        Ok(Self { name: ProgramId::new(name)?, package, extension_key, http, is_application })
    }

    /// Rejects extension-only keys in the manifest of a program.
    ///
    /// # Errors
    /// `invalid`, naming the key.
    pub fn check_is_for_program(&self) -> Result<()> {
        let Some(key) = self.extension_key else { return Ok(()) };
        Err(Error::invalid(format!(
            "manifest of {}: has `{key}`, which is only for extensions; remove the key, or make the \
             component with `extension!(...)`",
            self.name
        )))
    }

    /// Refuses keys that would have no effect on a task.
    ///
    /// # Errors
    /// `invalid`, naming the key.
    pub fn check_is_for_task(&self) -> Result<()> {
        let has_limits = self.package.fuel_max > 0 || self.package.memory_bytes_max > 0;
        let Some(key) = self.extension_key.or(has_limits.then_some("limits")) else {
            return Ok(());
        };
        Err(Error::invalid(format!(
            "manifest of {0}: has `{key}`, which a task does not support; remove it, and set limits and grants in the \
             worker's [worker.task.{0}]",
            self.name
        )))
    }

    /// Finds the manifest of the component `file`: the same name with the extension `.toml`, or else `althing.toml` in
    /// the same directory.
    ///
    /// # Errors
    /// `not-found` when neither file exists.
    pub fn beside(file: &Path) -> Result<PathBuf> {
        let own = file.with_extension("toml");
        let shared = file.with_file_name(FILE);
        [own, shared].into_iter().find(|path| path.exists()).ok_or_else(|| {
            Error::not_found(format!(
                "manifest of {}: found neither a .toml file of the same name nor {FILE}; specify it \
                 with --manifest",
                file.display()
            ))
        })
    }
}

/// Deserialises the manifest at `path` as `T`.
pub fn read_manifest<T: DeserializeOwned>(path: &Path) -> Result<T> {
    read_with(path, from_toml)
}

fn read_with<T>(path: &Path, parse: impl FnOnce(&str) -> Result<T>) -> Result<T> {
    let bytes = read_within(path, FILE_BYTES_MAX)?;
    let name = format!("manifest {}", path.display());
    parse(&text_of(&name, &bytes)?).map_err(|e| Error::invalid(format!("{name}: {}", e.message)))
}

fn from_toml<T: DeserializeOwned>(text: &str) -> Result<T> {
    toml::from_str(text).map_err(|e| Error::invalid(e.to_string()))
}

fn extension_key(manifest: &toml::Table) -> Option<&'static str> {
    let at_top = EXTENSION_KEYS.into_iter().find(|key| manifest.contains_key(*key));
    at_top.or_else(|| {
        let limits = manifest.get("limits")?;
        EXTENSION_LIMITS.into_iter().find(|key| limits.get(key).is_some())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn omitted_keys_use_defaults() {
        let manifest = ManifestFile::parse("name = \"one\"").unwrap();
        assert_eq!((manifest.name.as_str(), manifest.package.fuel_max), ("one", 0));
        let text = "name = \"two\"\nversion = \"1\"\n[limits]\nfuel_max = 7\n";
        let manifest = ManifestFile::parse(text).unwrap().package;
        assert_eq!((manifest.version.as_str(), manifest.fuel_max), ("1", 7));
        assert_eq!((manifest.description.as_str(), manifest.memory_bytes_max), ("", 0));
    }

    #[test]
    fn errors_name_the_invalid_part() {
        for (text, words) in [
            ("name = \"x\"\nfule = 1", "fule"),
            ("name = \"x\"\n[limits]\nfule_max = 1", "fule_max"),
            ("name = \"Not An Id\"", "program id"),
            ("version = \"1\"", "name"),
            ("name =", "line 1"),
        ] {
            let message = ManifestFile::parse(text).unwrap_err().message;
            assert!(message.contains(words), "{text}: {message}");
        }
    }

    #[test]
    fn program_manifest_rejects_extension_only_keys() {
        for (line, key) in [("events = []", "`events`"), ("limits.cpu_ms_max = 1", "`cpu_ms_max`")]
        {
            let manifest = ManifestFile::parse(&format!("name = \"x\"\n{line}")).unwrap();
            assert!(manifest.check_is_for_program().unwrap_err().message.contains(key));
        }
    }

    #[test]
    fn a_huge_manifest_is_refused_unread() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(100 << 30).unwrap();
        let refused = read_manifest::<toml::Table>(file.path()).unwrap_err();
        assert!(refused.message.contains("larger than the limit"), "{refused}");
    }

    #[test]
    fn the_manifest_is_found_next_to_its_component() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("x.wasm");
        assert!(ManifestFile::beside(&file).unwrap_err().message.contains("--manifest"));
        fs::write(dir.path().join(FILE), "").unwrap();
        assert!(ManifestFile::beside(&file).unwrap().ends_with(FILE));
        fs::write(dir.path().join("x.toml"), "").unwrap();
        assert!(ManifestFile::beside(&file).unwrap().ends_with("x.toml"));
    }
}
