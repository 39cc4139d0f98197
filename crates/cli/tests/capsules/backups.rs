//! Backups that are incomplete, damaged, or encrypted to another recovery key, and restoring single files.

use althing_backup::archive::{Archive, Place};
use althing_harness::{House, User};
use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    path::PathBuf,
};

const MIB: usize = 1 << 20;

fn with_words() -> House {
    let house = House::new();
    house.says("key recovery --out words");
    house
}

/// Returns the ids of the backup-related findings from `althing doctor`.
fn findings(house: &House) -> Vec<String> {
    let said = house.command("doctor --json").output().unwrap().stdout;
    let diagnosis: serde_json::Value = serde_json::from_slice(&said).unwrap();
    let ids = diagnosis["findings"].as_array().unwrap().iter().map(|it| it["id"].as_str().unwrap());
    ids.filter(|id| id.starts_with("backup")).map(str::to_owned).collect()
}

fn has_findings(house: &House, ids: &[&str]) {
    althing_harness::until(&format!("the findings {ids:?}"), || {
        (findings(house) == ids).then_some(())
    });
}

/// Lists the pack files of the backup `taken`, in order.
fn packs(house: &House, taken: &serde_json::Value) -> Vec<PathBuf> {
    let run = taken["backup"]["id"].as_str().unwrap().rsplit('-').next().unwrap();
    let all = fs::read_dir(house.user.path("usb/packs")).unwrap().map(|file| file.unwrap());
    let own = all.filter(|file| file.file_name().to_str().unwrap().starts_with(run));
    let mut paths = Vec::from_iter(own.map(|file| file.path()));
    paths.sort();
    paths
}

fn flip(pack: &PathBuf, at: impl Fn(usize) -> usize) {
    let mut bytes = fs::read(pack).unwrap();
    let at = at(bytes.len());
    bytes[at] ^= 1;
    fs::write(pack, bytes).unwrap();
}

fn restore(house: &House, new: &User, more: &[&str]) -> althing_harness::Ran {
    let [usb, words] = ["usb", "words"].map(|name| house.user.path(name).display().to_string());
    new.run(&[&["restore", &usb, "--words", &words], more].concat())
}

#[test]
fn incomplete_backup_is_reported_and_not_counted_as_successful() {
    let house = with_words();
    house.random("video", 20 * MIB);
    house.says("file put video /videos/");
    let complete = house.json("backup usb/");
    let chunks = house.user.path("data/capsules/chunks");
    let disk = house.user.path("disk");
    fs::rename(&chunks, &disk).unwrap();

    house.ends("backup usb/", 0, "/videos/video; if their disk is missing, mount it");
    house.ends("backup usb/ --check", 1, "has gaps");
    assert_eq!(house.json("backup usb/ --list")["backups"][1]["gaps"], 1);
    let status = house.json("ops call query:backup.status.v1 {}");
    assert_eq!(status["last"]["id"], complete["backup"]["id"]);
    let reason = status["flaw"]["reason"].as_str().unwrap();
    assert!(reason.contains("some files") && !reason.contains("/videos"), "{reason}");
    let refused = restore(&house, &User::new(), &[]);
    let id = complete["backup"]["id"].as_str().unwrap();
    assert!(refused.code == 5 && refused.err.contains(&format!("--id {id}")), "{refused:?}");
    house.says("backup other/ --no-capsules");
    has_findings(&house, &["backup-none", "backup-incomplete"]);

    fs::rename(disk, chunks).unwrap();
    assert!(house.json("backup usb/")["backup"]["added_bytes"].as_u64().unwrap() < MIB as u64);
    has_findings(&house, &[]);
}

#[test]
fn bit_flip_damages_only_one_capsule_and_the_next_backup_repairs_it() {
    let house = with_words();
    house.random("photo", 3 * MIB);
    house.says("file put photo /");
    house.put("/letter", "whole");
    flip(&packs(&house, &house.json("backup usb/"))[0], |length| length / 2);

    let new = User::new();
    assert!(restore(&house, &new, &[]).err.contains("`althing restore --partial`"));
    let partial = restore(&house, &new, &["--partial"]);
    assert!(partial.code == 0 && partial.err.contains("file /photo: is lost"), "{partial:?}");
    assert!(!partial.err.contains("/letter"), "{partial:?}");
    let _node = new.up();
    assert_eq!(new.says(&["file", "get", "/letter"]), "whole");

    house.ends("backup usb/ --check", 2, "has been altered");
    house.ends("backup usb/ --list", 0, "is damaged");
    has_findings(&house, &["backup-incomplete"]);
    house.says("backup usb/");
    house.ends("restore usb/ --words words --dry-run", 0, "can be restored");
    assert_eq!(house.json("backup usb/ --list")["damaged"].as_array().unwrap().len(), 1);
    has_findings(&house, &[]);
}

#[test]
fn damaged_state_error_suggests_the_newest_intact_backup() {
    let house = with_words();
    let whole = house.json("backup usb/");
    house.says("kv put /note new");
    // No other files have changed since the last backup, so the new pack starts with the state.
    flip(&packs(&house, &house.json("backup usb/"))[0], |_| 0);
    let refused = restore(&house, &User::new(), &["--partial"]).err;
    let remedy = format!("add --id {}", whole["backup"]["id"].as_str().unwrap());
    assert!(refused.contains(&remedy), "{refused}");
}

#[test]
fn single_files_are_restored_from_only_their_own_packs() {
    let house = with_words();
    let film = house.random("film", 20 * MIB);
    house.says("file put film /films/");
    let first = house.json("backup usb/");
    for path in ["/docs/tax.pdf", "/docs/2026/ä b", "/docs2/other"] {
        house.put(path, path);
    }
    house.says("backup usb/");
    let restore = |more: &str| format!("restore usb/ --words words --path {more}");
    house.ends(&restore("/films --to out"), 0, "restored 1 file");
    assert!(house.read("out/films/film") == film);

    fs::remove_file(&packs(&house, &first)[1]).unwrap();
    house.ends(&restore("/docs --to out"), 0, "restored 2 files");
    assert_eq!(house.read("out/docs/2026/ä b"), "/docs/2026/ä b".as_bytes());
    house.ends(&restore("/docs --to out"), 0, "restored 2 files");
    for other in ["/docs/tax.pd", "/docs/tax.pdF", "/docs/tax.pdf and more"] {
        house.user.write("out/docs/tax.pdf", other);
        house.ends(
            &restore("/docs/tax.pdf --to out/docs"),
            2,
            "already exists, and was not overwritten",
        );
        assert_eq!(house.read("out/docs/tax.pdf"), other.as_bytes());
    }
    house.ends(&restore("/docs/tax.pdf --to out --id 1"), 3, "has no files");
    house.ends(&restore("/ --to all"), 2, "file /films/film");
    assert_eq!(house.read("all/docs2/other"), b"/docs2/other");
    assert_eq!(fs::read_dir(house.user.path("all/films")).unwrap().count(), 0);
}

#[test]
fn a_backup_needs_a_key_and_unencrypted_ones_are_a_problem_while_they_remain() {
    let house = House::new();
    house.ends("backup open/", 5, "althing key recovery");
    assert!(!house.user.path("open").exists());
    house.says("backup open/ --unencrypted");
    has_findings(&house, &["backup-clear"]);
    house.says("key recovery --out words");
    house.says("backup open/");
    house.ends("status", 0, "Some backups are not encrypted");
    house.says("backup usb/");
    fs::remove_dir_all(house.user.path("open")).unwrap();
    has_findings(&house, &[]);
    house.ends("key recovery --replace --out new", 0, "Take one now");
    has_findings(&house, &["backup-key"]);
    house.says("backup usb/");
    has_findings(&house, &[]);
}

#[test]
fn a_backup_by_hand_does_not_inherit_damage() {
    let house = with_words();
    house.random("photo", 3 * MIB);
    house.says("file put photo /");
    flip(&packs(&house, &house.json("backup usb/"))[0], |length| length / 2);
    house.says("backup usb/");
    house.ends("restore usb/ --words words --dry-run", 0, "can be restored");
}

#[test]
fn heartbeat_is_sent_only_after_a_successful_backup() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}/ping", listener.local_addr().unwrap());
    let (sender, calls) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        for (stream, status) in listener.incoming().zip([503, 204, 204]) {
            let mut stream = stream.unwrap();
            let mut call = Vec::new();
            BufReader::new(&stream).read_until(b'}', &mut call).unwrap();
            sender.send(String::from_utf8(call).unwrap()).unwrap();
            write!(stream, "HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n").unwrap();
        }
    });
    let user = User::new();
    let to = format!("backup.to={}", user.path("nightly").display());
    let flags = ["--set", &to, "--set", "backup.heartbeat=alive"];
    let house = House::of(user, &flags);
    house.soon("doctor", "has no recovery key to encrypt it to");
    house.says("key recovery --out words");
    house.soon("doctor", "backup.heartbeat failed");
    has_findings(&house, &["backup-schedule"]);

    assert_eq!(house.user.run_with(&["credentials", "store", "alive"], address.as_bytes()).code, 0);
    let id = house.json("backup usb/")["backup"]["id"].to_string();
    assert_eq!(calls.try_iter().filter(|call| call.contains(&id)).count(), 2);
    house.put("/photo", "bytes");
    fs::remove_dir_all(house.user.path("data/capsules/chunks")).unwrap();
    assert_eq!(house.json("backup usb/")["backup"]["gaps"], 1);
    assert!(calls.try_recv().is_err());
}

#[test]
fn doctor_reports_a_missing_backup_disk_before_the_next_run() {
    let user = User::new();
    let [usb, away] = ["usb", "away"].map(|name| user.path(name));
    let house = House::of(user, &["--set", &format!("backup.to={}", usb.display())]);
    house.says("key recovery --out words");
    house.soon("doctor", "The last complete backup");
    fs::rename(usb, away).unwrap();
    assert!(findings(&house).contains(&"backup-missing".to_owned()));
}

#[test]
fn restore_warns_about_a_possibly_unmounted_target() {
    let house = with_words();
    house.put("/photo", "bytes");
    house.says("backup usb/");
    for (disk, target) in [("one", "--path /photo --to one/out"), ("two", "--data two/althing")] {
        fs::create_dir(house.user.path(disk)).unwrap();
        house.ends(&format!("restore usb/ --words words {target}"), 0, "no disk is mounted");
    }
    let usual = house.command("restore usb/ --words words --path /photo --to out").output();
    assert_eq!(String::from_utf8(usual.unwrap().stderr).unwrap(), "");
}

#[test]
fn restore_fails_if_the_expected_disk_is_not_mounted() {
    let house = with_words();
    house.put("/photo", "bytes");
    house.says("backup usb/");
    let disk = format!("/media/althing-test-{}", std::process::id());
    for flags in ["--path /photo --to", "--data"] {
        house.ends(
            &format!("restore usb/ --words words --yes {flags} {disk}/out"),
            9,
            "no disk is mounted there, so nothing was written",
        );
        assert!(!fs::exists(&disk).unwrap());
    }
}

#[test]
fn a_restored_schedule_waits_until_the_realm_is_opened() {
    let old = with_words();
    let schedule = format!("config set backup.to {}", old.user.path("usb").display());
    old.says("config set backup.keep_weekly 520");
    // The backup includes the schedule's lease, so the new machine waits one interval for it to expire.
    old.says("config set backup.interval 10s");
    old.says(&schedule);
    let backups = || Archive::open(&Place::Folder(old.user.path("usb"))).ok()?.list().ok();
    let until_new_backup = |known: &[String]| {
        althing_harness::until("a scheduled backup", || {
            backups()?.into_iter().find(|id| !known.contains(id))
        });
    };
    until_new_backup(&[]);
    old.says("config unset backup.to");

    let user = User::new();
    assert_eq!(restore(&old, &user, &[]).code, 0);
    let new = House::of(user, &[]);
    new.ends("status", 0, "is closed");
    // Retention settings must be restored too, or the default would delete years of backups.
    assert_eq!(new.json("config get backup.keep_weekly")["value"], "520");

    let of_old_machine = backups().unwrap();
    new.says("open --yes");
    until_new_backup(&of_old_machine);
    has_findings(&new, &[]);
}

#[test]
fn a_backup_into_the_data_directory_is_refused() {
    let house = House::new();
    std::os::unix::fs::symlink(house.user.path("data"), house.user.path("link")).unwrap();
    let set = |to: &str| format!("config set backup.to {}", house.user.path(to).display());
    for to in ["data", "data/pages/backups", "link/backups"] {
        house.ends(&set(to), 2, "is inside the data directory");
    }
    house.says(&set("data/../data-backups"));
    house.ends("backup link/backups/ --unencrypted", 0, "is inside the data directory");
}

#[test]
fn status_does_not_rely_on_a_backup_that_would_be_lost_with_the_data() {
    let house = with_words();
    house.put("/photo", "bytes");
    house.ends("backup data/backups/", 0, "does not count");
    has_findings(&house, &["backup-none", "backup-incomplete"]);
    house.says("backup usb/");
    has_findings(&house, &[]);
    assert_eq!(house.json("status")["house"]["last_backup"]["is_on_data_disk"], true);
}

#[test]
fn a_lack_of_encryption_does_not_hide_the_shared_disk() {
    let house = House::new();
    house.put("/photo", "bytes");
    house.ends("backup usb/ --unencrypted", 0, "on the same disk as the data");
    house.ends("doctor", 1, "It is on the same disk as the data");
}

#[test]
fn denied_backup_destination_suggests_omitting_the_token() {
    let house = House::new();
    house.says("token new script --role operator --out token");
    let refused = house.command("backup usb/").env("ALTHING_TOKEN_FILE", "token").output();
    let message = String::from_utf8(refused.unwrap().stderr).unwrap();
    assert!(message.contains("leave out --token-file and ALTHING_TOKEN_FILE"), "{message}");
}

#[test]
fn killed_restore_leaves_a_visible_temp_file_that_a_rerun_removes() {
    let house = with_words();
    let film = house.random("film", MIB);
    house.says("file put film /");
    house.says("backup usb/");
    let hash = althing_protocol::Hash::of(b"film");
    house.user.write(&format!("out/althing-unfinished-{hash}"), "the first bytes");
    house.says("restore usb/ --words words --path /film --to out");
    assert!(house.read("out/film") == film);
    assert_eq!(fs::read_dir(house.user.path("out")).unwrap().count(), 1);
}
