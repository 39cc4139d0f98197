//! Tests PDF text extraction on a node without the OCR model.

use crate::{
    is_refused, needs_model, ocr, ocr_refuses, sample_file,
    samples::{RECEIPT, Sample, TEXT, scan, stream},
};
use althing_harness::User;
use althing_ocr::limits::{ATTACHMENTS_BYTES_MAX, ATTACHMENTS_MAX, PAGE_LINES_MAX};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::json;

#[test]
fn model_is_required_unless_the_text_layer_is_valid() {
    let user = User::new();
    let _node = user.up();
    for degrees in [0.0, 90.0, -90.0, 175.0] {
        let read = ocr(&user, &Sample::turned(degrees).pdf());
        assert_eq!([&read["text"], &read["model"]], [TEXT, "none"]);
        assert_eq!(read["pages"][0]["rotation"], degrees);
    }
    let bold = ocr(&user, &Sample::of(&format!("{RECEIPT} 1 0 0 1 0.3 0 cm {RECEIPT}")).pdf());
    let place = json!({"x": 110.0, "y": 81.5, "width": 19.5, "height": 11.0});
    let total = json!({"text": "5,85", "page": 1, "row": 2, "box": place, "confidence": 1.0});
    assert_eq!(bold["lines"][4], total);
    assert_eq!(ocr(&user, &Sample::of("").pdf())["text"], "");
    needs_model(&user, &Sample::scrambled(0xe000).pdf());
    needs_model(&user, &scan());
}

#[test]
fn path_and_base64_inputs_each_require_their_grants() {
    let user = User::new();
    let (_node, said) = user.up_with(&[]);
    let pdf = Sample::of(RECEIPT).pdf();
    user.says(&["file", "put", &sample_file(&user, &pdf), "/a.pdf"]);
    assert_eq!(user.says(&["ocr", "--capsule", "a.pdf"]), TEXT);
    is_refused(&user, &["ops", "call", "query:ai.ocr.v1", "{}"], "invalid", "exactly one");

    user.write("token", user.json(&["token", "new", "guest"])["token"].as_str().unwrap());
    let url = said["address"].as_str().unwrap();
    let token = user.path("token");
    let guest = ["--url", url, "--token-file", token.to_str().unwrap()];
    let input = json!({"data_base64": data_encoding::BASE64.encode(&pdf)}).to_string();
    let inline = [guest, ["ops", "call", "query:ai.ocr.v1", &input]].concat();
    is_refused(&user, &inline, "denied", "node/ocr");
    user.says(&["grant", "guest", "node/ocr"]);
    assert_eq!(user.json(&inline)["text"], TEXT);
    user.says(&["grant", "guest", "sys/seal", "--prefix", "/.althing/scratch"]);
    assert_eq!(user.says(&[&guest[..], &["ocr", &sample_file(&user, &pdf)]].concat()), TEXT);
    // The cache has this file by now.
    is_refused(&user, &[&guest[..], &["ocr", "--capsule", "/a.pdf"]].concat(), "denied", "sys/get");
}

#[test]
fn no_page_of_a_long_pdf_is_dropped_silently() {
    let user = User::new();
    let _node = user.up();
    let pages = (1..=500).map(|n| stream("", &format!("BT /F 9 Tf 9 9 Td (Page {n}) Tj ET")));
    let file = sample_file(&user, &Sample { pages: pages.collect(), ..Sample::default() }.pdf());
    is_refused(&user, &["ocr", &file], "invalid", "has 500 pages");
    for range in ["0", "501", "3-2", "1-51"] {
        is_refused(&user, &["ocr", &file, "--pages", range], "invalid", "500");
    }
    assert_eq!(user.json(&["ocr", &file, "--pages", "451-"])["pages"][49]["number"], 500);
    let end = user.json(&["ocr", &file, "--pages", "499-600"]);
    assert_eq!(end["text"], "Page 499\n\nPage 500");
    assert_eq!([&end["page_count"], &end["lines"][1]["row"]], [500, 2]);
}

/// Builds a PDF with a cyclic attachment tree. The catalog also references the first attachment.
fn with_attachments(count: usize, xml: &str) -> Vec<u8> {
    let file = |at| format!("<< /F (bill.xml) /EF << /F {} 0 R >> >>", at + 5);
    let files: Vec<_> = (0..count).map(file).collect();
    let mut objects = vec![format!("<< /Kids [4 0 R] /Names [(a) {}] >>", files.join(" (a) "))];
    objects.extend(vec![stream("", xml); count]);
    let catalog = format!("/Names << /EmbeddedFiles 4 0 R >> /AF [{}]", files[0]);
    Sample { objects, catalog, ..Sample::of(RECEIPT) }.pdf()
}

#[test]
fn embedded_xml_is_returned_within_limits() {
    let user = User::new();
    let _node = user.up();
    let read = ocr(&user, &with_attachments(1, "\u{feff}<a>ä</a>"));
    assert_eq!(read["attachments"], json!([{"name": "bill.xml", "text": "<a>ä</a>"}]));
    ocr_refuses(&user, &with_attachments(ATTACHMENTS_MAX + 1, "<a/>"), "embeds more");
    ocr_refuses(&user, &with_attachments(1, &"a".repeat(ATTACHMENTS_BYTES_MAX + 1)), "embeds more");
    // Each of these characters takes six bytes in JSON.
    ocr_refuses(&user, &with_attachments(1, &"\u{1}".repeat(3 << 20)), "too much text");
}

#[test]
fn encrypted_truncated_and_oversized_pdfs_are_rejected() {
    let user = User::new();
    let _node = user.up();
    let key = "ab".repeat(32);
    let objects = vec![format!("<< /Filter /Standard /V 1 /R 2 /P -4 /O <{key}> /U <{key}> >>")];
    let trailer = format!("/Encrypt 4 0 R /ID [<{key}> <{key}>]");
    ocr_refuses(&user, &Sample { objects, trailer, ..Sample::of(RECEIPT) }.pdf(), "locked");
    ocr_refuses(&user, &Sample::of(RECEIPT).pdf()[..500], "is truncated");
    let pages = vec![stream("", RECEIPT), stream("/Filter /ASCIIHexDecode", "no hex")];
    ocr_refuses(&user, &Sample { pages, ..Sample::default() }.pdf(), "page 2: is damaged");
    let lines = format!("BT /F 1 Tf {} ET", "0 1 Td (a) Tj ".repeat(PAGE_LINES_MAX + 1));
    ocr_refuses(&user, &Sample { height: Some(11_000), ..Sample::of(&lines) }.pdf(), "10001 lines");
}

#[test]
fn random_corruption_is_never_reported_as_a_node_failure() {
    let user = User::new();
    let _node = user.up();
    let files =
        [with_attachments(2, "<a/>"), Sample::of(RECEIPT).picture(image::ImageFormat::Jpeg)];
    for seed in 0..40 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut bytes = files[seed as usize % 2].clone();
        for _ in 0..8 {
            bytes[random.random_range(0..1000)] = random.random();
        }
        let ran = user.run(&["ocr", &sample_file(&user, &bytes), "--json"]);
        let is_refusal = ran.err.contains("\"invalid\"") || ran.err.contains("models install");
        assert!(ran.code == 0 || is_refusal, "seed {seed}: {ran:?}");
    }
    assert_eq!(ocr(&user, &files[0])["text"], TEXT);
}
