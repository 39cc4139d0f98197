//! Tests that a photo's companions follow it into a private folder.

use super::{
    HEIC, PHOTO,
    timeline::{ANN, HEIC_TAKEN, clip, timeline},
};
use althing_harness::House;
use serde_json::json;

fn household() -> House {
    let house = House::new();
    house.says("token new ann --role household --out ann.token");
    house.says("private add /home/ann ann");
    house
}

fn assert_private(house: &House, path: &str, content: &str) {
    assert_eq!(house.bytes(&format!("{ANN} file get /home/ann/{path}")), content.as_bytes());
}

#[test]
fn every_move_operation_takes_companions_along_and_renames_them() {
    let house = household();
    let names = ["@eaDir/NAME.jpg/XL.jpg", ".@__thumb/s800NAME.jpg", "NAME.xmp", "NAME.jpg"];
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

    // Older clients move a folder file by file.
    let input = json!({"from": "/nas/@eaDir/a.jpg/XL.jpg", "to": "/home/ann/@eaDir/a.jpg/XL.jpg"});
    house.says(&format!("{ANN} ops call action:capsule.move.v1 '{input}'"));
    assert_private(&house, "@eaDir/a.jpg/XL.jpg", "@eaDir/a.jpg/XL.jpg");

    house.says(&format!("{ANN} file mv /home/ann/a.jpg /nas/"));
    assert_eq!(house.paths("/nas/"), ["/nas/a.jpg"]);
}

#[test]
fn videos_and_raw_files_follow_only_on_evidence() {
    let house = household();
    house.put("/roll/a.heic", HEIC);
    house.put("/roll/a.mov", clip(HEIC_TAKEN));
    house.put("/roll/@eaDir/a.mov/XL.jpg", "preview");
    // The name makes these raw files, and the content dates them.
    house.put("/roll/a.dng", HEIC);
    house.put("/roll/a.nef", PHOTO);
    timeline(&house, ANN, "/roll");
    house.ends(&format!("{ANN} file mv /roll/a.heic /home/ann/"), 0, "4 files");
    assert_eq!(house.paths("/roll/"), ["/roll/a.nef"]);
}
