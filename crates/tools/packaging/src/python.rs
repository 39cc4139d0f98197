//! Contracts, actors and extensions in Python, and the runner of Python plugins: a component of the sources, the SDK
//! and an interpreter, made by componentize-py.
//!
//! The SDK's `althing.build` first checks the program in native Python, so that authors get ordinary errors, and not
//! errors from an interpreter inside a component. `althing.build` also derives the world from the class in `app.py`, so
//! no setting can contradict the source.

use crate::{
    Project, Tools,
    command::run,
    description,
    install::{require, venv},
    project::write_if_changed,
    world::{self, folder},
};
use althing_protocol::{Error, Result, file_error};
use std::{
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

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

/// The module that `althing.build` writes, beside the name of the world.
const MODULE: &str = "althing_component";
/// Packages that the program uses besides the SDK, in the format of pip.
const REQUIREMENTS: &str = "requirements.txt";

/// Builds the component of `project` into the file `component`, and names the folder of its world.
pub(crate) fn build(project: &Project, tools: &Tools, component: &Path) -> Result<&'static str> {
    let packages: Vec<&str> = TOOLS.split(' ').collect();
    let bin = venv(tools, &packages.join("+"), &packages)?;
    let python = bin.join("python");
    let made = tempfile::tempdir().map_err(|e| file_error(env::temp_dir(), &e))?;
    let mut paths = vec![project.sdk(), made.path().to_owned()];
    let requirements = project.dir().join(REQUIREMENTS);
    if requirements.is_file() {
        let packages = made.path().join("packages");
        install(tools, &python, &requirements, &packages)?;
        paths.push(packages);
    }

    let mut look = isolated(&python);
    look.args(["-m", "althing.build"])
        .arg(project.dir())
        .arg(made.path())
        .current_dir(made.path())
        .env("PYTHONPATH", joined(&paths)?);
    run(&mut look, "fix the Python errors above")?;
    let world = world::read(made.path())?;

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
    run(&mut componentize, "fix the errors above")?;
    let mut bytes = fs::read(&new).map_err(|e| file_error(&new, &e))?;
    description::attach(project.name(), tools, &mut bytes, description::read(made.path())?);
    write_if_changed(component, &bytes)?;
    Ok(folder(&world))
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

/// The Python of this machine, with the SDK of `project` in its path.
pub(crate) fn native(project: &Project, tools: &Tools) -> Result<Command> {
    let advice = "install Python 3.11 or newer (on Debian: `apt-get install python3`)";
    require(tools, &["python3"], &["python3"], advice)?;
    let mut paths = vec![project.sdk()];
    paths.extend(env::var_os("PYTHONPATH").iter().flat_map(env::split_paths));
    let mut python = Command::new("python3");
    python.env("PYTHONPATH", joined(&paths)?).env("PYTHONDONTWRITEBYTECODE", "1");
    Ok(python)
}

fn install(tools: &Tools, python: &Path, requirements: &Path, to: &Path) -> Result<()> {
    tools.notify(&format!("installing {REQUIREMENTS} with pip"));
    let mut pip = isolated(python);
    pip.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check"]);
    pip.arg("--target").arg(to).arg("--requirement").arg(requirements);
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
