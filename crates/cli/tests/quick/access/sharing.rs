//! Tests that a link follows what was shared, and never shows anything else.

use super::Home;
use althing_protocol::AccessToken;
use serde_json::json;
use std::fs;

/// A link, and guest tokens with the grants that released pages and commands gave.
const GUESTS: [&str; 3] = ["link", "page", "command"];

impl Home {
    /// Creates files whose contents equal their paths.
    fn with_files(paths: &[&str]) -> Self {
        let home = Self::new();
        paths.iter().for_each(|path| home.file(path, path));
        home
    }

    pub(super) fn share_with_guests(&self, path: &str) {
        self.does(&format!("share new {path} --out link"));
        self.token("page", &format!("--grant sys/get|list|present --prefix {path}"));
        self.token("command", &format!("--role guest --prefix {path}"));
    }

    pub(super) fn can_open(&self, name: &str, path: &str) -> bool {
        let answer = self.asks(name, "query:capsule.read.v1", json!({"path": path}));
        let is_open = answer.contains("data_base64");
        assert!(is_open || answer.contains("denied"), "{name} at {path}: {answer}");
        is_open
    }

    /// Checks which of all current files each guest can open.
    #[track_caller]
    pub(super) fn guests_see(&self, expected: &[&str]) {
        let all = self.json("file list / --recursive");
        let all = all["capsules"].as_array().unwrap();
        assert!(!all.is_empty());
        for name in GUESTS {
            let paths = all.iter().map(|file| file["path"].as_str().unwrap());
            let open: Vec<_> = paths.filter(|path| self.can_open(name, path)).collect();
            assert_eq!(open, expected, "{name}");
        }
    }
}

#[test]
fn link_follows_a_file_and_not_its_name_or_its_copies() {
    let mut home = Home::with_files(&["/photos/image", "/album/other"]);
    home.share_with_guests("/photos/image");
    let s3 = home.s3_token("s3", "--role guest --prefix /photos --only /photos/image --positions");
    home.does("file cp /photos/image /photos/copy; file mv /photos/image /album/image");
    home.file("/photos/image", "somebody else's");
    home.guests_see(&["/album/image"]);
    assert_eq!(home.s3(&s3, "GET /album/image", "").unwrap(), "/photos/image");
    assert!(home.s3(&s3, "GET /photos/image", "").is_err());
    let listed = home.does("as link file list /album");
    assert!(listed.contains("image") && !listed.contains("other"), "{listed}");

    home.does("file mv /album /trip");
    home.call("action:vdfs.move_entry.v1", json!({"entry": "/trip/image", "to": "/trip/best"}));
    home.does("--key founder file mv /trip/best /trip/signed");
    home.restart();
    home.guests_see(&["/trip/signed"]);
    home.does("file rm /trip/signed; file cp /photos/copy /trip/signed");
    home.guests_see(&[]);
}

#[test]
fn link_shows_no_file_that_is_put_over_or_below_its_own() {
    let home = Home::with_files(&["/photos/image"]);
    home.share_with_guests("/photos/image");
    home.file("/photos/image/below", "somebody else's");
    home.guests_see(&[]);
    home.does("file rm /photos/image/below");
    home.guests_see(&["/photos/image"]);
    let ben = home.s3_token("ben", "--role household");
    home.s3(&ben, "PUT /photos/image", "somebody else's").unwrap();
    home.guests_see(&[]);
}

#[test]
fn link_follows_a_folder_until_it_is_deleted() {
    let home = Home::with_files(&["/photos/party/a", "/photos/other"]);
    home.share_with_guests("/photos/party");
    home.does("file mv /photos/party/a /photos/party/b; file mv /photos/party /photos/fest");
    home.file("/photos/party/b", "a new folder of the old name");
    home.file("/photos/fest/c", "added later");
    home.guests_see(&["/photos/fest/b", "/photos/fest/c"]);
    home.does("file mv /photos/fest/b /out/b; file mv /photos /all");
    home.guests_see(&["/all/fest/c"]);
    home.does("file rm /all/fest/c");
    home.file("/all/fest/c", "a new folder of the old name");
    home.guests_see(&[]);
}

#[test]
fn link_to_an_empty_folder_is_bound_to_the_first_folder_of_that_name() {
    let home = Home::new();
    assert!(home.does("share new /party --out link").contains("has no files yet"));
    home.issue(json!({"name": "page", "role": "guest", "prefix": "/party"}));
    home.token("command", "--role guest --prefix /party");
    home.file("/party/a", "first");
    home.guests_see(&["/party/a"]);
    home.does("kv del /party/a");
    home.file("/party/a", "a new folder of the old name");
    home.guests_see(&[]);
}

#[test]
fn link_does_not_follow_a_merge() {
    let home = Home::with_files(&["/party/a", "/clinic/b"]);
    home.share_with_guests("/party");
    home.does("file mv /party /clinic");
    home.guests_see(&[]);
}

#[test]
fn a_move_that_was_never_committed_shares_nothing() {
    let home = Home::with_files(&["/party/a"]);
    home.share_with_guests("/party");
    home.call(
        "action:vdfs.move_files.v1",
        json!({"from": "/party/", "to": "/clinic/", "sign": true}),
    );
    home.file("/clinic/b", "somebody else's");
    home.does("file cp /party/a /clinic/a");
    home.guests_see(&["/party/a"]);
}

#[test]
fn link_does_not_follow_a_folder_whose_private_part_becomes_open() {
    let home = Home::with_files(&["/party/a", "/party/secret/b"]);
    home.does("private add /party/secret local");
    home.share_with_guests("/party");
    home.does("file mv /party /fest --widen");
    home.guests_see(&[]);
}

#[test]
fn link_survives_concurrent_moves_within_its_folder() {
    let home = Home::with_files(&["/party/a", "/party/b", "/party/c", "/party/d"]);
    home.share_with_guests("/party");
    let moves = ["a", "b", "c", "d"].map(|name| {
        let line = ["file", "mv", &format!("/party/{name}"), &format!("/party/day/{name}")];
        home.user.command(&line).spawn().unwrap()
    });
    for mut running in moves {
        assert!(running.wait().unwrap().success());
    }
    home.guests_see(&["/party/day/a", "/party/day/b", "/party/day/c", "/party/day/d"]);
}

#[test]
fn a_deletion_that_bypasses_the_links_still_ends_them() {
    let home = Home::with_files(&["/party/a"]);
    home.share_with_guests("/party");
    home.file("/party/b", "added later");
    home.does("kv del /party/a; kv del /party/b");
    home.file("/party/a", "a new folder of the old name");
    home.guests_see(&[]);
}

#[test]
fn hiding_ends_a_link() {
    let home = Home::with_files(&["/photos/a", "/later/b"]);
    home.does("private add /mine local; share new /later/b --out second");
    home.share_with_guests("/photos/a");
    home.does("file mv /photos/a /mine/a");
    home.guests_see(&[]);
    assert!(home.can_open("second", "/later/b"));
    home.does("private add /later local");
    assert!(!home.can_open("second", "/later/b"));
}

#[test]
fn hiding_within_a_private_folder_ends_a_link_too() {
    let home = Home::with_files(&["/mine/roll/a", "/mine/roll/b", "/party/c"]);
    home.does("private add /mine local; share new /mine/roll/a --out one");
    home.does("share new /mine --out link");
    home.token("page", "--grant sys/get|list|present --prefix /mine");
    home.does("file mv /mine/roll/a /mine/hidden/a; file mv /party /mine/hidden/");
    assert!(!home.can_open("one", "/mine/hidden/a"));
    for name in ["link", "page"] {
        assert!(home.can_open(name, "/mine/roll/b") && !home.can_open(name, "/mine/hidden/a"));
    }
    for line in ["file list /mine --recursive", "kv list /mine/"] {
        let listed = home.does(&format!("as link {line}"));
        assert!(listed.contains("roll/b") && !listed.contains("hidden"), "{listed}");
    }

    home.does("share new /mine/hidden/a --out deliberate");
    assert!(home.can_open("deliberate", "/mine/hidden/a"));
    home.refuses("file mv /mine/hidden/party /mine/", "less private than /mine/hidden");
    home.does("file mv /mine /open --widen");
    assert!(!home.can_open("link", "/open/hidden/a"));
}

#[test]
fn a_link_has_no_grant_or_role_that_an_older_node_would_honour() {
    let home = Home::with_files(&["/photos/a"]);
    let stored = || {
        let grants = home.call("query:grant.list.v1", json!({}))["grants"].take();
        [grants, home.call("query:role.list.v1", json!({}))["members"].take()]
    };
    let before = stored();
    home.does("share new /photos --ttl 1s --out link");
    assert_eq!(stored(), before);
    home.waits_for_denial("as link file get /photos/a");
}

#[test]
fn members_see_what_is_shared_and_share_only_where_they_are_allowed() {
    let home = Home::with_files(&["/ben/a", "/ben/diary/b", "/photos/c"]);
    home.token("ann", "--role household");
    home.token("ben", "--role household");
    home.does("private add /ben/diary ben");
    home.refuses("as ben share new /ben", "share allow");
    let permission = home.json("share allow ben /ben")["id"].take();
    assert_eq!(home.json("share allow ben /ben/")["id"], permission);
    home.refuses("as ben share new /ben/a /photos/c", "/photos/c: you may not share");
    home.refuses("as ben share new /ben/a /ben/typo", "does not exist");
    home.refuses("share new /ben/diary", "reserves it for others");
    let id = home.json("as ben share new /ben --out open")["id"].take();
    home.does("as ben share new /ben/diary --out diary");
    assert!(home.can_open("open", "/ben/a") && !home.can_open("open", "/ben/diary/b"));
    assert!(home.can_open("diary", "/ben/diary/b"));
    home.refuses("as open share new /ben", "you may not share");
    assert_eq!(home.json("as open share list /ben")["links"], json!([]));
    for line in ["as ann share list", "share list"] {
        let listed = home.does(line);
        assert!(listed.contains("/ben/") && !listed.contains("diary"), "{listed}");
    }

    let revoke = format!("share revoke {}", id.as_str().unwrap());
    home.refuses(&format!("as ann {revoke}"), "is not yours");
    home.does(&format!("as ben {revoke}"));
    assert!(!home.can_open("open", "/ben/a"));
    home.does(&format!("revoke {permission}"));
    assert!(!home.can_open("diary", "/ben/diary/b"));
}

#[test]
fn links_are_limited_in_size_and_number() {
    const CREATE: &str = "action:share.create.v1";
    let home = Home::with_files(&["/photos/a"]);
    let create = |input| home.asks("data/callers/local.token", CREATE, input);
    let paths: Vec<_> = (0..70).map(|number| format!("/photos/{number:02000}")).collect();
    for path in &paths {
        home.call("action:capsule.copy.v1", json!({"from": "/photos/a", "to": path}));
    }
    assert!(create(json!({"folder": "/photos", "paths": paths})).contains("too long together"));
    for _ in 0..200 {
        home.call(CREATE, json!({"folder": "/photos"}));
    }
    assert!(create(json!({"folder": "/photos"})).contains("you have 200 already"));
}

#[test]
fn link_survives_putting_the_same_bytes_again() {
    let home = Home::with_files(&["/photos/a"]);
    home.share_with_guests("/photos/a");
    home.file("/photos/a", "/photos/a");
    home.guests_see(&["/photos/a"]);
    let ben = home.s3_token("ben", "--role household");
    home.s3(&ben, "PUT /photos/a", "/photos/a").unwrap();
    home.guests_see(&["/photos/a"]);
    home.file("/photos/a", "somebody else's");
    home.guests_see(&[]);
}

#[test]
fn stored_grants_neither_widen_nor_revive_a_link() {
    let home = Home::with_files(&["/photos/a", "/clinic/b"]);
    let id = home.json("share new /photos --out link")["id"].take();
    let denial = home.run("as link file get /clinic/b").err;
    assert!(denial.contains("ask its sender") && !denial.contains("althing grant"), "{denial}");
    let token = fs::read_to_string(home.user.path("link")).unwrap();
    let key = AccessToken::key_of(token.trim()).public();
    home.does(&format!("grant key:{key} sys/get|list --prefix /"));
    assert!(home.can_open("link", "/photos/a") && !home.can_open("link", "/clinic/b"));
    // Making another link deletes obsolete records.
    home.does(&format!("share revoke {}; share new /photos", id.as_str().unwrap()));
    assert!(!home.can_open("link", "/photos/a") && !home.can_open("link", "/clinic/b"));
}

#[test]
fn ended_link_names_its_former_path_to_those_who_may_read_it() {
    let home = Home::with_files(&["/photos/a", "/album/b"]);
    home.does("share new /photos/a --out link; file rm /photos/a");
    home.file("/photos/a", "somebody else's");
    home.refuses("as link file get /photos/a", "A shared link also ends");
    assert!(home.does("share new /album; share list").contains("(was /photos/a)"));
    home.token("ben", "--role household");
    home.does("private add /photos ben");
    assert!(!home.does("share list").contains("/photos"));
}

#[test]
fn revoking_a_key_names_the_links_that_end() {
    let home = Home::with_files(&["/ben/a", "/photos/b"]);
    let key = home.token("ben", "--role household");
    // Leave a key with rights and no name, like the `local` of a lost machine after a restore.
    home.does(&format!("token revoke ben; grant key:{key} sys/get|list|share --prefix /ben"));
    home.does("as ben share new /ben/a --out link; share new /photos");
    let notes = home.json(&format!("key revoke {key}"))["notes"].to_string();
    assert!(notes.contains("/ben/a") && !notes.contains("/photos"), "{notes}");
    assert!(!home.can_open("link", "/ben/a"));
}

#[test]
fn a_member_is_told_what_to_ask_an_owner_for() {
    let home = Home::new();
    home.token("ann", "--role household");
    home.file("/papers/c.txt", "contract");
    home.does("share allow ann /papers");
    home.does("as ann share new /papers/c.txt --out link");
    home.does("file mv /papers /archive/papers");
    let listed = home.run("share list");
    assert!(listed.out.contains("may not share /archive/papers/c.txt)"), "{listed:?}");
    assert!(listed.err.contains("share allow ann /archive/papers"), "{listed:?}");
    home.does("share allow ann /archive/papers");
    home.does("as link file get /archive/papers/c.txt");

    let line = "private add /home/ann ann";
    let advice = format!("ask an owner to run: althing {line}");
    home.refuses(&format!("as ann {line}"), &advice);
    home.does("grant ann sys/grants|roles");
    home.refuses(&format!("as ann {line}"), &advice);
}
