//! Contracts, drivers and extensions in JavaScript: a component of the sources, the SDK and QuickJS, made by
//! `build.js` of the SDK, in Node.

use crate::{
    Project, Tools,
    command::run,
    description,
    install::{npm, provide_npm},
    project::write_if_changed,
    world::{self, folder},
};
use althing_protocol::{Error, Result, file_error};
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

/// The build tools and their versions, which count as inputs of a component. `componentize-qjs` brings QuickJS (other
/// tools bring an engine of ten times the size). `esbuild` bundles the sources into one file.
pub(crate) const TOOLS: &str = "componentize-qjs@0.4.5 esbuild@0.28.2";

/// Where the tests of a project are.
const TESTS: &str = "tests";

/// Builds the component of `project` into the file `component`, and names the folder of its world.
pub(crate) fn build(project: &Project, tools: &Tools, component: &Path) -> Result<&'static str> {
    let packages: Vec<&str> = TOOLS.split(' ').collect();
    let modules = npm(tools, &packages.join("+"), &packages)?;
    let made = tempfile::tempdir().map_err(|e| file_error(env::temp_dir(), &e))?;
    let mut build = Command::new("node");
    build.arg(project.sdk().join("build.js"));
    build.arg(project.dir()).arg(project.wit()).arg(modules).arg(made.path());
    run(
        &mut build,
        "fix the errors above; install the packages that it imports with `npm install`",
    )?;
    let new = made.path().join("component.wasm");
    let mut bytes = fs::read(&new).map_err(|e| file_error(&new, &e))?;
    description::attach(project.name(), tools, &mut bytes, description::read(made.path())?);
    write_if_changed(component, &bytes)?;
    Ok(folder(&world::read(made.path())?))
}

/// The command that runs the unit tests of `project`, natively.
pub(crate) fn tests(project: &Project, tools: &Tools) -> Result<Command> {
    provide_npm(tools)?;
    if !project.dir().join("node_modules/althing").exists() {
        tools.notify(&format!("installing the dependencies in package.json of {}", project.name()));
        let mut npm = Command::new("npm");
        npm.args(["install", "--no-audit", "--no-fund", "--loglevel=error"]);
        run(npm.current_dir(project.dir()), "is package.json right, and the registry reachable?")?;
    }
    let mut node = Command::new("node");
    node.arg("--test").args(test_files(&project.dir().join(TESTS))?).current_dir(project.dir());
    Ok(node)
}

/// Lists the test files, because Node's own test discovery differs between its versions.
fn test_files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir).map_err(|e| file_error(dir, &e))? {
        let path = entry.map_err(|e| file_error(dir, &e))?.path();
        if path.to_string_lossy().ends_with(".test.js") {
            files.push(path);
        }
    }
    files.sort();
    if files.is_empty() {
        return Err(Error::not_found(format!("{}: contains no file NAME.test.js", dir.display())));
    }
    Ok(files)
}
