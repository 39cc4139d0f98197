//! Tests that the commands name the files that stay open, and those that go along from elsewhere.

use super::{
    HEIC, PHOTO,
    following::put_shot,
    hiding::{household, with_ann},
    timeline::{ANN, timeline},
};
use althing_harness::{House, Ran, User};

const STAYS: &str = "stays open to others";

/// Returns the paths that follow these `words` in the notes of a successful command.
fn named(ran: &Ran, words: &str) -> Vec<String> {
    assert_eq!(ran.code, 0, "{ran:?}");
    let lines = ran.out.lines().chain(ran.err.lines());
    let notes = lines.filter_map(|line| line.split_once(&format!("{words}: ")));
    notes.map(|(_, path)| path.to_owned()).collect()
}

#[test]
fn hiding_names_a_former_namesake_that_stays_but_none_that_follows_or_is_private() {
    let house = household();
    house.says("private add /home/owner local");
    for (name, content) in [("a.heic", HEIC), ("a.dng", HEIC), ("a.nef", PHOTO), ("a.cr2", PHOTO)] {
        house.put(&format!("/roll/{name}"), [content, name.as_bytes()].concat());
    }
    timeline(&house, ANN, "/");
    house.says("file mv /roll/a.dng /raws/b.dng");
    house.says("file mv /roll/a.nef /raws/c.nef");
    house.says("file mv /roll/a.cr2 /home/owner/");
    for path in ["/raws/b.dng", "/raws/c.nef"] {
        house.put(path, [PHOTO, path.as_bytes()].concat());
    }
    let ran = house.run(&format!("{ANN} file mv /roll/a.heic /home/ann/"));
    assert_eq!(named(&ran, STAYS), ["/raws/c.nef"]);
    assert_eq!(house.paths("/raws/"), ["/raws/c.nef"]);
}

#[test]
fn hiding_names_the_namesakes_that_stay() {
    let house = household();
    let staying = ["A.dng", "a (2).dng", "a (2).heic", "a.nef"];
    for name in ["a.heic", "a.dng", "A.dng", "a (2).dng", "a (2).heic", "ab.dng"] {
        house.put(&format!("/roll/{name}"), [HEIC, name.as_bytes()].concat());
    }
    house.put("/roll/a.nef", PHOTO);
    house.put("/roll/a (3).heic", PHOTO);
    timeline(&house, ANN, "/");
    let ran = house.run(&format!("{ANN} file mv /roll/a.heic /home/ann/"));
    assert_eq!(named(&ran, STAYS), staying.map(|name| format!("/roll/{name}")));
}

#[test]
fn hiding_names_what_goes_along_from_elsewhere_and_what_was_uploaded_again() {
    let house = household();
    let put = |path: &str, content: &[u8]| house.put(path, [content, path.as_bytes()].concat());
    for path in ["/roll/a.heic", "/roll/a.dng", "/again/A.dng", "/small/a.heic"] {
        put(path, HEIC);
    }
    house.says("file mv /roll/a.dng /raws/b.dng");
    put("/roll/a.nef", HEIC);
    for path in ["/raws/b.DNG", "/other/a.dng"] {
        put(path, PHOTO);
    }
    timeline(&house, ANN, "/");
    let ran = house.run(&format!("{ANN} file mv /roll/a.heic /home/ann/"));
    assert_eq!(named(&ran, "goes along"), ["/raws/b.dng"]);
    assert_eq!(named(&ran, STAYS), ["/again/A.dng", "/raws/b.DNG", "/small/a.heic"]);
}

#[test]
fn hiding_names_drafts_exports_and_an_original_that_was_kept() {
    let house = household();
    let put = |path: &str, content: &[u8]| house.put(path, [content, path.as_bytes()].concat());
    for path in ["/roll/a1.jpg", "/roll/a1.dng", "/roll/a1-edit.jpg", "/roll/a12.jpg"] {
        put(path, PHOTO);
    }
    put("/roll/a1-other.jpg", HEIC);
    let hour = PHOTO.windows(9).position(|bytes| bytes == b" 14:00:00").unwrap();
    put("/exports/a1.jpg", &[&PHOTO[..hour], b" 15", &PHOTO[hour + 3..]].concat());
    house.says("file mv /roll/a1.jpg /roll/original.jpg");
    house.put("/roll/a1.jpg", [PHOTO, b"edited"].concat());
    timeline(&house, ANN, "/");
    let ran = house.run(&format!("{ANN} file mv /roll/a1.jpg /home/ann/"));
    assert_eq!(named(&ran, STAYS), ["/exports/a1.jpg", "/roll/a1-edit.jpg", "/roll/original.jpg"]);
}

#[test]
fn making_a_folder_private_names_what_shows_its_photos_elsewhere() {
    let house = household();
    for number in 0..250 {
        house.user.write(&format!("notes/{number}"), "");
    }
    house.says("file put notes /photos/roll/0/");
    put_shot(&house);
    house.says("file mv /photos/roll/a.dng /raws/");
    house.put("/raws/a.dng.xmp", "position");
    house.says("file cp /photos/roll/a.nef /album/");
    let open =
        ["/album/a.nef", "/processed_photos/roll/a.heic.jpg", "/raws/a.dng", "/raws/a.dng.xmp"];
    let mut named = named(&house.run("private add /photos/roll ann"), STAYS);
    named.sort();
    named.dedup();
    assert_eq!(named, open);
}

#[test]
fn making_a_folder_private_names_a_former_namesake_that_cannot_be_read() {
    let house = with_ann(House::of(User::new(), &["--set", "ai.run_models=false"]));
    house.put("/roll/a.heic", HEIC);
    house.put("/roll/a.dng", [HEIC, b"raw"].concat());
    house.says("file mv /roll/a.dng /raws/b.dng");
    let refused = house.run(&format!("{ANN} file mv /roll/a.heic /home/ann/"));
    assert!(refused.code != 0 && !refused.err.contains(STAYS), "{refused:?}");
    assert_eq!(named(&house.run("private add /roll ann"), STAYS), ["/raws/b.dng"]);
}
