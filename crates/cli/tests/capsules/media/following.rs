//! Tests that previews and sidecars do not give a photo away from its old name.

use super::{
    HEIC, PHOTO,
    hiding::{household, put_all, with_ann},
    timeline::{ANN, HEIC_TAKEN, clip, timeline},
};
use althing_harness::{House, Ran, User};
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
fn put_shot(house: &House) {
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
fn sidecar_that_a_policy_rewrote_is_still_found_and_its_links_end_with_it() {
    let house = household();
    house.user.write("plain.yaml", "encryption: none");
    house.says("policy set /plain plain.yaml");
    put_all(&house, "/plain", &["a.jpg", "a.png", "a.xmp"]);
    house.says("file mv /plain/a.jpg /trip/");
    house.says("file mv /plain/a.xmp /sidecars/");
    forget_old_versions(&house);
    house.says(&format!("{ANN} file mv /trip/a.jpg /home/ann/"));
    assert_eq!(house.paths("/"), ["/plain/a.png"]);

    let links = || house.json("kv list /.althing/nodes/companion-heirs/ --all")["items"].clone();
    assert_eq!(links().as_array().unwrap().len(), 1);
    house.says(&format!("{ANN} file mv /home/ann/a.xmp /sidecars/"));
    house.says("file rm /sidecars/a.xmp");
    forget_old_versions(&house);
    assert_eq!(links(), json!([]));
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
