//! Tests thumbnails of the fixtures in `pictures/`, generated with Pillow and libheif. When upright, each is 96 x 64
//! pixels with quadrants coloured as in `QUARTERS`. In `clear.*`, the last quadrant is transparent.
#![allow(clippy::unwrap_used)]

use althing_sdk::task::{Failure, testing::MockJob};
use photo_thumbnails::Thumbnails;
use std::fs;

const QUARTERS: [[u8; 3]; 4] = [[200, 30, 30], [30, 200, 30], [30, 30, 200], [255, 255, 255]];

fn picture(name: &str) -> Vec<u8> {
    fs::read(format!("tests/pictures/{name}")).unwrap()
}

fn thumbnail(file: &[u8], arguments: &str) -> Result<Vec<u8>, Failure> {
    let done = MockJob::default().with_input("/photos/a", file).run::<Thumbnails>(arguments)?;
    Ok(done.outputs["a.jpg"].clone())
}

fn check(name: &str, arguments: &str, size: (u32, u32)) {
    let file = thumbnail(&picture(name), arguments).unwrap();
    let seen = image::load_from_memory(&file).unwrap().into_rgb8();
    assert_eq!(seen.dimensions(), size, "{name}");
    for ((x, y), wanted) in [(1, 1), (3, 1), (1, 3), (3, 3)].into_iter().zip(QUARTERS) {
        let found = seen[(x * size.0 / 4, y * size.1 / 4)].0;
        assert!((0..3).all(|at| found[at].abs_diff(wanted[at]) < 8), "{name}: {found:?}");
    }
    let has = |word: &[u8]| file.windows(word.len()).any(|bytes| bytes == word);
    assert_eq!((has(b"Exif"), has(b"ICC_PROFILE")), (false, name.starts_with("profile")), "{name}");
}

#[track_caller]
fn refused(file: &[u8], arguments: &str, words: &str) {
    let failure = thumbnail(file, arguments).unwrap_err();
    assert!(matches!(&failure, Failure::Permanent(text) if text.contains(words)), "{failure:?}");
}

#[test]
fn each_format_and_orientation_comes_out_upright() {
    let files = fs::read_dir("tests/pictures").unwrap();
    let names: Vec<_> =
        files.map(|file| file.unwrap().file_name().into_string().unwrap()).collect();
    assert!(names.len() > 20);
    names.iter().for_each(|name| check(name, r#"{"size": 48, "quality": 95}"#, (48, 32)));
}

#[test]
fn a_small_photo_keeps_its_size() {
    check("turned-6.jpg", "{}", (96, 64));
}

#[test]
fn cmyk_is_converted_with_its_profile() {
    let file = thumbnail(include_bytes!("../../../transforms/resize/tests/press.jpg"), "{}");
    let seen = image::load_from_memory(&file.unwrap()).unwrap().into_rgb8();
    let green = [0, 166, 80];
    let near = seen.pixels().filter(|pixel| (0..3).all(|at| pixel[at].abs_diff(green[at]) < 12));
    assert!(near.count() > 100);
}

#[test]
fn thumbnail_names_do_not_collide() {
    let add = |job: MockJob, path| job.with_input(path, picture("turned-1.jpg"));
    let mut job =
        ["/p/x/a.jpg", "/p/x/a.png", "/p/xy/a.jpg"].into_iter().fold(MockJob::default(), add);
    let done = job.run::<Thumbnails>("{}").unwrap();
    assert_eq!(Vec::from_iter(done.outputs.keys()), ["x/a.jpg.jpg", "x/a.png.jpg", "xy/a.jpg.jpg"]);
    assert_eq!(done.progress, (3, 3));
}

#[test]
fn pixel_bomb_is_rejected_before_decoding() {
    let side = 60_000_u32.to_be_bytes();
    for (name, mark, offset, side) in
        [("turned-1.jpg", &b"\xff\xc0"[..], 5, &side[2..]), ("turned-1.heic", b"ispe", 8, &side)]
    {
        let mut file = picture(name);
        let at = file.windows(mark.len()).position(|bytes| bytes == mark).unwrap() + offset;
        file.splice(at..at + 2 * side.len(), side.repeat(2));
        refused(&file, "{}", "60000 x 60000 pixels");
    }
}

#[test]
fn bad_input_fails_permanently() {
    for name in ["turned-1.jpg", "progressive.jpg", "clear.png", "tiles.heic"] {
        let file = picture(name);
        (0..file.len() - 24).step_by(7).for_each(|end| refused(&file[..end], "{}", "/photos/a: "));
    }
    refused(include_bytes!("chroma-422.heic"), "{}", "4:2:2");
    refused(b"some text", "{}", "is no JPEG");
    refused(&picture("turned-1.jpg"), r#"{"size": 0}"#, "size");
    refused(&picture("turned-1.jpg"), r#"{"sise": 9}"#, "sise");
}
