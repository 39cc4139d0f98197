//! Builds JavaScript programs. The SDK's `build.js` runs in Node and combines the sources, the SDK and QuickJS into a
//! component.

use crate::{
    Project, Tools,
    command::run,
    description, inputs,
    install::{check_npm, npm},
    project::write_if_changed,
    world::{self, folder},
};
use althing_protocol::{Error, Result, file_error, if_exists, text_of};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

/// The build tools and their versions, which count as inputs of a component. `componentize-qjs` brings QuickJS (other
/// tools bring an engine of ten times the size). `esbuild` bundles the sources into one file.
pub(crate) const TOOLS: &str = "componentize-qjs@0.4.5 esbuild@0.28.2";

/// A project's test directory.
const TESTS: &str = "tests";
/// The SDK's npm package name.
const SDK: &str = "althing";

/// The dependencies listed in `package.json`.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Packages {
    dependencies: Map<String, Value>,
    dev_dependencies: Map<String, Value>,
}

impl Packages {
    /// Reads the packages of the project in `dir`. Empty if it has no `package.json`.
    fn read(dir: &Path) -> Result<Self> {
        let file = dir.join("package.json");
        let Some(bytes) = if_exists(fs::read(&file)).map_err(|e| file_error(&file, &e))? else {
            return Ok(Self::default());
        };
        serde_json::from_str(&text_of(&file.display().to_string(), &bytes)?)
            .map_err(|e| Error::invalid(format!("{}: {e}; correct the file", file.display())))
    }

    /// Returns the build dependencies, except the SDK, which `build.js` locates itself.
    fn for_build(&self) -> impl Iterator<Item = &String> {
        self.dependencies.keys().filter(|name| *name != SDK)
    }

    fn for_tests(&self) -> impl Iterator<Item = &String> {
        self.dependencies.keys().chain(self.dev_dependencies.keys())
    }
}

/// Builds `project` into the file `component`, and returns the folder of its world.
pub(crate) fn build(project: &Project, tools: &Tools, component: &Path) -> Result<&'static str> {
    let packages: Vec<&str> = TOOLS.split(' ').collect();
    let modules = npm(tools, &packages.join("+"), &packages)?;
    if !Packages::read(project.home())?.for_build().all(|name| is_installed(project.dir(), name)) {
        install(project, tools)?;
    }
    let made = tempfile::tempdir().map_err(|e| file_error(env::temp_dir(), &e))?;
    let tracer = made.path().join("trace.cjs");
    write_if_changed(&tracer, inputs::JS_TRACER.as_bytes())?;
    let mut build = Command::new("node");
    build.arg("--require").arg(tracer).arg(project.sdk().join("build.js"));
    build.arg(project.dir()).arg(project.wit()).arg(modules).arg(made.path());
    world::configure(&mut build, project.manifest());
    let built = run(&mut build, "fix the errors above");
    inputs::record(project, made.path(), component)?;
    built?;
    let world = world::read(made.path(), project.manifest())?;
    let new = made.path().join("component.wasm");
    let mut bytes = fs::read(&new).map_err(|e| file_error(&new, &e))?;
    description::attach(project.name(), tools, &mut bytes, description::read(made.path())?);
    write_if_changed(component, &bytes)?;
    Ok(folder(&world))
}

/// The command that runs the unit tests of `project`, natively.
pub(crate) fn tests(project: &Project, tools: &Tools) -> Result<Command> {
    check_npm()?;
    if !Packages::read(project.home())?.for_tests().all(|name| is_installed(project.dir(), name)) {
        install(project, tools)?;
    }
    let mut node = Command::new("node");
    node.arg("--test").args(test_files(&project.dir().join(TESTS))?).current_dir(project.dir());
    Ok(node)
}

/// Whether Node finds the package `name` from `dir`. In a workspace, npm installs into a folder further up.
fn is_installed(dir: &Path, name: &str) -> bool {
    dir.ancestors().any(|dir| dir.join("node_modules").join(name).exists())
}

fn install(project: &Project, tools: &Tools) -> Result<()> {
    check_npm()?;
    tools.notify(&format!("installing the dependencies in package.json of {}", project.name()));
    let mut npm = Command::new("npm");
    npm.args(["install", "--no-audit", "--no-fund", "--loglevel=error"]);
    run(npm.current_dir(project.home()), "is package.json right, and the registry reachable?")
}

/// Lists the test files, because Node's own test discovery differs between its versions.
fn test_files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir).map_err(|e| file_error(dir, &e))? {
        let path = entry.map_err(|e| file_error(dir, &e))?.path();
        if [".test.js", ".test.ts"].iter().any(|ending| path.to_string_lossy().ends_with(ending)) {
            files.push(path);
        }
    }
    files.sort();
    if files.is_empty() {
        return Err(Error::not_found(format!("{}: contains no file NAME.test.js", dir.display())));
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newly_added_dependency_is_detected_as_missing() {
        let project = tempfile::tempdir().unwrap();
        let dir = project.path();
        assert_eq!(Packages::read(dir).unwrap().for_tests().count(), 0);

        let json = r#"{"dependencies": {"althing": "file:sdk", "@some/library": "1"},
            "devDependencies": {"checker": "2"}}"#;
        fs::write(dir.join("package.json"), json).unwrap();
        fs::create_dir_all(dir.join("node_modules/althing")).unwrap();
        let packages = Packages::read(dir).unwrap();
        assert_eq!(packages.for_build().collect::<Vec<_>>(), ["@some/library"]);
        let missing: Vec<_> = packages.for_tests().filter(|it| !is_installed(dir, it)).collect();
        assert_eq!(missing, ["@some/library", "checker"]);
    }
}
