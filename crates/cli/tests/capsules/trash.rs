//! Tests the trash and folder snapshots. The ways in which files enter the trash are covered by the quick tier's model
//! test.

use crate::zfs::with_datasets;
use althing_harness::{House, User, until};

fn trashed(house: &House, flags: &str) -> Vec<String> {
    let page = house.json(format!("file list --deleted {flags}").trim_end());
    let versions = page["versions"].as_array().unwrap().iter();
    versions.map(|version| version["path"].as_str().unwrap().to_owned()).collect()
}

fn freed_chunks(house: &House) -> u64 {
    house.json("file gc")["members"][0]["answer"]["freed_chunks"].as_u64().unwrap()
}

#[test]
fn an_undelete_may_take_several_transactions() {
    let user = User::new();
    (0..150).for_each(|n| user.write(&format!("f/{n}"), &n.to_string()));
    let house = House::of(user, &[]);
    house.says("file put f /");
    house.put("/f-beside", "stays deleted");
    house.ends("file rm /f-beside", 0, "althing file undelete /f-beside");
    for signer in ["", " --key founder"] {
        house.says("kv del /f/ --prefix --yes");
        assert_eq!(freed_chunks(&house), 0);
        house.ends("file status", 0, "151 versions");
        house.ends(&format!("file undelete /f{signer}"), 0, "brought back 150 files");
        assert_eq!(trashed(&house, ""), ["/f-beside"]);
        assert_eq!(house.says("file get /f/149"), "149");
    }
}

#[test]
fn status_counts_an_undeleted_file_immediately() {
    let house = House::new();
    house.put("/a", "one");
    // Repeat, because a background catalogue update could mask the bug in a single round.
    for _ in 0..3 {
        house.says("file rm /a");
        house.says("file undelete /a");
        house.ends("status", 0, "the files have no backup");
    }
}

#[test]
fn undoing_an_overwrite_is_opt_in_and_reversible() {
    let house = House::new();
    ["one", "two", "two", ""].iter().for_each(|text| house.put("/a", text));
    assert_eq!(house.json("file versions /a")["versions"].as_array().unwrap().len(), 2);
    house.ends("file undelete /a", 5, "--replace");
    house.ends("file undelete /b", 3, "restore --path");
    for (flags, text) in [("", "two"), ("", ""), (" --since 1h", "one")] {
        house.says(&format!("file undelete /a --replace{flags}"));
        assert_eq!(house.says("file get /a"), text);
    }
    house.ends("file undelete /a --replace --since 1h", 3, "nothing here to bring back");
    assert_eq!(house.json("file versions /a")["versions"].as_array().unwrap().len(), 2);
}

#[test]
fn undelete_restores_the_entry_and_its_sidecars() {
    let house = House::new();
    house.put("/r/a", "receipt");
    house.says("sidecar put /r/a note paid");
    let id = house.json("entry show /r/a")["id"].clone();
    house.put("/other", "other");
    for line in [
        "file rm /r/a",
        "kv del /r/a",
        "kv del /r/ --prefix --yes",
        "file mv /other /r/a --replace",
    ] {
        house.says(line);
        assert_eq!(freed_chunks(&house), 0, "{line}");
        house.ends("file undelete /r --replace", 0, "1 file");
        assert_eq!(house.says("sidecar get /r/a note"), "paid", "{line}");
        assert_eq!(house.json("entry show /r/a")["id"], id, "{line}");
    }
}

#[test]
fn trash_enforces_original_grants_and_transforms_and_only_owners_purge() {
    let house = House::new();
    house.take("target/transforms/uppercase.wasm", "loud.wasm");
    house.user.write("p.yaml", "transform: [{name: loud, image: 'file://loud.wasm'}]");
    house.says("policy set /open p.yaml");
    house.says("token new bob --role writer --grant sys/log_read --out bob");
    house.says("grant local sys/* --prefix /private --exclusive");
    ["/open/a", "/open/will", "/private/diary"].iter().for_each(|path| house.put(path, "text"));
    house.says("file mv /open/will /private/");
    house.says("file rm /private/diary");
    house.ends("file rm /open/a --for-good --token-file bob", 4, "only an owner");
    house.says("file rm /open/a --token-file bob");
    house.ends("file empty-trash --yes --token-file bob", 4, "only an owner");
    assert_eq!(trashed(&house, "--token-file bob"), ["/open/a"]);

    let keys = house.json("kv list /.althing/nodes/trash/ --token-file bob");
    let key = keys["items"][0]["key"].as_str().unwrap();
    assert!(!house.bytes(&format!("kv get {key}")).windows(5).any(|bytes| bytes == b"diary"));
    house.ends(&format!("file get {key} --token-file bob"), 3, "plain bytes");
    house.ends(&format!("kv del {key} --token-file bob"), 4, "reserves");
    house.ends("file undelete / --token-file bob", 0, "1 file");
    assert_eq!(house.says("file get /open/a --token-file bob"), "TEXT");
    house.ends("file empty-trash", 2, "--yes");
    house.ends("file rm /private/diary --for-good", 0, "destroyed 1 version");
    assert!(trashed(&house, "").is_empty());
}

#[test]
fn trash_retention_applies_to_later_deletions_and_is_backward_compatible() {
    let house = House::new();
    let delete_under = |time: &str| {
        house.user.write("p.yaml", &format!("trash: {time}"));
        house.says("policy set /p p.yaml");
        house.put(&format!("/p/{time}"), time);
        house.says(&format!("file rm /p/{time}"))
    };
    delete_under("1d");
    assert!(delete_under("off").contains("turns the trash off"));
    assert_eq!(freed_chunks(&house), 1);
    delete_under("1s");
    until("the end of its time", || (freed_chunks(&house) == 1).then_some(()));
    assert_eq!(trashed(&house, ""), ["/p/1d"]);

    house.ends("policy get /p", 0, "1s");
    let stored: serde_json::Value =
        serde_json::from_str(&house.says("kv get /.althing/policies/p")).unwrap();
    assert!(stored["trash"] == "1s" && stored["policy"].get("trash").is_none(), "{stored}");
    house.user.write("p.yaml", "trash: 30");
    house.ends("policy set /p p.yaml", 2, "30d");
}

#[test]
fn snapshot_preserves_files_independently_of_the_trash() {
    let house = House::new();
    house.user.write("p.yaml", "trash: off");
    house.says("policy set /p p.yaml");
    let paths = ["/p/deleted", "/p/moved", "/p/replaced"];
    paths.iter().for_each(|path| house.put(path, path));
    house.ends("file snapshot take /typo monday", 3, "has no files");
    house.says("file snapshot take /p monday");
    house.ends("file snapshot take /p/ monday", 5, "exists");
    house.says("file rm /p/deleted");
    house.says("file mv /p/moved /elsewhere");
    ["second", "third"].iter().for_each(|text| house.put("/p/replaced", text));
    house.ends("file empty-trash --yes", 0, "snapshots keep 3 versions");
    assert_eq!(freed_chunks(&house), 1, "only the second version is in no snapshot");
    assert_eq!(trashed(&house, "/p --snapshot monday"), paths);

    house.says("file undelete /p --snapshot monday --replace");
    assert_eq!(paths.map(|path| house.says(&format!("file get {path}"))), paths);
    house.says("file rm /p --recursive --yes");
    assert_eq!(freed_chunks(&house), 1);
    house.says("file snapshot rm /p monday --yes");
    assert_eq!(freed_chunks(&house), 2);
}

#[test]
fn a_destroyed_file_is_removed_from_snapshots_of_its_earlier_paths() {
    let house = House::new();
    house.put("/p/a", "secret");
    house.says("file snapshot take /p monday");
    house.says("file mv /p/a /hidden/");
    house.says("file rm /hidden/a --for-good");
    assert_eq!(freed_chunks(&house), 1);
}

#[test]
fn a_put_says_how_to_get_back_what_it_replaces() {
    let house = House::new();
    let put = |content: &str| {
        house.user.write("IMG_0001.JPG", content);
        house.run("file put IMG_0001.JPG /photos/").err
    };
    assert!(!put("first").contains("replaces") && !put("first").contains("replaces"));
    let said = put("other");
    let (_, undo) = said.trim().rsplit_once("althing ").expect(&said);
    house.says(undo);
    assert_eq!(house.says("file get /photos/IMG_0001.JPG -"), "first");
}

#[test]
fn destroying_a_renamed_file_names_the_versions_that_remain() {
    let house = House::new();
    house.put("/p/a", "first");
    house.put("/p/a", "second");
    // Versions do not follow a file to where a further grant reaches.
    house.says("token new ann --out ann.token");
    house.says("grant ann sys/get --prefix /q");
    house.says("file mv /p/a /q/b");
    house.ends("file rm /q/b --for-good", 0, "althing file versions /p/a");
    house.ends("file versions /p/a", 0, "5 B");
    assert_eq!(trashed(&house, ""), ["/p/a"]);
    house.says("file empty-trash /p/a --yes");
    assert_eq!(freed_chunks(&house), 2);
}

#[test]
fn a_schedule_removes_only_its_own_snapshots() {
    let house = House::new();
    house.put("/p/a", "a");
    house.says("file snapshot take /p mine");
    house.ends("file snapshot schedule /p --every 1s --keep 1001", 2, "keep");
    house.says("file snapshot schedule /p --every 1s --keep 1");
    let all = || house.json("file snapshot list")["snapshots"].as_array().unwrap().clone();
    let first = until("a snapshot", || all().get(1).cloned());
    let later = until("its removal", || Some(all()).filter(|all| !all.contains(&first)));
    assert!(later[0]["name"] == "mine" && later[1]["scheduled"] == true, "{later:?}");
}

#[test]
fn a_schedule_follows_its_folder_and_stays_for_files_that_do_not_move() {
    let house = House::new();
    house.put("/docs/a", "a");
    house.says("token new ann --role household --out ann.token");
    house.says("file snapshot schedule /docs --every 7d");
    let folders = |kind: &str| {
        let list = house.json("file snapshot list");
        Vec::from_iter(list[kind].as_array().unwrap().iter().map(|it| it["folder"].clone()))
    };
    house.ends("--token-file ann.token file mv /docs /papers", 5, "ask an owner to move it");
    house.says("file mv /docs /papers");
    assert_eq!(folders("schedules"), ["/papers"]);
    until("a snapshot", || folders("snapshots").into_iter().find(|it| it == "/papers"));

    house.says("private add /papers/ann ann");
    house.user.write("diary", "dear");
    house.says("--token-file ann.token file put diary /papers/ann/");
    house.says("file mv /papers /letters");
    assert_eq!(folders("schedules"), ["/letters", "/papers"]);
}

#[test]
fn adopt_lists_affected_grants_and_datasets_support_the_trash() {
    let house = with_datasets();
    house.says("token new phone --role writer --prefix /photos --out phone");
    house.put("/photos/a", "photo");
    house.ends("zfs adopt /photos", 2, "althing grant phone");
    assert_eq!(house.paths("/photos"), ["/photos/a"]);
    house.says("zfs adopt /photos --yes");
    for line in ["zfs rm photos/a", "zfs destroy photos --yes"] {
        house.says(line);
        assert_eq!(freed_chunks(&house), 0);
        assert_eq!(trashed(&house, ""), ["/zfs/photos/a"]);
        house.says("file undelete /zfs/photos");
        assert_eq!(house.says("zfs get photos/a"), "photo");
    }
}
