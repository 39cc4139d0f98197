//! Tests that a photo's companions follow it into a private folder.

use super::{
    HEIC, PHOTO,
    timeline::{ANN, HEIC_TAKEN, clip},
};
use althing_harness::{Cluster, House, Machine, User, words};
use serde_json::json;

pub(super) fn household() -> House {
    with_ann(House::new())
}

pub(super) fn with_ann(house: House) -> House {
    house.says("token new ann --role household --out ann.token");
    house.says("private add /home/ann ann");
    house
}

pub(super) fn put_all(house: &House, folder: &str, names: &[&str]) {
    for name in names {
        house.put(&format!("{folder}/{name}"), name);
    }
}

fn assert_private(house: &House, path: &str, content: &str) {
    assert_eq!(house.bytes(&format!("{ANN} file get /home/ann/{path}")), content.as_bytes());
}

#[test]
fn commands_hide_and_unhide_a_photo_with_its_companions_and_a_folder() {
    let house = household();
    put_all(&house, "/trip", &["a.jpg", "a.xmp", "day/b.jpg"]);
    let all = house.paths("/trip/");
    house.ends("file hide /trip/a.jpg", 5, "you have no private folder");
    house.ends(&format!("{ANN} file hide /trip/typo.jpg"), 3, "does not exist");
    house.ends(&format!("{ANN} file hide /trip/a.jpg"), 0, "now at /home/ann/hidden/trip/a.jpg");
    assert_eq!(house.paths("/trip/"), ["/trip/day/b.jpg"]);
    house.ends(&format!("{ANN} file hide /home/ann/hidden/trip/a.jpg"), 5, "hidden already");
    house.ends(&format!("{ANN} file unhide /trip/day/b.jpg"), 2, "nothing that you have hidden");
    house.ends(&format!("{ANN} file unhide /home/ann/hidden/trip/a.jpg"), 0, "now at /trip/a.jpg");
    assert_eq!(house.paths("/trip/"), all);

    house.ends(&format!("{ANN} file hide /trip"), 0, "hid 3 files");
    assert!(house.paths("/trip/").is_empty());
    house.ends(&format!("{ANN} file unhide /home/ann/hidden/trip"), 0, "\n  /trip/day/b.jpg");
    assert_eq!(house.paths("/trip/"), all);
}

#[test]
fn every_move_operation_takes_companions_along_and_renames_them() {
    let house = household();
    let names = ["NAME.jpg", "@eaDir/NAME.jpg/XL.jpg", ".@__thumb/s800NAME.jpg", "NAME.xmp"];
    house.put("/nas/@eaDir/other.jpg/XL.jpg", "unrelated");
    for (operation, source) in
        [("vdfs.move_files", "from"), ("capsule.move", "from"), ("vdfs.move_entry", "entry")]
    {
        for name in names {
            house.put(&format!("/nas/{}", name.replace("NAME", "a")), name);
        }
        let input = json!({source: "/nas/a.jpg", "to": format!("/home/ann/{operation}.jpg")});
        house.says(&format!("{ANN} ops call action:{operation}.v1 '{input}'"));
        assert_eq!(house.paths("/nas/"), ["/nas/@eaDir/other.jpg/XL.jpg"], "{operation}");
        for name in names {
            assert_private(&house, &name.replace("NAME", operation), name);
        }
    }
    assert!(!house.says("file list --deleted").contains("/nas/"));
}

#[test]
fn companions_replace_nothing_and_may_be_moved_again() {
    let house = household();
    house.put("/nas/a.xmp", "older");
    house.says(&format!("{ANN} file mv /nas/a.xmp /home/ann/"));
    for name in ["a.jpg", "a.xmp", "@eaDir/a.jpg/XL.jpg"] {
        house.put(&format!("/nas/{name}"), name);
    }
    house.ends(&format!("{ANN} file mv /nas/a.jpg /home/ann/"), 0, "3 files");
    assert_private(&house, "a.xmp", "older");
    assert_eq!(house.bytes(&format!("{ANN} file get '/home/ann/a (2).xmp'")), b"a.xmp");

    // A client may move a folder file by file.
    let input = json!({"from": "/nas/@eaDir/a.jpg/XL.jpg", "to": "/home/ann/@eaDir/a.jpg/XL.jpg"});
    house.says(&format!("{ANN} ops call action:capsule.move.v1 '{input}'"));
    assert_private(&house, "@eaDir/a.jpg/XL.jpg", "@eaDir/a.jpg/XL.jpg");

    house.says(&format!("{ANN} file mv /home/ann/a.jpg /nas/"));
    assert_eq!(house.paths("/nas/"), ["/nas/@eaDir/a.jpg/XL.jpg", "/nas/a.jpg", "/nas/a.xmp"]);
}

#[test]
fn videos_and_raw_files_follow_only_on_evidence() {
    let house = household();
    house.put("/roll/a.heic", HEIC);
    house.put("/roll/@eaDir/a.mov/XL.jpg", "preview");
    // The name makes these raw files, and the content dates them.
    house.put("/roll/a.dng", HEIC);
    house.put("/roll/a.nef", PHOTO);
    // The leader reads new files only once a second, so the move usually has to read this one.
    house.put("/roll/a.mov", clip(HEIC_TAKEN));
    house.ends(&format!("{ANN} file mv /roll/a.heic /home/ann/"), 0, "4 files");
    assert_eq!(house.paths("/roll/"), ["/roll/a.nef"]);
}

#[test]
fn unhiding_a_photo_brings_back_its_raw_file_and_its_video() {
    let house = household();
    house.put("/roll/a.heic", HEIC);
    house.put("/roll/a.dng", HEIC);
    house.put("/roll/a.mov", clip(HEIC_TAKEN));
    house.ends(&format!("{ANN} file hide /roll/a.heic"), 0, "3 files");
    house.says(&format!("{ANN} file unhide /home/ann/hidden/roll/a.heic"));
    assert_eq!(house.paths("/roll/"), ["/roll/a.dng", "/roll/a.heic", "/roll/a.mov"]);
}

#[test]
fn companions_follow_between_private_folders() {
    let house = household();
    house.says("private add /parents ann local");
    put_all(&house, "/parents", &["a.jpg", "a.xmp", "b.jpg", "b.xmp"]);
    house.says(&format!("{ANN} file mv /parents/a.jpg /home/ann/"));
    house.says(&format!("{ANN} file mv /parents/b.jpg /parents/c.jpg"));
    assert_eq!(house.paths("/parents/"), ["/parents/c.jpg", "/parents/c.xmp"]);
    assert_private(&house, "a.xmp", "a.xmp");
}

#[test]
fn companions_follow_into_the_hidden_folder_of_the_same_holder() {
    let house = household();
    house.says("private add /roll local");
    put_all(&house, "/roll", &["._a.jpg", ".thumbnails/17.jpg", "a.jpg", "a.json"]);
    house.says("file mv /roll/a.jpg /roll/hidden/");
    let expected = [".thumbnails/17.jpg", "hidden/._a.jpg", "hidden/a.jpg", "hidden/a.json"];
    assert_eq!(house.paths("/roll/"), expected.map(|name| format!("/roll/{name}")));
}

#[test]
fn every_delete_after_a_private_copy_hides_the_companions() {
    let house = household();
    for (name, delete) in [
        ("a", "file rm /photos/a.jpg"),
        ("b", r#"ops call action:vdfs.delete_entry.v1 '{"entry": "/photos/b.jpg"}'"#),
    ] {
        house.put(&format!("/photos/{name}.jpg"), "photo");
        house.put(&format!("/photos/{name}.xmp"), "position");
        house.put(&format!("/processed_photos/{name}.jpg.jpg"), "small");
        house.says(&format!("{ANN} file cp /photos/{name}.jpg /home/ann/"));
        house.says(&format!("{ANN} {delete}"));
        assert!(house.paths("/").is_empty(), "{delete}");
        assert_private(&house, &format!("{name}.xmp"), "position");
    }

    put_all(&house, "/photos", &["1.jpg", "1.xmp", "@eaDir/1.jpg/XL.jpg"]);
    house.says(&format!("{ANN} file cp /photos /home/ann/all"));
    house.says(&format!("{ANN} file rm /photos --recursive --yes"));
    assert!(house.paths("/").is_empty());
    assert!(!house.says("file list --deleted").contains("/photos/"));
}

#[tokio::test]
async fn another_member_completes_the_move_of_a_rewritten_copy() {
    let mut cluster = Cluster::with(1, &[]).await;
    cluster.add_as("learner", Machine::new(&[])).await;
    let first = &cluster.machines[0].user;
    let second = &cluster.machines[1].user;
    let token = first.path("ann.token").display().to_string();
    first.says(&["token", "new", "ann", "--role", "household", "--out", &token]);
    first.says(&words("private add /home/ann ann"));
    first.write("plain.yaml", "encryption: none");
    first.says(&["policy", "set", "/plain", first.path("plain.yaml").to_str().unwrap()]);
    for path in ["/plain/a.jpg", "/plain/a.xmp"] {
        assert_eq!(first.run_with(&["file", "put", "-", path], path.as_bytes()).code, 0);
    }
    let ann =
        |user: &User, line: &str| user.says(&words(&format!("--token-file '{token}' {line}")));
    ann(first, "file cp /plain/a.jpg /home/ann/");
    ann(first, "file mv /home/ann/a.jpg /home/ann/b.jpg");
    ann(second, "file rm /plain/a.jpg");
    assert_eq!(ann(first, "file get /home/ann/b.xmp -").trim(), "/plain/a.xmp");
    for listing in ["file list -r /", "file list --deleted"] {
        assert!(!first.says(&words(listing)).contains("/plain/"), "{listing}");
    }
}

#[test]
fn without_a_decoder_namesakes_are_neither_paired_nor_left_behind() {
    let house = with_ann(House::of(User::new(), &["--set", "ai.run_models=false"]));
    put_all(&house, "/roll", &["a.jpg", "a.dng", "b.jpg", "b.mov", "c.jpg"]);
    for photo in ["a.jpg", "a.dng", "b.jpg"] {
        house.ends(&format!("{ANN} file mv /roll/{photo} /home/ann/"), 5, "the same shot");
    }
    house.says(&format!("{ANN} file mv /roll/c.jpg /home/ann/"));
    house.says("file mv /roll/b.jpg /trip/");
    house.ends(&format!("{ANN} file mv /trip/b.jpg /home/ann/"), 5, "/roll/b.mov once had");
    house.says("file mv /trip/b.jpg /roll/");
    house.ends(&format!("{ANN} file mv /roll /home/ann/"), 0, "4 files");
}

#[test]
fn companion_that_cannot_follow_stops_the_move() {
    let house = household();
    put_all(&house, "/nas", &["a.jpg", "@eaDir/a.jpg/XL.jpg", "b.jpg", "b.xmp"]);
    house.says("grant local sys/put|delete --prefix /nas/@eaDir --exclusive");
    house.ends(&format!("{ANN} file mv /nas/a.jpg /home/ann/"), 4, "may not move /nas/@eaDir/");
    house.says("private add /nas/secret.jpg ann");
    house.ends(&format!("{ANN} file mv /nas/b.jpg /nas/secret.jpg"), 5, "would still see it");
    assert_eq!(house.paths("/nas/").len(), 4);
}

#[test]
fn late_companions_are_refused_until_another_photo_takes_the_name() {
    let house = household();
    house.put("/nas/a.jpg", "secret");
    house.says(&format!("{ANN} file mv /nas/a.jpg /home/ann/"));
    house.user.write("late", "secret");
    let late = ["@eaDir/a.jpg/XL.jpg", "a.xmp", "a.jpg.json"];
    for name in late {
        house.ends(&format!("file put late /nas/{name}"), 5, "moved to a private folder");
    }
    put_all(&house, "/nas", &["@eaDir/b.jpg/XL.jpg", "a.jpg"]);
    put_all(&house, "/nas", &late);
}

#[test]
fn android_previews_must_be_hidden_first() {
    let house = household();
    put_all(&house, "/DCIM", &["Camera/a.jpg", ".thumbnails/17.jpg"]);
    for source in ["/DCIM/Camera/a.jpg", "/DCIM/Camera"] {
        house.ends(&format!("{ANN} file mv {source} /home/ann/"), 5, "/DCIM/.thumbnails");
    }
    for source in ["/DCIM/.thumbnails", "/DCIM/Camera/a.jpg"] {
        house.says(&format!("{ANN} file mv {source} /home/ann/"));
    }
    assert!(house.paths("/").is_empty());
}

#[test]
fn sidecar_of_a_hidden_photo_is_left_out_unless_it_comes_with_another_photo() {
    let house = household();
    house.says("camera add /roll");
    house.user.write("a.xmp", "rated");
    house.put("/nas/a.jpg", "secret");
    house.put("/nas/a.xmp", "rated");
    house.says(&format!("{ANN} file hide /nas/a.jpg"));
    house.ends(&format!("{ANN} file put a.xmp /roll/"), 0, "left out 1 file");
    house.put("/roll/b.jpg", "another photo");
    house.says(&format!("{ANN} file put a.xmp /roll/b.xmp"));
    assert_eq!(house.paths("/"), ["/roll/b.jpg", "/roll/b.xmp"]);
}
