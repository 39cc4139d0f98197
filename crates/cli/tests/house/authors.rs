//! Tests drivers in each language, from `althing new driver` to running and reloading on a node.

use althing_harness::{Running, User, share_rust_builds, until, until_within};
use althing_testing::checkout;
use serde_json::{Value, json};
use std::{fs, os::unix::fs::symlink, path::Path, time::Duration};

/// Timeout that allows for compiling an interpreter on first use.
const PATIENCE: Duration = Duration::from_secs(400);
const SHIPPED: &str = "[plugins.aht20]\nallow_i2c = [0x38]";

struct Author {
    user: User,
    project: String,
}

impl Author {
    fn new(language: &str) -> Self {
        let user = User::new();
        let project = user.path("my-cellar").to_str().unwrap().to_owned();
        user.json(&["new", "driver", "my-cellar", "--lang", language, "--dir", &project]);
        share_rust_builds(&user.path("my-cellar"));
        Self { user, project }
    }

    fn edit(&self, file: &str, from: &str, to: &str) {
        let path = Path::new(&self.project).join(file);
        let text = fs::read_to_string(&path).unwrap();
        assert!(text.contains(from), "{file}: {from}");
        fs::write(path, text.replace(from, to)).unwrap();
    }

    /// Starts a node with a simulated board and the Python interpreter, but no plugins.
    fn node(&self, permissions: &str) -> Running {
        let path = |name: &str| self.user.path("data").join(name);
        self.user.json(&["init"]);
        self.user.write("data/config/permission.toml", permissions);
        fs::create_dir_all(path("plugins/interpreters")).unwrap();
        let interpreter = checkout().join("target/plugins/python.wasm");
        symlink(interpreter, path("plugins/interpreters/python.wasm")).unwrap();
        self.user.decline_shipped_plugins();
        self.user.up_with(&["--board", "simulated", "--set", "polling.interval_seconds=1"]).0
    }

    /// Waits until the newest reading of `series` matches, and returns all readings at that moment.
    fn until(&self, series: &str, fits: impl Fn(&Value) -> bool) -> Value {
        until_within(PATIENCE, || {
            let listed = self.user.json(&["readings", "list"]);
            let named = listed["readings"].as_array().unwrap().iter().map(|reading| {
                let (_node, series) = reading["series"].as_str().unwrap().split_once('/').unwrap();
                (series.to_owned(), reading.clone())
            });
            let all = Value::Object(named.collect());
            match fits(&all[series]) {
                true => Ok(all),
                false => Err(format!("{series}: {all}\n{}", self.user.says(&["plugins"]))),
            }
        })
    }
}

/// Tests the new driver, starts it with a saved state, and reloads it. Returns the node and the author.
fn check(language: &str) -> (Running, Author) {
    let author = Author::new(language);
    let user = &author.user;
    assert_eq!(user.json(&["test", &author.project])["passed"], true);
    let built = user.json(&["build", &author.project]);
    let file = Path::new(built["file"].as_str().unwrap());
    let drop_in = || fs::copy(file, user.path("data/plugins").join(file.file_name().unwrap()));

    let section = built["permission"].as_str().unwrap();
    let node = author.node(&format!("{section}\n{SHIPPED}"));
    user.write("data/plugins/saved/my-cellar", r#"{"lowest": -40.5, "count": 1000}"#);
    drop_in().unwrap();
    let all = author.until("my-cellar/count", |it| it["value"].is_number());
    assert_eq!(all["my-cellar/lowest"]["value"], -40.5, "{all}");
    let count = all["my-cellar/count"]["value"].as_f64().unwrap();
    assert!(count > 1000.0, "{all}");

    drop_in().unwrap();
    until("the reload", || (user.json(&["plugins"])["plugins"][0]["reloads"] == 1).then_some(()));
    let saved = fs::read(user.path("data/plugins/saved/my-cellar")).unwrap();
    let saved: Value = serde_json::from_slice(&saved).unwrap();
    assert!(saved["count"].as_f64() >= Some(count) && saved["lowest"] == -40.5, "{saved}");
    (node, author)
}

#[test]
fn a_driver_in_python_keeps_its_state_and_shares_its_sensor() {
    let running = check("python");
    let author = &running.1;
    let shipped = checkout().join("packages/plugins/aht20.py");
    fs::copy(shipped, author.user.path("data/plugins/aht20.py")).unwrap();
    let all = author.until("aht20/temperature", |it| it["value"].is_number());
    let value = |series: &str| all[series]["value"].as_f64().unwrap();
    assert!((value("aht20/temperature") - value("my-cellar/temperature")).abs() < 1.0, "{all}");
}

#[test]
fn allow_adds_denied_permissions_and_preserves_the_rest_of_the_file() {
    let author = Author::new("python");
    let user = &author.user;
    let _node = author.node("# Mine.\n[plugins.aht20]\nallow_i2c = [0x10] # the old one\n");
    let shipped = checkout().join("packages/plugins/aht20.py");
    fs::copy(shipped, user.path("data/plugins/aht20.py")).unwrap();
    until_within(PATIENCE, || {
        let said = user.says(&["plugins"]);
        said.contains("0x38; run `althing plugins allow aht20`").then_some(()).ok_or(said)
    });
    assert_eq!(user.fails(&["plugins", "allow", "aht21"]).1, "not-found");
    let said = user.says(&["plugins", "allow", "aht20"]);
    assert!(said.contains("aht20 may now access the I²C address 0x38"), "{said}");
    assert_eq!(
        fs::read_to_string(user.path("data/config/permission.toml")).unwrap(),
        "# Mine.\n[plugins.aht20]\nallow_i2c = [0x10, 0x38] # the old one\n"
    );
    author.until("aht20/temperature", |it| it["value"].is_number());
    assert!(user.says(&["plugins", "allow", "aht20"]).contains("has all the permissions it needs"));
}

#[test]
fn a_driver_in_javascript_keeps_its_state() {
    check("js");
}

#[test]
fn a_driver_in_rust_keeps_its_state() {
    check("rust");
}

#[test]
fn build_prints_the_install_path_and_required_permissions() {
    let author = Author::new("python");
    let said = author.user.says(&["build", &author.project]);
    let data = author.user.path("data");
    assert!(said.contains(&format!("build/my-cellar.py {}/plugins/\n", data.display())), "{said}");
    let section = "config/permission.toml:\n  [plugins.my-cellar]\n  allow_i2c = [0x38]";
    assert!(said.ends_with(section), "{said}");

    author.edit("althing.toml", "my-cellar", "attic");
    let (code, _, message) = author.user.fails(&["build", &author.project]);
    assert!(code == 2 && message.contains("[plugins.attic]"), "{message}");
    fs::remove_file(author.user.path("my-cellar/permission.toml")).unwrap();
    assert_eq!(author.user.json(&["build", &author.project])["permission"], json!(null));
}

#[test]
fn importing_an_unavailable_module_fails_build_and_test() {
    let author = Author::new("python");
    author.edit("plugin.py", "from typing", "import socket\nfrom typing");
    for command in ["build", "test"] {
        let ran = author.user.run(&[command, &author.project]);
        assert!(
            ran.code == 2 && ran.err.contains("line 3: a node has no module socket"),
            "{ran:?}"
        );
    }
    assert!(!author.user.path("my-cellar/build/my-cellar.py").exists());
}

#[test]
fn a_source_in_utf_16_is_built_as_utf_8() {
    let author = Author::new("python");
    let source = author.user.path("my-cellar/plugin.py");
    let text = fs::read_to_string(&source).unwrap();
    let units = [0xFEFF].into_iter().chain(text.encode_utf16());
    fs::write(&source, units.flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    author.user.json(&["build", &author.project]);
    assert_eq!(fs::read_to_string(author.user.path("my-cellar/build/my-cellar.py")).unwrap(), text);
}
