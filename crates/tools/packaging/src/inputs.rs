//! Records which files a build has read, so that they can be watched and hashed.
//!
//! Python and JavaScript builds run under the tracers in this module's folder. These are not part of the SDKs, because
//! a project keeps the SDK that it was created with. For Rust, cargo keeps the list.

use crate::{Project, write_if_changed};
use althing_protocol::Result;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

pub(crate) const JS_TRACER: &str = include_str!("inputs/trace.cjs");
pub(crate) const PYTHON_TRACER: &str = include_str!("inputs/trace.py");
/// The file in the build's temporary folder to which a tracer writes one path a line.
const TRACE: &str = "trace";
/// Folders that tools fill, possibly during a build.
const GENERATED: [&str; 2] = ["node_modules", "__pycache__"];

/// Stores the trace in `made` beside `component`. Paths in the project become relative, so that it can be moved.
pub(crate) fn record(project: &Project, made: &Path, component: &Path) -> Result<()> {
    // A build can fail before it has read anything.
    let trace = fs::read(made.join(TRACE)).unwrap_or_default();
    let trace = String::from_utf8_lossy(&trace);
    let sdk = project.sdk();
    let sdk = sdk.canonicalize().unwrap_or(sdk);
    let paths: BTreeSet<_> = trace
        .lines()
        .map(Path::new)
        .filter(|path| !path.starts_with(&sdk))
        .map(|path| path.strip_prefix(project.dir()).unwrap_or(path))
        .filter(|path| !path.iter().any(|part| GENERATED.iter().any(|name| part == *name)))
        .map(Path::to_string_lossy)
        .collect();
    write_if_changed(&list_of(component), Vec::from_iter(paths).join("\n").as_bytes())
}

/// Returns what [`record`] stored.
pub(crate) fn recorded(project: &Project, component: &Path) -> Vec<PathBuf> {
    let list = fs::read_to_string(list_of(component)).unwrap_or_default();
    list.lines().map(|path| project.dir().join(path)).collect()
}

fn list_of(component: &Path) -> PathBuf {
    component.with_extension("sources")
}

/// Returns the prerequisites in one of cargo's dep-info files, which has the form `TARGET: PATH PATH`.
pub(crate) fn of_dep_info(text: &str) -> Vec<PathBuf> {
    let Some((_, paths)) = text.trim_end().split_once(": ") else { return Vec::new() };
    // No path contains NUL, so it can stand for an escaped space.
    paths.replace("\\ ", "\0").split(' ').map(|path| path.replace('\0', " ").into()).collect()
}

/// Whether `path` was modified between `start` and now. A time in the future comes from a wrong clock.
pub fn is_modified_since(path: &Path, start: SystemTime) -> bool {
    let modified = fs::metadata(path).and_then(|it| it.modified());
    modified.is_ok_and(|time| (start..=SystemTime::now()).contains(&time))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dep_info_paths_may_contain_spaces() {
        let paths = of_dep_info("/my\\ app/x.wasm: /my\\ app/src/lib.rs /list.csv\n");
        assert_eq!(paths, ["/my app/src/lib.rs", "/list.csv"].map(PathBuf::from));
    }
}
