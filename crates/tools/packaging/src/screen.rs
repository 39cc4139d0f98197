//! Checks an application's screen against its contract, and compiles its TypeScript.

mod declarations;

use crate::{
    Project, Tools,
    application::{CONTRACT, EXTENSION, TASKS},
    install::{check_npm, npm},
    write_if_changed,
};
use althing_protocol::{Error, Result, file_error};
use serde_json::{Value, json};
use std::{
    path::{Path, PathBuf},
    process::Command,
};

const COMPILER: &str = "typescript@7.1.2";
/// Where a node serves the script that the declarations describe.
const SCRIPT: &str = "/.althing/contract.js";
/// In the build's folder. The project's own `tsconfig.json` leads an editor there.
const DECLARATIONS: &str = "contract.d.ts";

/// What the contract `image` says of its methods.
pub(crate) fn description(image: &[u8]) -> Option<Value> {
    serde_json::from_str(althing_sandbox::description(image)?).ok()
}

/// Returns the folder with the screen's compiled scripts.
///
/// TypeScript must have no error at all. JavaScript often has some that do no harm, so there only those count that the
/// contract's types cause.
pub(crate) fn compile(
    project: &Project,
    tools: &Tools,
    out: &Path,
    contract: &[u8],
) -> Result<Option<PathBuf>> {
    let Some(screen) = project.static_folder() else { return Ok(None) };
    let (typed, untyped) = (out.join(DECLARATIONS), out.join("any-contract.d.ts"));
    write_if_changed(&typed, declarations::of(description(contract).as_ref()).as_bytes())?;
    if check_npm().is_err() {
        tools.notify("the screen is not checked against the contract, because npm is missing");
        return Ok(None);
    }
    let compiler = Compiler {
        project,
        screen: &screen,
        out,
        program: npm(tools, COMPILER, &[COMPILER])?.join(".bin/tsc"),
    };
    let mut errors = compiler.errors(&typed)?;
    if !errors.is_empty() {
        write_if_changed(&untyped, declarations::of(None).as_bytes())?;
        let anyway = compiler.errors(&untyped)?;
        let is_in_javascript =
            |error: &str| error.split('(').next().is_some_and(|file| file.ends_with("js"));
        errors.retain(|error| !is_in_javascript(error) || !anyway.contains(error));
    }
    if !errors.is_empty() {
        errors.iter().for_each(|error| tools.notify(error));
        return Err(Error::invalid(format!(
            "{}: has type errors, or its screen does not fit its contract; fix the errors above",
            project.name()
        )));
    }
    Ok(screen.strip_prefix(project.dir()).ok().map(|folder| compiler.emitted().join(folder)))
}

struct Compiler<'a> {
    project: &'a Project,
    screen: &'a Path,
    out: &'a Path,
    program: PathBuf,
}

impl Compiler<'_> {
    fn emitted(&self) -> PathBuf {
        self.out.join("typescript")
    }

    /// Compiles the project with these `declarations` of the contract. Returns each error with its further lines.
    fn errors(&self, declarations: &Path) -> Result<Vec<String>> {
        let (dir, sdk) = (self.project.dir(), self.project.sdk().join("types"));
        let parts =
            [CONTRACT, EXTENSION, &format!("{TASKS}/*")].map(|part| dir.join(part).join("*.ts"));
        let options = json!({
            "strict": true, "allowJs": true, "checkJs": true, "skipLibCheck": true, "types": [],
            "target": "es2024", "module": "preserve", "moduleDetection": "force", "rewriteRelativeImportExtensions": true,
            "rootDir": dir, "outDir": self.emitted(),
            "paths": { SCRIPT: [declarations], "althing": [sdk.join("index.d.ts")], "althing/*": [sdk.join("*.d.ts")] },
        });
        let include = Vec::from_iter(parts.iter().map(PathBuf::as_path).chain([self.screen]));
        let settings =
            json!({ "compilerOptions": options, "files": [declarations], "include": include });
        let file = self.out.join("tsconfig.json");
        write_if_changed(&file, settings.to_string().as_bytes())?;
        let mut tsc = Command::new(&self.program);
        let ran = tsc.args(["--pretty", "false", "--project"]).arg(file).current_dir(dir).output();
        let ran = ran.map_err(|error| file_error(&self.program, &error))?;
        let mut errors = Vec::<String>::new();
        for line in String::from_utf8_lossy(&ran.stdout).lines() {
            match errors.last_mut() {
                Some(error) if line.starts_with(' ') => *error += &format!("\n{line}"),
                _ => errors.push(line.to_owned()),
            }
        }
        if errors.is_empty() && !ran.status.success() {
            return Err(Error::unavailable(format!(
                "tsc: {}: {}",
                ran.status,
                String::from_utf8_lossy(&ran.stderr)
            )));
        }
        Ok(errors)
    }
}
