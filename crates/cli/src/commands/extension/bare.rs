//! Completes the made-up manifest of a bare component, from flags and from the version that it replaces.

use super::install::Choices;
use crate::{
    package::{
        bare::is_bare,
        extension::{Origin, Package},
    },
    prelude::*,
};
use althing_extensions::{Extension, Manifest, VersionShown};

/// The value that empties a list.
const NONE: &str = "none";

/// Flags that stand in for the `[http]` table.
#[derive(Debug, Default, clap::Args)]
pub(super) struct Access {
    /// For an app without a manifest: who may open it besides owners, like role:household, or none
    #[arg(long, value_name = "SUBJECT", value_delimiter = ',')]
    visitors: Vec<String>,
    /// For an app without a manifest: a path that takes webhooks, like /ring, or none
    #[arg(long = "hook", value_name = "PATH", value_delimiter = ',')]
    hooks: Vec<String>,
}

/// Returns the manifest to install `package` with. `installed` is the extension of the same name.
pub(super) fn complete(
    package: &Package,
    access: &Access,
    choices: &Choices,
    installed: Option<&Extension>,
) -> Result<Manifest> {
    let mut manifest = package.manifest.clone();
    if let Origin::File(path) = &package.origin {
        if !access.visitors.is_empty() || !access.hooks.is_empty() {
            return Err(Error::invalid(format!(
                "--visitors and --hook are for a component without a manifest; set `visitors` and \
                 `hooks` under [http] in the manifest instead, which was read from {}",
                path.display()
            )));
        }
        return choices.check(&manifest).map(|()| manifest);
    }
    if let Some(installed) = installed {
        check_replaces(package, installed)?;
        // A pending version has not been approved, so nothing is taken from it.
        manifest.http = installed.active.as_ref().and_then(|active| active.http.clone());
        manifest.settings.clone_from(&installed.settings);
    }
    let http = manifest.http.get_or_insert_default();
    replace_if_given(&mut http.visitors, &access.visitors);
    replace_if_given(&mut http.hooks, &access.hooks);
    for (key, value) in choices.settings() {
        match value {
            Some(value) => manifest.settings.insert(key, value),
            None => manifest.settings.remove(&key),
        };
    }
    manifest.check().map(|()| manifest)
}

/// Whether to ask before activating the staged version. Its manifest says only what the owner typed, but the owner may
/// not know that its publisher has changed, or that it inherits a removed app's data.
pub(super) fn needs_approval(extension: &Extension) -> bool {
    let versions = extension.active.as_ref().zip(extension.staged.as_ref());
    extension.inherits_data() || versions.is_some_and(|(old, new)| new.publisher != old.publisher)
}

/// The paths for webhooks that `old` has and `new` lacks. `--hook` replaces the list, where people expect it to add.
pub(super) fn dropped_hooks<'a>(old: &'a VersionShown, new: &Manifest) -> Vec<&'a String> {
    let is_kept = |path: &String| new.http.as_ref().is_some_and(|http| http.hooks.contains(path));
    old.http.iter().flat_map(|http| &http.hooks).filter(|path| !is_kept(path)).collect()
}

fn replace_if_given(list: &mut Vec<String>, given: &[String]) {
    match given {
        [] => {}
        [only] if only == NONE => list.clear(),
        _ => *list = given.to_vec(),
    }
}

/// Keeps a component from inheriting the data and grants of an extension that merely has the same name.
fn check_replaces(package: &Package, installed: &Extension) -> Result<()> {
    let Manifest { name, version: file, .. } = &package.manifest;
    for old in installed.active.iter().chain(&installed.staged) {
        if !is_bare(old) {
            return Err(Error::conflict(format!(
                "extension {name} is already installed with a manifest, and {file} has none; choose \
                 another name with --name, or upgrade it with --manifest FILE"
            )));
        }
        // A file's name proves nothing: many toolchains call their output app.wasm.
        if old.image != package.hash.to_string() && package.origin == Origin::FileName {
            return Err(Error::conflict(format!(
                "extension {name} is already installed from a different component ({}); choose another name with --name, or \
                 install with `--name {name}` to let {file} take over its data, grants, visitors and webhooks",
                old.version
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::package::handler::tests::standard;
    use althing_extensions::api::AppDataUsage;
    use clap::Parser;
    use std::fs;

    #[derive(Parser)]
    struct Flags {
        #[arg(long)]
        name: Option<String>,
        #[command(flatten)]
        access: Access,
        #[command(flatten)]
        choices: Choices,
    }

    fn installed(version: &str) -> Extension {
        serde_json::from_value(json!({
            "name": "shop", "key": "", "state": "running", "skipped": 0, "needs_rekey": false,
            "waits_for": [], "cautions": [], "earlier": [], "grants": [],
            "settings": {"currency": "EUR", "theme": "dark"},
            "active": {
                "id": "", "version": version, "description": "", "image": "", "events": [],
                "limits": {}, "has_storage": true, "requests": [],
                "http": {"visitors": ["role:household"], "hooks": ["/ring"]},
            },
        }))
        .unwrap()
    }

    /// Completes the manifest of `shop.wasm`, when the app `shop` is installed with `version`.
    fn replacing(version: &str, flags: &str) -> Result<Manifest> {
        let flags = Flags::parse_from(["install"].into_iter().chain(flags.split_whitespace()));
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("shop.wasm");
        fs::write(&file, standard()).unwrap();
        let package = Package::unsigned(&file, None, flags.name.as_deref()).unwrap();
        complete(&package, &flags.access, &flags.choices, Some(&installed(version)))
    }

    #[test]
    fn a_new_build_keeps_what_is_not_given_again() {
        let kept = json!(replacing("shop.wasm", "--name shop").unwrap());
        assert_eq!(kept["http"], json!({"visitors": ["role:household"], "hooks": ["/ring"]}));
        assert_eq!(kept["settings"], json!({"currency": "EUR", "theme": "dark"}));

        let flags = "--name shop --visitors none --hook /a --hook /b --set size=2 --unset theme";
        let changed = json!(replacing("shop.wasm", flags).unwrap());
        assert_eq!(changed["http"], json!({"hooks": ["/a", "/b"]}));
        assert_eq!(changed["settings"], json!({"currency": "EUR", "size": "2"}));
        assert_eq!(
            replacing("shop.wasm", "--name shop --hook ring").unwrap_err().kind,
            Kind::Invalid
        );
    }

    #[test]
    fn only_another_publisher_or_inherited_data_needs_approval() {
        let mut shop = installed("shop.wasm");
        shop.staged.clone_from(&shop.active);
        shop.stored = Some(AppDataUsage { keys: 1, bytes: 10 });
        assert!(!needs_approval(&shop));
        shop.active.as_mut().unwrap().publisher = Some("ab".into());
        assert!(needs_approval(&shop));
        shop.active = None;
        assert!(needs_approval(&shop));
        shop.stored = None;
        assert!(!needs_approval(&shop));
    }

    #[test]
    fn an_unrelated_extension_is_not_replaced() {
        for (version, flags) in [("0.1.0", ""), ("0.1.0", "--name shop"), ("shop.wasm", "")] {
            assert_eq!(replacing(version, flags).unwrap_err().kind, Kind::Conflict, "{version}");
        }
        assert_eq!(replacing("other.wasm", "--name shop").unwrap().version, "shop.wasm");
    }
}
