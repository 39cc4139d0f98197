//! Lints projects generated from the driver, extension, web, task and actor templates. This also verifies that a new
//! project resolves the SDK's types.

use crate::{
    Result, browser,
    checkout::{debug_althing, root},
    command::run,
    guests::native_cargo,
    tools::{self, node},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Generates and lints a project per language under `scratch`. `checkers` contains mypy and ruff.
pub(super) fn lint(checkers: &Path, scratch: &Path) -> Result<()> {
    // The Rust extension template is covered by the Rust SDK's tests.
    scripts("extension", checkers, scratch)?;
    let web = scripts("web", checkers, scratch)?.join("js");
    run(page_tool("biome", &web)?.args(["lint", "--error-on-warnings", "public/page.js"]))?;
    scripts("task", checkers, scratch)?;
    javascript(&projects("actor", scratch)?.join("js"))?;
    let rust = scripts("driver", checkers, scratch)?.join("rust");
    let style = root().join("rustfmt.toml");
    run(native_cargo()
        .current_dir(&rust)
        .args(["fmt", "--check", "--", "--config-path"])
        .arg(style))?;
    run(native_cargo().current_dir(&rust).args(["clippy", "--all-targets", "--", "-D", "warnings"]))
}

/// Creates a project of `kind` in each language, and returns their parent folder.
fn projects(kind: &str, scratch: &Path) -> Result<PathBuf> {
    let althing = debug_althing()?;
    let projects = scratch.join(format!("{kind}s"));
    if projects.exists() {
        fs::remove_dir_all(&projects).map_err(|e| format!("{}: {e}", projects.display()))?;
    }
    for language in ["python", "js", "rust"] {
        let mut new = Command::new(&althing);
        match kind {
            "web" => new.args(["extension", "new", "--web"]),
            _ => new.args(["new", kind]),
        };
        new.args(["sample", "--lang", language, "--dir"]);
        run(new.arg(projects.join(language)).stdout(Stdio::null()))?;
    }
    Ok(projects)
}

/// Creates the projects of `kind`, checks the Python and JavaScript ones, and returns their parent folder.
fn scripts(kind: &str, checkers: &Path, scratch: &Path) -> Result<PathBuf> {
    let projects = projects(kind, scratch)?;
    let python = projects.join("python");
    let mut mypy = Command::new(checkers.join("mypy"));
    run(mypy.arg("--cache-dir").arg(scratch.join("mypy-template")).current_dir(&python))?;
    let mut ruff = Command::new(checkers.join("ruff"));
    run(ruff.args(["check", "--no-cache", "--no-respect-gitignore"]).current_dir(&python))?;

    javascript(&projects.join("js"))?;
    Ok(projects)
}

/// Builds a command that runs one of the web UI's npm tools in `dir`.
pub(super) fn page_tool(name: &str, dir: &Path) -> Result<Command> {
    let program = root().join("dashboard/node_modules/.bin").join(name);
    if !program.exists() {
        node::provide()?;
        browser::install()?;
    }
    let mut tool = Command::new(program);
    tool.env("PATH", tools::path()).current_dir(dir);
    Ok(tool)
}

/// Checks the project, its tests and the SDK's declarations with the web UI's tooling.
fn javascript(project: &Path) -> Result<()> {
    let tool = |name| page_tool(name, project);
    run(tool("tsc")?.args(["--project", "jsconfig.json"]))?;

    // Check the tests separately, because they need Node.js types that a driver must not use.
    let settings = project.join("tests.json");
    let text = r#"{"extends": "./jsconfig.json", "include": ["tests"]}"#;
    fs::write(&settings, text).map_err(|e| format!("{}: {e}", settings.display()))?;
    let mut tests = tool("tsc")?;
    tests.args(["--project", "tests.json", "--allowJs", "--noEmit", "--types", "node"]);
    run(tests.arg("--typeRoots").arg(root().join("dashboard/node_modules/@types")))?;

    run(tool("biome")?.args(["lint", "--error-on-warnings", "app.js", "tests"]))
}
