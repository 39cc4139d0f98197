//! Tests that a photo and its companions stay tied when one of them gets new content.

use super::{
    HEIC, PHOTO,
    hiding::{household, put_all, with_ann},
    timeline::{ANN, HEIC_TAKEN, clip, timeline},
};
use althing_harness::{House, User};
use serde_json::json;

#[test]
fn edited_photo_is_hidden_with_its_former_companions_but_an_edited_copy_is_not() {
    let house = household();
    put_all(&house, "/nas", &["a.jpg", "._a.jpg", "b.jpg", "._b.jpg"]);
    house.says("file mv /nas/a.jpg /trip/");
    house.says("file cp /nas/b.jpg /trip/");
    for path in ["/trip/a.jpg", "/trip/b.jpg"] {
        house.put(path, "rotated");
        house.put(path, "cropped");
        house.says(&format!("{ANN} file mv {path} /home/ann/"));
    }
    assert_eq!(house.paths("/"), ["/nas/._b.jpg", "/nas/b.jpg"]);
}

/// The ways in which programs save a file.
#[derive(Clone, Copy, Debug)]
enum Save {
    Overwrite,
    RenameDraft,
    DeleteFirst,
    DeleteAndReserve,
}

impl Save {
    const ALL: [Self; 4] =
        [Self::Overwrite, Self::RenameDraft, Self::DeleteFirst, Self::DeleteAndReserve];

    fn run(self, house: &House, path: &str, content: impl AsRef<[u8]>) {
        match self {
            Self::Overwrite => house.put(path, content),
            Self::RenameDraft => {
                house.put("/draft", content);
                house.says(&format!("file mv /draft {path} --replace"));
            }
            Self::DeleteFirst => {
                house.says(&format!("file rm {path}"));
                house.put(path, content);
            }
            Self::DeleteAndReserve => {
                Self::DeleteFirst.run(house, path, "");
                house.put(path, content);
            }
        }
    }
}

fn forget_old_versions(house: &House) {
    house.says("file empty-trash / --yes");
    house.says("file gc");
}

#[test]
fn edited_raw_file_is_hidden_with_its_photo() {
    let edited = [HEIC, b"developed"].concat();
    let afterwards: [fn(&House); 3] = [
        |_| {},
        forget_old_versions,
        |house| {
            house.says("file mv /raws /archive");
            forget_old_versions(house);
        },
    ];
    let house = household();
    for save in Save::ALL {
        for (case, then) in afterwards.iter().enumerate() {
            let name = format!("{save:?}-{case}");
            house.put(&format!("/roll/{name}.heic"), HEIC);
            house.put(&format!("/roll/{name}.dng"), HEIC);
            house.says(&format!("file mv /roll/{name}.dng /raws/"));
            save.run(&house, &format!("/raws/{name}.dng"), &edited);
            then(&house);
            house.says(&format!("{ANN} file mv /roll/{name}.heic /home/ann/"));
            assert_eq!(house.paths("/"), [""; 0]);
            assert_eq!(house.bytes(&format!("{ANN} file get /home/ann/{name}.dng")), edited);
        }
    }
}

#[test]
fn raw_file_is_hidden_although_an_edit_changed_its_time() {
    let house = household();
    house.put("/roll/a.heic", HEIC);
    house.put("/roll/a.dng", HEIC);
    timeline(&house, ANN, "/");
    house.says("file mv /roll/a.dng /raws/");
    house.put("/raws/a.dng", PHOTO);
    forget_old_versions(&house);
    house.says(&format!("{ANN} file mv /roll/a.heic /home/ann/"));
    assert_eq!(house.paths("/"), [""; 0]);
}

#[test]
fn shot_is_hidden_whole_after_one_of_its_clocks_was_corrected_in_place() {
    let house = household();
    for save in Save::ALL {
        for (edited, hidden) in
            [("dng", "heic"), ("heic", "heic"), ("heic", "dng"), ("mov", "heic")]
        {
            let name = format!("{save:?}-{edited}-{hidden}");
            house.put(&format!("/roll/{name}.heic"), HEIC);
            house.put(&format!("/roll/{name}.dng"), HEIC);
            if hidden == "heic" {
                house.put(&format!("/roll/{name}.mov"), clip(HEIC_TAKEN));
            }
            timeline(&house, ANN, "/roll/");
            let corrected = if edited == "mov" { clip(HEIC_TAKEN + 600) } else { PHOTO.to_vec() };
            save.run(&house, &format!("/roll/{name}.{edited}"), corrected);
            forget_old_versions(&house);
            house.says(&format!("{ANN} file cp /roll/{name}.{hidden} /home/ann/"));
            house.says(&format!("{ANN} file rm /roll/{name}.{hidden}"));
            assert_eq!(house.paths("/"), [""; 0]);
        }
    }
}

#[test]
fn edit_in_place_does_not_join_two_shots_of_the_same_name() {
    let house = household();
    for save in Save::ALL {
        house.put(&format!("/roll/{save:?}.heic"), HEIC);
        house.put(&format!("/roll/{save:?}.dng"), PHOTO);
        timeline(&house, ANN, "/roll/");
        save.run(&house, &format!("/roll/{save:?}.dng"), [PHOTO, b"developed"].concat());
        house.ends(&format!("{ANN} file mv /roll/{save:?}.heic /home/ann/"), 0, "moved 1 file");
    }
}

#[test]
fn export_with_ties_of_its_own_inherits_those_of_the_photo_that_it_replaces() {
    let house = household();
    for (name, content, companion) in [("dated", PHOTO, "heic.xmp"), ("paired", HEIC, "nef")] {
        house.put(&format!("/roll/{name}.heic"), HEIC);
        house.put(&format!("/roll/{name}.dng"), HEIC);
        house.put(&format!("/roll/._{name}.heic"), "attributes");
        house.put(&format!("/exports/{name}.heic"), [content, b"edited"].concat());
        house.put(&format!("/exports/{name}.{companion}"), [content, b"beside"].concat());
        timeline(&house, ANN, "/");
        house.says(&format!("file mv /roll/{name}.heic /trip/"));
        house.says(&format!("file mv /exports/{name}.heic /trip/ --replace"));
        house.says(&format!("{ANN} file mv /trip/{name}.heic /home/ann/"));
        assert_eq!(house.paths("/"), [""; 0]);
    }
}

#[test]
fn edit_before_the_first_reading_does_not_leave_a_raw_file_behind() {
    let mut house = with_ann(House::of(User::new(), &["--set", "ai.run_models=false"]));
    for (name, raw) in [("a", HEIC), ("b", HEIC), ("other", PHOTO)] {
        house.put(&format!("/roll/{name}.heic"), HEIC);
        house.put(&format!("/roll/{name}.dng"), raw);
        house.says(&format!("file mv /roll/{name}.dng /raws/"));
    }
    house.put("/raws/a.dng", PHOTO);
    house.put("/roll/b.heic", PHOTO);
    forget_old_versions(&house);
    house.down();
    house.up(&["--set", "ai.run_models=true"]);
    for name in ["a", "b", "other"] {
        house.says(&format!("{ANN} file mv /roll/{name}.heic /home/ann/"));
    }
    assert_eq!(house.paths("/"), ["/raws/other.dng"]);
}

#[test]
fn backups_that_an_editor_left_are_hidden_too() {
    let house = household();
    house.put("/roll/a.heic", HEIC);
    house.put("/roll/a.dng", HEIC);
    house.says("file mv /roll/a.dng /raws/");
    for path in ["/raws/a.dng", "/roll/a.heic"] {
        house.says(&format!("file mv {path} {path}_original"));
        house.put(path, [HEIC, b"edited"].concat());
    }
    house.put("/raws/a.dng_exiftool_tmp", "half");
    put_all(&house, "/roll", &["a.xmp", "a.xmp_original", "a.heic.xmp~"]);
    house.says(&format!("{ANN} file mv /roll/a.heic /home/ann/"));
    assert_eq!(house.paths("/"), [""; 0]);
    assert_eq!(house.bytes(&format!("{ANN} file get /home/ann/a.dng_original")), HEIC);
}

#[test]
fn backup_of_a_sidecar_that_was_left_behind_is_hidden_too() {
    let house = household();
    put_all(&house, "/roll", &["a.jpg", "a.png", "a.xmp"]);
    house.says("file mv /roll/a.jpg /trip/");
    house.says("file mv /roll/a.xmp /sidecars/");
    put_all(&house, "/sidecars", &["a.xmp", "a.xmp_original"]);
    house.says(&format!("{ANN} file mv /trip/a.jpg /home/ann/"));
    assert_eq!(house.paths("/"), ["/roll/a.png"]);
    assert_eq!(house.bytes(&format!("{ANN} file get /home/ann/a.xmp_original")), b"a.xmp_original");
}

#[test]
fn photo_and_sidecar_stay_tied_however_both_are_saved() {
    let house = household();
    for save in Save::ALL {
        for keeps_trash in [true, false] {
            let name = format!("{save:?}-{keeps_trash}");
            put_all(&house, "/nas", &[&format!("{name}.jpg"), &format!("._{name}.jpg")]);
            house.says(&format!("file mv /nas/{name}.jpg /trip/"));
            house.says(&format!("file mv /nas /{name}"));
            for content in ["first", "second"] {
                save.run(&house, &format!("/{name}/._{name}.jpg"), content);
                save.run(&house, &format!("/trip/{name}.jpg"), content);
            }
            if !keeps_trash {
                forget_old_versions(&house);
            }
            house.says(&format!("{ANN} file mv /trip/{name}.jpg /home/ann/"));
            assert_eq!(house.paths("/"), [""; 0]);
            let trash = house.says("file list --deleted -r /");
            assert!(!trash.contains(&name), "{trash}");
        }
    }
}

#[test]
fn edited_sidecar_is_hidden_although_a_copy_of_the_old_one_exists() {
    let house = household();
    put_all(&house, "/nas", &["a.jpg", "._a.jpg"]);
    house.says("file mv /nas/a.jpg /trip/");
    house.says("file cp /nas/._a.jpg /old/");
    house.put("/nas/._a.jpg", "tagged");
    house.says(&format!("{ANN} file mv /trip/a.jpg /home/ann/"));
    assert_eq!(house.paths("/"), [""; 0]);
}

#[test]
fn what_another_photo_wrote_over_a_companion_stays() {
    let house = household();
    let names = ["._a.heic", "a.dng", "a.heic", "a.xmp"];
    let put_roll = |content| names.map(|name| house.put(&format!("/roll/{name}"), content));
    put_roll(HEIC);
    house.says("file mv /roll/a.heic /trip/");
    put_roll(PHOTO);
    house.says("file mv /roll /archive");
    house.says(&format!("{ANN} file mv /trip/a.heic /home/ann/"));
    assert_eq!(house.paths("/"), names.map(|name| format!("/archive/{name}")));
}

#[test]
fn raw_file_that_takes_the_place_of_another_shots_does_not_join_the_two() {
    let house = household();
    for (case, (is_deleted_first, hidden)) in [
        (false, "/raws/a.dng"),
        (true, "/raws/a.dng"),
        (false, "/first/a.heic"),
        (true, "/first/a.heic"),
    ]
    .into_iter()
    .enumerate()
    {
        for (roll, content) in [("first", HEIC), ("second", PHOTO)] {
            house.put(&format!("/{case}/{roll}/a.heic"), content);
            house.put(&format!("/{case}/{roll}/a.dng"), content);
            house.put(&format!("/{case}/{roll}/a.xmp"), roll);
        }
        timeline(&house, ANN, "/");
        house.says(&format!("file mv /{case}/first/a.dng /{case}/raws/"));
        if is_deleted_first {
            house.says(&format!("file rm /{case}/raws/a.dng"));
        }
        house.says(&format!("file mv /{case}/second/a.dng /{case}/raws/ --replace"));
        house.says(&format!("{ANN} file mv /{case}{hidden} /home/ann/{case}/"));
        let left: &[_] = match hidden {
            "/raws/a.dng" => &["first/a.heic", "first/a.xmp"],
            _ => &["raws/a.dng", "second/a.heic", "second/a.xmp"],
        };
        let left = Vec::from_iter(left.iter().map(|path| format!("/{case}/{path}")));
        assert_eq!(house.paths(&format!("/{case}/")), left);
    }
}

#[test]
fn sidecar_that_a_policy_rewrote_is_still_found_and_its_tie_ends_with_the_photo() {
    let house = household();
    house.user.write("plain.yaml", "encryption: none");
    house.says("policy set /plain plain.yaml");
    put_all(&house, "/plain", &["a.jpg", "a.png", "a.xmp"]);
    house.says("file mv /plain/a.jpg /trip/");
    house.says("file mv /plain/a.xmp /sidecars/");
    forget_old_versions(&house);
    house.says(&format!("{ANN} file mv /trip/a.jpg /home/ann/"));
    assert_eq!(house.paths("/"), ["/plain/a.png"]);

    let ties = || house.json("kv list /.althing/nodes/ties/ --all")["items"].clone();
    forget_old_versions(&house);
    assert_eq!(ties().as_array().unwrap().len(), 1);
    house.says(&format!("{ANN} file mv /home/ann/a.jpg /trip/"));
    house.says("file rm /trip/a.jpg");
    forget_old_versions(&house);
    assert_eq!(ties(), json!([]));
}

#[test]
fn photo_that_a_policy_rewrote_still_knows_its_companions() {
    let house = household();
    house.user.write("plain.yaml", "encryption: none");
    house.says("policy set /plain plain.yaml");
    put_all(&house, "/plain", &["a.jpg", "._a.jpg"]);
    house.says("file mv /plain/a.jpg /plain/b.jpg");
    house.says("file mv /plain/b.jpg /trip/");
    house.says("file gc");
    house.says(&format!("{ANN} file mv /trip/b.jpg /home/ann/"));
    assert_eq!(house.paths("/"), [""; 0]);
}
