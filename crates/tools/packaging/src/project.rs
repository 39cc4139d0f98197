//! A source directory that builds into a package.

use crate::{
    Tools,
    application::CONTRACT,
    command::run,
    fresh, inputs, is_extension, is_task, js,
    manifest::{FILE, ManifestFile},
    plugin::is_driver,
    python, rust, script,
};
use althing_protocol::{Error, Result, file_error};
use std::{
    fmt, fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    str::FromStr,
};

/// The folder of a project that holds its copies of `sdk/LANGUAGE` and `wit`.
const SUPPORT: &str = "vendor";

/// The source language of a project.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// The project has a `Cargo.toml`.
    Rust,
    /// The project has an `app.py`. A plugin has a `plugin.py` instead.
    Python,
    /// The project has an `app.js` or an `app.ts`.
    Js,
}

impl Language {
    /// All languages.
    pub const ALL: [Self; 3] = [Self::Rust, Self::Python, Self::Js];

    /// The short name, which is also the language's folder in `sdk/`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Rust => "rust",
            Self::Python => "python",
            Self::Js => "js",
        }
    }

    /// The name for display.
    pub fn title(self) -> &'static str {
        match self {
            Self::Rust => "Rust",
            Self::Python => "Python",
            Self::Js => "JavaScript",
        }
    }

    /// The file that marks a project in this language.
    fn mark(self) -> &'static str {
        match self {
            Self::Rust => "Cargo.toml",
            Self::Python => "app.py",
            Self::Js => "app.js",
        }
    }

    fn is_of(self, dir: &Path) -> bool {
        dir.join(self.mark()).is_file() || (self == Self::Js && dir.join("app.ts").is_file())
    }
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Language {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|language| language.name() == name);
        found.ok_or_else(|| format!("{name}: expected rust, python or js"))
    }
}

/// A directory with a manifest and sources.
#[derive(Clone, Debug)]
pub struct Project {
    dir: PathBuf,
    /// The folder with `althing.toml`. For a part of an application, that is above `dir`.
    home: PathBuf,
    language: Language,
    manifest: ManifestFile,
    support: PathBuf,
}

/// The result of a build.
#[derive(Clone, Debug)]
pub struct Built {
    /// The component, or the module of a transform: `NAME.wasm`.
    pub component: PathBuf,
    /// The manifest beside the component, `NAME.toml`.
    pub manifest: PathBuf,
    /// Whether the component is an extension.
    pub is_extension: bool,
    /// Whether the component is a task.
    pub is_task: bool,
    /// Whether the component is a driver.
    pub is_driver: bool,
}

impl Project {
    /// Opens the project in `dir`.
    ///
    /// # Errors
    /// `not-found` if `dir` is not a project, `invalid` if its manifest is malformed or its language is ambiguous.
    pub fn open(dir: &Path) -> Result<Self> {
        let dir = dir.canonicalize().map_err(|e| file_error(dir, &e))?;
        let manifest = dir.join(FILE);
        if !manifest.is_file() {
            return Err(Error::not_found(format!(
                "{}: is not a project, because it has no {FILE}; `althing new contract NAME` \
                 makes one, and `althing new --help` lists the other kinds",
                dir.display()
            )));
        }
        let manifest = ManifestFile::read(&manifest)?;
        let language =
            language(&if manifest.is_application { dir.join(CONTRACT) } else { dir.clone() })?;
        let support = support(&dir, language)?;
        Ok(Self { home: dir.clone(), dir, language, manifest, support })
    }

    /// Opens the part of this application that is in `dir`.
    pub(crate) fn part(&self, dir: PathBuf, manifest: ManifestFile) -> Result<Self> {
        let language = language(&dir)?;
        let support = support(&self.home, language)?;
        Ok(Self { dir, home: self.home.clone(), language, manifest, support })
    }

    /// The folder with `althing.toml` and `package.json`.
    pub(crate) fn home(&self) -> &Path {
        &self.home
    }

    /// The project's directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The project's source language.
    pub fn language(&self) -> Language {
        self.language
    }

    /// The project's manifest.
    pub fn manifest(&self) -> &ManifestFile {
        &self.manifest
    }

    /// The name in the manifest.
    pub fn name(&self) -> &str {
        self.manifest.name.as_str()
    }

    /// The folder of an app's static files, with links resolved if it exists.
    pub fn static_folder(&self) -> Option<PathBuf> {
        let folder = self.home.join(self.manifest.http.as_ref()?.files.as_ref()?);
        Some(folder.canonicalize().unwrap_or(folder))
    }

    /// Whether the project is a plugin in Python, which is not built into a component: see [`Project::build_script`].
    pub fn is_script(&self) -> bool {
        self.language == Language::Python
            && !self.manifest.is_application
            && !self.language.is_of(&self.dir)
    }

    /// The folder of the SDK for its language.
    pub(crate) fn sdk(&self) -> PathBuf {
        self.support.join("sdk").join(self.language.name())
    }

    /// Returns the common ancestor of all build inputs: the checkout or the project directory.
    pub(crate) fn root(&self) -> &Path {
        if self.dir.starts_with(&self.support) { &self.support } else { &self.dir }
    }

    /// The folder that holds the WIT worlds.
    pub(crate) fn wit(&self) -> PathBuf {
        self.support.join("wit")
    }

    /// Builds the package into the directory `out`: `NAME.wasm` and `NAME.toml`.
    ///
    /// A Rust build is reproducible, and writes the component only if its bytes change. A Python or JavaScript build is
    /// not reproducible, and is skipped if its inputs have not changed.
    ///
    /// # Errors
    /// `invalid` if compilation fails, with details on stderr. `unavailable` if a required tool is missing and cannot
    /// be installed.
    pub fn build(&self, tools: &Tools, out: &Path) -> Result<Built> {
        if self.is_script() {
            return Err(Error::invalid(format!(
                "{}: is a plugin in Python, which is not built into a component; `althing build` says how to \
                 install it",
                self.name()
            )));
        }
        let component = self.compile(tools, out)?;
        let manifest = component.with_extension("toml");
        let own = self.dir.join(FILE);
        let text = fs::read(&own).map_err(|e| file_error(&own, &e))?;
        write_if_changed(&manifest, &text)?;
        let image = fs::read(&component).map_err(|e| file_error(&component, &e))?;
        let is_extension = is_extension(&image);
        let is_task = is_task(&image);
        if is_task {
            self.manifest.check_is_for_task()?;
        } else if !is_extension {
            self.manifest.check_is_for_program()?;
        }
        Ok(Built { component, manifest, is_extension, is_task, is_driver: is_driver(&image) })
    }

    /// Builds only the component, and returns its path.
    pub(crate) fn compile(&self, tools: &Tools, out: &Path) -> Result<PathBuf> {
        fs::create_dir_all(out).map_err(|e| file_error(out, &e))?;
        // Make the path absolute, because compilers run in the project directory.
        let out = out.canonicalize().map_err(|e| file_error(out, &e))?;
        let component = self.component(&out);
        let notify = |text: &str| tools.notify(text);
        match self.language {
            Language::Rust => rust::build(self, tools, &component)?,
            Language::Python => {
                let build = || python::build(self, tools, &component);
                fresh::unless_fresh(self, python::TOOLS, &component, notify, build)?;
            }
            Language::Js => {
                let build = || js::build(self, tools, &component);
                fresh::unless_fresh(self, js::TOOLS, &component, notify, build)?;
            }
        }
        Ok(component)
    }

    /// Returns the files and folders that the last build into `out` has read, without installed packages. Some may not
    /// exist, and a failed build may not have reached all of them.
    pub fn inputs(&self, out: &Path) -> Vec<PathBuf> {
        if self.manifest.is_application {
            return self
                .parts()
                .iter()
                .flat_map(|parts| parts.all())
                .flat_map(|it| it.inputs(out))
                .collect();
        }
        match self.language {
            Language::Rust => rust::inputs(self, out),
            Language::Python | Language::Js => inputs::recorded(self, &self.component(out)),
        }
    }

    fn component(&self, out: &Path) -> PathBuf {
        out.join(format!("{}.wasm", self.name()))
    }

    /// Builds a Python plugin into the directory `out`, and returns the path of `NAME.py`.
    ///
    /// # Errors
    /// `invalid` if a node could not load the source, with details on stderr. `unavailable` if Python is missing.
    pub fn build_script(&self, tools: &Tools, out: &Path) -> Result<PathBuf> {
        script::build(self, tools, out)
    }

    /// Runs the unit tests of the project, natively. Their output goes to stderr. `out` is the directory of
    /// [`Project::build`].
    ///
    /// # Errors
    /// `invalid` if a test fails, `unavailable` if a tool is missing.
    pub fn test_unit(&self, tools: &Tools, out: &Path) -> Result<()> {
        if self.manifest.is_application {
            return self
                .parts()?
                .all()
                .filter(|part| part.has_tests())
                .try_for_each(|part| part.test_unit(tools, out));
        }
        let mut tests = match self.language {
            Language::Rust => rust::tests(self, tools, out),
            Language::Python => python::tests(self, tools)?,
            Language::Js => js::tests(self, tools)?,
        };
        run(&mut tests, "fix the test failures above")
    }

    fn has_tests(&self) -> bool {
        self.language == Language::Rust || self.dir.join("tests").is_dir()
    }
}

fn language(dir: &Path) -> Result<Language> {
    let found: Vec<Language> =
        Language::ALL.into_iter().filter(|language| language.is_of(dir)).collect();
    match *found.as_slice() {
        [language] => Ok(language),
        [] if dir.join(script::FILE).is_file() => Ok(Language::Python),
        [] => Err(Error::not_found(format!(
            "{}: has no sources: Cargo.toml for Rust, app.py or plugin.py for Python, app.js for \
             JavaScript",
            dir.display()
        ))),
        [first, second, ..] => Err(Error::invalid(format!(
            "{}: has both {} and {}, so its language is unclear; remove one",
            dir.display(),
            first.mark(),
            second.mark()
        ))),
    }
}

/// The directory that holds `sdk` and `wit`: the project's own folder, or one above the project when
/// it is part of a checkout.
fn support(dir: &Path, language: Language) -> Result<PathBuf> {
    let holds = |dir: &Path| {
        dir.join("sdk").join(language.name()).is_dir() && dir.join("wit/contract").is_dir()
    };
    let own = dir.join(SUPPORT);
    if holds(&own) {
        return Ok(own);
    }
    // Rust projects need no vendored copy: Cargo resolves the SDK crate, which includes the WIT worlds.
    let alone = (language == Language::Rust).then_some(dir);
    dir.ancestors().find(|above| holds(above)).or(alone).map(Path::to_owned).ok_or_else(|| {
        Error::not_found(format!(
            "{}: has no {SUPPORT}/sdk/{language} and {SUPPORT}/wit; `althing new` makes a project \
             that has them",
            dir.display()
        ))
    })
}

/// Writes `path` atomically, unless the file already holds `bytes`.
pub fn write_if_changed(path: &Path, bytes: &[u8]) -> Result<()> {
    if fs::read(path).is_ok_and(|old| old == bytes) {
        return Ok(());
    }
    let write = || {
        // The umask decides the permissions, as for any other file of this user.
        let readable = fs::Permissions::from_mode(0o666);
        let mut file = tempfile::Builder::new()
            .permissions(readable)
            .tempfile_in(path.parent().unwrap_or(path))?;
        std::io::Write::write_all(&mut file, bytes)?;
        file.persist(path).map_err(|e| e.error)
    };
    write().map(drop).map_err(|e| file_error(path, &e))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;

    /// A directory with these files; those that end in / are directories.
    fn dir(files: &[&str]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for file in files {
            let path = dir.path().join(file);
            if file.ends_with('/') {
                fs::create_dir_all(path).unwrap();
            } else {
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, "name = \"x\"").unwrap();
            }
        }
        dir
    }

    #[test]
    fn the_language_is_read_from_the_sources() {
        for language in Language::ALL {
            assert_eq!(language.name().parse(), Ok(language));
            let sdk = format!("vendor/sdk/{language}/");
            let dir = dir(&["althing.toml", language.mark(), &sdk, "vendor/wit/contract/"]);
            let project = Project::open(dir.path()).unwrap();
            assert_eq!((project.language(), project.name()), (language, "x"));
            assert!(project.sdk().is_dir() && project.wit().is_dir());
        }
    }

    #[test]
    fn a_module_named_plugin_does_not_turn_a_program_into_a_plugin() {
        let dir = dir(&["althing.toml", "plugin.py", "vendor/sdk/python/", "vendor/wit/contract/"]);
        let project = Project::open(dir.path()).unwrap();
        assert!(project.is_script());
        let refused = project.build(&Tools::at(dir.path().into(), |_| {}), dir.path()).unwrap_err();
        assert!(refused.message.contains("is not built into a component"), "{refused}");
        fs::write(dir.path().join("app.py"), "").unwrap();
        assert!(!Project::open(dir.path()).unwrap().is_script());
    }

    #[test]
    fn a_project_in_a_checkout_uses_the_checkouts_sdk() {
        let dir =
            dir(&["guests/x/althing.toml", "guests/x/app.py", "sdk/python/", "wit/contract/"]);
        let project = Project::open(&dir.path().join("guests/x")).unwrap();
        assert_eq!(project.sdk(), dir.path().canonicalize().unwrap().join("sdk/python"));
    }

    #[test]
    fn an_invalid_project_is_rejected_with_a_reason() {
        let check = |files: &[&str], kind, words: &str| {
            let error = Project::open(dir(files).path()).unwrap_err();
            assert!(error.kind == kind && error.message.contains(words), "{files:?}: {error}");
        };
        check(&[], Kind::NotFound, "althing.toml");
        check(&["althing.toml"], Kind::NotFound, "no sources");
        check(&["althing.toml", "app.py", "app.js"], Kind::Invalid, "both app.py and app.js");
        check(&["althing.toml", "app.py"], Kind::NotFound, "vendor/sdk/python");
    }

    #[test]
    fn an_unchanged_file_is_not_rewritten() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        write_if_changed(&path, b"one").unwrap();
        let written = fs::metadata(&path).unwrap().modified().unwrap();
        write_if_changed(&path, b"one").unwrap();
        assert_eq!(fs::metadata(&path).unwrap().modified().unwrap(), written);
        write_if_changed(&path, b"two").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two");
    }
}
