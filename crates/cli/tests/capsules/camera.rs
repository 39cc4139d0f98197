//! Tests that a repeated upload to a camera folder adds only new photos.

use althing_harness::House;
use std::{fs, process::Command};

pub(crate) const AS_ANN: &str = "--token-file ann.token";
const INGEST: &str = "ingest roll --contents --prefix /photos/cam";

/// A realm with Ann's private folder `/ann`, and five photos in the local folder `roll`.
pub(crate) fn with_roll() -> House {
    let house = House::new();
    house.says("token new ann --role household --out ann.token");
    house.says("private add /ann ann");
    for name in ["hidden", "destroyed", "deleted", "2026/sorted", "kept"] {
        house.user.write(&format!("roll/{name}.jpg"), name);
    }
    house
}

/// Leaves only `kept.jpg` in `/photos/cam`.
pub(crate) fn tidy(house: &House) {
    house.says(&format!("{AS_ANN} file mv /photos/cam/hidden.jpg /ann/"));
    house.says("file rm /photos/cam/destroyed.jpg --for-good --yes");
    house.says("file rm /photos/cam/deleted.jpg");
    house.says("file mv /photos/cam/2026/sorted.jpg /photos/album/");
}

/// The files in `/photos/cam`, relative to it.
pub(crate) fn photos(house: &House) -> Vec<String> {
    let files = house.paths("/photos/cam/").into_iter().filter(|path| !path.ends_with('/'));
    files.map(|path| path.replace("/photos/cam/", "")).collect()
}

#[test]
fn file_put_adds_only_new_photos_and_names_the_others() {
    let house = with_roll();
    house.says("camera add /photos/cam");
    house.says("file put roll /photos/cam");
    tidy(&house);
    house.says("realm-keys rotate");
    house.user.write("roll/new.jpg", "new");
    house.user.write("roll/renamed.jpg", "hidden");
    let said = house.says("file put roll /photos/cam");
    for line in ["put 1 file", "skipped 1 file", "left out 5", "not stored: /photos/cam/hidden.jpg"]
    {
        assert!(said.contains(line), "{said}");
    }
    assert_eq!(photos(&house), ["kept.jpg", "new.jpg"]);

    house.says("file put roll/destroyed.jpg /photos/cam/ --again");
    house.says("file undelete /photos/cam/deleted.jpg");
    assert_eq!(photos(&house), ["deleted.jpg", "destroyed.jpg", "kept.jpg", "new.jpg"]);

    house.says("camera remove /photos/cam");
    assert_eq!(house.json("file put roll /photos/cam")["capsules"], 7);
}

#[test]
fn an_http_put_says_that_it_was_left_out() {
    let house = House::new();
    house.says("camera add /photos/cam");
    let token = String::from_utf8(house.read("data/callers/local.token")).unwrap();
    let put = |query: &str| {
        let url = format!("{}/v1/capsules/photos/cam/a.jpg{query}", house.url);
        let args = ["-sf", "-XPUT", "-d", "photo", "--oauth2-bearer", token.trim(), &url];
        String::from_utf8(Command::new("curl").args(args).output().unwrap().stdout).unwrap()
    };
    assert!(put("").contains("index"));
    assert_eq!(put(""), r#"{"left_out":"present"}"#);
    house.says("file rm /photos/cam/a.jpg");
    assert_eq!(put(""), r#"{"left_out":"removed"}"#);
    assert!(put("?again=true").contains("index"));
}

#[test]
fn ingest_neither_undoes_tidying_nor_replaces_nor_deletes() {
    let house = with_roll();
    house.says(INGEST);
    house.says("camera add /photos/cam");
    tidy(&house);
    house.user.write("roll/kept.jpg", "from another card");
    for added in [1, 0] {
        let summary = house.json(INGEST);
        assert!(summary["added"] == added && summary["left_out"] == 4, "{summary}");
    }
    fs::remove_file(house.user.path("roll/kept.jpg")).unwrap();
    house.says(&format!("{INGEST} --delete"));
    assert_eq!(photos(&house), ["kept (2).jpg", "kept.jpg"]);
    assert_eq!(house.says("file get /photos/cam/kept.jpg"), "kept");
}

#[test]
fn a_private_camera_folder_shows_others_nothing() {
    let house = with_roll();
    house.ends("camera add /ann/secret", 4, "/ann");
    house.says(&format!("{AS_ANN} camera add /ann/secret"));
    house.says(&format!("{AS_ANN} file put roll /ann/secret"));
    assert!(house.says(&format!("{AS_ANN} camera list")).contains("secret"));
    assert!(!house.says("camera list").contains("secret"));
    house.ends("camera list", 0, "private camera folders are not listed");
    let records = house.says("kv list /.althing/nodes/camera/ --all");
    assert!(records.contains("/contents/"), "{records}");
    assert!(!records.contains("secret") && !records.contains("kept"), "{records}");
}

#[test]
fn what_was_hidden_or_deleted_before_stays_out() {
    let house = with_roll();
    house.says(INGEST);
    tidy(&house);
    // Lets the trash catch up. Otherwise the folder may also learn of the last move.
    house.says("file list --deleted");
    house.says("camera add /photos/cam");
    house.says("file put roll /photos/cam");
    assert_eq!(photos(&house), ["2026/sorted.jpg", "destroyed.jpg", "kept.jpg"]);
}

#[test]
fn a_phone_is_listed_by_the_names_of_its_password() {
    let house = with_roll();
    house.says("password new pixel --camera /photos/cam --shared");
    house.says(&format!("{AS_ANN} password new pixel --camera /photos/cam --shared"));
    let passwords = house.json("password list");
    let listed = house.says("camera list");
    for (at, person) in ["ann", "local"].into_iter().enumerate() {
        assert_eq!(passwords["passwords"][at]["person"], person);
        assert!(listed.contains(&format!(" {person}/pixel never")), "{listed}");
    }
}
