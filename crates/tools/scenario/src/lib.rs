//! Scenario tests, which check a built program's behaviour step by step.
//!
//! ```text
//!   file      tests/*.toml: scenarios of contracts and applications
//!   run       runs the steps against a node in a temporary directory
//!   capsules  the steps that put and remove capsules
//!   outside   the stubs of outside HTTP, and what was sent to them
//!   requests  the steps that send a request to an application
//!   time      waits for later work, and advances the clock
//!   actors    tests/*.yaml: actor scenarios, run without a node
//!   compare   compares actual and expected values
//! ```

pub mod actors;
mod capsules;
mod compare;
mod file;
mod outside;
mod requests;
mod run;
mod time;

pub use file::Scenario;
pub use run::{Deployment, Done, Report, Subject, run};

use althing_protocol::{Result, file_error, if_exists};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The files in a folder with one of these extensions, sorted by name. Empty if the folder does not exist.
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
