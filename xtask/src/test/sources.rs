//! Reads the crates' sources, for test details that nextest does not report.

use crate::{Result, checkout::root};
use std::{fs, io, path::Path};

/// The text of each Rust file in `crates/`.
pub(super) fn all() -> Result<Vec<String>> {
    let mut sources = Vec::new();
    read_below(&root().join("crates"), &mut sources)
        .map_err(|error| format!("sources of the tests: {error}"))?;
    Ok(sources)
}

fn read_below(path: &Path, sources: &mut Vec<String>) -> io::Result<()> {
    if path.is_dir() {
        return fs::read_dir(path)?.try_for_each(|entry| read_below(&entry?.path(), sources));
    }
    if path.extension().is_some_and(|ending| ending == "rs") {
        sources.push(fs::read_to_string(path)?);
    }
    Ok(())
}
