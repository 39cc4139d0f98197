//! Tests OCR on images with the real model.

use crate::{
    model_dir, needs_model, ocr, ocr_refuses,
    samples::{PICTURE, RECEIPT, Sample, TEXT, scan, scan_in, scan_with_thai_for},
};
use althing_harness::User;
use image::ImageFormat::{Jpeg, Png, WebP};
use serde_json::Value;

const HEIC: &[u8] = include_bytes!("receipt.heic");

#[track_caller]
fn is_receipt(read: &Value, degrees: f64) {
    assert_eq!([&read["text"], &read["model"]], [TEXT, "PP-OCRv6 small"], "{degrees}");
    let rotation = read["pages"][0]["rotation"].as_f64().unwrap();
    assert!((rotation - degrees).abs() < 2.0, "{rotation} for {degrees}");
}

#[test]
fn pictures_are_turned_upright_and_read_in_rows() {
    let user = User::new();
    let _node = user.up();
    user.says(&["models", "install", "ocr", "--from", model_dir()]);
    for (degrees, format) in [(7.0, Jpeg), (90.0, Png), (175.0, WebP), (-90.0, Jpeg)] {
        is_receipt(&ocr(&user, &Sample::turned(degrees).picture(format)), degrees);
    }
    // Exif orientation 2 means mirrored.
    let exif =
        b"\xff\xe1\0\x22Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x02\0\0\0\0\0\0";
    let mirrored = Sample::of(&format!("-1 0 0 1 150 0 cm {RECEIPT}")).picture(Jpeg);
    is_receipt(&ocr(&user, &[&mirrored[..2], exif, &mirrored[2..]].concat()), 0.0);
    assert_eq!(ocr(&user, &Sample::of("").picture(Jpeg))["text"], "");

    // The rows cross the boundary between two detector tiles.
    let long = Sample::of(&format!("{RECEIPT} 1 0 0 1 0 45 cm ").repeat(10));
    let read = ocr(&user, &Sample { height: Some(560), ..long }.picture(Png));
    assert_eq!(read["text"], [TEXT; 10].join("\n"));
}

#[test]
fn heic_and_multi_page_tiff_are_supported() {
    let user = User::new();
    let _node = user.up();
    user.says(&["models", "install", "ocr", "--from", model_dir()]);
    // The TIFF pages were generated with Pillow: black-and-white fax, rotated greyscale, and colour JPEG.
    for (file, pages) in [(HEIC, 1), (include_bytes!("pages.tiff"), 3)] {
        let read = ocr(&user, file);
        assert_eq!(read["page_count"], pages);
        let totals =
            read["text"].as_str().unwrap().split("\n\n").filter(|page| page.contains("38.50"));
        assert_eq!(totals.count(), pages, "{}", read["text"]);
    }
}

#[test]
fn ocr_overrides_a_wrong_pdf_text_layer_even_when_cached() {
    let user = User::new();
    let _node = user.up();
    let shifted = Sample::scrambled(0x22).pdf();
    assert_ne!(ocr(&user, &shifted)["text"], TEXT);
    user.says(&["models", "install", "ocr", "--from", model_dir()]);
    is_receipt(&ocr(&user, &shifted), 0.0);
    assert_eq!(ocr(&user, &scan())["text"], format!("{TEXT}\nScanned"));
    assert_eq!(ocr(&user, &Sample::turned(90.0).pdf())["pages"][0]["source"], "text");
    user.says(&["models", "remove", "ocr"]);
    needs_model(&user, &scan());
}

#[test]
fn hidden_text_in_a_scan_is_used_only_without_the_model() {
    let user = User::new();
    let _node = user.up();
    let guess = RECEIPT.replace("5,85", "5,35");
    let scans = [
        format!("{PICTURE} 3 Tr {guess}"),
        format!("{PICTURE} /Clear gs {guess}"),
        format!("{guess} {PICTURE}"),
        // The scan covers only an eighth of the page.
        format!("0.35 0 0 0.35 0 0 cm {PICTURE} 3 Tr {guess}"),
    ]
    .map(|content| scan_in(&content));
    for scan in &scans {
        let read = ocr(&user, scan);
        assert_eq!(read["text"], TEXT.replace("5,85", "5,35"));
        assert_eq!(read["lines"][0]["confidence"], 0.0);
    }
    user.says(&["models", "install", "ocr", "--from", model_dir()]);
    for scan in &scans {
        is_receipt(&ocr(&user, scan), 0.0);
    }
}

#[test]
fn hidden_text_is_preferred_only_if_the_model_lacks_most_of_its_letters() {
    let user = User::new();
    let _node = user.up();
    user.says(&["models", "install", "ocr", "--from", model_dir()]);
    // Each row gets a stray letter.
    is_receipt(&ocr(&user, &scan_with_thai_for(b'R'..=b'S')), 0.0);
    let foreign = ocr(&user, &scan_with_thai_for(b'a'..=b'z'));
    assert_eq!(foreign["pages"][0]["source"], "text");
    assert_eq!(foreign["lines"][0]["confidence"], 0.0);
}

#[test]
fn unreadable_images_report_a_reason_and_a_fix() {
    let user = User::new();
    let _node = user.up();
    ocr_refuses(&user, b"", "sample: is empty");
    ocr_refuses(&user, b"hello", "not a JPEG, PNG, WebP, HEIC, TIFF or PDF");
    ocr_refuses(&user, &HEIC[..500], "damaged");
    ocr_refuses(&user, b"II*\0\x08\0\0\0", "damaged");
    ocr_refuses(&user, &Sample::of(RECEIPT).picture(Png)[..500], "damaged");
    let mut jpeg = Sample::of(RECEIPT).picture(Jpeg);
    ocr_refuses(&user, &jpeg[..jpeg.len() / 2], "is truncated");
    // Phones append a video to a photo.
    needs_model(&user, &[&jpeg[..], b"video"].concat());
    let frame = jpeg.windows(2).position(|marker| marker == [0xff, 0xc0]).unwrap();
    jpeg[frame + 5..frame + 9].fill(0xf0);
    ocr_refuses(&user, &jpeg, "61680 x 61680 pixels");
}
