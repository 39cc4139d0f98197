//! Mistakes that new users have made. Each used to succeed silently.

use althing_harness::{House, User};

#[test]
fn backup_does_not_take_a_verb_as_a_file_name() {
    let house = House::new();
    house.ends("backup list", 2, "althing backup PLACE --list");
    assert!(!house.user.path("list").exists());
    house.says("backup ./list --unencrypted");
    assert!(house.user.path("list").exists());
    house.ends("backup ./list/ --unencrypted", 3, "a part of the path is a file");
}

#[test]
fn warns_about_likely_mistakes_in_a_grant() {
    let house = House::new();
    house.says("key new phone");
    let quiet = house.command("grant phone sys/put|jobs.claim --prefix /notes").output().unwrap();
    assert!(quiet.status.success() && quiet.stderr.is_empty(), "{quiet:?}");
    house.ends("grant phone sys/get --prefix texts", 0, "does not cover /texts");
    house.ends("grant phone sys/put|del", 0, "did you mean sys/delete?");
    house.ends("grant phone sys/Put --prefix /y --exclusive", 2, "would protect nothing");
    house.ends("kv list /notes/*", 0, "not a wildcard");
    house.ends("file list /notes/*", 0, "not a wildcard");
    house.ends("grant phone node/event_publish", 0, "did you mean node/events_publish?");
    house.says("token new phone --out phone.token");
    house.ends(
        "grant key:phone sys/list",
        0,
        "not for the token of the same name; for that one, use key:",
    );
}

#[test]
fn warns_about_a_token_that_grants_no_access() {
    let house = House::new();
    for (flags, note) in [
        ("a --role viewer", "role viewer has no grants"),
        ("b --role reader --prefix photos", "does not cover /photos"),
    ] {
        let said = house.says(&format!("token new {flags}"));
        assert!(said.contains(note), "{said}");
    }
    for flags in ["c --role reader --prefix /photos/*", "d --role reader --prefix /photos"] {
        let good = house.says(&format!("token new {flags}"));
        assert_eq!(good.lines().count(), 2, "{good}");
    }
}

#[test]
fn denied_listing_reports_the_missing_grant() {
    let house = House::new();
    house.says("token new guest --grant sys/get --prefix /photos --out guest.token");
    house.ends("--token-file guest.token file get /photos out", 3, "sys/list");
}

#[test]
fn empty_listing_reports_the_searched_path() {
    let house = House::new();
    house.ends("file ls /bakup", 0, "no files in /bakup");
    house.ends("leases list", 0, "no leases begin with \"list\"");
}

#[test]
fn snapshot_can_be_restored_by_name() {
    let house = House::new();
    house.says("snapshot save one");
    let user = house.kill();
    assert!(user.says(&["snapshot", "restore", "one", "--dry-run"]).contains("dry run"));
}

#[test]
fn advice_for_a_missing_file_does_not_mislead() {
    let house = House::new();
    house.put("/photo", "bytes");
    let user = house.stop();
    for name in ["realm/state.redb", "realm", "realm/id", "node.key"] {
        let path = user.path("data").join(name);
        let away = user.path("away");
        std::fs::rename(&path, &away).unwrap();
        let said = user.fails(&["up", "--listen", "127.0.0.1:0"]).2;
        assert!(said.contains(&format!("{name}: is missing")), "{said}");
        assert!(said.contains("althing restore") && !said.contains("althing init"), "{said}");
        std::fs::rename(away, path).unwrap();
    }
    std::fs::remove_file(user.path("data/callers/local.token")).unwrap();
    let refused = user.run(&["up", "--listen", "127.0.0.1:0"]);
    assert!(refused.err.contains("local.toml and start the node again"), "{refused:?}");
    std::fs::remove_file(user.path("data/callers/local.toml")).unwrap();
    let _node = user.up();
    assert_eq!(user.says(&["file", "get", "/photo"]), "bytes");
}

#[test]
fn a_restore_warns_that_revoked_tokens_work_again() {
    let house = House::new();
    house.says("backup usb/ --unencrypted");
    let new = User::new();
    for command in ["status", "doctor"] {
        assert!(new.fails(&[command]).2.contains("althing restore"), "{command}");
    }
    let said = new.says(&["restore", house.user.path("usb/").to_str().unwrap()]);
    assert!(said.contains("since then work again"), "{said}");
}

#[test]
fn guest_gets_hints_for_missing_url_and_folder() {
    let house = House::new();
    house.says("token new guest --role reader --prefix /photos --out guest.token");
    let (guest, token) = (User::new(), house.user.path("guest.token"));
    let list = ["--token-file", token.to_str().unwrap(), "file", "list"];
    assert!(guest.fails(&list).2.contains("names no address"));
    let ran = guest.run(&[&list[..], &["--url", &house.url]].concat());
    assert!(ran.code == 4 && ran.err.contains("file list /FOLDER"), "{ran:?}");
}

#[test]
fn making_a_photo_private_reports_what_remains_visible() {
    let house = House::new();
    house.says("token new ann --role household --out ann.token");
    house.says("private add /home/ann ann");
    for name in ["a.jpg", "a.jpg.json", "a.MOV", "b.jpg"] {
        house.user.write(&format!("in/{name}"), name);
    }
    house.says("ingest in --contents --prefix /photos");
    house.says("--token-file ann.token file mv /photos/a.jpg /home/ann/");
    assert_eq!(
        house.paths("/photos/"),
        ["/photos/a.MOV", "/photos/b.jpg"],
        "a name alone makes no pair"
    );
    house.says("file put in/b.jpg /archive/");
    house.ends(
        "--token-file ann.token file mv /archive/b.jpg /home/ann/",
        0,
        "/archive/b.jpg comes back",
    );
}

#[test]
fn unusable_link_reports_the_cause_and_a_working_fix() {
    let house = House::new();
    house.put("/Summer/a.txt", "a");
    house.says("token new ann --role household --out ann.token");
    house.ends(
        "--token-file ann.token token new aunt --role guest --prefix /Summer",
        4,
        "ask an owner",
    );
    house.ends("token new typo --role guest --prefix /summer", 0, "has no files yet");

    house.says("token new gran --role guest --prefix /Summer --ttl 30d --out gran.token");
    house.says("token new tv --grant sys/get|put --prefix /Summer --out tv.token");
    let notes = house.run("file mv /Summer /Holiday").err;
    assert!(!notes.contains("gran:"), "{notes}");
    house.says(
        &notes.lines().find_map(|it| it.split("tv: althing ").nth(1)).unwrap().replace('\'', ""),
    );
    assert_eq!(house.says("--token-file tv.token file get /Holiday/a.txt"), "a");
    assert_eq!(house.says("--token-file gran.token file get /Holiday/a.txt"), "a");
}

#[test]
fn wrong_install_command_suggests_the_right_one() {
    let house = House::new();
    let counter = althing_testing::checkout().join("target/guests/counter.wasm");
    house.ends(&format!("plugins install {}", counter.display()), 2, "althing deploy");
    house.user.write("project/althing.toml", "");
    house.ends("deploy project", 2, "althing build");
    house.ends("new transform shout --lang js", 2, "a WASI command");
}
