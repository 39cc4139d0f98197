//! Scenarios: what a built program must do, step by step.
//!
//! ```text
//!   file      tests/*.toml: what a contract is asked
//!   run       a node in a temporary directory, and the steps through a client
//!   capsules  the steps that put and remove capsules
//!   actors    tests/*.yaml: what actors are sent, with no node
//!   compare   what came against what was expected
//! ```

pub mod actors;
mod capsules;
mod compare;
mod file;
mod run;

pub use file::Scenario;
pub use run::{Deployment, Done, Report, run};

use althing_protocol::{Result, file_error, if_exists};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The files of a folder with one of these endings, by name; none when there is no folder.
fn files(dir: &Path, endings: &[&str]) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    let failed = |e: std::io::Error| file_error(dir, &e);
    for entry in if_exists(fs::read_dir(dir)).map_err(failed)?.into_iter().flatten() {
        files.push(entry.map_err(failed)?.path());
    }
    files.retain(|file| file.extension().is_some_and(|own| endings.iter().any(|it| own == *it)));
    files.sort();
    Ok(files)
}
