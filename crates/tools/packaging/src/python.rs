//! Builds Python contracts, actors, extensions, tasks and the plugin runner. componentize-py combines the sources, the
//! SDK and an interpreter into a component.
//!
//! The SDK's `althing.build` first checks the program in native Python, so that authors get ordinary errors, and not
//! errors from an interpreter inside a component. `althing.build` also derives the world from the class in `app.py`, so
//! no setting can contradict the source.

use crate::{
    Project, Tools,
    command::run,
    description, inputs,
    install::{require, venv},
    project::write_if_changed,
    world::{self, folder},
};
use althing_protocol::{Error, Hash, Result, file_error, if_exists};
use std::{
    collections::BTreeSet,
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
};
use walkdir::WalkDir;

/// The build tools and their versions, which count as inputs of a component. componentize-py brings the interpreter,
/// tzdata the time zones.
pub(crate) const TOOLS: &str = "componentize-py==0.25.1 tzdata==2026.6";

/// Replaces the launcher of componentize-py, which hard-codes an installation directory that may have moved. A failure
/// prints only the message, without the traceback of componentize-py.
const COMPONENTIZE: &str = "\
import componentize_py, sys
try: componentize_py.script()
except AssertionError as error: sys.exit(str(error).partition('\\n\\nCaused by:')[0].strip('\\n') or str(error))
";

/// The module that `althing.build` generates alongside the world name file.
const MODULE: &str = "althing_component";
/// The pip requirements file, listing dependencies other than the SDK.
const REQUIREMENTS: &str = "requirements.txt";

/// Builds `project` into the file `component`, and returns the folder of its world.
pub(crate) fn build(project: &Project, tools: &Tools, component: &Path) -> Result<&'static str> {
    let python = with_tools(tools)?;
    let made = tempfile::tempdir().map_err(|e| file_error(env::temp_dir(), &e))?;
    let mut paths = vec![project.sdk(), made.path().to_owned()];
    let packages = requirements(project, tools)?;
    paths.extend(packages.clone());

    let mut look = isolated(&python);
    look.args(["-c", inputs::PYTHON_TRACER])
        .arg(project.dir())
        .arg(made.path())
        .current_dir(made.path())
        .env("PYTHONPATH", joined(&paths)?);
    world::configure(&mut look, project.manifest());
    let looked = run(&mut look, "fix the Python errors above");
    inputs::record(project, made.path(), component)?;
    looked?;
    let world = world::read(made.path(), project.manifest())?;

    let new = made.path().join("component.wasm");
    let mut componentize = isolated(&python);
    componentize.args(["-c", COMPONENTIZE]);
    let wit = project.wit().join(folder(&world));
    componentize.arg("--quiet").arg("--wit-path").arg(wit).args(["--world", &world]);
    componentize.args(["componentize", MODULE]).arg("--output").arg(&new);
    for path in paths.iter().map(PathBuf::as_path).chain([project.dir()]) {
        componentize.arg("--python-path").arg(path);
    }
    // componentize-py takes packages from the active virtual environment. An empty one keeps the user's out.
    let none = made.path().join("lib/python3/site-packages");
    fs::create_dir_all(&none).map_err(|e| file_error(&none, &e))?;
    componentize.current_dir(made.path()).env("VIRTUAL_ENV", made.path());
    run(&mut componentize, &remedy(packages.as_deref()))?;
    let mut bytes = fs::read(&new).map_err(|e| file_error(&new, &e))?;
    description::attach(project.name(), tools, &mut bytes, description::read(made.path())?);
    write_if_changed(component, &bytes)?;
    Ok(folder(&world))
}

/// The remedy for a program that loads in native Python but not in a component. Packages with native code are not
/// refused outright, because many fall back to pure Python.
fn remedy(packages: Option<&Path>) -> String {
    let native = Vec::from_iter(packages.map(with_native_code).unwrap_or_default());
    let subject = match native.as_slice() {
        [] => return "fix the errors above".to_owned(),
        [only] => format!("the package {only} has"),
        several => format!("the packages {} have", several.join(", ")),
    };
    format!(
        "{subject} native code, which a program cannot load; if an import failed above, replace what \
         needs that code in {REQUIREMENTS} with a package in pure Python"
    )
}

/// Returns the names of the packages in the folder `packages` that contain a shared library.
fn with_native_code(packages: &Path) -> BTreeSet<String> {
    let package_of = |file: &Path| {
        let top = file.strip_prefix(packages).ok()?.iter().next()?;
        top.to_str()?.split('.').next().map(str::to_owned)
    };
    let files = WalkDir::new(packages).into_iter().flatten();
    let libraries = files.filter(|file| file.path().extension().is_some_and(|it| it == "so"));
    libraries.filter_map(|file| package_of(file.path())).collect()
}

/// The command that runs the unit tests of `project`, natively.
pub(crate) fn tests(project: &Project, tools: &Tools) -> Result<Command> {
    let mut unittest = native(project, tools)?;
    unittest
        .args(["-m", "unittest", "discover", "--start-directory", "tests", "--top-level-directory"])
        .arg(".")
        .current_dir(project.dir());
    Ok(unittest)
}

/// Builds a command for the system Python, with the SDK and the project's requirements on its path.
pub(crate) fn native(project: &Project, tools: &Tools) -> Result<Command> {
    let advice = "install Python 3.11 or newer (on Debian: `apt-get install python3`)";
    require(tools, &["python3"], &["python3"], advice)?;
    let mut paths = vec![project.sdk()];
    paths.extend(requirements(project, tools)?);
    paths.extend(env::var_os("PYTHONPATH").iter().flat_map(env::split_paths));
    let mut python = Command::new("python3");
    python.env("PYTHONPATH", joined(&paths)?).env("PYTHONDONTWRITEBYTECODE", "1");
    Ok(python)
}

/// Returns the interpreter of the virtual environment that has pip and the build tools.
fn with_tools(tools: &Tools) -> Result<PathBuf> {
    let packages: Vec<&str> = TOOLS.split(' ').collect();
    Ok(venv(tools, &packages.join("+"), &packages)?.join("python"))
}

/// Installs the project's requirements, if any, and returns their folder.
fn requirements(project: &Project, tools: &Tools) -> Result<Option<PathBuf>> {
    let file = project.dir().join(REQUIREMENTS);
    let Some(list) = if_exists(fs::read(&file)).map_err(|e| file_error(&file, &e))? else {
        return Ok(None);
    };
    if project.is_script() {
        return Err(Error::invalid(format!(
            "{REQUIREMENTS}: cannot be used, because a plugin in Python is one source file; remove \
             {REQUIREMENTS}, and copy the code that you need into plugin.py"
        )));
    }
    installed(project.dir(), tools, &list, |to| install(project, tools, to)).map(Some)
}

/// Returns the cached install folder for the requirements in `list`, rerunning `install` only if they change. Builds
/// and tests share it. It is per project, because requirements may refer to project paths.
fn installed(
    project: &Path,
    tools: &Tools,
    list: &[u8],
    install: impl FnOnce(&Path) -> Result<()>,
) -> Result<PathBuf> {
    let name = format!("requirements-{}", Hash::of(project.as_os_str().as_encoded_bytes()));
    let dir = tools.dir().join(&name);
    let kept = dir.join(REQUIREMENTS);
    let packages = dir.join("packages");
    if fs::read(&kept).is_ok_and(|old| old != list) {
        if_exists(fs::remove_dir_all(&dir)).map_err(|e| file_error(&dir, &e))?;
    }
    tools.provide(&name, |_| {
        // pip does not create the folder if there are no requirements.
        fs::create_dir_all(&packages).map_err(|e| file_error(&packages, &e))?;
        install(&packages)?;
        write_if_changed(&kept, list)
    })?;
    Ok(packages)
}

fn install(project: &Project, tools: &Tools, to: &Path) -> Result<()> {
    let mut pip = isolated(&with_tools(tools)?);
    tools.notify(&format!("installing {REQUIREMENTS} with pip"));
    pip.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check"]);
    pip.arg("--target").arg(to).args(["--requirement", REQUIREMENTS]).current_dir(project.dir());
    run(&mut pip, "a component can only use pure Python packages; is the package index reachable?")
}

/// A command for `program` that ignores the user's Python environment.
fn isolated(program: &Path) -> Command {
    let mut command = Command::new(program);
    for variable in ["VIRTUAL_ENV", "PYTHONPATH", "PYTHONHOME"] {
        command.env_remove(variable);
    }
    // A backtrace would bury the error message of componentize-py.
    command.env("PYTHONDONTWRITEBYTECODE", "1").env("RUST_BACKTRACE", "0");
    command
}

fn joined(paths: &[PathBuf]) -> Result<OsString> {
    env::join_paths(paths).map_err(|e| Error::invalid(format!("the path of the project: {e}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    /// A project with an SDK, a list of requirements, and the file `source`.
    fn project(dir: &Path, source: &str) -> Project {
        for folder in ["vendor/sdk/python", "vendor/wit/contract"] {
            fs::create_dir_all(dir.join(folder)).unwrap();
        }
        fs::write(dir.join("althing.toml"), "name = \"x\"").unwrap();
        fs::write(dir.join(REQUIREMENTS), "markdown").unwrap();
        fs::write(dir.join(source), "").unwrap();
        Project::open(dir).unwrap()
    }

    #[test]
    fn requirements_are_installed_again_only_after_a_change() {
        let dir = tempfile::tempdir().unwrap();
        let tools = Tools::at(dir.path().into(), |_| {});
        let installs = Cell::new(0);
        let provide = |list: &str| {
            let install = |to: &Path| {
                installs.set(installs.get() + 1);
                write_if_changed(&to.join(list), b"")
            };
            installed(Path::new("/project"), &tools, list.as_bytes(), install).unwrap()
        };
        provide("old");
        assert!(provide("old").join("old").is_file());
        assert_eq!(installs.get(), 1);
        let packages = provide("new");
        assert!(packages.join("new").is_file() && !packages.join("old").exists());
    }

    #[test]
    fn unit_tests_get_the_requirements() {
        let dir = tempfile::tempdir().unwrap();
        let project = project(dir.path(), "app.py");
        let tools = Tools::at(dir.path().join("tools"), |_| {});
        let packages = installed(project.dir(), &tools, b"markdown", |_| Ok(())).unwrap();
        let unittest = tests(&project, &tools).unwrap();
        let (_, path) = unittest.get_envs().find(|(name, _)| *name == "PYTHONPATH").unwrap();
        assert!(env::split_paths(path.unwrap()).any(|each| each == packages));
    }

    #[test]
    fn a_plugin_cannot_have_requirements() {
        let dir = tempfile::tempdir().unwrap();
        let project = project(dir.path(), "plugin.py");
        let tools = Tools::at(dir.path().join("tools"), |_| {});
        let tested = project.test_unit(&tools, dir.path());
        let built = project.build_script(&tools, dir.path());
        for error in [tested.unwrap_err(), built.unwrap_err()] {
            assert!(error.message.starts_with("requirements.txt: cannot be used"), "{error}");
        }
    }

    #[test]
    fn the_remedy_names_packages_with_native_code() {
        let dir = tempfile::tempdir().unwrap();
        let install = |package: &str, file: &str| {
            fs::create_dir(dir.path().join(package)).unwrap();
            fs::write(dir.path().join(package).join(file), "").unwrap();
            remedy(Some(dir.path()))
        };
        assert_eq!(install("pydantic", "__init__.py"), remedy(None));
        let said = install("pydantic_core", "_pydantic_core.cpython-311-x86_64-linux-gnu.so");
        assert!(said.starts_with("the package pydantic_core has native code"), "{said}");
    }
}
