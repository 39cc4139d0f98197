//! Project scaffolding from the templates, SDKs and WIT worlds embedded in this binary.
//!
//! Each template is a complete project whose name is replaced with the new project's.

use crate::{
    commands::word,
    plugins::INTERPRETER,
    values::{file_error, unless_missing},
};
use althing_packaging::Language;
use althing_protocol::{ACTOR, Error, ProgramId, Result, SYS};
use include_dir::{Dir, DirEntry, include_dir};
use std::{
    fs,
    path::{Path, PathBuf},
};
use toml::{Table, Value};

static TEMPLATES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/templates");
static SDKS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../sdk");
static WORLDS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../wit");
/// The workspace manifest that the Rust SDK inherits from.
const WORKSPACE: &str = include_str!("../../../Cargo.toml");

/// The placeholder project name in `templates/web`.
const WEB_EXAMPLE: &str = "pinboard";

/// SDK folders that a project does not need, at any depth: tests and their artifacts.
pub(crate) const SKIPPED: [&str; 4] = ["tests", "__pycache__", "node_modules", "target"];

/// The kind of project.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    /// A bundle of the other kinds.
    App,
    Contract,
    Actor,
    Transform,
    Extension,
    Task,
    Driver,
    Placement,
}

impl Kind {
    /// Returns the kind's name, which is also its directory in `templates/`.
    pub(crate) fn name(self) -> String {
        word(self)
    }

    /// Returns the placeholder project name used in this kind's templates.
    fn example(self) -> &'static str {
        match self {
            Self::App => "chores",
            Self::Contract => "guestbook",
            Self::Actor => "tally",
            Self::Transform => "margin",
            Self::Extension => "wordcount",
            Self::Task => "sieve",
            Self::Driver => "frostwatch",
            Self::Placement => "stowage",
        }
    }

    /// Returns this kind's template for `language`, if supported.
    fn template(self, language: Language) -> Option<&'static Dir<'static>> {
        TEMPLATES.get_dir(format!("{}/{language}", self.name()))
    }

    /// Lists the `--lang` values supported for this kind.
    fn languages(self) -> String {
        let there = Language::ALL.into_iter().filter(|language| self.template(*language).is_some());
        there.map(Language::name).collect::<Vec<_>>().join(" or ")
    }
}

/// The language of an application. TypeScript uses the SDK for JavaScript.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum AppLanguage {
    Rust,
    Python,
    Js,
    Ts,
}

impl AppLanguage {
    pub(crate) fn of_sdk(self) -> Language {
        match self {
            Self::Rust => Language::Rust,
            Self::Python => Language::Python,
            Self::Js | Self::Ts => Language::Js,
        }
    }
}

/// A file of a new project.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct File {
    pub path: PathBuf,
    pub bytes: Vec<u8>,
}

/// Generates the files for a new project, sorted by path.
pub(crate) fn project(kind: Kind, name: &ProgramId, language: Language) -> Result<Vec<File>> {
    if [SYS, ACTOR].contains(&name.as_str()) {
        return Err(Error::invalid(format!(
            "{name}: is built into every realm, so no other program can have that id; choose \
             another name"
        )));
    }
    if kind == Kind::Driver && name.as_str() == INTERPRETER {
        return Err(Error::invalid(format!(
            "{name}: is the name of the interpreter that plugins in Python share; choose another name"
        )));
    }
    let template = kind.template(language).ok_or_else(|| {
        let or_wasi = match kind {
            Kind::Transform | Kind::Task => {
                ", or bring a WASI command: see docs/guides/programs/wasi.md"
            }
            _ => "",
        };
        Error::invalid(format!(
            "{language}: there is no SDK for {}s in {}; choose --lang {}{or_wasi}",
            kind.name(),
            language.title(),
            kind.languages()
        ))
    })?;
    let mut files = renamed(template, kind.example(), name);
    files.extend(support(Path::new("vendor"), language)?);
    files.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(files)
}

/// Generates a web app: an extension project, with the files of `templates/web` laid over it.
pub(crate) fn web_project(name: &ProgramId, language: Language) -> Result<Vec<File>> {
    let files = project(Kind::Extension, name, language)?;
    lay_over(files, ["web/shared", &format!("web/{language}")], WEB_EXAMPLE, name)
}

pub(crate) fn application(name: &ProgramId, language: AppLanguage) -> Result<Vec<File>> {
    let files = support(Path::new("vendor"), language.of_sdk())?;
    let mut files = lay_over(
        files,
        ["app/shared", &format!("app/{}", word(language))],
        Kind::App.example(),
        name,
    )?;
    files.retain(|file| language != AppLanguage::Ts || file.path != Path::new("screen/screen.js"));
    Ok(files)
}

/// Adds the files of the templates `layers`, each of which replaces those before it. Sorts them by path.
fn lay_over(
    mut files: Vec<File>,
    layers: [&str; 2],
    example: &str,
    name: &ProgramId,
) -> Result<Vec<File>> {
    for layer in layers {
        let template = TEMPLATES.get_dir(layer);
        let template = template
            .ok_or_else(|| Error::internal(format!("template {layer} is not in this binary")))?;
        for file in renamed(template, example, name) {
            if file.path == Path::new("althing.toml") {
                // An app's name becomes part of a host name, so it has stricter rules.
                check_extension_manifest(&file.bytes)?;
            }
            files.retain(|old| old.path != file.path);
            files.push(file);
        }
    }
    files.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(files)
}

fn check_extension_manifest(bytes: &[u8]) -> Result<()> {
    toml::from_str::<althing_extensions::Manifest>(&String::from_utf8_lossy(bytes))
        .map_err(|e| Error::internal(format!("the template's manifest is invalid: {e}")))?
        .check()
}

/// Returns the files of `template`, with its placeholder name `example` replaced.
fn renamed(template: &Dir<'_>, example: &str, name: &ProgramId) -> Vec<File> {
    let mut files = Vec::new();
    gather(template, Path::new(""), &[], &mut files);
    for file in &mut files {
        if let Ok(text) = std::str::from_utf8(&file.bytes) {
            file.bytes = text.replace(example, name.as_str()).into_bytes();
        }
    }
    files
}

/// Returns the SDK for `language` and the WIT worlds, as files under `prefix`.
pub(crate) fn support(prefix: &Path, language: Language) -> Result<Vec<File>> {
    let sdk = SDKS
        .get_dir(language.name())
        .ok_or_else(|| Error::internal(format!("SDK for {language}: not in this binary")))?;
    let mut files = Vec::new();
    gather(sdk, &prefix.join("sdk").join(language.name()), &SKIPPED, &mut files);
    gather(&WORLDS, &prefix.join("wit"), &[], &mut files);
    let manifest = prefix.join("sdk/rust/Cargo.toml");
    for file in files.iter_mut().filter(|file| file.path == manifest) {
        file.bytes = standalone(&file.bytes)?.into_bytes();
    }
    Ok(files)
}

/// Writes the files into `dir`, creating it if needed.
pub(crate) fn write(dir: &Path, files: &[File]) -> Result<()> {
    if unless_missing(dir, fs::read_dir(dir))?.is_some_and(|mut entries| entries.next().is_some()) {
        return Err(Error::conflict(format!(
            "{}: is not empty; name another with --dir",
            dir.display()
        )));
    }
    for file in files {
        let path = dir.join(&file.path);
        let parent = path.parent().unwrap_or(dir);
        fs::create_dir_all(parent).map_err(|e| file_error(parent, &e))?;
        fs::write(&path, &file.bytes).map_err(|e| file_error(&path, &e))?;
    }
    Ok(())
}

/// Recursively adds the files in `dir` under `prefix`, except for names in `skipped`.
pub(crate) fn gather(dir: &Dir<'_>, prefix: &Path, skipped: &[&str], files: &mut Vec<File>) {
    for entry in dir.entries() {
        let name = entry.path().file_name().unwrap_or_default();
        let path = prefix.join(name);
        match entry {
            _ if skipped.iter().any(|skipped| name == *skipped) => {}
            DirEntry::Dir(below) => gather(below, &path, skipped, files),
            DirEntry::File(file) => files.push(File { path, bytes: file.contents().to_vec() }),
        }
    }
}

/// Inlines all workspace-inherited values into a member's manifest.
fn standalone(manifest: &[u8]) -> Result<String> {
    let broken = |what: &str| Error::internal(format!("manifest of the SDK: {what}"));
    let parse = |text: &str| text.parse::<Table>().map_err(|e| broken(&e.to_string()));
    let text = std::str::from_utf8(manifest).map_err(|_| broken("is not valid text"))?;
    let mut manifest = parse(text)?;
    let workspace = parse(WORKSPACE)?;
    let section = |name: &str| workspace.get("workspace").and_then(|all| all.get(name));
    let package = section("package");
    let dependencies = section("dependencies");
    // These sections are only needed for developing the SDK itself. Cargo warns if a member has no `lints` at all.
    manifest.insert("lints".to_owned(), Table::new().into());
    manifest.remove("dev-dependencies");
    inherit(manifest.get_mut("package"), package);
    inherit(manifest.get_mut("dependencies"), dependencies);
    if let Some(targets) = manifest.get_mut("target").and_then(Value::as_table_mut) {
        for target in targets.iter_mut().map(|(_, target)| target) {
            inherit(target.get_mut("dependencies"), dependencies);
        }
    }
    let text = toml::to_string(&manifest).map_err(|e| broken(&e.to_string()))?;
    if text.contains("workspace = true") {
        return Err(broken("inherits what the workspace does not have"));
    }
    Ok(text)
}

/// Replaces each `name.workspace = true` with the workspace's value. The member's other keys are kept.
fn inherit(table: Option<&mut Value>, workspace: Option<&Value>) {
    for (name, value) in table.and_then(Value::as_table_mut).into_iter().flatten() {
        let Some(own) = value.as_table_mut() else { continue };
        let shared = workspace.and_then(|all| all.get(name));
        let inherits = own.get("workspace") == Some(&Value::Boolean(true));
        let Some(shared) = shared.filter(|_| inherits) else { continue };
        own.remove("workspace");
        if own.is_empty() {
            *value = shared.clone();
            continue;
        }
        match shared {
            Value::Table(shared) => {
                for (key, value) in shared {
                    own.entry(key.clone()).or_insert_with(|| value.clone());
                }
            }
            version => drop(own.insert("version".to_owned(), version.clone())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(kind: Kind, language: Language) -> Vec<File> {
        project(kind, &ProgramId::new("my-own").unwrap(), language).unwrap()
    }

    #[test]
    fn new_project_is_complete_and_uses_the_given_name() {
        let [contract, actor] = ["vendor/wit/contract/world.wit", "vendor/wit/actor/world.wit"];
        for (kind, languages, own) in [
            (Kind::Contract, &Language::ALL[..], ["tests/scenario.toml", contract]),
            (Kind::Actor, &Language::ALL[..], ["tests/scenario.yaml", actor]),
            (
                Kind::Transform,
                &[Language::Rust],
                ["src/lib.rs", "vendor/sdk/rust/src/transform.rs"],
            ),
            (
                Kind::Extension,
                &[Language::Rust],
                ["src/lib.rs", "vendor/sdk/rust/wit/extension/world.wit"],
            ),
            (
                Kind::Extension,
                &[Language::Python],
                ["app.py", "vendor/sdk/python/althing/extension/types.py"],
            ),
            (Kind::Extension, &[Language::Js], ["app.js", "vendor/sdk/js/types/operations.d.ts"]),
            (Kind::Task, &[Language::Rust], ["src/lib.rs", "vendor/sdk/rust/wit/task/world.wit"]),
            (Kind::Task, &[Language::Python], ["app.py", "vendor/wit/task/world.wit"]),
            (Kind::Task, &[Language::Js], ["app.js", "vendor/wit/task/world.wit"]),
            (Kind::Driver, &Language::ALL[..], ["permission.toml", "vendor/wit/driver/world.wit"]),
            (Kind::Placement, &[Language::Rust], ["src/lib.rs", "vendor/wit/placement/world.wit"]),
        ] {
            for language in languages {
                check(kind, *language, own);
            }
        }
    }

    fn check(kind: Kind, language: Language, own: [&str; 2]) {
        let files = files(kind, language);
        let has = |path: &str| files.iter().any(|file| file.path == Path::new(path));
        for path in [".gitignore", "README.md", "althing.toml"].into_iter().chain(own) {
            assert!(has(path), "{kind:?}, {language}: {path}");
        }
        let manifest = files.iter().find(|file| file.path == Path::new("althing.toml"));
        let text = std::str::from_utf8(&manifest.unwrap().bytes).unwrap();
        assert!(text.contains("name = \"my-own\""), "{text}");
        for file in files.iter().filter(|file| !file.path.starts_with("vendor")) {
            let text = std::str::from_utf8(&file.bytes).unwrap();
            assert!(!text.contains(kind.example()), "{}", file.path.display());
        }
        let skipped = |file: &&File| {
            let mut parts = file.path.iter();
            file.path.starts_with("vendor") && parts.any(|p| SKIPPED.iter().any(|s| p == *s))
        };
        assert_eq!(files.iter().find(skipped), None);
    }

    #[test]
    fn a_web_project_replaces_the_whole_sample_extension() {
        for language in Language::ALL {
            let files = web_project(&ProgramId::new("my-own").unwrap(), language).unwrap();
            assert!(files.iter().any(|file| file.path == Path::new("public/index.html")));
            for file in files.iter().filter(|file| !file.path.starts_with("vendor")) {
                let text = std::str::from_utf8(&file.bytes).unwrap();
                for leftover in [WEB_EXAMPLE, "/notes"] {
                    assert!(!text.contains(leftover), "{language}: {}", file.path.display());
                }
            }
        }
    }

    #[test]
    fn a_web_project_needs_a_name_that_fits_a_host_name() {
        let error = web_project(&ProgramId::new("my_own").unwrap(), Language::Js).unwrap_err();
        assert!(error.message.contains("my-own"), "{error}");
    }

    #[test]
    fn an_unsupported_language_gets_a_clear_error() {
        for (kind, language, words) in [
            (Kind::Placement, Language::Js, "for placements in JavaScript; choose --lang rust"),
            (
                Kind::Transform,
                Language::Python,
                "for transforms in Python; choose --lang rust, or bring a WASI command: see \
                 docs/guides/programs/wasi.md",
            ),
        ] {
            let error = project(kind, &ProgramId::new("a").unwrap(), language).unwrap_err();
            assert_eq!(error.kind, althing_protocol::Kind::Invalid);
            assert!(error.message.ends_with(words), "{error}");
        }
    }

    #[test]
    fn an_invalid_name_gets_a_clear_error() {
        for (kind, name) in [(Kind::Actor, SYS), (Kind::Actor, ACTOR), (Kind::Driver, INTERPRETER)]
        {
            let error = project(kind, &ProgramId::new(name).unwrap(), Language::Rust);
            let message = error.unwrap_err().message;
            assert!(message.ends_with("choose another name"), "{message}");
        }
    }

    #[test]
    fn rust_sdk_does_not_depend_on_the_workspace() {
        let files = files(Kind::Actor, Language::Rust);
        let of = |path: &str| {
            let file = files.iter().find(|file| file.path == Path::new(path)).unwrap();
            std::str::from_utf8(&file.bytes).unwrap().parse::<Table>().unwrap()
        };
        let sdk = of("vendor/sdk/rust/Cargo.toml");
        assert_eq!(sdk["package"]["edition"].as_str(), Some("2024"));
        assert!(sdk["dependencies"]["serde"]["version"].is_str());
        let optional = &sdk["dependencies"]["regex-lite"];
        assert_eq!(optional["optional"].as_bool(), Some(true));
        assert!(optional["version"].is_str());
        let mut targets = sdk["target"].as_table().unwrap().values();
        assert!(targets.any(|target| {
            let bindgen = target["dependencies"].get("wit-bindgen");
            bindgen.is_some_and(|bindgen| bindgen["version"].is_str())
        }));
    }

    #[test]
    fn existing_files_are_not_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        let files = [File { path: "a/b".into(), bytes: b"1".to_vec() }];
        write(&dir.path().join("new"), &files).unwrap();
        assert_eq!(fs::read(dir.path().join("new/a/b")).unwrap(), b"1");
        let error = write(&dir.path().join("new"), &files).unwrap_err();
        assert_eq!(error.kind, althing_protocol::Kind::Conflict);
    }
}
