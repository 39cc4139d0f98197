//! Builds each guest project `packages/FOLDER/NAME` into `target/FOLDER/NAME.wasm`.
//!
//! This delegates to `althing packages build`, which uses the sources embedded in the binary, so tests, `up` and user
//! commands share one build.

use crate::{
    Result,
    checkout::{at, cargo, lock, package_source, root},
    command::run,
    counts::Runner,
    foreign,
    tools::{self, Tool},
};
use std::{
    fs::{self, File},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::SystemTime,
};

/// The folders of `packages/`.
pub(crate) const ALL: &[&str] = &["guests", "transforms", "plugins", "extensions", "tasks"];

/// Builds all guests with the binary `althing`.
pub(crate) fn build(althing: &Path) -> Result<Vec<PathBuf>> {
    expand(ALL)?.iter().map(|project| build_one(althing, project)).collect()
}

/// Replaces each folder among `names`, such as `guests`, with its projects, such as `guests/counter`.
pub(crate) fn expand(names: &[&str]) -> Result<Vec<String>> {
    let mut projects = Vec::new();
    for name in names {
        if !ALL.contains(name) {
            projects.push((*name).to_owned());
            continue;
        }
        for dir in projects_in(name)? {
            projects.push(format!("{name}/{}", dir.file_name().unwrap_or_default().display()));
        }
    }
    Ok(projects)
}

/// Builds one project, such as `guests/counter`.
pub(crate) fn build_one(althing: &Path, project: &str) -> Result<PathBuf> {
    let project = project.trim_end_matches('/');
    if let Some(app) = foreign::named(project) {
        return app.build();
    }
    if !package_source(project).join("althing.toml").is_file() {
        return Err(format!("{project} is not a project; name a folder like guests/counter"));
    }
    let package = root().join("target").join(project).with_extension("wasm");
    // Take a lock, because concurrent steps and tests may build the same guest.
    let _turn = lock(&root().join("target/tmp/locks").join(project))?;
    // The binary embeds the sources and the builder, so a package newer than the binary is up to date.
    let modified = |file: &Path| file.metadata().and_then(|it| it.modified()).ok();
    if modified(&package) <= modified(althing) {
        eprintln!("building {project}");
        let mut build = tool(althing);
        build.args(["packages", "build", project, "--out"]).args(package.parent());
        run(build.stdout(Stdio::null()))?;
        let touched = File::open(&package).and_then(|file| file.set_modified(SystemTime::now()));
        touched.map_err(at(&package))?;
    }
    Ok(package)
}

/// The compiler for the language of `project`.
pub(crate) fn compiler(project: &str) -> &'static Tool {
    if let Some(app) = foreign::named(project) {
        return app.compiler;
    }
    let marks =
        [("Cargo.toml", &tools::RUST_WASM), ("app.py", &tools::PYTHON), ("app.js", &tools::NODE)];
    let found = marks.into_iter().find(|(file, _)| package_source(project).join(file).is_file());
    found.map_or(&tools::CLANG, |(_, tool)| tool)
}

/// Returns the unit test commands for non-Rust guests. Cargo tests the Rust ones.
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

/// Copies `project` to a scratch directory for npm. Creating `node_modules` under the embedded `packages/` would
/// trigger a rebuild of the binary.
fn scratch_copy(project: &Path) -> Result<PathBuf> {
    let scratch = root().join("target/tmp/unit").join(project.file_name().unwrap_or_default());
    // The project finds `sdk` and `wit` by relative paths, so the copy must be at the same depth.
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

/// Returns the output directory for built guests.
pub(crate) fn out() -> PathBuf {
    root().join("target/guests")
}

/// Returns a cargo command that builds the guest workspace natively.
pub(crate) fn native_cargo() -> Command {
    let mut cargo = cargo();
    cargo.current_dir(root().join("packages")).env("CARGO_TARGET_DIR", out().join("native"));
    cargo
}

/// The component of `project` in the directory `out`.
fn component(project: &Path, out: &Path) -> PathBuf {
    out.join(project.file_name().unwrap_or_default()).with_extension("wasm")
}

/// Returns an `althing` command that stores guest toolchains and compiled code inside the checkout.
pub(crate) fn tool(althing: &Path) -> Command {
    let mut command = Command::new(althing);
    command.env("ALTHING_TOOLS", tools::folder()).env("PATH", tools::path());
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
