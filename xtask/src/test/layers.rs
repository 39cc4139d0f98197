//! Checks that no crate depends on a higher layer. A crate's folder determines its layer.

use crate::{
    Result,
    checkout::{cargo, root},
    command::output,
    counts::Tested,
};
use std::path::Path;

/// The folders of each layer, from the bottom to the top.
const LAYERS: &[&[&str]] = &[
    &["crates/protocol", "sdk/rust", "packages/tasks/upright-heic"],
    &["crates/operations", "crates/rpc"],
    &["crates/client"],
    &["crates/core"],
    &["crates/host"],
    &["crates/features"],
    &["crates/node"],
    &["crates/tools"],
    &["crates/cli", "crates/models"],
    &["verify", "xtask"],
];

/// Checks normal and build dependencies. Dev-dependencies may come from any layer.
pub(super) fn check() -> Result<Tested> {
    let mut tree = cargo();
    tree.args(["tree", "--locked", "--workspace", "--edges", "normal,build", "--depth", "1"]);
    check_tree(&output(tree.args(["--no-dedupe", "--prefix", "depth"]))?, &root())?;
    Ok(Tested { passed: 1, failed: 0 })
}

/// Checks `cargo tree` output. Each line has a depth, a crate and, for workspace crates, a path.
fn check_tree(tree: &str, checkout: &Path) -> Result<()> {
    let mut user = None;
    for line in tree.lines() {
        let folder = line.rsplit_once(" (").map(|(_, rest)| Path::new(rest.trim_end_matches(')')));
        let Some(folder) = folder.and_then(|it| it.strip_prefix(checkout).ok()) else { continue };
        let layer = LAYERS.iter().position(|layer| layer.iter().any(|it| folder.starts_with(it)));
        let layer = layer.ok_or_else(|| {
            format!("{}: lies in no layer; ARCHITECTURE.md names the folders", folder.display())
        })?;
        match user {
            _ if line.starts_with('0') => user = Some((folder, layer)),
            Some((user, own)) if layer > own => {
                return Err(format!(
                    "{}: uses {}, which lies in a higher layer; move the shared part down",
                    user.display(),
                    folder.display()
                ));
            }
            _ => {}
        }
    }
    user.map(drop).ok_or_else(|| "cargo tree shows no crate of the checkout".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_dependencies_on_higher_layers_are_rejected() {
        let check = |user: &str, used: &str| {
            let tree = format!("0a v1 (/c/{user})\n1serde v1 (proc-macro)\n1b v1 (/c/{used})\n");
            check_tree(&tree, Path::new("/c"))
        };
        assert_eq!(check("crates/features/mail", "crates/host/vdfs"), Ok(()));
        assert_eq!(check("crates/features/ai", "crates/features/ocr"), Ok(()));
        let upwards = check("crates/host/vdfs", "crates/features/mail");
        assert!(upwards.is_err_and(|error| error.contains("uses crates/features/mail")));
        assert!(check("crates/stray", "crates/protocol").is_err_and(|it| it.contains("no layer")));
    }
}
