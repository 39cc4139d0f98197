//! End-to-end tests of Python and JavaScript extensions, from `althing extension new` to running on a node.
//!
//! Each language builds one component: both templates and a tour of the SDK. Building and compiling an interpreter is
//! slow, so both results are cached in `target/` until the sources change.

#[path = "../../sdk/pinboard.rs"]
mod pinboard;

use althing_harness::{User, until};
use serde_json::json;
use std::{
    fs,
    path::{Path, PathBuf},
};

const MORE_MANIFEST: &str = r#"
[[grants]]
operations = ["query:vdfs.*", "action:vdfs.*"]
path = "/tour"
reason = "To try the client."

[limits]
calls_per_minute = 1200
payload_bytes_max = 4096
reply_bytes_max = 4096
"#;

struct Language {
    name: &'static str,
    ending: &'static str,
    /// The template's test file, and the text in it that imports the template's code.
    test: (&'static str, &'static str),
    tour_test: &'static str,
    /// The log message for the deliberate defect in the tour.
    defect: &'static str,
}

fn kept(folder: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target").join(folder);
    fs::create_dir_all(&dir).unwrap();
    dir
}

fn edit(path: &Path, change: impl FnOnce(&str) -> String) {
    fs::write(path, change(&fs::read_to_string(path).unwrap())).unwrap();
}

/// Creates the project, adds the tour, runs the unit tests, and returns the component.
fn build(user: &User, language: &Language) -> String {
    let Language { name, ending, test: (test, import), tour_test, .. } = *language;
    let dir = user.path("mine");
    let at = dir.to_str().unwrap();
    user.json(&["extension", "new", "mine", "--lang", name, "--dir", at]);

    let ours = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/faults/outside/languages");
    let app = dir.join("app").with_extension(ending);
    fs::rename(&app, dir.join("counter").with_extension(ending)).unwrap();
    edit(&dir.join(test), |text| text.replace(import, &import.replace("app", "counter")));
    fs::copy(ours.join("tour").with_extension(ending), app).unwrap();
    fs::copy(ours.join(tour_test), dir.join("tests").join(tour_test)).unwrap();
    edit(&dir.join("althing.toml"), |text| format!("topics = ['news']\n{text}{MORE_MANIFEST}"));

    let web = user.path("pinboard");
    let web_at = web.to_str().unwrap();
    user.json(&["extension", "new", "pinboard", "--web", "--lang", name, "--dir", web_at]);
    assert_eq!(user.json(&["test", "--unit", web_at])["passed"], true);
    fs::copy(web.join(format!("app.{ending}")), dir.join(format!("pinboard.{ending}"))).unwrap();
    edit(&dir.join("althing.toml"), |text| [text, pinboard::MANIFEST].concat());

    assert_eq!(user.json(&["test", "--unit", at])["passed"], true);
    let out = kept(&format!("extensions/{name}"));
    let built = user.json(&["build", at, "--out", out.to_str().unwrap()]);
    assert_eq!(built["inspection"]["kind"], "extension", "{built}");
    built["component"].as_str().unwrap().to_owned()
}

fn check(language: &Language) {
    let user = User::new();
    let component = build(&user, language);
    let (_node, ready) = user.up_with(&[]);
    let put = |key: &str| user.json(&["kv", "put", key, "a löaf of bread -"]);
    let logged = |words: &str| {
        until(words, || {
            Some(user.says(&["extension", "logs", "mine"])).filter(|log| log.contains(words))
        })
    };
    put("/notes/old");
    user.json(&["extension", "install", &component, "--grant", "all"]);
    logged("/notes/old: 4 words");
    assert_eq!(user.says(&["sidecar", "get", "/notes/old", "words.txt"]).trim(), "4");
    pinboard::check(&user, ready["address"].as_str().unwrap(), "mine");

    put("/notes/tour");
    logged("the tour is over");
    put("/notes/hurry");
    let log = logged("the calls are over");
    assert!(!log.contains("[host] event"), "the client waits for the rate: {log}");
    let news = json!({"topic": "news/today", "payload": {"word": "rain"}});
    user.json(&["ops", "call", "action:events.publish.v1", &news.to_string()]);
    logged("heard rain at news/today");

    // A bug crashes the instance and its event is skipped, whereas a denial is an error and its event is retried.
    put("/notes/defect");
    assert!(logged("/notes/defect was skipped").contains(language.defect));
    user.json(&["extension", "revoke", "mine", "sys/put", "--prefix", "/notes"]);
    put("/notes/new");
    logged("althing extension grant mine sys/put --prefix /notes");
    user.json(&["extension", "grant", "mine", "sys/put", "--prefix", "/notes"]);
    logged("/notes/new: 4 words");

    let (_, _, message) = user.fails(&["extension", "reload", "mine", "--set", "letters_min=x"]);
    assert!(message.contains("use a number"), "{message}");
}

#[test]
fn python() {
    check(&Language {
        name: "python",
        ending: "py",
        test: ("tests/test_app.py", "from app "),
        tour_test: "test_tour.py",
        defect: "ZeroDivisionError",
    });
}

#[test]
fn javascript() {
    check(&Language {
        name: "js",
        ending: "js",
        test: ("tests/app.test.js", "../app.js"),
        tour_test: "tour.test.js",
        defect: "TypeError: cannot read property",
    });
}
