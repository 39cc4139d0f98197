//! The test project for one table column: a template plus the probes and one library.

use super::page::{Column, Kind, Language};
use althing_harness::{House, Ran, share_rust_builds};
use althing_testing::checkout;
use std::{fs, path::PathBuf};

/// The Cargo.toml dependency on `uuid`, which needs randomness.
const UUID: &str = "uuid = { version = \"=1.29.3\", features = [\"v4\"] }\n";
const DEPENDENCIES: &str = "[dependencies]\n";

pub(super) struct Project<'a> {
    pub(super) house: &'a House,
    pub(super) column: &'a Column,
    /// The name of the program and of its folder in the user's home.
    pub(super) name: String,
}

impl<'a> Project<'a> {
    pub(super) fn new(house: &'a House, column: &'a Column) -> Self {
        let project = Self { house, column, name: column.to_string() };
        house.says(&format!(
            "new {} {column} --lang {}",
            column.kind.name(),
            column.language.name()
        ));
        match column.language {
            Language::Rust => project.overlay_rust(),
            Language::Python => project.overlay_python(),
            Language::JavaScript => project.overlay_javascript(),
        }
        if column.kind == Kind::Extension {
            project.edit("althing.toml", "events = ", &format!("jobs = ['{column}']\nevents = "));
            project.edit(
                "althing.toml",
                "[settings]\n",
                "[settings]\nin_init = ''\nin_event = ''\n",
            );
        }
        project
    }

    fn overlay_rust(&self) {
        share_rust_builds(&self.path(""));
        self.write("src/probes.rs", &self.program("probes"));
        self.write("src/lib.rs", &self.program(self.column.kind.name()));
        self.edit("Cargo.toml", DEPENDENCIES, &format!("{DEPENDENCIES}heck = \"=0.5.0\"\n"));
        if self.column.switches_wasi_off {
            self.edit("Cargo.toml", "wasi = true", "wasi = false");
        }
        if self.has_wasi() {
            self.add_uuid();
        }
    }

    fn overlay_python(&self) {
        let probes = self.program("probes");
        let wrapper = self.program(self.column.kind.name());
        if self.is_one_file() {
            let wrapper = wrapper.replace("from probes import page, play\n", "");
            self.write("plugin.py", &(probes.replace("import inflection\n", "") + &wrapper));
            return;
        }
        self.write("probes.py", &probes);
        self.write("app.py", &wrapper);
        self.write("requirements.txt", "inflection==0.5.1\n");
        if self.column.kind == Kind::Contract {
            self.write("tests/test_app.py", &self.program("unit"));
        }
    }

    fn overlay_javascript(&self) {
        self.write("probes.js", &self.program("probes"));
        self.write("app.js", &self.program(self.column.kind.name()));
        self.edit("package.json", r#""althing":"#, r#""change-case": "5.4.4", "althing":"#);
        if self.column.kind == Kind::Contract {
            self.write("tests/app.test.js", &self.program("unit"));
        }
    }

    /// Adds the `uuid` dependency, which the probes use on WASI.
    pub(super) fn add_uuid(&self) {
        self.edit("Cargo.toml", DEPENDENCIES, &format!("{DEPENDENCIES}{UUID}"));
    }

    pub(super) fn build(&self) -> Ran {
        self.house.run(&format!("build {}", self.name))
    }

    /// Tries to build with a library that this project does not support. Returns `None` if there is no such library.
    pub(super) fn build_with_unfit_library(&self) -> Option<Ran> {
        if self.is_one_file() {
            self.write("requirements.txt", "inflection==0.5.1\n");
            let ran = self.build();
            fs::remove_file(self.path("requirements.txt")).unwrap();
            return Some(ran);
        }
        if self.column.language != Language::Rust || self.has_wasi() {
            return None;
        }
        self.add_uuid();
        let ran = self.build();
        self.edit("Cargo.toml", UUID, "");
        Some(ran)
    }

    /// Returns the build output path, relative to the user's home.
    pub(super) fn file(&self) -> String {
        let ending = if self.is_one_file() { "py" } else { "wasm" };
        format!("{0}/build/{0}.{ending}", self.name)
    }

    /// Returns the file and line where the probe throws, in the language's own format.
    pub(super) fn place_of_throw(&self) -> String {
        let file = match self.column.language {
            Language::Rust => "src/probes.rs",
            Language::Python if self.is_one_file() => "plugin.py",
            Language::Python => "probes.py",
            Language::JavaScript => "probes.js",
        };
        let line = 1 + self.read(file).lines().position(|it| it.contains("probe fails")).unwrap();
        match self.column.language {
            Language::Rust => format!("{file}:{line}:"),
            Language::Python => format!("{file}\", line {line},"),
            Language::JavaScript => format!("({file}:{line})"),
        }
    }

    fn is_one_file(&self) -> bool {
        self.column.language == Language::Python && self.column.kind == Kind::Driver
    }

    fn has_wasi(&self) -> bool {
        self.read("Cargo.toml").lines().any(|line| line == "wasi = true")
    }

    /// Reads source file `name` for the project's language from `programs/`.
    pub(super) fn program(&self, name: &str) -> String {
        let language = self.column.language;
        let file = format!("{}/{name}.{}", language.name(), language.ending());
        fs::read_to_string(checkout().join("crates/cli/tests/sdk/behaviour/programs").join(file))
            .unwrap()
    }

    pub(super) fn edit(&self, file: &str, from: &str, to: &str) {
        let text = self.read(file);
        assert!(text.contains(from), "{}/{file}: lacks {from:?}", self.name);
        self.write(file, &text.replacen(from, to, 1));
    }

    pub(super) fn append(&self, file: &str, text: &str) {
        self.write(file, &(self.read(file) + text));
    }

    pub(super) fn write(&self, file: &str, text: &str) {
        fs::write(self.path(file), text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    fn path(&self, file: &str) -> PathBuf {
        self.house.user.path(&self.name).join(file)
    }
}
