//! Replays how programs save. The sequences follow published logs and descriptions, not captures of our own.

use super::device::Device;
use althing_harness::House;
use serde_json::json;
use std::{
    io::{Read, Write},
    net::Shutdown,
};

const PHOTO: &[u8] = include_bytes!("../media/1965.jpg");
const ORIGINAL: &str = "The tax return is due at the end of May.";

/// `@` stands for the document's folder. `EMPTY` is a put without a body.
const SAVES: [(&str, &str); 9] = [
    ("append", "PUT @/a.txt"),
    ("sed", "PUT @/sedAbC123; DELETE @/a.txt; MOVE @/sedAbC123 @/a.txt"),
    ("explorer", "LOCK @/a.txt; PUT @/a.txt; UNLOCK @/a.txt"),
    ("finder", "LOCK @/a.txt; EMPTY @/a.txt; PUT @/a.txt; UNLOCK @/a.txt"),
    (
        "gio-on-davfs2",
        "LOCK @/.goutputstream-K3X9Z1; PUT @/.goutputstream-K3X9Z1; \
         UNLOCK @/.goutputstream-K3X9Z1; MOVE @/.goutputstream-K3X9Z1 @/a.txt",
    ),
    (
        "word",
        "EMPTY @/~WRD0000.tmp; LOCK @/~WRD0000.tmp; PUT @/~WRD0000.tmp; UNLOCK @/~WRD0000.tmp; \
         MOVE @/a.txt @/~WRL0001.tmp; MOVE @/~WRD0000.tmp @/a.txt; DELETE @/~WRL0001.tmp",
    ),
    (
        "macos",
        "MKCOL @/a.txt.sb-0c4f77e1-Qx3bTa; PUT @/a.txt.sb-0c4f77e1-Qx3bTa/a.txt; \
         MOVE @/a.txt @/a.txt.sb-0c4f77e1-m2RRkd; MOVE @/a.txt.sb-0c4f77e1-Qx3bTa/a.txt @/a.txt; \
         DELETE @/a.txt.sb-0c4f77e1-m2RRkd; DELETE @/a.txt.sb-0c4f77e1-Qx3bTa/",
    ),
    ("delete-and-rename", "PUT @/lu41x.tmp; DELETE @/a.txt; MOVE @/lu41x.tmp @/a.txt"),
    ("vim", "MOVE @/a.txt @/a.txt~; PUT @/a.txt; DELETE @/a.txt~"),
];

fn replay(device: &Device, steps: &str, content: &str) {
    let mut token = None;
    for step in steps.split("; ") {
        let condition = token.as_ref().map(|token: &String| format!("If: ({token})"));
        let headers = Vec::from_iter(condition.as_deref());
        match step.split_once(' ').unwrap() {
            ("LOCK", path) => token = Some(device.lock(path)),
            ("UNLOCK", path) => device.unlock(path, &token.take().unwrap()),
            ("EMPTY", path) => drop(device.does(&format!("PUT {path}"), &headers, "")),
            ("PUT", _) => drop(device.does(step, &headers, content)),
            _ => drop(device.does(step, &headers, "")),
        }
    }
}

fn edited(addition: &str) -> String {
    format!("{addition}: {ORIGINAL}")
}

fn house_with_ann() -> (House, Device) {
    let house = House::new();
    let ann = Device::of(&house.user, "ann");
    house.says("share allow ann /");
    (house, ann)
}

fn link_file(path: &str) -> String {
    format!("link{}", path.replace('/', "-"))
}

/// Creates a file, which Ann shares.
fn share(house: &House, path: &str) {
    house.user.write("original", ORIGINAL);
    house.says(&format!("file put original {path} --meta topic=tax"));
    house.says(&format!("--token-file ann.token share new {path} --out {}", link_file(path)));
    assert_eq!(guest_reads(house, path).as_deref(), Some(ORIGINAL));
}

fn guest_reads(house: &House, path: &str) -> Option<String> {
    let ran = house.run(&format!("--token-file {} file get {path}", link_file(path)));
    (ran.code == 0).then_some(ran.out)
}

fn trashed(house: &House, folder: &str) -> Vec<String> {
    let page = house.json(&format!("ops call query:trash.list.v1 '{}'", json!({"path": folder})));
    let versions = page["versions"].as_array().unwrap().iter();
    versions.map(|version| version["path"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_saved_document_keeps_its_entry_its_link_and_its_history() {
    let (house, ann) = house_with_ann();
    for (client, steps) in SAVES {
        let folder = format!("/{client}");
        let path = format!("{folder}/a.txt");
        let steps = steps.replace('@', &folder);
        share(&house, &path);
        let before = house.json(&format!("entry show {path}"));
        ann.does(&format!("GET {path}"), &[], "");
        // The UUID is derived at the first save, and stored at the second.
        replay(&ann, &steps, &edited("second"));
        house.says(&format!("sidecar put {path} note paid"));
        replay(&ann, &steps, &edited("third"));

        let after = house.json(&format!("entry show {path}"));
        assert_eq!(after["id"], before["id"], "{client}");
        assert_eq!(after["content_type"], "text/plain", "{client}");
        assert_eq!(house.says(&format!("sidecar get {path} note")), "paid", "{client}");
        assert_eq!(guest_reads(&house, &path), Some(edited("third")), "{client}");
        house.ends(&format!("--json file list -r {folder}/"), 0, "topic");
        assert_eq!(trashed(&house, &folder), [path.as_str(); 2], "{client}");
        house.says(&format!("file undelete {path} --replace"));
        assert_eq!(house.says(&format!("file get {path}")), edited("second"), "{client}");
    }
}

#[test]
fn a_sidecar_that_exiftool_has_saved_is_still_hidden_with_its_photo() {
    let (house, ann) = house_with_ann();
    house.says("private add /home/ann ann");
    for name in ["a.jpg", "a.png", "a.xmp"] {
        house.put(&format!("/d/{name}"), name);
    }
    house.says("file mv /d/a.jpg /d/b.jpg");
    let steps = "MOVE /d/a.xmp /d/a.xmp_original; PUT /d/a.xmp; DELETE /d/a.xmp_original; \
                 MOVE /d/a.xmp /d/c.xmp";
    replay(&ann, steps, "edited");
    house.says("--token-file ann.token file mv /d/b.jpg /home/ann/");
    assert_eq!(house.paths("/d/"), ["/d/a.png"]);
}

#[test]
fn another_persons_edit_keeps_a_link_but_their_copy_ends_it() {
    let (house, _) = house_with_ann();
    let ben = Device::of(&house.user, "ben");
    let path = "/docs/a.odt";
    share(&house, path);
    let shows = |text: &str| assert_eq!(guest_reads(&house, path).unwrap_or_default(), text);
    replay(&ben, "MOVE /docs/a.odt /docs/~WRL1.tmp; MOVE /docs/~WRL1.tmp /docs/a.odt", "");
    shows(ORIGINAL);
    let etag = ben.does("GET /docs/a.odt", &[], "").header("etag");
    ben.does("PUT /docs/a.odt", &[&format!("If-Match: {etag}")], edited("GNOME"));
    shows(&edited("GNOME"));
    let condition = format!("If: ({})", ben.lock(path));
    ben.does("GET /docs/a.odt", &[], "");
    ben.does("PUT /docs/a.odt", &[&condition, "User-Agent: LibreOffice"], "from LibreOffice");
    shows("from LibreOffice");
    ben.does("PUT /docs/a.odt", &[&condition], "dragged over it");
    assert_eq!(guest_reads(&house, path), None);
}

#[test]
fn a_link_never_shows_another_photo_or_a_file_that_merely_took_the_name() {
    let (house, ann) = house_with_ann();
    let photos = SAVES.map(|(_, steps)| ("a.jpg", steps));
    let documents = [
        "PUT @/b.txt; MOVE @/b.txt @/a.txt",
        "DELETE @/a.txt; LOCK @/a.txt; PUT @/a.txt",
        "DELETE @/a.txt; PUT @/b.tmp; MOVE @/b.tmp @/a.txt",
    ];
    let cases = photos.into_iter().chain(documents.map(|steps| ("a.txt", steps)));
    for (number, (name, steps)) in cases.enumerate() {
        let folder = format!("/case{number}");
        let path = format!("{folder}/{name}");
        ann.does(&format!("MKCOL {folder}"), &[], "");
        share(&house, &path);
        ann.does(&format!("GET {path}"), &[], "");
        replay(&ann, &steps.replace('@', &folder).replace("a.txt", name), &edited("another"));
        assert_eq!(guest_reads(&house, &path), None, "{name}: {steps}");
        assert_eq!(trashed(&house, &folder), [path], "{name}: {steps}");
    }
}

#[test]
fn saving_over_a_document_after_a_preview_ends_its_link() {
    let (house, ann) = house_with_ann();
    for (client, steps) in SAVES {
        let folder = format!("/{client}");
        let path = format!("{folder}/a.txt");
        share(&house, &path);
        ann.does(&format!("GET {path}"), &[], "");
        replay(&ann, &steps.replace('@', &folder), "unrelated");
        assert_eq!(guest_reads(&house, &path), None, "{client}");
    }
}

#[test]
fn any_content_keeps_a_link_only_while_the_document_is_held_open() {
    const WORD: &str = "PUT @/~WRD0.tmp; MOVE @/contract.doc @/~WRL1.tmp; \
        MOVE @/~WRD0.tmp @/contract.doc; DELETE @/~WRL1.tmp";
    const IN_PLACE: &str = "LOCK @/contract.doc; PUT @/contract.doc; UNLOCK @/contract.doc";
    let (house, ann) = house_with_ann();
    for (folder, lock_file, save) in
        [("/word", "~$ntract.doc", WORD), ("/libre", ".~lock.contract.doc%23", IN_PLACE)]
    {
        let path = format!("{folder}/contract.doc");
        let save = save.replace('@', folder);
        share(&house, &path);
        replay(&ann, &format!("PUT {folder}/{lock_file}; GET {path}"), "ann");
        for content in ["rewritten", "and again"] {
            replay(&ann, &save, content);
            assert_eq!(guest_reads(&house, &path).as_deref(), Some(content), "{folder}");
        }
        replay(&ann, &format!("DELETE {folder}/{lock_file}; {save}"), "unrelated");
        assert_eq!(guest_reads(&house, &path), None, "{folder}");
    }

    share(&house, "/d/a");
    replay(&ann, "LOCK /d/a; GET /d/a; PUT /d/a; UNLOCK /d/a", "rewritten");
    assert_eq!(guest_reads(&house, "/d/a").as_deref(), Some("rewritten"));
    replay(&ann, "PUT /d/a.tmp; MOVE /d/a.tmp /d/a", "unrelated");
    assert_eq!(guest_reads(&house, "/d/a"), None);
}

#[test]
fn a_temporary_file_brings_its_sidecars_along() {
    let (house, ann) = house_with_ann();
    for (path, name) in [("/d/a.txt", "old"), ("/d/a.tmp", "new")] {
        house.put(path, name);
        house.says(&format!("sidecar put {path} {name} {name}"));
        house.says(&format!("sidecar put {path} both {name}"));
    }
    ann.does("MOVE /d/a.tmp /d/a.txt", &[], "");
    for (name, text) in [("old", "old"), ("new", "new"), ("both", "new")] {
        assert_eq!(house.says(&format!("sidecar get /d/a.txt {name}")), text);
    }
}

#[test]
fn only_real_litter_skips_the_trash_and_the_timeline() {
    let (house, ann) = house_with_ann();
    house.put("/d/a.jpg", PHOTO);
    let litter: [(&str, &[u8]); 5] = [
        ("._a.jpg", b"\x00\x05\x16\x07 attributes"),
        (".DS_Store", b"\x00\x00\x00\x01Bud1"),
        ("Thumbs.db", b"\xd0\xcf\x11\xe0"),
        ("~$a.docx", &[3; 162]),
        (".~lock.a.odt%23", b",ann,laptop;"),
    ];
    let kept: [(&str, &[u8]); 4] =
        [("._mine", b"mine"), ("b.tmp", b"unsaved"), ("empty.py", b""), ("~$mine", b"mine")];
    for (name, content) in litter.into_iter().chain(kept) {
        ann.does(&format!("PUT /d/{name}"), &[], "");
        ann.does(&format!("PUT /d/{name}"), &[], content);
        ann.does(&format!("DELETE /d/{name}"), &[], "");
    }
    assert_eq!(trashed(&house, "/d"), kept.map(|(name, _)| format!("/d/{name}")));

    ann.lock("/d/coming.jpg");
    ann.does("PUT /d/draft.tmp", &[], [PHOTO, &b"edited"[..]].concat());
    let page = house.json(&format!("ops call query:media.timeline.v1 '{}'", json!({"path": "/d"})));
    assert_eq!(page["tiles"].as_array().unwrap().len(), 1, "{page}");
}

#[test]
fn the_old_version_outlives_a_broken_save() {
    let (house, ann) = house_with_ann();
    house.put("/d/a.txt", "only copy");
    ann.does("PUT /d/a.txt", &[], "");
    let mut upload = ann.begin("PUT /d/a.txt", &[], 1_000);
    upload.write_all(b"half").unwrap();
    upload.shutdown(Shutdown::Write).unwrap();
    // Waits until the node gives up, with a reply or a reset.
    drop(upload.read_to_end(&mut Vec::new()));
    assert_eq!(house.says("file get /d/a.txt"), "");
    house.says("file undelete /d/a.txt --replace");
    assert_eq!(house.says("file get /d/a.txt"), "only copy");

    house.put("/d/b.txt", "only copy");
    replay(&ann, "MOVE /d/b.txt /d/~WRL0001.tmp; DELETE /d/~WRL0001.tmp", "");
    house.says("file undelete /d/b.txt");
    assert_eq!(house.says("file get /d/b.txt"), "only copy");
}

#[test]
fn a_device_that_only_uploads_keeps_no_link() {
    let (house, ann) = house_with_ann();
    replay(&ann, "MKCOL /d; PUT /d/a.txt", ORIGINAL);
    share(&house, "/d/a.txt");
    replay(&ann, "PUT /d/a.txt", &edited("another"));
    assert_eq!(guest_reads(&house, "/d/a.txt"), None);
}
