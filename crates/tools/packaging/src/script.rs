//! Plugins in Python. The interpreter on the node runs their source, so a build only checks the source.

use crate::{Project, Tools, command::run, python, write_if_changed};
use althing_protocol::{Result, file_error, text_of};
use std::{
    env, fs,
    path::{Path, PathBuf},
};

/// A plugin's source file name, which is also used in all plugin tracebacks on a node.
pub(crate) const FILE: &str = "plugin.py";

/// Checks the source of `project`, and writes it to `NAME.py` in the directory `out`.
pub(crate) fn build(project: &Project, tools: &Tools, out: &Path) -> Result<PathBuf> {
    let source = project.dir().join(FILE);
    let bytes = fs::read(&source).map_err(|e| file_error(&source, &e))?;
    let text = text_of(&source.display().to_string(), &bytes)?;

    // Run the check outside the project, whose modules could shadow Python's own.
    let apart = tempfile::tempdir().map_err(|e| file_error(env::temp_dir(), &e))?;
    write_if_changed(&apart.path().join(FILE), text.as_bytes())?;
    let mut check = python::native(project, tools)?;
    check.args(["-m", "althing.plugin.check", FILE]).current_dir(apart.path());
    run(&mut check, "fix the Python errors above")?;

    fs::create_dir_all(out).map_err(|e| file_error(out, &e))?;
    let out = out.canonicalize().map_err(|e| file_error(out, &e))?;
    let script = out.join(format!("{}.py", project.name()));
    write_if_changed(&script, text.as_bytes())?;
    Ok(script)
}
