//! `ingest --contents`.

use althing_harness::{House, until};
use serde_json::Value;
use std::{fs, io::Write as _, os::unix::fs::symlink};

const INGEST: &str = "ingest in --contents --prefix /r";

fn counts(summary: &Value) -> [u64; 4] {
    ["added", "changed", "deleted", "unchanged"].map(|name| summary[name].as_u64().unwrap())
}

#[test]
fn uploads_only_changes_and_deletes_only_with_the_delete_flag() {
    let house = House::new();
    for name in ["in/a", "in/gone", "in/2026/ä b"] {
        house.user.write(name, "one");
    }
    assert_eq!(counts(&house.json(&format!("{INGEST} --dry-run"))), [3, 0, 0, 0]);
    assert_eq!(counts(&house.json(INGEST)), [3, 0, 0, 0]);
    house.says("sidecar put /r/a note paid");
    house.user.write("in/a", "two");
    house.user.write("in/2026/ä b", "one");
    fs::remove_file(house.user.path("in/gone")).unwrap();
    assert_eq!(counts(&house.json(INGEST)), [0, 1, 0, 1]);
    assert_eq!(counts(&house.json(&format!("{INGEST} --delete --dry-run"))), [0, 0, 1, 2]);
    assert_eq!(counts(&house.json(&format!("{INGEST} --delete"))), [0, 0, 1, 2]);
    assert_eq!(house.paths("/r"), ["/r/2026/ä b", "/r/a"]);
    assert_eq!(house.says("file get /r/a") + &house.says("sidecar get /r/a note"), "twopaid");
}

#[test]
fn capsules_from_other_writers_are_left_untouched() {
    let house = House::new();
    for name in ["in/a", "in/b", "in/taken", "other/c"] {
        house.user.write(name, "disk");
    }
    house.put("/r/taken", "call");
    house.ends(INGEST, 1, "--replace");
    assert_eq!(house.says("file get /r/taken"), "call");
    assert_eq!(counts(&house.json(&format!("{INGEST} --replace"))), [0, 1, 0, 2]);
    house.says("ingest other --contents --prefix /r --delete");
    house.says("file cp /r/a /r/copy");
    house.put("/r/b", "phone");
    for name in ["in/a", "in/b", "in/taken"] {
        fs::remove_file(house.user.path(name)).unwrap();
    }
    house.says(&format!("{INGEST} --delete"));
    assert_eq!(house.paths("/r"), ["/r/b", "/r/c", "/r/copy"]);
}

#[test]
fn missing_or_unreadable_folder_does_not_cause_deletions() {
    let house = House::new();
    let delete = format!("{INGEST} --delete");
    house.user.write("in/sub/a", "one");
    house.says(INGEST);
    fs::rename(house.user.path("in"), house.user.path("disk")).unwrap();
    house.ends(&delete, 3, "No such file");
    fs::create_dir(house.user.path("in")).unwrap();
    house.ends(&delete, 5, "mount the disk");
    // A symlink loop is unreadable even for root.
    symlink("sub", house.user.path("in/sub")).unwrap();
    house.says(&delete);
    assert_eq!(house.paths("/r"), ["/r/sub/a"]);
}

#[test]
fn unmounted_disk_with_stray_files_does_not_cause_deletions() {
    let house = House::new();
    let delete = format!("{INGEST} --delete");
    let names = ["a", "b", "c", "usb/.DS_Store", "usb/2026/photo"];
    names.iter().for_each(|name| house.user.write(&format!("in/{name}"), "real"));
    house.says(INGEST);
    for mounted in ["in", "in/usb"] {
        let place = house.user.path(mounted);
        let disk = house.user.path("disk");
        fs::rename(&place, &disk).unwrap();
        house.user.write("in/usb/.DS_Store", "stray");
        for command in [&delete, INGEST] {
            house.ends(command, 5, &format!("{mounted}: is not the same folder"));
        }
        fs::remove_dir_all(&place).unwrap();
        fs::rename(disk, place).unwrap();
    }
    assert_eq!(house.says("file get /r/usb/.DS_Store"), "real");

    // A folder moved to a new disk is accepted, because it still contains its files.
    fs::rename(house.user.path("in"), house.user.path("old")).unwrap();
    names[1..].iter().for_each(|name| house.user.write(&format!("in/{name}"), "real"));
    assert_eq!(counts(&house.json(&delete)), [0, 0, 1, 4]);
}

#[test]
fn records_are_kept_while_a_nested_disk_is_unmounted() {
    let house = House::new();
    ["in/a", "in/usb/photo"].iter().for_each(|name| house.user.write(name, "real"));
    house.says("ingest in");
    // Fake the mount, since a real one requires root.
    let usb = house.user.path("in/usb").canonicalize().unwrap();
    let key = format!("/files{}/", usb.display());
    let mounted = house.user.says(&["kv", "get", &key]).replace('}', r#","mount":true}"#);
    house.user.says(&["kv", "put", &key, &mounted]);
    fs::remove_file(usb.join("photo")).unwrap();
    house.ends("ingest in", 5, "in/usb: had a disk of its own");
    fs::remove_dir(usb).unwrap();
    house.ends("ingest in", 5, "in/usb: had a disk of its own");
    assert_eq!(house.json("ingest in --allow-mass-delete")["deleted"], 2);
}

#[test]
fn a_mass_delete_requires_the_flag() {
    let house = House::new();
    let commands = [format!("{INGEST} --delete"), "ingest in --no-tag".to_owned()];
    (0..7).for_each(|number| house.user.write(&format!("in/{number}"), "real"));
    commands.iter().for_each(|command| drop(house.says(command)));
    (0..4).for_each(|number| fs::remove_file(house.user.path(&format!("in/{number}"))).unwrap());
    for command in commands {
        house.ends(&command, 5, "4 of its 7 files are gone, so nothing was deleted; is the disk");
        assert_eq!(house.json(&format!("{command} --allow-mass-delete"))["deleted"], 4);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn watch_uploads_a_file_only_after_it_is_fully_written() {
    let house = House::new();
    house.user.write("in/old/a", "one");
    let mut scan = fs::File::create(house.user.path("in/scan")).unwrap();
    scan.write_all(b"first").unwrap();
    let folder = house.user.path("in");
    let mut watch = house.user.start(&[
        "ingest",
        folder.to_str().unwrap(),
        "--contents",
        "--watch",
        "--delete",
    ]);
    assert_eq!(watch.line()["errors"], 1);
    assert_eq!(house.paths("/files"), ["/files/old/a"]);
    scan.write_all(b" page").unwrap();
    drop(scan);
    fs::rename(folder.join("old"), folder.join("new")).unwrap();
    until("the changes", || {
        (house.paths("/files") == ["/files/new/a", "/files/scan"]).then_some(())
    });
    assert_eq!(house.says("file get /files/scan"), "first page");
    watch.interrupt();
}

/// Creates a realm with Ann's private folder `/photos/ann`, and ingests `in` into `/photos`.
fn with_photos(names: &[&str]) -> House {
    let house = House::new();
    house.says("token new ann --role household --out ann.token");
    house.says("private add /photos/ann ann");
    for name in names {
        house.user.write(&format!("in/{name}"), name);
    }
    house.says(INGEST_PHOTOS);
    house
}

const INGEST_PHOTOS: &str = "ingest in --contents --prefix /photos";

#[test]
fn file_moved_to_a_private_folder_is_not_uploaded_again() {
    let house = with_photos(&["moved", "detour", "copied", "deleted"]);
    for step in [
        "mv /photos/moved /photos/ann/",
        "mv /photos/detour /photos/sorted/",
        "mv /photos/sorted/detour /photos/ann/",
        "cp /photos/copied /photos/ann/",
        "rm /photos/copied",
        "rm /photos/deleted",
    ] {
        house.says(&format!("--token-file ann.token file {step}"));
    }
    let said = house.says(INGEST_PHOTOS);
    assert!(said.contains("left out 3 files"), "{said}");
    for name in ["moved", "detour", "copied"] {
        assert_eq!(house.run(&format!("file get /photos/{name}")).code, 3, "{name}");
    }
    assert_eq!(house.says("file get /photos/deleted"), "deleted");

    house.user.write("in/moved", "another scan");
    house.says("file put in/copied /photos/");
    assert_eq!(house.json(INGEST_PHOTOS)["hidden"], 1);
    assert_eq!(house.says("file get /photos/moved"), "another scan");
}

#[test]
fn inaccessible_private_folder_does_not_block_other_files() {
    let house = with_photos(&["first"]);
    house.user.write("in/ann/diary", "diary");
    for number in 0..20 {
        house.user.write(&format!("in/zoo/{number}"), "animal");
    }
    let ran = house.run(INGEST_PHOTOS);
    assert!(ran.code == 1 && ran.err.contains("in/ann/diary"), "{ran:?}");
    assert_eq!(house.json("file list /photos/zoo")["capsules"].as_array().unwrap().len(), 20);

    let refused = house.run("file put in/first /photos/ann/");
    assert!(refused.code == 4 && !refused.err.contains("althing own"), "{refused:?}");
}
