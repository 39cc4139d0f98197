//! Tests that previews and sidecars do not give a photo away from its old name.

use super::{
    hiding::{household, put_all},
    timeline::ANN,
};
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
