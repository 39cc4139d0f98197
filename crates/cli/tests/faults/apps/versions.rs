//! An app's files belong to its version, while its data stays: through upgrades, restores and `althing dev`.

use super::{GREETING, Owner};
use althing_harness::{House, Running, User};
use serde_json::json;
use std::fs;

const WITH_FILES: &str =
    "http = { files = 'public', visitors = ['role:household'], hooks = ['/'] }";

#[test]
fn a_restored_app_has_its_data_and_rolls_back_to_its_earlier_files() {
    let old = House::new();
    let owner = Owner(&old.user);
    owner.add_person("ann");
    old.user.write("shop/public/index.html", "first");
    owner.install_package("shop", WITH_FILES);
    let ann = owner.visit_as("ann", "shop");
    let first = ann.get("/").has_status(200);
    assert_eq!(first.text(), "first");
    let cached = ann.with("if-none-match", first.header("etag").unwrap());
    cached.get("/").has_status(304);
    cached.without("cookie").get("/").has_status(401);
    ann.send("PUT /keys/item", "milk").ok();

    old.user.write("shop/public/index.html", "second");
    old.user.write("shop/public/css/new.css", "p {}");
    owner.install_package("shop", WITH_FILES);
    assert_eq!(cached.get("/").ok(), "second");
    assert_eq!(ann.get("/css/new.css").header("content-type"), Some("text/css; charset=utf-8"));
    assert_eq!(ann.send("POST /count/visits", "").ok(), "1");
    let hook = owner.create_hook("shop", "porch");

    let new = move_by_backup(old);
    let owner = Owner(&new.user);
    let visitor = owner.visit("shop");
    assert_eq!(visitor.get("/").ok(), "second");
    // A webhook reaches the handler, even where a visitor gets a file.
    assert_eq!(owner.stranger().get(&hook).ok(), GREETING);

    owner.says("extension rollback shop");
    assert_eq!(visitor.get("/").ok(), "first");
    visitor.get("/css/new.css").says(404, "axum has no such route");
    assert_eq!(visitor.get("/keys/item").ok(), "milk");
    assert_eq!(visitor.send("POST /count/visits", "").ok(), "2");
}

/// Restores the realm on a new machine. Nothing of the old one remains.
fn move_by_backup(old: House) -> House {
    old.says("key recovery --out words");
    old.says("backup house.backup");
    let old = old.kill();
    let [backup, words] = ["house.backup", "words"].map(|it| old.path(it).display().to_string());
    let new = User::new();
    new.says(&["restore", &backup, "--words", &words]);
    drop(old);
    let house = House::of(new, &[]);
    house.says("open --yes");
    house
}

#[test]
fn dev_signs_in_and_serves_each_save() {
    let house = House::new();
    house.says("extension new board --web --lang js");
    let project = house.user.path("board");
    let mut dev =
        house.user.start_for_people(&["dev", project.to_str().unwrap(), "--grant", "all"]);
    let visitor = Owner(&house.user).stranger().sign_in(&next_address(&mut dev));
    visitor.get("/").says(200, "<title>");
    let form = visitor.with("content-type", "application/x-www-form-urlencoded");
    form.send("POST /pin", "text=Buy+milk").ok();

    let mut save = |file: &str, text: &str| {
        fs::write(project.join(".draft"), text).unwrap();
        fs::rename(project.join(".draft"), project.join(file)).unwrap();
        next_address(&mut dev);
    };
    save("public/index.html", "a new page");
    assert_eq!(visitor.get("/").ok(), "a new page");
    let code = fs::read_to_string(project.join("app.js")).unwrap();
    save("app.js", &code.replace("GET /message", "GET /renamed"));
    assert_eq!(visitor.get("/renamed").json(), json!({"text": "Buy milk", "by": "local"}));
}

/// Waits until `dev` has installed a version, and returns the sign-in address that it prints.
fn next_address(dev: &mut Running) -> String {
    loop {
        let line = dev.text();
        assert!(!line.starts_with("not installed"), "{line}");
        if line.trim().starts_with("http://") {
            return line;
        }
    }
}
