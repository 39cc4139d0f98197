//! Tests realm key handling as machines are added and removed.

use crate::from_windows;
use althing_harness::{House, User, until};
use std::{fs, os::unix::fs::MetadataExt as _};

#[test]
fn exported_keys_decrypt_capsules_on_another_machine() {
    let mut old = House::new();
    old.put("/letter", "abc");
    old.ends("realm-keys rotate", 0, "make a new one: althing realm-keys export");
    old.says("realm-keys export keys");
    assert_eq!(fs::metadata(old.user.path("keys")).unwrap().mode() & 0o777, 0o600);
    old.ends("realm-keys export keys", 5, "never overwritten");
    let export = String::from_utf8(old.read("keys")).unwrap();
    let saved = old.json("snapshot save");
    old.down();

    let user = User::new();
    let told = user.says(&["snapshot", "restore", "--yes", saved["path"].as_str().unwrap()]);
    assert!(told.contains("lacks chunks of 1 file:\n  /letter"), "{told}");
    fs::rename(old.user.path("data/capsules"), user.path("data/capsules")).unwrap();
    fs::write(user.path("FILE"), from_windows(&export)).unwrap();
    let new = House::of(user, &[]);
    new.ends("file get /letter", 5, "althing realm-keys import");
    new.ends("doctor", 1, "cannot be counted without the realm keys");
    for (_, step) in told.lines().filter_map(|line| line.split_once(". althing ")) {
        new.says(&step.replace('\'', ""));
    }
    assert_eq!(new.says("file get /letter"), "abc");
}

#[test]
fn last_keeper_cannot_leave_and_removing_a_member_rotates_keys() {
    let house = House::of(User::new(), &["--peers", "127.0.0.1:0"]);
    house.put("/a", "abc");
    let invitation = house.json("invite --role voter");
    let other = User::new();
    let join = format!(
        "join {} --listen 127.0.0.1:0 --peers 127.0.0.1:0 --set capsules.keep=false",
        invitation["token"].as_str().unwrap()
    );
    let mut node = other.start(&join.split(' ').collect::<Vec<_>>());
    node.line();
    until("its report", || house.says("file status").contains("keeps none").then_some(()));
    house.ends("leave --yes", 5, "complete copy");
    house.ends("member remove 1 --yes", 5, "complete copy");
    house.ends("member remove 2 --yes", 0, "realm keys: rotated");
    assert!(!house.says("file status").contains("keys rotate"));
    assert_eq!(house.says("file get /a"), "abc");
}
