//! Tests that a corrected date follows its picture, and no other.

use super::{HEIC, PHOTO};
use althing_harness::House;
use serde_json::json;
use std::{
    fs,
    time::{Duration, UNIX_EPOCH},
};

/// Written by exiftool, which Immich uses.
const XMP: &[u8] = include_bytes!("corrected.xmp");
const BY_XMP: &str = "1987-05-04T12:00:00, according to an XMP file";
const BY_PERSON: &str = "1950-02-01T12:00:00, according to a person";
const PHOTO_DATE: &str = "1965-06-12T14:00:00, according to the camera";
const HEIC_DATE: &str = "2021-03-05T18:30:00, according to the camera";

fn check_correction_follows_picture(correct: &str) {
    let house = House::new();
    house.put("/a.jpg", PHOTO);
    house.says(correct);
    house.says("file cp /a.jpg /copy.jpg");
    house.says("file mv /copy.jpg /moved.jpg");
    house.ends("media date /moved.jpg", 0, BY_PERSON);
    house.says("media date /moved.jpg 1940-01-01");
    house.ends("media date /a.jpg", 0, BY_PERSON);

    house.put("/a.jpg", PHOTO);
    house.ends("media date /a.jpg", 0, BY_PERSON);
    house.put("/a.jpg", HEIC);
    house.soon("media date /a.jpg", HEIC_DATE);
    house.says("file undelete /a.jpg --replace");
    house.ends("media date /a.jpg", 0, BY_PERSON);
    house.says("media date /a.jpg --reset");
    house.soon("media date /a.jpg", PHOTO_DATE);
}

#[test]
fn correction_follows_its_picture() {
    check_correction_follows_picture("media date /a.jpg 1950-02-01");
}

#[test]
fn correction_of_an_earlier_release_follows_its_picture() {
    let input =
        r#"{"entry": "/a.jpg", "namespace": "media", "fields": {"taken": "1950-02-01T12:00:00"}}"#;
    check_correction_follows_picture(&format!("ops call action:vdfs.update_metadata.v1 '{input}'"));
}

#[test]
fn corrected_day_keeps_a_known_time_and_invents_none() {
    let house = House::new();
    house.put("/dated.jpg", PHOTO);
    house.put("/scan.png", "no date");
    house.soon("media date /dated.jpg", PHOTO_DATE);
    for (path, time, is_day_only) in [("/dated.jpg", "14:00", false), ("/scan.png", "12:00", true)]
    {
        let input = json!({"path": path, "taken": "1950-02-01", "keep_time": true});
        let item = house.json(&format!("ops call action:media.set_date.v1 '{input}'"));
        assert_eq!(item["taken"], format!("1950-02-01T{time}:00"));
        assert_eq!(item["day_only"] == true, is_day_only);
    }
}

#[test]
fn correction_keeps_the_poster_of_a_video() {
    let house = House::new();
    house.put("/a.mp4", "frames");
    fs::write(house.user.path("poster"), PHOTO).unwrap();
    house.says("sidecar put /a.mp4 thumbnail.jpg @poster");
    house.says("media date /a.mp4 1950-02-01");
    assert_eq!(house.bytes("media thumbnail /a.mp4"), PHOTO);
}

#[test]
fn xmp_file_dates_neither_other_copies_nor_a_later_picture() {
    let house = House::new();
    house.put("/ours/a.jpg", PHOTO);
    house.says("file cp /ours/a.jpg /mine/a.jpg");
    house.soon("media date /mine/a.jpg", PHOTO_DATE);
    house.put("/mine/a.jpg.xmp", XMP);
    house.soon("media date /mine/a.jpg", BY_XMP);
    house.ends("media date /ours/a.jpg", 0, PHOTO_DATE);

    // Unlike `file mv`, this leaves the XMP file behind.
    house.says(r#"ops call action:capsule.move.v1 '{"from": "/mine/a.jpg", "to": "/mine/b.jpg"}'"#);
    house.ends("media date /mine/b.jpg", 0, BY_XMP);
    house.put("/mine/a.jpg", HEIC);
    house.soon("media date /mine/a.jpg", HEIC_DATE);
    house.put("/mine/a.jpg.xmp", XMP);
    house.soon("media date /mine/a.jpg", BY_XMP);
}

#[test]
fn export_carries_corrections_and_file_times() {
    let house = House::new();
    fs::write(house.user.path("photo"), PHOTO).unwrap();
    // The folder is stored in NFD, and typed in NFC.
    house.put("/Bu\u{308}ro/b.jpg.xmp", XMP);
    for name in ["a.jpg", "b.jpg"] {
        house.says(&format!("file put photo /Büro/{name} --meta mtime=1100000000"));
        house.says(&format!("media date /Büro/{name} 1950-02-01"));
    }
    house.says("file get /Büro out");
    let modified = fs::metadata(house.user.path("out/a.jpg")).unwrap().modified().unwrap();
    assert_eq!(modified, UNIX_EPOCH + Duration::from_secs(1_100_000_000));
    assert_eq!(house.read("out/a.jpg"), PHOTO);
    assert_eq!(house.read("out/b.jpg.xmp"), XMP);

    house.says("file put out /again");
    house.soon("media date /again/a.jpg", "1950-02-01");
    house.soon("media date /again/b.jpg", "1950-02-01");

    house.says("media date /again/b.jpg 1940-01-01");
    house.says("file get /again second");
    house.says("file put second /third");
    house.soon("media date /third/b.jpg", "1940-01-01");

    house.says("media date /Büro/a.jpg --reset");
    house.says("file get /Büro out");
    assert!(!house.user.path("out/a.jpg.xmp").exists());
}

#[test]
fn export_keeps_the_xmp_file_of_another_program() {
    let house = House::new();
    house.put("/a.jpg", PHOTO);
    house.says("media date /a.jpg 1950-02-01");
    fs::write(house.user.path("b.jpg.xmp"), XMP).unwrap();
    house.says("file get /a.jpg b.jpg");
    assert_eq!(house.read("b.jpg.xmp"), XMP);
    assert!(String::from_utf8(house.read("b.jpg.date.xmp")).unwrap().contains("1950-02-01"));
}

#[test]
fn exported_xmp_file_dates_only_its_own_picture() {
    let house = House::new();
    house.put("/a.jpg", PHOTO);
    house.says("media date /a.jpg 1950-02-01");
    house.says("file get /a.jpg a.jpg");
    house.says("file put a.jpg.xmp /again/a.jpg.xmp");
    house.put("/again/a.jpg", HEIC);
    house.soon("media date /again/a.jpg", HEIC_DATE);
    house.put("/again/a.jpg", PHOTO);
    house.soon("media date /again/a.jpg", "1950-02-01");
}
