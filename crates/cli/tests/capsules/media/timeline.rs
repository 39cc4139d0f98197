//! Tests the listing by date, Live Photos and copies.

use super::{HEIC, PHOTO, UNDATED};
use althing_harness::{House, until};
use serde_json::{Value, json};

const OWNER: &str = "";
pub(super) const ANN: &str = "--token-file ann.token";
/// The time of [`HEIC`], in seconds since 1904.
pub(super) const HEIC_TAKEN: u32 = 3_697_813_800;

/// A real video of one second. `created` is in seconds since 1904.
pub(super) fn clip(created: u32) -> Vec<u8> {
    let mut clip = include_bytes!("../../../../../dashboard/tests/inputs/clip.mp4").to_vec();
    let header = clip.windows(4).position(|bytes| bytes == b"mvhd").unwrap();
    clip[header + 8..][..4].copy_from_slice(&created.to_be_bytes());
    clip
}

fn ask(house: &House, caller: &str, query: &str, input: &Value) -> Value {
    house.json(&format!("{caller} ops call query:media.{query}.v1 '{input}'"))
}

/// Returns the timeline of `folder` once all dates are read.
pub(super) fn timeline(house: &House, caller: &str, folder: &str) -> Value {
    until("the dates are read", || {
        let page = ask(house, caller, "timeline", &json!({"path": folder, "recursive": true}));
        (page["summary"]["pending"] == 0).then_some(page)
    })
}

fn paths(page: &Value) -> Vec<&str> {
    let tiles = page["tiles"].as_array().unwrap().iter();
    tiles.map(|tile| tile["item"]["capsule"]["path"].as_str().unwrap()).collect()
}

#[test]
fn pages_are_sorted_by_date_and_follow_changes() {
    let house = House::new();
    house.put("/photos/a.jpg", PHOTO);
    house.put("/photos/b.png", UNDATED);
    house.put("/photos/trip/c.heic", HEIC);
    let all = timeline(&house, OWNER, "/");
    assert_eq!(paths(&all), ["/photos/b.png", "/photos/trip/c.heic", "/photos/a.jpg"]);
    let page = |input| ask(&house, OWNER, "timeline", &input);
    let second = page(json!({"recursive": true, "offset": 1, "limit": 1}));
    assert_eq!(paths(&second), ["/photos/trip/c.heic"]);
    let last = page(json!({"recursive": true, "around": "/photos/a.jpg", "limit": 1}));
    assert_eq!(last["tiles"][0]["position"], 2);
    assert_eq!(page(json!({"path": "/photos"}))["summary"]["folders"], json!(["/photos/trip/"]));
    house.ends(r#"ops call query:media.timeline.v1 '{"limit": 1001}'"#, 2, "limit");

    house.put("/photos/notes.txt", "unrelated");
    let same = page(json!({"recursive": true, "limit": 0, "known_version": all["version"]}));
    assert_eq!(same, json!({"version": all["version"], "tiles": [], "guessed": {}}));

    house.says("media date /photos/b.png 1950-02-01");
    house.says("file rm /photos/trip/c.heic");
    let days = json!({"1950-02-01": 1, "1965-06-12": 1});
    assert_eq!(timeline(&house, OWNER, "/")["summary"]["days"], days);
    let folder = page(json!({"path": "/photos"}));
    assert_eq!(folder["summary"]["folders"], json!([]));
    assert_eq!(folder["summary"]["others"], 1);
}

#[test]
fn private_files_affect_no_tile_count_or_version_of_others() {
    let house = House::new();
    house.says("token new ann --role household --out ann.token");
    house.put("/photos/a.jpg", PHOTO);
    let before = timeline(&house, OWNER, "/");
    house.put("/home/ann/b.heic", HEIC);
    assert_eq!(paths(&timeline(&house, OWNER, "/")).len(), 2);
    timeline(&house, OWNER, "/home/ann");

    house.says("private add /home/ann ann");
    assert_eq!(timeline(&house, OWNER, "/"), before);
    house.ends(r#"ops call query:media.timeline.v1 '{"path": "/home/ann"}'"#, 4, "reserves it");

    house.says(&format!("{ANN} file cp /photos/a.jpg /home/ann/"));
    assert_eq!(timeline(&house, ANN, "/")["tiles"][1]["copies"], 1);
    assert_eq!(timeline(&house, OWNER, "/"), before);
    let photo = json!({"paths": ["/photos/a.jpg"]});
    assert_eq!(ask(&house, OWNER, "copies", &photo)["paths"], json!([]));
    assert_eq!(ask(&house, ANN, "copies", &photo)["paths"], json!(["/home/ann/a.jpg"]));
}

#[test]
fn collections_and_covers_volunteer_nothing_private() {
    const BEN: &str = "--token-file ben.token";
    let house = House::new();
    house.says("token new ann --role household --out ann.token");
    house.says("token new ben --role household --out ben.token");
    let shared = "/photos/a.jpg";
    let from_phone = "/photos/ann/pixel/b.jpg";
    for path in [shared, from_phone, "/photos/ann/c.jpg", "/receipts/d.jpg"] {
        // Identical files would share a tile.
        house.put(path, [PHOTO, path.as_bytes()].concat());
    }
    house.says("camera add /photos/ann/pixel");
    house.says("private add /photos/ann ann");
    house.says("private add /photos/ann ben");
    assert_eq!(paths(&timeline(&house, BEN, "/")).len(), 4);

    let only = |caller: &str, only: &str| {
        ask(&house, caller, "timeline", &json!({"recursive": true, "only": only}))
    };
    assert_eq!(paths(&only(ANN, "personal")), [from_phone, shared]);
    let household = only(ANN, "household");
    assert_eq!(paths(&household), [shared]);
    assert_eq!(household["summary"]["days"], json!({"1965-06-12": 1}));
    for other in [BEN, OWNER] {
        assert_eq!(paths(&only(other, "personal")), [shared]);
    }

    let cover = |path: &str| ask(&house, ANN, "cover", &json!({"path": path}));
    assert_eq!(cover("/photos")["files"], 1);
    assert_eq!(cover("/photos")["cover"]["capsule"]["path"], shared);
    assert_eq!(cover("/photos/ann/pixel")["cover"]["capsule"]["path"], from_phone);
    assert_eq!(
        cover("/photos/ann"),
        json!({"private": true, "files": 0, "photos": 0, "complete": true})
    );
    assert_eq!(
        cover("/receipts"),
        json!({"private": false, "files": 1, "photos": 0, "complete": true})
    );
    house.ends(r#"ops call query:media.cover.v1 '{"path": "/photos/ann"}'"#, 4, "reserves it");
}

#[test]
fn showing_and_hiding_pair_a_video_only_on_evidence() {
    let house = House::new();
    for (folder, created, video) in [
        ("/live", HEIC_TAKEN - 3_601, Some("/live/IMG_0001.MOV")),
        ("/older", HEIC_TAKEN - 365 * 86_400, None),
        ("/undated", 0, None),
    ] {
        let photo = format!("{folder}/IMG_0001.HEIC");
        house.put(&photo, HEIC);
        house.put(&format!("{folder}/IMG_0001.MOV"), clip(created));
        let page = timeline(&house, OWNER, folder);
        assert_eq!(page["tiles"][0]["motion"]["capsule"]["path"], json!(video));
        assert_eq!(page["summary"]["videos"], usize::from(video.is_none()), "{folder}");
        let companions = ask(&house, OWNER, "companions", &json!({"paths": [photo]}));
        assert_eq!(companions["paths"], json!(video.as_slice()));
    }
    house.put("/live/IMG_0001.MOV.json", "{}");
    let companions = ask(&house, OWNER, "companions", &json!({"paths": ["/live/IMG_0001.HEIC"]}));
    assert_eq!(companions["paths"], json!(["/live/IMG_0001.MOV", "/live/IMG_0001.MOV.json"]));
}

#[test]
fn clutter_is_left_out_and_identical_photos_show_once() {
    let house = House::new();
    for clutter in [
        "/in/1965/@eaDir/a.jpg/SYNOPHOTO_THUMB_XL.jpg",
        "/in/#recycle/b.jpg",
        "/in/.thumbnails/1.jpg",
        "/in/.trashed-1700000000-c.jpg",
        "/processed_photos/a.jpg",
    ] {
        house.put(clutter, UNDATED);
    }
    house.ends("media list", 0, "no pictures");
    house.ends("media list /in/#recycle", 0, "b.jpg");
    house.put("/in/1965/a.jpg", PHOTO);
    house.put("/in/wedding/a.jpg", PHOTO);
    assert_eq!(paths(&timeline(&house, OWNER, "/")), ["/in/1965/a.jpg"]);

    let copies = ask(&house, OWNER, "copies", &json!({"paths": ["/in/1965/a.jpg"]}));
    assert_eq!(copies["paths"], json!(["/in/1965/@eaDir/a.jpg/", "/in/wedding/a.jpg"]));
    house.says("file rm /in/1965/a.jpg");
    assert_eq!(paths(&timeline(&house, OWNER, "/")), ["/in/wedding/a.jpg"]);
}

#[test]
fn timeline_follows_changes_in_datasets() {
    let house = crate::zfs::with_datasets();
    let assert_shows = |expected: &[&str]| {
        for folder in ["/", "/zfs/roll"] {
            let page = ask(&house, OWNER, "timeline", &json!({"path": folder, "recursive": true}));
            assert_eq!(paths(&page), expected, "{folder}");
        }
    };
    assert_shows(&[]);
    house.put("/zfs/roll/a.jpg", PHOTO);
    assert_shows(&["/zfs/roll/a.jpg"]);
    house.says("file rm /zfs/roll/a.jpg");
    assert_shows(&[]);
}
