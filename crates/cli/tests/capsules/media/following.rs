//! Tests that previews and sidecars do not give a photo away from its old name.

use super::{
    HEIC, PHOTO,
    hiding::{household, put_all},
    timeline::{ANN, HEIC_TAKEN, clip},
};
use althing_harness::House;
use serde_json::json;

#[test]
fn renamed_photo_is_hidden_with_its_companions() {
    let house = household();
    put_all(&house, "/nas", &["a.jpeg", "@eaDir/a.jpeg/XL.jpg", "a.jpeg.json", "a.xmp"]);
    house.ends("file mv /nas/a.jpeg /nas/a.jpg", 0, "3 files");
    house.ends("file mv /nas/a.jpg /trip/b.jpg", 0, "4 files");
    let again = json!({"from": "/nas/a.xmp", "to": "/trip/b.xmp"});
    house.says(&format!("ops call action:vdfs.move_files.v1 '{again}'"));
    house.ends(&format!("{ANN} file mv /trip/b.jpg /home/ann/"), 0, "4 files");
    assert!(house.paths("/").is_empty());
}

#[test]
fn renamed_photo_is_hidden_with_its_shortened_or_numbered_takeout_file() {
    let house = household();
    for names @ [photo, _] in [
        ["PXL_20220814_100000000.jpg", "PXL_20220814_100000000.jpg.supplemental-metada.json"],
        ["a(1).jpg", "a.jpg(1).json"],
    ] {
        put_all(&house, "/nas", &names);
        house.says(&format!("file mv /nas/{photo} /nas/beach.jpg"));
        house.says(&format!("{ANN} file mv /nas/beach.jpg /home/ann/{photo}"));
        assert_eq!(house.paths("/nas/"), [""; 0]);
    }
}

#[test]
fn photo_renamed_by_a_copy_and_a_delete_is_hidden_with_its_old_previews() {
    let house = household();
    put_all(&house, "/nas", &["a.jpg", "@eaDir/a.jpg/XL.jpg", "a.jpg.xmp"]);
    house.says("file cp /nas/a.jpg /nas/b.jpg");
    house.says("file rm /nas/a.jpg");
    house.says("file empty-trash /nas --yes");
    house.says(&format!("{ANN} file mv /nas/b.jpg /home/ann/"));
    assert_eq!(house.paths("/"), [""; 0]);
    assert_eq!(house.bytes(&format!("{ANN} file get /home/ann/b.jpg.xmp")), b"a.jpg.xmp");
}

#[test]
fn old_previews_are_hidden_even_if_another_photo_has_taken_the_name() {
    let house = household();
    put_all(&house, "/nas", &["a.jpg", "@eaDir/a.jpg/XL.jpg", "a.jpg.xmp"]);
    house.says("file cp /nas/a.jpg /nas/b.jpg");
    house.says("file rm /nas/a.jpg");
    house.put("/nas/a.jpg", "another photo");
    house.put("/nas/a.jpg.xmp", "its position");
    house.says(&format!("{ANN} file mv /nas/b.jpg /home/ann/"));
    assert_eq!(house.paths("/"), ["/nas/a.jpg", "/nas/a.jpg.xmp"]);
    let preview = house.bytes(&format!("{ANN} file get /home/ann/@eaDir/b.jpg/XL.jpg"));
    assert_eq!(preview, b"@eaDir/a.jpg/XL.jpg");
}

/// Stores a Live Photo with all that an ordinary move leaves behind, and `a.nef`, which is of another shot.
pub(super) fn put_shot(house: &House) {
    house.put("/photos/roll/a.heic", HEIC);
    house.put("/photos/roll/a.dng", HEIC);
    house.put("/photos/roll/a.nef", PHOTO);
    house.put("/photos/roll/a.mov", clip(HEIC_TAKEN));
    put_all(house, "/photos/roll", &["._a.heic", "@eaDir/a.mov/XL.jpg", "a.xmp"]);
    house.put("/processed_photos/roll/a.heic.jpg", "small");
}

#[test]
fn what_an_ordinary_move_left_is_hidden_later_by_every_route() {
    for hide in [
        &["file mv /trip/b.heic /home/ann/trip/"][..],
        &["file mv /trip /home/ann/"],
        &["file cp /trip/b.heic /home/ann/trip/", "file rm /trip/b.heic"],
    ] {
        let house = household();
        put_shot(&house);
        house.says("file mv /photos/roll/a.heic /trip/b.heic");
        house.says("file mv /photos/roll /archive");
        for command in hide {
            house.says(&format!("{ANN} {command}"));
        }
        assert_eq!(house.paths("/"), ["/archive/a.nef"], "{hide:?}");
        assert_eq!(house.bytes(&format!("{ANN} file get /home/ann/trip/b.dng")), HEIC);
    }
}

#[test]
fn raw_file_and_video_that_moved_away_are_hidden_with_their_photo() {
    let house = household();
    put_shot(&house);
    for extension in ["dng", "nef", "mov"] {
        house.says(&format!("file mv /photos/roll/a.{extension} /sorted/c.{extension}"));
    }
    house.says(&format!("{ANN} file mv /photos/roll/a.heic /home/ann/"));
    assert_eq!(house.paths("/"), ["/sorted/c.nef"]);
}

#[test]
fn result_of_a_task_is_hidden_after_its_folder_was_renamed() {
    let house = household();
    house.put("/photos/roll/a.jpg", "photo");
    house.put("/processed_photos/roll/a.jpg.jpg", "small");
    house.says("file mv /photos/roll /photos/trip");
    house.says(&format!("{ANN} file mv /photos/trip /home/ann/"));
    assert_eq!(house.paths("/"), [""; 0]);
}

#[test]
fn former_companion_makes_room_for_a_file_of_the_hidden_folder() {
    let house = household();
    put_all(&house, "/nas", &["a.jpg", "a.png", "a.xmp"]);
    house.says("file mv /nas/a.jpg /trip/");
    house.put("/trip/a.xmp", "newer");
    house.ends(&format!("{ANN} file mv /trip /home/ann/"), 0, "3 files");
    assert_eq!(house.bytes(&format!("{ANN} file get /home/ann/trip/a.xmp")), b"newer");
    assert_eq!(house.bytes(&format!("{ANN} file get '/home/ann/trip/a (2).xmp'")), b"a.xmp");
}

#[test]
fn hiding_a_copy_leaves_the_original_its_companions() {
    let house = household();
    put_shot(&house);
    let before = house.paths("/");
    house.says("file cp /photos/roll/a.heic /album/");
    house.says("file cp /photos/roll /second");
    for copy in ["/album/a.heic", "/second"] {
        house.says(&format!("{ANN} file mv {copy} /home/ann/"));
    }
    assert_eq!(house.paths("/"), before);
}

#[test]
fn deleting_a_hidden_photo_that_was_uploaded_again_hides_it_again() {
    let house = household();
    let put_roll = || {
        house.put("/roll/a.heic", HEIC);
        house.put("/roll/a.dng", HEIC);
        house.put("/roll/a.xmp", "position");
    };
    put_roll();
    house.says(&format!("{ANN} file mv /roll/a.heic /home/ann/"));
    put_roll();
    house.says(&format!("{ANN} file rm /roll/a.heic"));
    assert_eq!(house.paths("/"), [""; 0]);
    let trash = house.says("file list --deleted -r /");
    assert!(!trash.contains("/roll/"), "{trash}");
    let own = house.says(&format!("{ANN} file list /home/ann/"));
    assert!(own.contains("a.dng") && !own.contains("(2)"), "{own}");

    // Another photo of that name is simply deleted.
    house.put("/roll/a.heic", PHOTO);
    house.says(&format!("{ANN} file rm /roll/a.heic"));
    house.says("file undelete /roll");
    assert_eq!(house.paths("/"), ["/roll/a.heic"]);
}

#[test]
fn ordinary_move_leaves_what_is_shared_or_more_private() {
    let house = household();
    let staying = ["._a.jpg", "@eaDir/a.jpg/XL.jpg", "a.dng", "a.json", "a.mov", "a.xmp"];
    put_all(&house, "/nas", &staying);
    put_all(&house, "/nas", &["a.jpg", "a.jpg.xmp"]);
    house.says("private add /nas/@eaDir local");
    house.says("file mv /nas/a.jpg /trip/");
    assert_eq!(house.paths("/trip/"), ["/trip/a.jpg", "/trip/a.jpg.xmp"]);
    assert_eq!(house.paths("/nas/"), staying.map(|name| format!("/nas/{name}")));
}

#[test]
fn guest_sees_no_previews_and_no_sidecars_of_a_deleted_photo() {
    let house = household();
    let withheld = [
        "@eaDir/gone.jpg/XL.jpg",
        ".thumbnails/gone.jpg",
        "gone.jpg.xmp",
        "gone.xmp",
        "gone.xmp_original",
        "#recycle/gone.jpg",
        ".trashed-1-gone.jpg",
    ];
    put_all(&house, "/nas", &withheld);
    put_all(&house, "/nas", &["gone.jpg", "b.jpg", "b.jpg.json", "b.xmp"]);
    house.says("share new /nas --positions --out link");
    house.says("file rm /nas/gone.jpg");
    let listed = house.says("--token-file link file list -r /nas");
    assert!(listed.contains("b.xmp") && listed.contains("b.jpg.json"), "{listed}");
    assert!(!listed.contains("gone"), "{listed}");
    for name in withheld {
        let input = json!({"path": format!("/nas/{name}")});
        let read = format!("ops call query:capsule.read.v1 '{input}'");
        house.ends(&format!("--token-file link {read}"), 3, "a link shows no");
        house.says(&format!("{ANN} {read}"));
    }
}

#[test]
fn photo_with_companions_is_not_made_private_in_place() {
    let house = household();
    put_all(&house, "/nas", &["a.png", "@eaDir/a.png/XL.jpg", "b.png", "b.xmp", "c.png"]);
    for name in ["a.png", "b.png"] {
        house.ends(&format!("private add /nas/{name} ann"), 5, "into a private folder");
    }
    house.ends("private add /nas/c.png ann", 0, "is private");
}
