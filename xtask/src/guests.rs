//! The guests: `althing build` makes the package `target/guests/NAME.wasm` of `packages/guests/NAME`.

use crate::{
    Result,
    checkout::{cargo, package_source, root},
    command::run,
    counts::Runner,
    node, transforms,
};
use std::{
    fs,
    io::ErrorKind,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Builds all guests, plugins, transforms, extensions and tasks with the binary `althing`. A package that has
/// not changed is not built again.
pub(crate) fn build(althing: &Path) -> Result<Vec<PathBuf>> {
    let mut packages = Vec::new();
    for project in projects()? {
        packages.push(package(althing, &project, &out())?);
    }
    packages.extend(transforms::build(althing)?);
    // These lie apart from the guests, because nodes deploy that whole folder.
    for folder in ["plugins", "extensions", "tasks"] {
        let out = out_beside(folder)?;
        for project in projects_in(folder)? {
            packages.push(package(althing, &project, &out)?);
        }
    }
    Ok(packages)
}

/// Builds one project, such as `guests/counter`.
pub(crate) fn build_one(althing: &Path, project: &str) -> Result<PathBuf> {
    let dir = package_source(project);
    match project.split_once('/').filter(|_| dir.join("althing.toml").is_file()) {
        Some(("guests", _)) => package(althing, &dir, &out()),
        Some(("transforms", _)) => transforms::build_one(althing, &dir),
        Some((folder, _)) => package(althing, &dir, &out_beside(folder)?),
        None => Err(format!("{project}: is no project; name a folder like guests/counter")),
    }
}

/// Builds `project` into the directory `out`.
pub(crate) fn package(althing: &Path, project: &Path, out: &Path) -> Result<PathBuf> {
    let mut build = tool(althing);
    build.args(["build", "--locked", "--out"]).arg(out).arg(project);
    run(build.stdout(Stdio::null()))?;
    Ok(component(project, out))
}

/// The unit tests of the guests that are not in Rust. Cargo runs those of the others.
pub(crate) fn other_tests(althing: &Path) -> Result<Vec<(Runner, Command)>> {
    let plugins =
        projects_in("plugins")?.into_iter().filter(|plugin| plugin.join("tests").is_dir());
    let mut tests = Vec::new();
    for project in projects()?.into_iter().chain(plugins) {
        let has = |file| project.join(file).is_file();
        let (runner, project) = match (has("app.py"), has("app.js")) {
            (true, _) => (Runner::Python, project),
            (_, true) => (Runner::Node, scratch_copy(&project)?),
            _ => continue,
        };
        let mut test = tool(althing);
        test.args(["test", "--unit"]).arg(project);
        tests.push((runner, test));
    }
    Ok(tests)
}

/// A copy of `project` for npm to write into. The binary embeds `packages/`, so a new `node_modules` there
/// would make cargo build the binary again.
fn scratch_copy(project: &Path) -> Result<PathBuf> {
    let scratch = root().join("target/tmp/unit").join(project.file_name().unwrap_or_default());
    // The project finds `sdk` and `wit` by relative paths, so the copy lies as deep as the project.
    let copy = scratch.join(project.strip_prefix(root()).unwrap_or(project));
    let emptied = if scratch.exists() { fs::remove_dir_all(&scratch) } else { Ok(()) };
    emptied
        .and_then(|()| fs::create_dir_all(&copy))
        .and_then(|()| symlink(root().join("sdk"), scratch.join("sdk")))
        .and_then(|()| symlink(root().join("wit"), scratch.join("wit")))
        .map_err(|error| format!("{}: {error}", scratch.display()))?;
    run(Command::new("cp").arg("-RT").arg(project).arg(&copy))?;
    Ok(copy)
}

/// The scenarios of actors, `packages/guests/NAME/tests/*.yaml`, each with its component.
pub(crate) fn scenarios() -> Result<Vec<(PathBuf, PathBuf)>> {
    let mut scenarios = Vec::new();
    for project in projects()? {
        let Ok(files) = fs::read_dir(project.join("tests")) else { continue };
        let files = files.filter_map(|file| Some(file.ok()?.path()));
        let yaml = files.filter(|file| file.extension().is_some_and(|ending| ending == "yaml"));
        scenarios.extend(yaml.map(|file| (file, component(&project, &out()))));
    }
    if scenarios.is_empty() {
        return Err("guests: no guest has a scenario in tests/*.yaml".into());
    }
    scenarios.sort();
    Ok(scenarios)
}

/// The directory of the packages.
pub(crate) fn out() -> PathBuf {
    root().join("target/guests")
}

/// Makes `target/FOLDER` for other packages. Cargo works for them where it works for the guests: most of
/// the time would go into the SDK and its dependencies, and those are there already.
pub(crate) fn out_beside(folder: &str) -> Result<PathBuf> {
    let out = root().join("target").join(folder);
    let made =
        fs::create_dir_all(self::out().join("cargo")).and_then(|()| fs::create_dir_all(&out));
    match made.and_then(|()| symlink("../guests/cargo", out.join("cargo"))) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => {
            Err(format!("{}: {error}", out.display()))
        }
        _ => Ok(out),
    }
}

/// Cargo in a workspace of guests, for this machine. All such workspaces share their compiled dependencies.
pub(crate) fn cargo_in(workspace: &str) -> Command {
    let mut cargo = cargo();
    cargo.current_dir(package_source(workspace)).env("CARGO_TARGET_DIR", out().join("native"));
    cargo
}

/// The component of `project` in the directory `out`.
pub(crate) fn component(project: &Path, out: &Path) -> PathBuf {
    out.join(project.file_name().unwrap_or_default()).with_extension("wasm")
}

/// `althing`, which keeps the tools of the guests and their compiled code in the checkout.
pub(crate) fn tool(althing: &Path) -> Command {
    let mut command = Command::new(althing);
    command.env("ALTHING_TOOLS", root().join("target/tools")).env("PATH", node::path());
    command.env("ALTHING_CACHE", root().join("target")).current_dir(root());
    command
}

fn projects() -> Result<Vec<PathBuf>> {
    projects_in("guests")
}

/// The projects in a folder of `packages/`, by name.
pub(crate) fn projects_in(folder: &str) -> Result<Vec<PathBuf>> {
    let guests = package_source(folder);
    let failed = |error| format!("{}: {error}", guests.display());
    let mut projects = Vec::new();
    for entry in fs::read_dir(&guests).map_err(failed)? {
        let dir = entry.map_err(failed)?.path();
        if dir.join("althing.toml").is_file() {
            projects.push(dir);
        }
    }
    if projects.is_empty() {
        return Err(format!("{}: holds no guest", guests.display()));
    }
    projects.sort();
    Ok(projects)
}
