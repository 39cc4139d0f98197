//! Tests the authoring workflow in each language: contracts from `althing new` to upgrades, and actors up to their
//! scenarios.

use althing_harness::{User, share_rust_builds};
use serde_json::json;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Creates a contract project in `language` from the template.
fn project(user: &User, language: &str) -> PathBuf {
    make(user, &["new", "contract", "my-book", "--lang", language])
}

fn make(user: &User, new: &[&str]) -> PathBuf {
    let dir = user.path("my-book");
    let made = user.json(&[new, &["--dir", dir.to_str().unwrap()]].concat());
    assert_eq!((&made["name"], &made["language"]), (&json!("my-book"), &json!(new[4])));
    share_rust_builds(&dir);
    dir
}

fn replace(path: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(path).unwrap();
    assert!(text.contains(from), "{}: {from}", path.display());
    fs::write(path, text.replace(from, to)).unwrap();
}

/// Creates, tests, builds, deploys, upgrades and rolls back. `source` holds the contract. Returns the project.
fn check(user: &User, language: &str, source: &str) -> PathBuf {
    let dir = project(user, language);
    let at = dir.to_str().unwrap();
    let tested = user.json(&["test", at]);
    assert_eq!((&tested["passed"], &tested["unit"]["passed"]), (&json!(true), &json!(true)));
    // The second scenario requests a maximum-size page.
    let scenarios = tested["scenarios"].as_array().unwrap();
    assert!(scenarios.len() == 2 && scenarios.iter().all(|it| it["passed"] == true), "{tested}");

    let built = user.json(&["build", at]);
    assert_eq!((&built["program"], &built["version"]), (&json!("my-book"), &json!("0.1.0")));
    let component = built["component"].as_str().unwrap();
    let inspected = user.json(&["inspect", component]);
    assert_eq!(inspected, built["inspection"]);
    assert_eq!((&inspected["accepted"], &inspected["kind"]), (&json!(true), &json!("contract")));

    let _node = user.up();
    assert_eq!(user.json(&["deploy", component])["state"], "activated");
    let sign = |text: &str| {
        let args = json!({ "text": text }).to_string();
        user.run(&["call", "my-book", "sign", &args])
    };
    let first = "a long one";
    let second = "another long one";
    assert_eq!(sign(first).out, "1\n");

    replace(&dir.join(source), "= 280", "= 5");
    replace(&dir.join("althing.toml"), "version = \"0.1.0\"", "version = \"0.2.0\"");
    let rebuilt = user.json(&["build", at]);
    assert_ne!(rebuilt["inspection"]["hash"], built["inspection"]["hash"]);
    user.json(&["upgrade", component]);
    assert!(sign(second).err.contains("wants 1 to 5"), "{language}");
    assert_eq!(user.json(&["query", "my-book", "count"])["output"], 1, "what it wrote lasts");
    user.json(&["rollback", "my-book"]);
    assert_eq!(sign(second).out, "2\n");
    let list = user.json(&["query", "my-book", "list"]);
    let texts: Vec<_> = list["output"].as_array().unwrap().iter().map(|e| &e["text"]).collect();
    assert_eq!(texts, [first, second]);
    dir
}

#[test]
fn rust() {
    let user = User::new();
    let dir = check(&user, "rust", "src/lib.rs");
    tests_that_fail_say_what_was_expected_and_what_came(&user, &dir);
    what_does_not_build_says_where_and_what_to_do(&user, &dir);
}

#[test]
fn python() {
    check(&User::new(), "python", "app.py");
}

#[test]
fn javascript() {
    check(&User::new(), "js", "app.js");
}

/// Skips building the component, which the Rust sample actors already cover.
#[test]
fn actor_in_rust() {
    let user = User::new();
    let dir = make(&user, &["new", "actor", "my-book", "--lang", "rust"]);
    let tested = user.json(&["test", "--unit", dir.to_str().unwrap()]);
    assert_eq!(tested["unit"]["passed"], true, "{tested}");
}

/// Skips building the component, which the shipped tasks already cover.
#[test]
fn task_in_rust() {
    let user = User::new();
    let dir = make(&user, &["new", "task", "my-book", "--lang", "rust"]);
    let tested = user.json(&["test", "--unit", dir.to_str().unwrap()]);
    assert_eq!(tested["unit"]["passed"], true, "{tested}");
}

/// Creates and tests a transform, and checks that it builds to a module without imports. A transform that calls the
/// realm must fail to build.
#[test]
fn transform_in_rust() {
    let user = User::new();
    let dir = make(&user, &["new", "transform", "my-book", "--lang", "rust"]);
    let at = dir.to_str().unwrap();
    let tested = user.json(&["test", at]);
    assert_eq!((&tested["passed"], &tested["unit"]["passed"]), (&json!(true), &json!(true)));
    let built = user.json(&["build", at]);
    assert_eq!(built["inspection"]["kind"], "transform");
    let module = fs::read(dir.join("build/my-book.wasm")).unwrap();
    assert_eq!(module[..8], *b"\0asm\x01\0\0\0", "a module, no component");

    let source = dir.join("src/lib.rs");
    replace(&source, "extend(line)", "extend(althing_sdk::db::get(line)?.unwrap())");
    let ran = user.run(&["build", at]);
    assert_eq!(ran.code, 2, "{ran:?}");
    assert!(ran.err.contains("imports `get` of `althing:contract/db@0.1.0`"), "{ran:?}");
}

/// Skips building the components, which the SDK behaviour tests already cover.
#[test]
fn tasks_in_python_and_javascript() {
    for language in ["python", "js"] {
        let user = User::new();
        let dir = make(&user, &["new", "task", "my-book", "--lang", language]);
        let tested = user.json(&["test", "--unit", dir.to_str().unwrap()]);
        assert_eq!(tested["unit"]["passed"], true, "{tested}");
    }
}

#[test]
fn actor_in_python() {
    check_actor("python");
}

#[test]
fn actor_in_javascript() {
    check_actor("js");
}

/// Creates, tests and inspects an actor, then checks that a wrong scenario fails.
fn check_actor(language: &str) {
    let user = User::new();
    let dir = user.path("my-book");
    let at = dir.to_str().unwrap();
    user.json(&["actor", "new", "my-book", "--lang", language, "--dir", at]);
    let tested = user.json(&["test", at]);
    assert_eq!((&tested["passed"], &tested["unit"]["passed"]), (&json!(true), &json!(true)));
    assert_eq!(tested["scenarios"][0]["passed"], true, "{tested}");
    let component = dir.join("build/my-book.wasm");
    let component = component.to_str().unwrap();
    let inspected = user.json(&["inspect", component]);
    assert_eq!((&inspected["accepted"], &inspected["kind"]), (&json!(true), &json!("actor")));

    let scenario = dir.join("tests/scenario.yaml");
    replace(&scenario, "violation: 11 is more", "violation: 12 is more");
    let ran = user.run(&["actor", "test", scenario.to_str().unwrap(), component]);
    assert_eq!(ran.code, 1, "{ran:?}");
    assert!(ran.out.contains("11 is more than the limit, which is 10"), "{ran:?}");
}

fn tests_that_fail_say_what_was_expected_and_what_came(user: &User, dir: &Path) {
    let at = dir.to_str().unwrap();
    replace(&dir.join("src/lib.rs"), "= 5", "= 280");
    replace(&dir.join("tests/scenario.toml"), "expect = 2", "expect = 3");
    let ran = user.run(&["test", at]);
    assert_eq!(ran.code, 1, "{ran:?}");
    assert!(ran.out.contains("call sign as bob\n    answer: expected 3, got 2"), "{ran:?}");
    replace(&dir.join("tests/scenario.toml"), "as = \"bob\"", "as = \"eve\"");
    let (code, kind, message) = user.fails(&["test", at]);
    assert_eq!((code, kind.as_str()), (2, "invalid"));
    assert!(message.contains("line 20") && message.contains("eve"), "{message}");
}

fn what_does_not_build_says_where_and_what_to_do(user: &User, dir: &Path) {
    replace(&dir.join("src/lib.rs"), "reply(number)", "reply(numbr)");
    let ran = user.run(&["build", dir.to_str().unwrap()]);
    assert_eq!((ran.code, ran.out.as_str()), (2, ""));
    assert!(ran.err.contains("src/lib.rs:") && ran.err.contains("`numbr`"), "{ran:?}");
    let last = ran.err.lines().last().unwrap();
    assert!(
        last.starts_with("invalid: cargo: ") && last.contains("fix the compiler errors"),
        "{last}"
    );
}

#[test]
fn a_project_is_created_only_in_an_empty_directory() {
    let user = User::new();
    user.write("taken/notes.txt", "mine");
    let at = user.path("taken");
    let args = ["new", "contract", "book", "--lang", "js", "--dir", at.to_str().unwrap()];
    let (code, kind, message) = user.fails(&args);
    assert_eq!((code, kind.as_str()), (5, "conflict"));
    assert!(message.contains("not empty"), "{message}");
    assert_eq!(fs::read_dir(at).unwrap().count(), 1);
    assert_eq!(user.fails(&["new", "contract", "My Book", "--lang", "js"]).0, 2);
    assert_eq!(user.fails(&["new", "contract", "book", "--lang", "cobol"]).0, 2);
    assert!(user.fails(&["new", "transform", "book", "--lang", "js"]).2.contains("JavaScript"));
}

#[test]
fn an_invalid_project_or_component_is_reported() {
    let user = User::new();
    user.write("empty/notes.txt", "");
    let at = user.path("empty");
    for command in ["build", "test"] {
        let (code, kind, message) = user.fails(&[command, at.to_str().unwrap()]);
        assert_eq!((code, kind.as_str()), (3, "not-found"));
        assert!(message.contains("althing new contract"), "{message}");
    }
    let file = user.path("empty/notes.txt");
    let ran = user.run(&["inspect", file.to_str().unwrap()]);
    assert_eq!(ran.code, 1);
    assert!(ran.out.contains("would refuse it") && ran.out.contains("not WebAssembly"), "{ran:?}");
}

#[test]
fn the_program_in_readme_runs() {
    let user = User::new();
    let readme = althing_harness::page::read("README.md");
    let program = readme.split("```python\n").nth(1).unwrap().split("```").next().unwrap();
    let dir = project(&user, "python");
    fs::write(dir.join("app.py"), program).unwrap();
    let built = user.json(&["build", dir.to_str().unwrap()]);
    let _node = user.up();
    user.says(&["deploy", built["component"].as_str().unwrap()]);
    let change = |by: i32| {
        user.run(&["call", "my-book", "change", &json!({"item": "tea", "by": by}).to_string()])
    };
    assert_eq!(change(3).out, "3\n");
    assert!(change(-4).err.contains("only 3 left"));
    assert_eq!(change(-3).out, "0\n");
}
