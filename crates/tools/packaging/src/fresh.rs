//! Skips a build whose inputs have not changed.
//!
//! Builds of Python and JavaScript are slow and not reproducible. So a hash of a component's inputs is stored beside
//! the component, in `NAME.inputs`.

use crate::{
    Project,
    inputs::{is_modified_since, recorded},
    project::write_if_changed,
};
use althing_protocol::{Error, Hash, Result, file_error, if_exists};
use std::{fs, path::Path, time::SystemTime};
use walkdir::{DirEntry, WalkDir};

/// Directories that are never inputs of a build.
const IGNORED_DIRS: [&str; 6] = ["build", "target", "node_modules", "__pycache__", "tests", ".git"];

/// World-specific parts of the Python and JavaScript SDKs, as pairs of WIT folder and SDK path.
const PARTS: [(&str, &str); 8] = [
    ("actor", "src/actor"),
    ("driver", "althing/plugin"),
    ("driver", "src/plugin"),
    ("extension", "althing/extension"),
    ("extension", "src/extension"),
    ("extension", "src/page"),
    ("task", "althing/task"),
    ("task", "src/task"),
];
/// The JavaScript SDK's type declarations. They change with each new operation, but do not affect components.
const TYPES: &str = "types";

/// Runs `build` unless `component` was built from the same files and `tools`. `build` returns the folder in `wit` that
/// defines the component's world. Other worlds do not count as inputs.
pub(crate) fn unless_fresh(
    project: &Project,
    tools: &str,
    component: &Path,
    notify: impl Fn(&str),
    build: impl FnOnce() -> Result<&'static str>,
) -> Result<()> {
    let kept = component.with_extension("inputs");
    if component.is_file() && is_fresh(project, tools, component, &kept)? {
        return Ok(());
    }
    // An interrupted build must not leave the old hash beside a new component.
    if_exists(fs::remove_file(&kept)).map_err(|e| file_error(&kept, &e))?;
    notify(&format!("building {}, in {}", project.name(), project.language().title()));
    let start = SystemTime::now();
    let world = build()?;
    let mark = format!("{world} {}", inputs(project, tools, component, world)?);
    // A file that was saved during the build is in the hash, but may not be in the component.
    if recorded(project, component).iter().any(|path| is_modified_since(path, start)) {
        return Ok(());
    }
    write_if_changed(&kept, mark.as_bytes())
}

/// Whether the hash in the file `kept` matches the current inputs. The world in the file can be trusted, because a
/// change of world is a change of the sources too.
fn is_fresh(project: &Project, tools: &str, component: &Path, kept: &Path) -> Result<bool> {
    let mark = fs::read_to_string(kept).unwrap_or_default();
    let Some((world, hash)) = mark.split_once(' ') else { return Ok(false) };
    Ok(project.wit().join(world).is_dir()
        && inputs(project, tools, component, world)?.to_string() == hash)
}

/// The hash of everything that goes into the component.
fn inputs(project: &Project, tools: &str, component: &Path, world: &str) -> Result<Hash> {
    let mut list = format!("{tools}\n");
    let sdk = project.sdk();
    let wit = project.wit();
    // A standalone project vendors the SDKs and all worlds. Only the SDK and the world that it uses are inputs.
    let is_support = |entry: &DirEntry| entry.path() == wit || Some(entry.path()) == sdk.parent();
    let of_others = PARTS.iter().filter(|(folder, _)| *folder != world).map(|(_, part)| *part);
    let mut unused: Vec<_> = of_others.chain([TYPES]).map(|part| sdk.join(part)).collect();
    // Static files are attached afterwards. Any that the code imports are among the recorded files below.
    unused.extend(project.static_folder());
    let is_unused = |entry: &DirEntry| unused.iter().any(|part| entry.path() == part);
    let is_input = |entry: &DirEntry| is_written(entry) && !is_support(entry) && !is_unused(entry);
    for dir in [project.dir(), &sdk, &wit.join(world)] {
        let files = WalkDir::new(dir).sort_by_file_name().into_iter();
        for entry in files.filter_entry(|entry| entry.depth() == 0 || is_input(entry)) {
            let entry = entry.map_err(|e| Error::unavailable(format!("{}: {e}", dir.display())))?;
            if entry.file_type().is_file() {
                let bytes = fs::read(entry.path()).map_err(|e| file_error(entry.path(), &e))?;
                let name = entry.path().strip_prefix(dir).unwrap_or(entry.path());
                list.push_str(&format!("{} {}\n", Hash::of(&bytes), name.display()));
            }
        }
    }
    // A build can also read files outside these folders, or through links.
    let read = recorded(project, component);
    list.push_str(&format!("{} read\n", read.len()));
    for path in read {
        let hash = fs::read(path).map(|bytes| Hash::of(&bytes).to_string());
        list.push_str(&format!("{}\n", hash.unwrap_or_default()));
    }
    Ok(Hash::of(list.as_bytes()))
}

fn is_written(entry: &DirEntry) -> bool {
    !IGNORED_DIRS.iter().any(|made| entry.file_name() == *made)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    #[test]
    fn unchanged_inputs_skip_the_build() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        let write = |name: &str, text: &str| {
            fs::create_dir_all(path(name).parent().unwrap()).unwrap();
            fs::write(path(name), text).unwrap();
        };
        write("althing.toml", "name = 'x'\nhttp.files = './public/'");
        write("app.py", "1");
        write("vendor/sdk/python/sdk.py", "1");
        write("vendor/wit/contract/world.wit", "1");
        let component = path("build/x.wasm");
        let builds = Cell::new(0);
        let build = |tools: &str, succeeds: bool| {
            let project = Project::open(dir.path()).unwrap();
            let build = || {
                builds.set(builds.get() + 1);
                write("build/x.wasm", "component");
                if succeeds { Ok("contract") } else { Err(Error::invalid("cut short")) }
            };
            assert_eq!(unless_fresh(&project, tools, &component, |_| {}, build).is_ok(), succeeds);
            builds.get()
        };
        assert_eq!(build("1", true), 1);
        write("public/index.html", "1");
        write("tests/test_app.py", "1");
        write("__pycache__/app.pyc", "1");
        write("vendor/wit/driver/world.wit", "1");
        write("vendor/sdk/python/althing/plugin/i2c.py", "1");
        write("vendor/sdk/python/src/plugin/board.js", "1");
        write("vendor/sdk/python/althing/extension/operations.py", "1");
        write("vendor/sdk/python/types/operations.d.ts", "1");
        assert_eq!(build("1", true), 1, "no input changed");
        let inputs = ["app.py", "vendor/wit/contract/world.wit", "vendor/sdk/python/sdk.py"];
        for (n, input) in inputs.iter().enumerate() {
            write(input, "2");
            assert_eq!((build("1", true), build("1", true)), (n + 2, n + 2), "{input}");
        }
        assert_eq!(build("2", true), 5, "another version of a tool");
        fs::remove_file(&component).unwrap();
        assert_eq!(build("2", true), 6, "the component is gone");
        write("app.py", "3");
        build("2", false);
        assert_eq!(build("2", true), 8, "a build that was cut short");

        write("build/x.sources", "tests/list.json");
        assert_eq!((build("2", true), build("2", true)), (9, 9));
        write("tests/list.json", "1");
        assert_eq!(build("2", true), 10, "a file that the build has read");

        let save_meanwhile = || {
            let file = fs::File::create(path("tests/list.json")).unwrap();
            file.set_modified(SystemTime::now()).unwrap();
            Ok("contract")
        };
        let project = Project::open(dir.path()).unwrap();
        unless_fresh(&project, "3", &component, |_| {}, save_meanwhile).unwrap();
        assert_eq!(build("3", true), 11, "a file was saved during the build");
    }
}
