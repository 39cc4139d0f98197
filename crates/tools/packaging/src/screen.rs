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
    let mut diagnostics = compiler.run(&typed)?;
    if !diagnostics.is_empty() {
        write_if_changed(&untyped, declarations::of(None).as_bytes())?;
        let anyway = compiler.run(&untyped)?;
        diagnostics.retain(|it| !it.is_in_javascript() || !anyway.contains(it));
    }
    if !diagnostics.is_empty() {
        diagnostics.iter().for_each(|Diagnostic(lines)| tools.notify(lines));
        return Err(Error::invalid(format!(
            "{}: has type errors, or its screen does not fit its contract; fix the errors above",
            project.name()
        )));
    }
    Ok(screen.strip_prefix(project.dir()).ok().map(|folder| compiler.emitted().join(folder)))
}

/// What the compiler says of one place. It begins like `screen.js(3,7)`.
#[derive(PartialEq)]
struct Diagnostic(String);

impl Diagnostic {
    fn is_in_javascript(&self) -> bool {
        self.0.split_once('(').is_some_and(|(file, _)| file.ends_with("js"))
    }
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

    /// Compiles the project with these `declarations` of the contract.
    fn run(&self, declarations: &Path) -> Result<Vec<Diagnostic>> {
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
        let mut diagnostics = Vec::new();
        for line in String::from_utf8_lossy(&ran.stdout).lines() {
            match diagnostics.last_mut() {
                Some(Diagnostic(lines)) if line.starts_with(' ') => *lines += &format!("\n{line}"),
                _ => diagnostics.push(Diagnostic(line.to_owned())),
            }
        }
        if diagnostics.is_empty() && !ran.status.success() {
            return Err(Error::unavailable(format!(
                "tsc: {}: {}",
                ran.status,
                String::from_utf8_lossy(&ran.stderr)
            )));
        }
        Ok(diagnostics)
    }
}
