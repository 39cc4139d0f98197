//! How the trash interacts with roles and private folders, one scenario per test.

use super::Home;
use serde_json::{Value, json};

const NOTHING: &str = "nothing here to bring back";

/// Fixture with two household members, Ann and Ben. Ann has a private folder.
struct Family {
    home: Home,
    ann: Value,
    ben: Value,
}

fn family() -> Family {
    let home = Home::new();
    let ann = home.s3_token("ann", "--role household");
    let ben = home.s3_token("ben", "--role household");
    home.file("/home/note", "milk");
    home.does("private add /home/ann ann");
    Family { home, ann, ben }
}

/// The number of keys that begin with `prefix`.
fn keys(home: &Home, prefix: &str) -> usize {
    home.call("query:kv.list.v1", json!({"prefix": prefix}))["items"].as_array().unwrap().len()
}

#[test]
fn log_truncation_does_not_change_trash_visibility() {
    let Family { mut home, .. } = family();
    home.file("/papers/lease", "lease");
    home.does("file snapshot take /papers monday; role remove household ben");
    home.does("as ann file rm /papers/lease; role add household ben");
    home.token("late", "--role household");
    home.cut_log("ann");
    // Ann already has the role, so its start time is not reset.
    home.does("role add household ann");
    home.token("later", "--role household");

    let check = |home: &Home| {
        for flags in ["", "/papers --snapshot monday"] {
            assert_eq!(home.trashed("ann", flags), ["/papers/lease"]);
            for name in ["ben", "late", "later"] {
                assert!(home.trashed(name, flags).is_empty(), "{name} {flags}");
            }
        }
    };
    check(&home);
    home.does("key recovery --out words; backup usb/");
    home.node = None;
    home.does("restore usb/ --words words --yes");
    home.restart();
    home.does("open --yes");
    check(&home);
    home.does("as ann file undelete /papers --snapshot monday");
}

#[test]
fn file_moved_into_a_private_folder_over_s3_stays_private() {
    let Family { home, ann, .. } = family();
    for name in ["direct", "detour"] {
        home.file(&format!("/photos/{name}"), name);
        home.does(&format!("sidecar put /photos/{name} text secret"));
    }
    home.move_by_s3(&ann, "/photos/direct", "/home/ann/direct");
    home.move_by_s3(&ann, "/photos/detour", "/photos/renamed");
    assert_eq!(home.trashed("ben", ""), ["/photos/detour"]);
    home.does("as ann file mv /photos/renamed /home/ann/detour");
    assert_eq!(home.trashed("ann", ""), ["/photos/detour", "/photos/direct"]);

    for line in [
        "as ann file get /home/ann/direct -",
        "as ann file rm /home/ann --recursive --yes",
        "file empty-trash /home/ann/direct --yes",
        "file empty-trash /home/ann/detour --yes",
    ] {
        home.does(line);
        assert!(home.trashed("ben", "").is_empty(), "{line}");
        home.refuses("as ben file undelete /photos", NOTHING);
        home.refuses("file undelete /photos", NOTHING);
        assert_eq!(keys(&home, "/photos/direct"), 0);
    }
}

/// The first catalog scan starts up to half a second after a realm's first file. Using several realms makes it very
/// likely that one move wins the race.
#[test]
fn file_moved_before_the_first_catalog_scan_stays_private() {
    for _ in 0..3 {
        let home = Home::new();
        let ann = home.s3_token("ann", "--role household");
        home.token("ben", "--role household");
        home.does("private add /photos/ann ann");
        home.file("/photos/a", "secret");
        home.move_by_s3(&ann, "/photos/a", "/photos/ann/a");
        assert_eq!(home.trashed("ann", ""), ["/photos/a"]);
        home.does("as ann file rm /photos/ann/a; file empty-trash /photos/ann/a --yes");
        assert!(home.trashed("ben", "").is_empty());
    }
}

/// The trash is updated every half second, so most rounds delete both copies between two updates.
#[test]
fn moved_file_stays_private_if_the_private_copy_is_deleted_immediately() {
    let Family { home, ann, .. } = family();
    for name in ["a", "b", "c", "d"] {
        home.file(&format!("/photos/{name}"), name);
        home.move_by_s3(&ann, &format!("/photos/{name}"), &format!("/home/ann/{name}"));
        home.s3(&ann, &format!("DELETE /home/ann/{name}"), "").unwrap();
    }
    home.does("file empty-trash /home/ann --yes");
    assert_eq!(home.trashed("ann", "").len(), 4);
    assert!(home.trashed("ben", "").is_empty());
}

#[test]
fn moved_file_stays_private_when_its_bytes_are_rewritten() {
    let Family { home, .. } = family();
    home.user.write("plain.yaml", "encryption: none");
    home.does("policy set /plain plain.yaml");
    home.file("/plain/a", "secret");
    home.does("as ann file mv /plain/a /home/ann/");
    assert_eq!(home.trashed("ann", ""), ["/plain/a"]);
    home.refuses("as ben file undelete /plain", NOTHING);
}

#[test]
fn file_stays_private_after_a_detour_that_rewrote_it() {
    let Family { home, .. } = family();
    home.user.write("plain.yaml", "encryption: none");
    home.does("policy set /plain plain.yaml");
    home.file("/plain/a", "secret");
    home.does("as ann file mv /plain/a /photos/; as ann file mv /photos/a /home/ann/");
    assert_eq!(home.trashed("ann", ""), ["/plain/a"]);
    home.refuses("as ben file undelete /plain", NOTHING);
}

#[test]
fn file_stays_private_after_more_stops_than_one_transaction_can_hide() {
    const STOPS: usize = 50;
    let Family { home, ann, .. } = family();
    home.file("/photos/0", "secret");
    for stop in 0..STOPS {
        home.move_by_s3(&ann, &format!("/photos/{stop}"), &format!("/photos/{}", stop + 1));
    }
    home.move_by_s3(&ann, &format!("/photos/{STOPS}"), "/home/ann/a");
    home.does("as ann file rm /home/ann/a; file empty-trash /home/ann --yes");
    assert_eq!(home.trashed("ann", "").len(), STOPS + 1);
    assert!(home.trashed("ben", "").is_empty());
}

#[test]
fn versioning_does_not_expose_files_made_private() {
    let Family { home, ann, ben } = family();
    let operator = home.s3_token("operator", "--role operator");
    home.does("grant operator sys/put|delete --prefix /.althing");
    home.file("/photos/z", "other");
    let enable = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
    home.s3(&operator, "PUT /photos?versioning=", enable).unwrap();
    home.file("/photos/a", "secret");
    home.move_by_s3(&ann, "/photos/a", "/home/ann/a");

    let list = |person| home.s3(person, "GET /photos?prefix=a&versions=", "").unwrap();
    let target = |element: &str| {
        let listed = list(&ann);
        let rest = listed.split_once(element).unwrap().1.split_once("<VersionId>").unwrap().1;
        format!("/photos/a?versionId={}", rest.split_once('<').unwrap().0)
    };
    let get = format!("GET {}", target("<Version>"));
    assert_eq!(home.s3(&ann, &get, "").unwrap(), "secret");
    assert!(home.s3(&ben, &get, "").unwrap_err().contains("NoSuchVersion"));
    assert!(!list(&ben).contains("<Version>"));
    let uncover = format!("DELETE {}", target("<DeleteMarker>"));
    assert!(home.s3(&ben, &uncover, "").unwrap_err().contains("AccessDenied"));
}

#[test]
fn private_copy_does_not_stop_others_undoing_edits_or_restoring_their_copy() {
    let Family { home, .. } = family();
    home.file("/papers/list", "first");
    home.does("private add /home/ben ben");
    home.does("as ann file cp /papers/list /home/ann/; as ben file cp /papers/list /home/ben/");
    home.file("/papers/list", "second");
    home.does("as ben file rm /home/ben/list");
    assert_eq!(home.trashed("ben", ""), ["/home/ben/list", "/papers/list"]);
}

#[test]
fn only_owners_can_restore_a_private_file_from_a_snapshot_and_move_warns_of_it() {
    let Family { home, .. } = family();
    home.file("/album/x", "secret");
    home.does("file snapshot take /album monday");
    let moved = home.run("as ann file mv /album/x /home/ann/");
    assert!(moved.code == 0 && moved.err.contains("snapshot monday of /album"), "{moved:?}");
    home.refuses("as ben file undelete /album --snapshot monday", NOTHING);
    home.refuses("file undelete /album --snapshot monday", "add --widen");
    let restored = home.does("file undelete /album --snapshot monday --widen");
    assert!(restored.contains("brought back 1 file"), "{restored}");
}

#[test]
fn emptying_the_trash_skips_private_folders_unless_specified() {
    let Family { home, .. } = family();
    home.does(
        "as ann file cp /home/note /home/ann/old; as ann sidecar put /home/ann/old text mine",
    );
    home.does("as ann file rm /home/ann/old; file rm /home/note");
    let counted = home.call("action:trash.empty.v1", json!({"path": "/", "dry_run": true}));
    assert_eq!(counted, json!({"capsules": 1, "bytes": 4, "skipped": 0, "spared": ["/home/ann"]}));
    for line in ["file rm /home/note --for-good", "file empty-trash /home --yes"] {
        assert!(home.does(line).contains("spared the private folder /home/ann"), "{line}");
    }
    home.does("as ann file undelete /home/ann");
    assert_eq!(home.does("as ann sidecar get /home/ann/old text").trim(), "mine");
    home.does("as ann file rm /home/ann/old");
    assert!(home.does("file empty-trash /home/ann --yes").contains("destroyed 1 version"));
    assert!(home.trashed("ann", "").is_empty());
}

#[test]
fn a_destroyed_file_leaves_no_attached_keys() {
    let Family { home, ann, .. } = family();
    for name in ["removed", "moved", "deleted"] {
        home.file(&format!("/photos/a/{name}"), name);
        home.does(&format!("sidecar put /photos/a/{name} text secret"));
    }
    home.move_by_s3(&ann, "/photos/a/moved", "/shared/moved");
    home.does("kv del /photos/a/deleted");
    for path in ["/photos/a/removed", "/shared/moved", "/photos/a/deleted"] {
        home.does(&format!("file rm {path} --for-good"));
    }
    assert_eq!(keys(&home, "/photos/a/"), 0);
    assert_eq!(keys(&home, "/.althing/nodes/trash/"), 0);
}

#[test]
fn single_files_can_be_restored_from_the_trash_in_a_backup() {
    let home = Home::new();
    for text in ["first", "second"] {
        home.file("/papers/will", text);
        home.file("/papers/list", text);
    }
    home.does("sidecar put /papers/will text x; file rm /papers/will");
    home.does("key recovery --out words; backup usb/");
    let restore = |rest: &str| home.does(&format!("restore usb/ --words words --path {rest}"));
    let read = |file| std::fs::read_to_string(home.user.path(file)).unwrap();
    assert!(restore("/papers/will --to one").contains("1 file from the backup's trash"));
    assert_eq!(read("one/will"), "second");
    assert!(restore("/papers --to present").contains("restored 1 file,"));
    assert!(restore("/papers --deleted --to old").contains("2 files from the backup's trash"));
    assert_eq!(read("old/papers/list"), "first");
    home.refuses("restore usb/ --words words --path /paper --to none", "has no files");
}

#[test]
fn move_reports_a_conflicting_value() {
    let home = Home::new();
    home.file("/in/a", "text");
    home.does("kv put /code 1");
    for key in ["", "--key founder"] {
        home.refuses(&format!("{key} file mv /in/a /code"), "/code: holds a value");
    }
    let input = json!({"from": "/in/a", "to": "/code", "if_revision": 0});
    let refusal = home.run(&format!("ops call action:capsule.move.v1 {input}")).err;
    assert!(refusal.contains("/code") && !refusal.contains("/in/a"), "{refusal}");
    home.does("file mv /in/a /code --replace");
}

#[test]
fn file_stays_hidden_when_a_folder_made_private_later_empties_its_trash() {
    let Family { home, .. } = family();
    home.file("/photos/a", "secret");
    home.does("file cp /photos/a /later/a; file rm /photos/a; file rm /later/a");
    assert_eq!(home.trashed("ben", ""), ["/later/a", "/photos/a"]);
    for line in ["private add /later ann", "file empty-trash /later --yes"] {
        home.does(line);
        assert!(home.trashed("ben", "").is_empty(), "{line}");
    }
    assert_eq!(home.trashed("ann", ""), ["/photos/a"]);
}
