//! Builds the program `althing-models`, from the checkout that this binary was built from.

use crate::checkout::{self, is_of_cargo, own_folder};
use althing_ocr::Program;
use althing_protocol::{Error, Result};
use std::{
    env, io,
    path::{Path, PathBuf},
    process::Stdio,
};
use tokio::process::Command;

const BY_HAND: &str =
    "in a checkout of this version, run `cargo install --locked --path crates/models`";

/// Returns the path to `althing-models`, building it first if it is missing or outdated.
pub(crate) async fn provide() -> Result<PathBuf> {
    let program = Program::default();
    let folder = own_folder();
    let found = program.find().await;
    // Always rebuild in cargo's target directory, since the sources may have changed.
    if let (Ok(path), false) = (&found, is_of_cargo(&folder)) {
        return Ok(path.clone());
    }
    let Some(mut cargo) = checkout::root().and_then(|checkout| cargo(checkout, &folder)) else {
        return found.map_err(|_| refusal(&folder, "this binary cannot build it"));
    };
    if found.is_err() {
        eprintln!("building althing-models, which reads pictures and PDFs; that takes minutes");
    }
    cargo.args(found.is_ok().then_some("--quiet"));
    let built = cargo.stdin(Stdio::null()).stdout(io::stderr()).kill_on_drop(true).status().await;
    match built {
        Ok(status) if status.success() => program.find().await.map_err(|_| {
            refusal(&folder, "the checkout has another version; install althing again, too")
        }),
        Ok(status) => Err(refusal(&folder, &format!("its build failed ({status})"))),
        Err(error) => {
            found.map_err(|_| refusal(&folder, &format!("cargo does not start ({error})")))
        }
    }
}

/// Like [`provide`], but never runs cargo if a compatible binary exists.
pub(crate) async fn find_or_build() -> Result<PathBuf> {
    match Program::default().find().await {
        Ok(path) => Ok(path),
        Err(_) => provide().await,
    }
}

/// Returns the cargo command that builds or installs the program into `folder`, or `None` if cargo cannot target it.
fn cargo(checkout: &Path, folder: &Path) -> Option<Command> {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(checkout);
    let name = folder.file_name()?;
    if is_of_cargo(folder) {
        cargo.args(["build", "--locked", "--bin", "althing-models"]);
        // Select the same packages as for this binary, so that features unify identically and dependencies are reused.
        if name == "debug" {
            cargo.arg("--workspace");
        } else {
            cargo.args(["--package", "althing-cli", "--package", "althing-models"]);
            cargo.arg("--profile").arg(name);
        }
        cargo.arg("--target-dir");
    } else if name == "bin" {
        cargo.args(["install", "--locked", "--force", "--path", "crates/models", "--root"]);
    } else {
        return None;
    }
    cargo.arg(folder.parent()?);
    Some(cargo)
}

fn refusal(folder: &Path, reason: &str) -> Error {
    Error::conflict(format!(
        "the program althing-models: {} has no matching version, and {reason}; {BY_HAND}, or take the file \
         of the same release; it belongs in that folder",
        folder.display()
    ))
}
