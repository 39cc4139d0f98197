//! `althing extension`: consent prompts, upgrades, signatures and rotations. The manual covers the normal path.

mod watch;

use crate::from_windows;
use althing_harness::{House, Ran};
use serde_json::{Value, json};
use std::fs;

const READS: &str =
    r#"{operations = ["query:kv.get.v1"], path = "/a", reason = "\u001b[2J\nAllow?"}"#;
const WRITES: &str = r#"{operations = ["action:kv.put.v1"], path = "/a", reason = "To write."}"#;
const OCR: &str = r#"{operations = ["query:ai.ocr.v1"], path = "/a", reason = "To read."}"#;
const INSTALL: &str = "extension install x.wasm";

/// Writes the package `x.wasm`. Its `init` runs the instruction `init`, and then succeeds.
fn package(house: &House, version: &str, requests: &[&str], init: &str) {
    let component = wat::parse_str(format!(
        r#"(component
              (core module $m
                (memory (export "memory") 1)
                (func (export "realloc") (param i32 i32 i32 i32) (result i32) i32.const 64)
                (func (export "init") (param i32 i32) (result i32) {init} i32.const 0))
              (core instance $i (instantiate $m))
              (func $init (param "config" string) (result (result (error string)))
                (canon lift (core func $i "init")
                  (memory (core memory $i "memory")) (realloc (core func $i "realloc"))))
              (instance $start (export "init" (func $init)))
              (export "althing:extension/start@1.0.0" (instance $start)))"#
    ));
    let grants = requests.join(",");
    let manifest =
        format!("name = 'x'\nversion = '{version}'\ngrants = [{grants}]\nsettings.unit = 'kg'\n");
    fs::write(house.user.path("x.wasm"), component.unwrap()).unwrap();
    fs::write(house.user.path("x.toml"), from_windows(&manifest)).unwrap();
}

fn answer(house: &House, answers: &str) -> Ran {
    house.user.run_with(&["extension", "grant", "x"], answers.as_bytes())
}

/// Returns the extension's active version, staged version and granted methods.
fn standing(house: &House) -> Value {
    let x = house.json("extension list x");
    let methods = x["grants"].as_array().unwrap().iter().map(|held| &held["grant"]["method"]);
    json!([x["active"]["version"], x["staged"]["version"], Vec::from_iter(methods)])
}

#[test]
fn version_stays_pending_until_every_request_is_answered() {
    let house = House::new();
    package(&house, "1", &[READS, WRITES], "nop");
    house.ends(INSTALL, 1, "althing extension grant x");
    let half = answer(&house, "y\n");
    assert!(half.code == 1 && half.err.contains("It may write everything under /a"), "{half:?}");
    assert!(!(half.err + &house.says("extension list x")).contains('\x1b'));
    assert_eq!(answer(&house, "maybe\ny\ny\n").code, 2);
    assert_eq!(standing(&house), json!([null, "1", []]));
    answer(&house, "Y\r\n\r\n");
    assert_eq!(standing(&house), json!(["1", null, ["get"]]));
    answer(&house, "yes");
    assert_eq!(standing(&house), json!(["1", null, ["get", "put"]]));
    house.ends("extension revoke x --all", 0, "has no grants");
}

#[test]
fn upgrade_requires_a_successful_start_and_owner_consent() {
    let house = House::new();
    package(&house, "1", &[READS], "nop");
    house.says(&format!("{INSTALL} --grant none"));
    package(&house, "2", &[READS], "nop");
    house.says(INSTALL);
    package(&house, "3", &[READS, WRITES], "unreachable");
    house.ends(&format!("{INSTALL} --grant all"), 8, "is unchanged");
    assert_eq!(standing(&house), json!(["2", null, []]));
    package(&house, "4", &[READS, WRITES], "nop");
    house.ends(&format!("{INSTALL} --grant 1"), 1, "It asks to write");
    answer(&house, "y\nn\nn\n");
    assert_eq!(standing(&house), json!(["2", "4", []]));
    house.says("extension grant x --grant 2");
    house.says("extension rollback x --to 1");
    house.says("extension rollback x --dry-run");
    assert_eq!(standing(&house), json!(["1", null, ["put"]]));

    house.says("key new release");
    house.says("sign x.wasm --key release");
    house.ends(&format!("{INSTALL} --grant all"), 1, "a different publisher");
    house.says(&format!("{INSTALL} --grant all --yes"));
    package(&house, "5", &[READS], "nop");
    house.ends(INSTALL, 2, "sign the component again");
}

#[test]
fn invalid_install_suggests_a_fix_and_changes_nothing() {
    let house = House::new();
    package(&house, "1", &[OCR], "nop");
    house.take("target/guests/counter.wasm", "counter.wasm");
    house.user.write("typo.toml", "name = 'x'\ngrant = []");
    for (line, code, text) in [
        ("deploy x.wasm", 2, INSTALL),
        ("inspect x.wasm", 0, INSTALL),
        ("extension install counter.wasm", 2, "althing deploy"),
        ("extension install reciepts", 3, "receipts"),
        ("extension install x.wasm --manifest typo.toml", 2, "`grant`"),
        ("extension install x.wasm --key own", 2, "leave out --key"),
        ("extension install x.wasm --set unti=g", 2, "unit"),
        ("extension install x.wasm --grant 2", 2, "no such request"),
        ("extension install x.wasm --dry-run", 0, "would install"),
        ("extension reload x.wasm", 3, "is not installed"),
        ("extension list", 0, "no extensions"),
    ] {
        house.ends(line, code, text);
    }
    house.ends(&format!("{INSTALL} --grant all --set unit=g"), 0, "althing models install ocr");
    assert_eq!(house.json("extension reload x")["settings"]["unit"], "g");
    assert_eq!(house.json("extension reload x --unset unit")["settings"]["unit"], "kg");
    house.ends("extension remove x --yes", 5, "althing extension disable x");
}

#[test]
fn each_command_accepts_a_raw_module_as_an_extension() {
    let house = House::new();
    package(&house, "1", &[], "nop");
    let write = |fields: &str| {
        let module = wat::parse_str(format!(r#"(module {fields} (memory (export "memory") 1))"#));
        fs::write(house.user.path("x.wasm"), module.unwrap()).unwrap();
    };
    write("");
    house.ends(INSTALL, 2, "without `plugin_init`");
    write(r#"(import "env" "now" (func)) (func (export "plugin_init"))"#);
    house.ends("inspect x.wasm", 1, "module: imports `now of env`");
    house.ends("inspect x.wasm", 1, "only spacedrive_call and spacedrive_log of");
    house.ends(INSTALL, 2, "module: imports `now of env`");
    write(
        r#"(import "spacedrive" "spacedrive_log" (func (param i32 i32 i32))) (func (export "plugin_init"))"#,
    );
    assert_eq!(house.json("inspect x.wasm")["kind"], "extension");
    house.ends("inspect x.wasm", 0, INSTALL);
    house.ends("deploy x.wasm", 2, INSTALL);
    house.says("key new release");
    house.says("sign x.wasm --key release");
    assert!(house.json(&format!("{INSTALL} --grant all"))["active"]["publisher"].is_string());
    house.says("extension reload x.wasm");
    fs::rename(house.user.path("x.toml"), house.user.path("other.toml")).unwrap();
    house.says("extension reload x.wasm --manifest other.toml");
}

#[test]
fn user_signed_key_rotation_moves_extension_grants() {
    let house = House::new();
    package(&house, "1", &[READS], "nop");
    let before = house.json(&format!("{INSTALL} --grant all"));
    house.says("key new own");
    house.says("grant own sys/get");
    house.says("grant own sys/put|delete --prefix /.althing");
    house.says("realm-keys rotate --key own");
    let after = house.json("extension list x");
    assert!(after["key"] != before["key"] && after["needs_rekey"] == false, "{after}");
    assert_eq!(after["grants"], before["grants"]);
}

#[test]
fn trailing_star_matches_the_folder_in_manifests_and_grants() {
    let house = House::new();
    let prefixes = || {
        let x = house.json("extension list x");
        Value::from_iter(
            x["grants"].as_array().unwrap().iter().map(|it| it["grant"]["prefix"].clone()),
        )
    };
    package(&house, "1", &[&WRITES.replace("/a", "/a*")], "nop");
    house.ends(&format!("{INSTALL} --grant all"), 2, "a * is a wildcard only");
    package(&house, "1", &[&WRITES.replace("/a", "/a/*")], "nop");
    house.says(&format!("{INSTALL} --grant all"));
    assert_eq!(prefixes(), json!(["/a"]));
    house.says("extension revoke x sys/put --prefix /a/*");
    house.ends("extension grant x sys/get --prefix /b*", 2, "a * is a wildcard only");
    house.says(r"extension grant x sys/get --prefix /b\*");
    house.says("extension revoke x sys/get --prefix /b*");
    house.says("extension grant x sys/get --prefix /c/*");
    assert_eq!(prefixes(), json!(["/c"]));
}
