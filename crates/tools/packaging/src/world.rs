//! The world of a component. The SDK's build tool derives the world from the sources, and from whether the manifest
//! has `[http]`.

use crate::ManifestFile;
use althing_protocol::{Error, Result, file_error};
use std::{fs, path::Path, process::Command};

/// File in which the SDK build tools write the world's name, inside their output directory.
const FILE: &str = "world";
/// The world of an extension that handles HTTP requests.
const APP: &str = "app";

/// Tells the SDK's build tool whether the project is a web app. Older vendored SDKs would reject another argument.
pub(crate) fn configure(tool: &mut Command, manifest: &ManifestFile) {
    tool.env("ALTHING_BUILD_APP", if manifest.http.is_some() { "1" } else { "0" });
}

/// Reads the world name that a build tool wrote to `made`.
pub(crate) fn read(made: &Path, manifest: &ManifestFile) -> Result<String> {
    let file = made.join(FILE);
    let world = fs::read_to_string(&file).map_err(|e| file_error(&file, &e))?;
    if manifest.http.is_some() && world == "extension" {
        return Err(Error::invalid(format!(
            "{} has [http], but its copy of the SDK is too old to handle requests; replace vendor/ \
             with that of a new project",
            manifest.name
        )));
    }
    Ok(world)
}

/// The folder in `wit` that defines `world`.
pub(crate) fn folder(world: &str) -> &'static str {
    if world.ends_with("actor") {
        "actor"
    } else if world.ends_with("plugin") {
        "driver"
    } else if world.ends_with("extension") || world == APP {
        "extension"
    } else if world == "task" {
        "task"
    } else {
        "contract"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_sdk_that_ignores_http_is_reported() {
        let made = tempfile::tempdir().unwrap();
        let built = |world: &str, manifest: &str| {
            fs::write(made.path().join(FILE), world).unwrap();
            read(made.path(), &ManifestFile::parse(manifest).unwrap())
        };
        assert_eq!(built("extension", "name = 'x'").unwrap(), "extension");
        assert_eq!(built(APP, "name = 'x'\n[http]").unwrap(), APP);
        let error = built("extension", "name = 'x'\n[http]").unwrap_err();
        assert!(error.message.contains("replace vendor/"), "{error}");
    }

    #[test]
    fn each_world_has_a_folder() {
        for (world, of) in [
            ("contract", "contract"),
            ("migrating-contract", "contract"),
            ("described-actor", "actor"),
            ("python-plugin", "driver"),
            ("driver-plugin", "driver"),
            ("extension", "extension"),
            ("app", "extension"),
            ("task", "task"),
        ] {
            assert_eq!(folder(world), of, "{world}");
        }
    }
}
