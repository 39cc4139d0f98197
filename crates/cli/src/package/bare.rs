//! Makes up the manifest of a bare component: a standard web app that comes without one.
//!
//! Its version is the name of its file. That shows people where it came from, and tells it from a packaged extension.

use althing_extensions::{Manifest, VersionShown};
use althing_protocol::{EXTENSION_ROLE, Error, Result, limits::PROGRAM_ID_BYTES_MAX};
use serde_json::json;
use std::path::Path;

const NAME_BYTES_MAX: usize = PROGRAM_ID_BYTES_MAX - EXTENSION_ROLE.len();
const VERSION_SUFFIX: &str = ".wasm";

/// Returns a manifest that lets only owners visit, and asks for nothing.
pub(crate) fn manifest(file: &Path, name: Option<&str>) -> Result<Manifest> {
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let name = name.map(str::to_owned).or_else(|| host_label(&stem)).ok_or_else(|| {
        Error::invalid(format!(
            "{}: has no letter from a to z to name the app after; name it with --name",
            file.display()
        ))
    })?;
    let manifest = json!({"name": name, "version": format!("{stem}{VERSION_SUFFIX}"), "http": {}});
    serde_json::from_value(manifest).map_err(|error| Error::internal(format!("manifest: {error}")))
}

/// Whether `version` was installed without a manifest.
pub(crate) fn is_bare(version: &VersionShown) -> bool {
    version.http.is_some() && version.version.ends_with(VERSION_SUFFIX)
}

/// Turns `text` into a name that suits both an extension and a host.
fn host_label(text: &str) -> Option<String> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut label = words.collect::<Vec<_>>().join("-").to_ascii_lowercase();
    if label.chars().next()?.is_ascii_digit() {
        label.insert_str(0, "app-");
    }
    label.truncate(NAME_BYTES_MAX);
    Some(label.trim_end_matches('-').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_name_becomes_a_valid_name() {
        let long = "a".repeat(NAME_BYTES_MAX - 1);
        for (file, name) in [
            ("target/debug/hello_axum.wasm", "hello-axum"),
            ("_My Shop (2).component.wasm", "my-shop-2-component"),
            ("2048.wasm", "app-2048"),
            (format!("{long}_b.wasm").as_str(), long.as_str()),
        ] {
            let made = manifest(Path::new(file), None).unwrap();
            assert_eq!(made.name, name);
            assert_eq!(made.check(), Ok(()));
        }
        let file = Path::new("買物.wasm");
        assert!(manifest(file, None).unwrap_err().message.contains("--name"));
        assert_eq!(manifest(file, Some("shop")).unwrap().name, "shop");
    }
}
