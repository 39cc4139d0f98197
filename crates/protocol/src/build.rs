//! Build information: version, commit, and whether the binary is optimised.

use crate::{Error, Result};
use std::{fmt, str::FromStr, sync::OnceLock};

const UNOPTIMISED: &str = "unoptimised";

static COMMIT: OnceLock<String> = OnceLock::new();

/// One build of Althing, displayed as `0.1.1 (1a2b3c4d, unoptimised)`.
///
/// Between nodes and in JSON, it is a semantic version with metadata: `0.1.1+1a2b3c4d.unoptimised`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Build {
    /// The release version.
    pub version: Version,
    /// The git commit. `None` if built outside a checkout.
    pub commit: Option<String>,
    /// Whether the build used the unoptimised profile meant for tests and the first `up`.
    pub is_unoptimised: bool,
}

/// A release version, ordered from oldest to newest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    major: u32,
    minor: u32,
    patch: u32,
}

impl Build {
    /// The build of this process.
    pub fn current() -> Self {
        Self {
            version: env!("CARGO_PKG_VERSION").parse().unwrap_or_default(),
            commit: COMMIT.get().cloned(),
            is_unoptimised: cfg!(debug_assertions),
        }
    }

    /// Sets this process's commit. `main` passes it in, because embedding it here would rebuild all crates on every
    /// commit.
    pub fn set_commit(commit: &str) {
        if !commit.is_empty() {
            COMMIT.get_or_init(|| commit.to_owned());
        }
    }

    /// Formats the build as a semver string, for other nodes and JSON.
    pub fn to_semver(&self) -> String {
        match self.metadata().join(".").as_str() {
            "" => self.version.to_string(),
            metadata => format!("{}+{metadata}", self.version),
        }
    }

    /// Formats another node's version string for display. Unparsable text is returned unchanged.
    pub fn describe(semver: &str) -> String {
        semver.parse::<Self>().map_or_else(|_| semver.to_owned(), |build| build.to_string())
    }

    fn metadata(&self) -> Vec<&str> {
        let profile = self.is_unoptimised.then_some(UNOPTIMISED);
        self.commit.as_deref().into_iter().chain(profile).collect()
    }
}

impl fmt::Display for Build {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.metadata().join(", ").as_str() {
            "" => write!(f, "{}", self.version),
            metadata => write!(f, "{} ({metadata})", self.version),
        }
    }
}

impl FromStr for Build {
    type Err = Error;

    /// Ignores metadata that a later version may add.
    fn from_str(semver: &str) -> Result<Self> {
        let (version, metadata) = semver.split_once('+').unwrap_or((semver, ""));
        let is_commit =
            |part: &&str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_hexdigit());
        Ok(Self {
            version: version.parse()?,
            commit: metadata.split('.').find(is_commit).map(str::to_owned),
            is_unoptimised: metadata.split('.').any(|part| part == UNOPTIMISED),
        })
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

impl FromStr for Version {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        match text.splitn(3, '.').map(str::parse).collect::<Vec<_>>()[..] {
            [Ok(major), Ok(minor), Ok(patch)] => Ok(Self { major, minor, patch }),
            _ => Err(Error::invalid("version: expected three numbers, like 0.1.1")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn build_has_semver_and_display_formats() {
        for (semver, for_people) in [
            ("0.1.0", "0.1.0"),
            ("0.1.1+1a2b3c4d", "0.1.1 (1a2b3c4d)"),
            ("0.1.1+unoptimised", "0.1.1 (unoptimised)"),
            ("0.1.12+1a2b3c4d.unoptimised", "0.1.12 (1a2b3c4d, unoptimised)"),
        ] {
            assert_eq!(semver.parse::<Build>().unwrap().to_semver(), semver);
            assert_eq!(Build::describe(semver), for_people);
        }
        assert_eq!(Build::describe("0.1.2+1a2b3c4d.newer"), "0.1.2 (1a2b3c4d)");
        assert_eq!(Build::describe("1.0"), "1.0");
    }

    #[test]
    fn versions_compare_as_numbers() {
        let version = |text: &str| text.parse::<Version>().unwrap();
        assert!(version("0.1.10") > version("0.1.9"));
        assert_eq!(Build::current().version.to_string(), env!("CARGO_PKG_VERSION"));
    }
}
