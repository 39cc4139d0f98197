//! Embeds the current git commit in a binary.
//!
//! This is a macro because a build script would recompile all of the binary's tests after each commit. The
//! `git-version` crate is unsuitable because it watches git's index, which even `git status` rewrites.

use proc_macro::TokenStream;
use std::{env, path::Path, process::Command};

/// Expands to the abbreviated commit, or to an empty string outside a checkout.
#[proc_macro]
pub fn commit(_: TokenStream) -> TokenStream {
    let commit = git(&["rev-parse", "--short=8", "HEAD"]).unwrap_or_default();
    // Cargo recompiles the caller when an included file changes.
    let includes: String = files_that_name_the_commit()
        .iter()
        .map(|file| format!("const _: &[u8] = include_bytes!({file:?});"))
        .collect();
    format!("{{ {includes} {commit:?} }}").parse().unwrap_or_default()
}

/// Lists the git files that change with the commit. Includes both the branch ref and the reflog, because the ref may be
/// packed and the reflog disabled.
fn files_that_name_the_commit() -> Vec<String> {
    let branch = git(&["symbolic-ref", "HEAD"]);
    ["HEAD", "logs/HEAD", "reftable/tables.list"]
        .into_iter()
        .chain(branch.as_deref())
        .filter_map(|name| git(&["rev-parse", "--path-format=absolute", "--git-path", name]))
        .filter(|file| Path::new(file).is_file())
        .collect()
}

fn git(args: &[&str]) -> Option<String> {
    let package = env::var_os("CARGO_MANIFEST_DIR")?;
    let output = Command::new("git").args(args).current_dir(package).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
