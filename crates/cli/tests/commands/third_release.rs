//! The data of release 5919ea28 opens intact, and its backup restores. The README in the archive describes both.

use althing_harness::{Running, User, until};
use serde_json::{Value, json};
use std::{
    fs,
    process::Command,
    time::{SystemTime, UNIX_EPOCH},
};

const ARCHIVE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../verify/corpus/releases/5919ea28/data.tar.gz");

fn unpacked() -> User {
    let user = User::new();
    let mut tar = Command::new("tar");
    assert!(tar.args(["-xzf", ARCHIVE, "-C"]).arg(user.path("")).status().unwrap().success());
    user
}

/// Starts the node, and also returns its S3 address.
fn up(user: &User) -> (Running, String) {
    let (node, said) = user.up_with(&["--set", "s3.listen=127.0.0.1:0"]);
    (node, said["s3"].as_str().unwrap().to_owned())
}

fn check_trash(user: &User) {
    user.says(&["capsule", "undelete", "/letters/ann.txt", "--replace"]);
    user.says(&["capsule", "undelete", "/letters/gone.txt"]);
    user.says(&["capsule", "undelete", "/photos", "--snapshot", "monday"]);
    for (path, text) in
        [("/letters/ann.txt", "first"), ("/letters/gone.txt", "gone"), ("/photos/a.txt", "a")]
    {
        assert_eq!(user.says(&["capsule", "get", path]), text);
    }
}

fn check_access(user: &User) {
    let may_read = |token: &str, path: &str| {
        let file = user.path(&format!("tokens/{token}.token"));
        let ran = user.run(&["--token-file", file.to_str().unwrap(), "capsule", "get", path]);
        assert!(matches!(ran.code, 0 | 4), "{token} at {path}: {ran:?}");
        ran.code == 0
    };
    let readers = |path| {
        ["ann", "ben", "gran", "ended"]
            .into_iter()
            .filter(|it| may_read(it, path))
            .collect::<Vec<_>>()
    };
    assert_eq!(readers("/home/ann/diary"), ["ann"]);
    assert_eq!(readers("/letters/ann.txt"), ["ann", "ben"]);
    assert_eq!(readers("/photos/a.txt"), ["ann", "ben", "gran"]);
}

fn check_automations(user: &User) {
    let show = |name| user.json(&["automation", "show", name]);
    assert_eq!(show("dusk")["state"], "paused");
    assert_eq!(show("dusk")["rule"]["zone"], "Europe/Berlin");
    assert_eq!(show("note")["state"], "on");
    assert_eq!(show("note")["history"][0]["kind"], "on");

    let now_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let reading = json!({
        "value": 50, "unit": "%", "quality": "good", "time_us": now_us, "interval_us": 600_000_000,
    });
    user.says(&["kv", "put", "/readings/cellar/dht22/humidity", &reading.to_string()]);
    until("the automation switches off", || {
        (user.says(&["kv", "get", "/cellar"]) == "dry").then_some(())
    });
}

fn check_bucket(user: &User, address: &str) {
    let credentials = fs::read_to_string(user.path("tokens/laptop.s3")).unwrap();
    let keys: Vec<_> = credentials.lines().filter_map(|line| line.split(" = ").nth(1)).collect();
    let get = |path: &str| {
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--fail-with-body", "--noproxy", "*"]);
        curl.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", &keys.join(":")]);
        curl.args(["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
        let output = curl.arg(format!("{address}/docs{path}")).output().unwrap();
        assert!(output.status.success(), "{path}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    for (path, element, count) in [
        ("?versioning=", "<Status>Enabled", 1),
        ("?lifecycle=", "<Rule>", 1),
        ("?cors=", "<CORSRule>", 1),
        ("?prefix=a.txt&versions=", "<Version>", 2),
        ("/a.txt?tagging=", "<Tag>", 1),
    ] {
        let answer = get(path);
        assert_eq!(answer.matches(element).count(), count, "{path}: {answer}");
    }
}

fn check_everything(user: &User) {
    let (_node, s3) = up(user);
    check_trash(user);
    check_access(user);
    check_automations(user);
    check_bucket(user, &s3);
    assert_eq!(user.json(&["log", "verify"])["agrees"], Value::Bool(true));
}

#[test]
fn old_release_data_opens_intact() {
    check_everything(&unpacked());
}

#[test]
fn old_release_backup_restores() {
    let user = unpacked();
    fs::remove_dir_all(user.path("data")).unwrap();
    let [backup, words] = ["backup/", "words.txt"].map(|name| user.path(name));
    user.says(&["restore", backup.to_str().unwrap(), "--words", words.to_str().unwrap()]);
    check_everything(&user);
}
