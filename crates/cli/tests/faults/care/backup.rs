//! Tests manual backups against total machine loss, corruption and interrupted restores.

use crate::{
    capsules::{HttpClients as _, alone, noise, placement::place},
    disks::SmallDisk,
};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::{Value, json};
use std::{
    fs,
    path::{Path, PathBuf},
};

const MIB: usize = 1 << 20;

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn files_below(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

#[track_caller]
fn refused(machine: &Machine, args: &[&str], words: &str) {
    let (_, _, message) = machine.user.fails(args);
    assert!(message.contains(words), "{args:?}: {message}");
}

#[track_caller]
fn warns(answer: &Value, words: &str) {
    assert!(answer["warnings"].to_string().contains(words), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn sharded_cluster_is_restored_on_a_new_machine_from_the_recovery_words() {
    let safe = tempfile::tempdir().unwrap();
    let usb = text(safe.path()).to_owned() + "/usb/";
    let words = safe.path().join("words");
    let mut cluster = Cluster::of(3).await;
    place(&cluster, "/films", "2+1").await;
    let founder = &cluster.machines[0];
    let film = noise(1, 3 * MIB);
    founder.user.says(&["key", "recovery", "--out", text(&words)]);
    founder.user.says(&["kv", "put", "/notes/first", "a plain secret"]);
    founder.http().put("/films/one", &film).ok();

    let follower = cluster.follower().await;
    let first = cluster.machines[follower].user.json(&["backup", &usb]);
    let mut warnings = first["warnings"].as_array().unwrap().iter();
    assert!(warnings.all(|it| it.to_string().contains("same disk")), "{first}");
    let founder = &cluster.machines[0];
    founder.http().put("/films/two", b"short").ok();
    let second = founder.user.json(&["backup", &usb]);
    let added = |taken: &Value| taken["backup"]["added_bytes"].as_u64().unwrap() as usize;
    assert!(added(&first) > 3 * MIB && added(&second) < MIB, "{first} {second}");
    for bytes in files_below(Path::new(&usb)).iter().map(|file| fs::read(file).unwrap()) {
        assert!(!bytes.windows(12).any(|some| some == b"plain secret" || some == b"/notes/first"));
    }
    let audit = founder.user.json(&["audit", "--path", "/notes", "-n", "1"]);
    drop(cluster);

    let mut new = Machine::new(&[]);
    let restored = new.user.json(&["restore", &usb, "--words", text(&words)]);
    assert_eq!(restored["verified"]["from"], "genesis");
    assert_eq!(restored["former_members"].as_array().unwrap().len(), 3);
    new.start().await;
    assert_eq!(new.number("voters").await, 1);
    assert!(new.http().get("/films/one").ok() == film);
    assert_eq!(
        new.user.json(&["audit", "--path", "/notes", "-n", "1"])["records"],
        audit["records"]
    );
    assert!(audit["under"][0].is_object(), "{audit}");
    new.user.says(&["key", "import", "paper", "--words", text(&words)]);
    new.user.says(&["--key", "paper", "grant", "role:guest", "sys/get"]);
    new.user.says(&["realm-keys", "rotate"]);
    assert!(new.user.fails(&["invite"]).2.contains("althing open"));
    new.user.says(&["open", "--yes"]);

    let mut cluster =
        Cluster { machines: vec![new], key: althing_protocol::SecretKey::from_seed(&[1; 32]) };
    let joined = cluster.add(Machine::new(&[])).await;
    cluster.agree().await;
    cluster.verify();
    let http = cluster.machines[joined].http();
    until("the new member opens capsules", async || {
        cluster.machines[joined].user.run(&["file", "get", "/films/two", "-"]).out == "short"
    })
    .await;
    assert!(http.get("/films/one").ok() == film);
}

#[tokio::test(flavor = "multi_thread")]
async fn restoring_a_corrupt_or_foreign_backup_changes_nothing() {
    let mut old = alone(&[]).await;
    let [file, words, bad] = ["one.backup", "words", "bad"].map(|name| old.user.path(name));
    let file = text(&file);
    let words = text(&words);
    let bad = text(&bad);
    old.user.says(&["kv", "put", "/note", "before"]);
    old.http().put("/photo", &noise(2, 200_000)).ok();
    warns(
        &old.user.json(&["backup", text(&old.user.path("open")), "--unencrypted"]),
        "althing key recovery",
    );
    old.user.says(&["key", "recovery", "--out", words]);
    old.user.says(&["backup", file]);
    let whole = fs::read(file).unwrap();
    refused(&old, &["backup", file], "exists");
    assert!(fs::read(file).unwrap() == whole);
    // A token cannot choose the backup destination, even with all grants and a role named `local`.
    let guest = old.guest(&["--grant", "*/*", "--role", "local"]);
    for input in [json!({ "to": bad }), json!({ "secrets": true })] {
        guest.try_call("action:backup.take.v1", input).refused(403, "only the caller local");
    }
    let token = old.user.path("local.token");
    if old.user.run(&["token", "new", "local", "--grant", "*/*", "--out", text(&token)]).code == 0 {
        refused(&old, &["--token-file", text(&token), "backup", bad], "only the caller local");
    }

    let restore = |file| ["restore", file, "--words", words, "--yes"];
    refused(&old, &restore(file), "stop that node");
    old.user.says(&["kv", "put", "/note", "after"]);
    old.terminate();
    let mut new = Machine::new(&[]);
    let altered = |at: usize| [&whole[..at], &[!whole[at]], &whole[at + 1..]].concat();
    let length = whole.len();
    for bytes in [vec![], whole[..length / 2].to_vec(), altered(length / 2), altered(length - 50)] {
        fs::write(bad, bytes).unwrap();
        refused(&new, &["backup", bad, "--check"], bad);
        refused(&new, &restore(bad), bad);
        refused(&old, &restore(bad), bad);
    }
    assert!(!new.data().exists());
    assert!(!old.data().join("realm.restoring").exists());

    new.start().await;
    let other_words = new.user.path("words");
    new.user.says(&["key", "recovery", "--out", text(&other_words)]);
    new.terminate();
    refused(&new, &restore(file), "the backup is of realm");
    refused(&old, &["restore", file, "--words", text(&other_words), "--yes"], "these words");

    // The second restore runs over the first one's realm, whose capsule folder has lost its chunks.
    let lines = [1, 2].map(|round| {
        let restored = old.user.json(&restore(file));
        let previous = restored["previous"].as_str().unwrap();
        assert!(previous.ends_with(&format!("realm.before-restore-{round}")));
        assert!(!old.files("capsules/chunks").is_empty());
        fs::remove_dir_all(old.data().join("capsules")).unwrap();
        restored["line"].clone()
    });
    assert_ne!(lines[0], lines[1], "nodes refuse each other by these names");
    fs::remove_dir_all(old.data().join("realm")).unwrap();
    old.user.says(&restore(file));
    old.start().await;
    assert_eq!(old.user.says(&["kv", "get", "/note"]), "before");
    assert!(old.http().get("/photo").ok() == noise(2, 200_000));
}

#[tokio::test(flavor = "multi_thread")]
async fn truncated_log_settings_and_secrets_survive_a_full_disk_and_a_killed_restore() {
    let mut old = Machine::new(althing_harness::SHORT_LOG);
    old.set("backup.unencrypted=true");
    old.user.says(&["init"]);
    let settings = "[http]\nlisten = \"192.0.2.1:3000\"\n[limits]\nburst = 4321\n";
    old.user.write("data/config/host.toml", settings);
    old.user.write("data/pages/wall/index.html", "<p>hello");
    let mut cluster = Cluster::on(vec![old]).await;
    cluster.cut_logs().await;
    let old = &cluster.machines[0];
    old.http().put("/lost", &noise(3, 1_000)).ok();
    old.files("capsules/chunks").iter().for_each(|chunk| fs::remove_file(chunk).unwrap());
    old.http().put("/photo", &noise(4, 4 * MIB)).ok();

    let stick = Machine::new(&[]);
    let _disk = SmallDisk::of(&stick, MIB as u64);
    let usb = text(&stick.user.path("")).to_owned();
    assert_eq!(old.user.fails(&["backup", &usb]).1, "exhausted");
    assert_eq!(files_below(&stick.user.path("packs")).len(), 0);
    until("the failed backup is a need", async || {
        old.user.run(&["status"]).out.contains("A backup has failed")
    })
    .await;
    old.user.says(&["backup", &usb, "--no-capsules"]);
    assert_eq!(old.user.json(&["backup", &usb, "--list"])["backups"].as_array().unwrap().len(), 1);
    let file = old.user.path("one.backup");
    warns(&old.user.json(&["backup", text(&file), "--secrets"]), "/lost");

    let mut new = Machine::new(&[]);
    let mut killed = new.user.command(&["restore", text(&file), "--drill"]).spawn().unwrap();
    let staging = new.data().join(".althing-unfinished");
    let is_complete = || new.data().join("realm").exists();
    while !staging.join("data/node.key").exists() && !is_complete() {
        assert!(killed.try_wait().unwrap().is_none_or(|ended| ended.success()));
        std::thread::yield_now();
    }
    killed.kill().unwrap();
    killed.wait().unwrap();
    // On a busy machine, the restore may have ended before the kill.
    if is_complete() {
        fs::remove_dir_all(new.data()).unwrap();
    }
    let restored = new.user.json(&["restore", text(&file), "--drill"]);
    assert!(!staging.exists());
    assert!(restored["verified"]["from"]["checkpoint"].is_number(), "{restored}");
    warns(&restored, "/lost");
    warns(&restored, "http.listen");
    let read = |machine: &Machine, name| fs::read_to_string(machine.data().join(name)).unwrap();
    for name in ["node.key", "pages/wall/index.html", "callers/local.toml"] {
        assert_eq!(read(&new, name), read(old, name));
    }
    assert_eq!(read(&new, "config/host.toml").trim(), "[limits]\nburst = 4321");
    drop(cluster);
    new.start().await;
    assert_eq!(new.user.json(&["log", "verify"])["agrees"], true);
    assert!(new.http().get("/photo").ok() == noise(4, 4 * MIB));
}
