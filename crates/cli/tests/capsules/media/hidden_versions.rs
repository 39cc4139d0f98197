//! Tests that a file's earlier versions are hidden with it.

use super::{
    hiding::{household, put_all},
    timeline::ANN,
};
use althing_harness::words;
use std::fs;
use walkdir::WalkDir;

#[test]
fn earlier_versions_are_hidden_by_a_move_but_not_by_a_private_copy() {
    let house = household();
    for content in ["uncropped", "cropped"] {
        house.put("/nas/hidden.jpg", content);
        house.put("/nas/shared.jpg", content);
    }
    house.says(&format!("{ANN} file mv /nas/hidden.jpg /home/ann/"));
    house.says(&format!("{ANN} file cp /nas/shared.jpg /home/ann/"));
    house.says("file mv /nas/shared.jpg /nas/renamed.jpg");
    house.says("file undelete /nas --all --replace");
    assert_eq!(house.paths("/nas/"), ["/nas/renamed.jpg"]);
    assert_eq!(house.bytes("file get /nas/renamed.jpg"), b"uncropped");
    assert!(house.says("file empty-trash /nas --yes --json").contains("/home/ann"));
    house.says(&format!("{ANN} file undelete /nas/hidden.jpg --widen"));
    assert_eq!(house.bytes("file get /nas/hidden.jpg"), b"uncropped");
}

#[test]
fn restoring_a_folder_leaves_out_what_its_holder_has_hidden() {
    let house = household();
    put_all(&house, "/nas", &["copied.jpg", "edited.jpg", "edited.xmp", "lost.jpg"]);
    house.put("/nas/edited.jpg", "cropped");
    house.says("file rm /nas/edited.xmp");
    house.says("file rm /nas/lost.jpg");
    house.says(&format!("{ANN} file mv /nas/edited.jpg /home/ann/"));
    house.says(&format!("{ANN} file cp /nas/copied.jpg /home/ann/"));
    house.says(&format!("{ANN} file rm /nas/copied.jpg"));

    house.ends(&format!("{ANN} file undelete /nas"), 0, "left 3 files in the trash");
    assert_eq!(house.paths("/nas/"), ["/nas/lost.jpg"]);
    house.ends(&format!("{ANN} file undelete /nas"), 5, "add --widen\n  /nas/copied.jpg");
    house.ends("file undelete /nas --widen", 3, "nothing here to bring back");
    house.ends(&format!("{ANN} file undelete /nas/copied.jpg"), 5, "add --widen");
    house.ends(&format!("{ANN} file undelete /nas --widen"), 0, "brought back 3 files");
}

#[test]
fn versions_from_before_a_rename_are_hidden_too() {
    let house = household();
    house.put("/nas/a.jpg", "first");
    house.put("/nas/a.jpg", "second");
    house.says("file mv /nas/a.jpg /nas/b.jpg");
    house.put("/nas/b.jpg", "third");
    house.says("file mv /nas /album");
    house.says("file mv /album/b.jpg /album/c.jpg");
    house.says(&format!("{ANN} file mv /album/c.jpg /home/ann/"));
    assert!(!house.says("file list --deleted").contains(".jpg"));
    let versions = house.json(&format!("{ANN} file versions /album/c.jpg")).to_string();
    assert_eq!(versions.matches("deleted_us").count(), 2, "{versions}");
    house.says(&format!("{ANN} file undelete /album --widen"));
    assert_eq!(house.bytes("file get /album/c.jpg"), b"second");
}

#[test]
fn hiding_a_copy_leaves_the_history_of_the_original() {
    let house = household();
    house.put("/nas/report", "first");
    house.put("/nas/report", "second");
    house.says("file cp /nas/report /nas/copy");
    house.says(&format!("{ANN} file mv /nas/copy /home/ann/"));
    house.says("file undelete /nas --replace");
    assert_eq!(house.bytes("file get /nas/report"), b"first");
}

#[test]
fn hiding_leaves_the_history_of_a_file_that_had_the_name_before() {
    let house = household();
    house.put("/nas/letter", "first");
    house.put("/nas/letter", "second");
    house.says("file mv /nas/letter /nas/sent");
    house.put("/nas/letter", "Ann's");
    house.says(&format!("{ANN} file mv /nas/letter /home/ann/"));
    house.says("file undelete /nas/sent --replace");
    assert_eq!(house.bytes("file get /nas/sent"), b"first");
}

#[test]
fn owner_restores_a_file_whose_replacement_was_hidden() {
    let house = household();
    house.says("token new ben --role household --out ben.token");
    let names = ["overwritten", "deleted"];
    put_all(&house, "/nas", &names);
    for name in names {
        let path = format!("/nas/{name}");
        if name == "deleted" {
            house.says(&format!("{ANN} file rm {path}"));
        }
        house.put(&path, "junk");
        house.says(&format!("{ANN} file mv {path} /home/ann/"));
        for refused in [
            format!("{ANN} file empty-trash {path} --yes"),
            format!("--token-file ben.token file undelete {path} --widen"),
            format!("file undelete {path}"),
            "file undelete /nas --widen".to_owned(),
        ] {
            assert_ne!(house.user.run_with(&words(&refused), b"").code, 0, "{refused}");
        }
        house.says(&format!("file undelete {path} --widen"));
        assert_eq!(house.bytes(&format!("file get {path}")), name.as_bytes());
    }
}

#[test]
fn versions_under_an_older_name_are_found_across_gaps() {
    let house = household();
    for content in ["second", "third"] {
        house.user.write(content, content);
    }
    let histories: [&[&str]; 6] = [
        &["rm @a", "put second @a", "mv @a @b"],
        &["rm @a", "put second @a", "put third @a", "mv @a @b"],
        &["put second @a", "put second @a", "mv @a @b"],
        &["put second @a", "mv @a @b", "put second @b"],
        &["put second @a", "mv @a @b", "put third @b", "empty-trash @b --yes"],
        &["put second @a", "mv @a @b", "rm @b", "put third @b", "empty-trash @b --yes"],
    ];
    for (number, history) in histories.into_iter().enumerate() {
        let folder = format!("/nas/{number}/");
        house.put(&format!("{folder}a"), "first");
        // A version that a snapshot has stays at the old name.
        house.says(&format!("file snapshot take {folder} before"));
        for step in history {
            house.says(&format!("file {}", step.replace('@', &folder)));
        }
        assert!(house.says("file list --deleted").contains(&folder), "{history:?}");
        house.says(&format!("{ANN} file mv {folder}b /home/ann/{number}"));
        assert!(!house.says("file list --deleted").contains(&folder), "{history:?}");
        house.says(&format!("file undelete {folder}a --widen"));
        assert_eq!(house.paths(&folder), [format!("{folder}a")]);
    }
}

#[test]
fn deleted_companions_are_hidden_with_their_photo() {
    let house = household();
    put_all(&house, "/nas", &["a.jpg.json"]);
    house.says("file rm /nas/a.jpg.json");
    put_all(&house, "/nas", &["a.jpg", "a.dng", "a.png", "a.xmp", "b.xmp"]);
    house.says("file rm /nas/a.dng");
    house.says("file mv /nas/a.jpg /trip/b.jpg");
    house.put("/nas/a.jpg", "another photo");
    house.put("/nas/a.xmp", "of another photo");
    house.put("/trip/@eaDir/b.jpg/XL.jpg", "preview");
    for path in ["/nas/b.xmp", "/trip/@eaDir/b.jpg/XL.jpg"] {
        house.says(&format!("file rm {path}"));
    }
    house.says(&format!("{ANN} file mv /trip/b.jpg /home/ann/"));

    house.says("file undelete / --replace");
    let shared = ["a.jpg", "a.jpg.json", "a.png", "a.xmp", "b.xmp"];
    assert_eq!(house.paths("/"), shared.map(|name| format!("/nas/{name}")));
    assert_eq!(house.bytes("file get /nas/a.xmp"), b"of another photo");
    house.says("file undelete /nas/a.dng --widen");
    house.says(&format!("{ANN} file undelete /trip --widen"));
    assert_eq!(house.bytes("file get /trip/@eaDir/b.jpg/XL.jpg"), b"preview");
}

#[test]
fn hiding_a_copy_leaves_the_deleted_companions_of_the_original_and_names_it() {
    let house = household();
    put_all(&house, "/nas", &["a.jpg", "a.xmp"]);
    house.says("file rm /nas/a.xmp");
    house.says("file cp /nas/a.jpg /album/");
    house.ends(&format!("{ANN} file mv /album /home/ann/"), 0, "open to others: /nas/a.jpg");
    house.says("file undelete /nas --all");
    assert_eq!(house.paths("/"), ["/nas/a.jpg", "/nas/a.xmp"]);
}

#[test]
fn health_and_verify_do_not_give_away_a_hidden_files_old_name() {
    let house = household();
    house.says("token new ben --role household --out ben.token");
    for path in ["/nas/secret.jpg", "/nas/open.jpg"] {
        house.put(path, format!("{path}, uncropped"));
        house.put(path, format!("{path}, cropped"));
    }
    house.says(&format!("{ANN} file mv /nas/secret.jpg /home/ann/"));
    let chunks = WalkDir::new(house.user.path("data/capsules/chunks")).into_iter().flatten();
    for chunk in chunks.filter(|it| it.file_type().is_file()) {
        fs::write(chunk.path(), "rot").unwrap();
    }
    house.says("grant ben sys/verify");
    let verified = house.run("--token-file ben.token file verify");
    assert_eq!(verified.code, 1);
    let verified = verified.out + &verified.err;
    assert!(verified.contains("/nas/open.jpg") && !verified.contains("secret"), "{verified}");
    house.ends("file verify", 1, "/home/ann/secret.jpg");
    let health = |token: &str| house.run(&format!("{token} file health")).out;
    let of_ben = health("--token-file ben.token");
    assert!(of_ben.contains("/nas/open.jpg") && !of_ben.contains("secret"), "{of_ben}");
    assert!(health(ANN).contains("/home/ann/secret.jpg"));
}
