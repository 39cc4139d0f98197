//! Tests `althing dev` with each kind of program.

use althing_harness::{House, Running, User, share_rust_builds};
use althing_testing::checkout;
use std::{fs, os::unix::fs::symlink, path::PathBuf};

/// A project with `althing dev` running on it.
struct Session {
    dir: PathBuf,
    dev: Running,
}

impl Session {
    /// Makes the project `mine`, and returns once it is installed.
    fn begin(house: &House, kind: &str, language: &str, flags: &[&str]) -> Self {
        house.says(&format!("new {kind} mine --lang {language}"));
        let mut session = Self::start(house, flags);
        session.prints("mine: installed");
        session
    }

    fn start(house: &House, flags: &[&str]) -> Self {
        let dir = house.user.path("mine");
        share_rust_builds(&dir);
        let dev = house.user.start_for_people(&[&["dev", dir.to_str().unwrap()], flags].concat());
        Self { dir, dev }
    }

    fn save(&self, file: &str, edit: impl FnOnce(&str) -> String) {
        let old = fs::read_to_string(self.dir.join(file)).unwrap();
        let new = edit(&old);
        assert_ne!(new, old, "{file}");
        self.write(file, &new);
    }

    /// Writes `file` atomically, like an editor.
    fn write(&self, file: &str, text: &str) {
        let draft = self.dir.join(".draft");
        fs::write(&draft, text).unwrap();
        fs::rename(draft, self.dir.join(file)).unwrap();
    }

    /// Reads output until a line contains `text`. Panics on an unexpected failure.
    #[track_caller]
    fn prints(&mut self, text: &str) {
        loop {
            let line = self.dev.text();
            if line.contains(text) {
                return;
            }
            assert!(!line.starts_with("not installed"), "{line}");
        }
    }
}

#[test]
fn contract_is_upgraded_on_save_and_survives_a_broken_build() {
    let house = House::new();
    let mut session = Session::begin(&house, "contract", "js", &[]);
    let sign = r#"call mine sign {"text":"hello"}"#;
    house.ends(sign, 0, "1");

    session.save("app.js", |text| format!("{text}\n("));
    session.prints("not installed");
    house.ends(sign, 0, "2");

    session.save("app.js", |text| {
        let logs = r#"const number = console.log({ signs: "now" }) ?? "#;
        text.trim_end_matches('(').replacen("const number = ", logs, 1)
    });
    session.prints("mine: installed");
    house.ends(sign, 0, "3");
    session.prints("signs");
}

#[test]
fn files_that_javascript_imports_are_watched_wherever_they_are() {
    let house = House::new();
    let mut session = Session::begin(&house, "contract", "js", &[]);
    fs::write(session.dir.join("../common.json"), "100").unwrap();
    session.save("app.js", |text| {
        let text = text.replacen(
            "const number = ",
            "const number = console.log(`sum ${own + shared}`) ?? ",
            1,
        );
        format!("import own from './own.json';\nimport shared from '../common.json';\n{text}")
    });
    session.prints("not installed");
    for (file, number, logged) in [
        ("own.json", "1", "sum 101"),
        ("own.json", "2", "sum 102"),
        ("../common.json", "200", "sum 202"),
    ] {
        session.write(file, number);
        session.prints("mine: installed");
        house.says(r#"call mine sign {"text":"hello"}"#);
        session.prints(logged);
    }
}

#[test]
fn a_file_that_python_reads_is_watched() {
    let house = House::new();
    house.says("new contract mine --lang python");
    // Both builds fail early, which saves compiling an interpreter.
    let app = "import pathlib\nint(pathlib.Path(__file__).with_name('limit.txt').read_text())\n";
    house.user.write("mine/app.py", app);
    house.user.write("mine/limit.txt", "many");
    let mut session = Session::start(&house, &[]);
    session.prints("not installed");
    house.user.write("mine/limit.txt", "few");
    session.prints("not installed");
}

#[test]
fn a_task_shows_the_outcomes_of_its_jobs() {
    let house = House::configured("[node]\nlabels = { name = 'box' }\n[worker]");
    house.soon("role add worker worker@box", "role worker");
    let mut session = Session::begin(&house, "task", "js", &[]);
    let id = house.submit(r#"mine {"text":"tea"}"#);
    session.prints(&format!("job {id}: done"));
}

#[test]
fn an_extension_is_installed_with_its_grants() {
    let house = House::new();
    let mut session = Session::begin(&house, "extension", "js", &["--grant", "all"]);
    house.put("/notes/a.txt", "one two");
    session.prints("/notes/a.txt");
}

#[test]
fn a_plugin_shows_its_denials_and_its_log() {
    let user = User::new();
    user.says(&["init"]);
    user.decline_shipped_plugins();
    fs::create_dir(user.path("data/plugins/interpreters")).unwrap();
    let interpreter = checkout().join("target/plugins/python.wasm");
    symlink(interpreter, user.path("data/plugins/interpreters/python.wasm")).unwrap();
    let house = House::of(user, &["--board", "simulated", "--set", "polling.interval_seconds=1"]);
    let mut session = Session::begin(&house, "driver", "python", &[]);
    session.prints("althing plugins allow mine");
    session.save("plugin.py", |text| format!("{text}\nprint('loaded', 'again')\n"));
    session.prints("loaded again");
}

#[test]
fn policy_is_updated_on_each_save_of_a_transform_in_rust() {
    let house = House::new();
    house.put("/drafts/a.txt", "tea\n");
    let mut session = Session::begin(&house, "transform", "rust", &["--prefix", "/drafts"]);
    assert_ne!(house.says("file get /drafts/a.txt"), "tea\n");
    session.save("src/lib.rs", |text| {
        text.replacen("extend(line)", "extend(line.to_ascii_uppercase())", 1)
    });
    session.prints("mine: installed");
    house.ends("file get /drafts/a.txt", 0, "TEA");
    assert_eq!(
        house.json("policy get /drafts")["policy"]["transform"].as_array().unwrap().len(),
        1
    );

    fs::write(session.dir.join("word.txt"), "salt").unwrap();
    session.save("src/lib.rs", |text| {
        text.replacen("line.to_ascii_uppercase()", r#"include_bytes!("../word.txt")"#, 1)
    });
    session.prints("mine: installed");
    session.save("word.txt", |_| "rice".into());
    session.prints("mine: installed");
    house.ends("file get /drafts/a.txt", 0, "rice");
    house.ends("dev mine", 2, "--prefix");
}
