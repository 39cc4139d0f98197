//! The archive of 5919ea28: a trash, a private folder, automations and a bucket.

use super::{
    archive::{restored, start_with_s3, unpacked},
    s3,
};
use althing_harness::{User, until};
use serde_json::json;
use std::time::{SystemTime, UNIX_EPOCH};

const ARCHIVE: &str = "5919ea28/data.tar.gz";

fn check_trash(user: &User) {
    user.says(&["file", "undelete", "/letters/ann.txt", "--replace"]);
    user.says(&["file", "undelete", "/letters/gone.txt"]);
    user.says(&["file", "undelete", "/photos", "--snapshot", "monday"]);
    for (path, text) in
        [("/letters/ann.txt", "first"), ("/letters/gone.txt", "gone"), ("/photos/a.txt", "a")]
    {
        assert_eq!(user.says(&["file", "get", path]), text);
    }
}

fn check_access(user: &User) {
    let may_read = |token: &str, path: &str| {
        let file = user.path(&format!("tokens/{token}.token"));
        let ran = user.run(&["--token-file", file.to_str().unwrap(), "file", "get", path]);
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
    for (path, element, count) in [
        ("?versioning=", "<Status>Enabled", 1),
        ("?lifecycle=", "<Rule>", 1),
        ("?cors=", "<CORSRule>", 1),
        ("?prefix=a.txt&versions=", "<Version>", 2),
        ("/a.txt?tagging=", "<Tag>", 1),
    ] {
        let answer =
            String::from_utf8(s3::get(user, &format!("{address}/docs{path}")).body).unwrap();
        assert_eq!(answer.matches(element).count(), count, "{path}: {answer}");
    }
}

fn check_everything(user: User) {
    let (house, s3_address) = start_with_s3(user);
    check_trash(&house.user);
    check_access(&house.user);
    check_automations(&house.user);
    check_bucket(&house.user, &s3_address);
    assert_eq!(house.json("log verify")["agrees"], true);
}

#[test]
fn data_opens_whole() {
    check_everything(unpacked(ARCHIVE));
}

#[test]
fn backup_restores() {
    check_everything(restored(ARCHIVE));
}
