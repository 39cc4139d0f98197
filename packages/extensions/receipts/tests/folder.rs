//! Tests the extension against an in-memory tree. The fake OCR returns a file's text, with `|` separating rows.
#![allow(clippy::unwrap_used)]

use althing_sdk::extension::{
    Client, Event, Extension as _, Kind,
    ops::OcrLine,
    testing::{MockHost, error},
};
use proptest::{prelude::*, test_runner::RngSeed};
use receipts::{Receipts, Scan};
use serde_json::{Value, json};

const OCR: &str = "query:ai.ocr.v1";
const BREAD: &str = "Bäckerei Kern|24.03.2025 08:15|Summe 4,50 €";
const BREAD_AGAIN: &str = "Backerei Kem|24.03.2025 08:15|Summe 4,50 €";
const BREAD_AT_NOON: &str = "Bäckerei Kern|24.03.2025 12:01|Summe 4,50 €";
const UNDECIDED: &str = "Corner Shop|03/04/2025|Total 2.00";

struct Folder {
    host: MockHost,
    owner: Client,
    extension: Receipts,
}

fn path(name: &str) -> String {
    format!("/receipts/{name}")
}

impl Folder {
    fn new() -> Self {
        let folder = Self::start(MockHost::new());
        folder.provide_ocr();
        folder
    }

    fn start(host: MockHost) -> Self {
        let mut folder = Self { owner: host.owner(), extension: host.start().unwrap(), host };
        folder.settle();
        folder
    }

    fn provide_ocr(&self) {
        let owner = self.owner.clone();
        self.host.answer(OCR, move |input| {
            let bytes = owner.read_capsule(input["path"].as_str().unwrap())?;
            let text = String::from_utf8_lossy(&bytes).replace('|', "\n");
            Ok(json!(Scan { text, ..Scan::default() }))
        });
    }

    fn settle(&mut self) {
        self.host.settle(&mut self.extension).unwrap();
    }

    fn put(&mut self, name: &str, text: &str) -> Value {
        self.owner.put_capsule(&path(name), text.as_bytes()).unwrap();
        self.summary(name)
    }

    fn correct(&mut self, name: &str, mut fields: Value) -> Value {
        fields["content"] = self.summary(name)["content"].take();
        self.owner.update_metadata(path(name), "receipts_correction", &fields).unwrap();
        self.summary(name)
    }

    fn summary(&mut self, name: &str) -> Value {
        self.settle();
        json!(self.owner.get_entry(path(name)).unwrap().metadata.get("receipts"))
    }

    fn report(&mut self) -> Value {
        self.settle();
        let report = self.owner.read_capsule("/reports/receipts/totals.json").unwrap();
        serde_json::from_slice(&report).unwrap()
    }

    fn total(&mut self) -> Value {
        self.report()["months"][0]["total"].take()
    }
}

#[test]
fn identical_files_count_as_one_receipt() {
    let mut folder = Folder::new();
    folder.put("b", BREAD);
    assert_eq!(folder.put("a", BREAD)["same_as"], path("b"));
    assert_eq!(folder.total(), "4.50");
    folder.correct("a", json!({"total": "5"}));
    assert_eq!(folder.total(), "5.00", "the corrected copy counts");
    folder.owner.delete_entry(path("a")).unwrap();
    assert_eq!(folder.total(), "4.50");
}

#[test]
fn duplicate_photo_is_flagged_until_the_user_decides() {
    let mut folder = Folder::new();
    folder.put("a", BREAD);
    assert_eq!(folder.put("b", BREAD_AGAIN)["needs_review"][0]["field"], "duplicate");
    assert_eq!(folder.put("c", BREAD_AT_NOON)["review"], false);
    assert_eq!(folder.total(), "9.00");
    folder.correct("b", json!({"duplicate": false}));
    assert_eq!(folder.total(), "13.50");
    assert_eq!(folder.correct("b", json!({"duplicate": true}))["review"], false);
    folder.owner.delete_entry(path("a")).unwrap();
    assert_eq!(folder.summary("b")["status"], "counted");
}

#[test]
fn correction_survives_moves_and_changes_to_settings_or_content() {
    let mut folder = Folder::new();
    folder.put("a", UNDECIDED);
    folder.correct("a", json!({"date": "2025-03-04"}));
    folder.owner.move_entry(path("a"), &path("b")).unwrap();
    let mut folder = Folder::start(folder.host.setting("currency", "gbp"));
    let values = |of: Value| json!([of["date"], of["currency"], of["needs_review"][0]["field"]]);
    assert_eq!(values(folder.summary("b")), json!(["2025-03-04", "GBP", null]));
    assert_eq!(values(folder.put("b", BREAD)), json!(["2025-03-04", "EUR", "correction"]));
}

#[test]
fn a_corrected_merchant_applies_to_other_receipts_from_that_seller() {
    let mut folder = Folder::new();
    let paper = |head: &str, total: u8| format!("{head}|2025-03-24|Total £{total}.00");
    folder.put("a", &paper("HPx|9 Dock Road|Tel 020 7946 0111|VAT No 123 4567 89", 1));
    assert_eq!(folder.put("b", &paper("HRy|VAT GB123456789", 2))["review"], true);
    folder.correct("a", json!({"merchant": "Heron"}));
    assert_eq!(folder.summary("b")["merchant"], "Heron");
    assert_eq!(folder.summary("b")["review"], false);
    let mut folder = Folder::start(folder.host);
    for (head, total, merchant) in [
        ("HRy|Phone +44 20 7946 0111", 3, "Heron"),
        ("HRy|(020) 7946-0111", 7, "Heron"),
        ("HRy|9 DOCK ROAD", 4, "Heron"),
        ("Next Door|9 Dock Road|Tel 020 7946 0222", 5, "Next Door"),
        ("Quill Ltd|Bill to|Heron|VAT No 123 4567 89", 6, "Quill Ltd"),
    ] {
        assert_eq!(folder.put("c", &paper(head, total))["merchant"], merchant, "{head}");
    }
    folder.owner.delete_entry(path("a")).unwrap();
    assert_eq!(folder.summary("b")["merchant"], "HRy");
}

#[test]
fn scanner_text_layer_needs_review_and_is_reread_once_ocr_is_installed() {
    let mut folder = Folder::new();
    let text = "Summe 4,30 €".to_owned();
    let lines = vec![OcrLine { text: text.clone(), confidence: 0.0, ..OcrLine::default() }];
    let scan = json!(Scan { text, lines, ..Scan::default() });
    folder.host.answer(OCR, move |_| Ok(scan.clone()));
    assert!(folder.put("a", BREAD)["needs_review"].to_string().contains("hidden text"));
    assert_eq!(folder.correct("a", json!({"category": "gifts"}))["total"], "4.30");
    folder.provide_ocr();
    folder.host.emit(Event::Resync { reason: "model".into() });
    let summary = folder.summary("a");
    assert_eq!([&summary["total"], &summary["category"]], ["4.50", "gifts"]);
    assert_eq!(summary["review"], false);
}

#[test]
fn tax_is_flagged_if_it_contradicts_the_corrected_total() {
    let mut folder = Folder::new();
    folder.put("a", "Corner Shop\n2025-03-24\nTotal £12.00\nVAT 2.00");
    for (total, doubted) in [("13", None), ("-12", Some("tax")), ("1.20", Some("tax"))] {
        let summary = folder.correct("a", json!({"total": total}));
        assert_eq!(summary["needs_review"][0]["field"].as_str(), doubted, "{total}");
    }
    assert_eq!(folder.correct("a", json!({"tax": "2"}))["review"], false);
}

#[test]
fn invalid_correction_is_ignored_and_flagged() {
    let mut folder = Folder::new();
    folder.put("a", BREAD);
    let wrong =
        json!({"total": "4,5", "date": "2025-02-30", "tax": 1, "totl": "1", "ignore": "yes"});
    assert_eq!(folder.correct("a", wrong)["needs_review"].as_array().unwrap().len(), 5);
    assert_eq!(folder.total(), "4.50");
}

#[test]
fn an_unreadable_file_needs_review_until_a_person_types_its_values() {
    let mut folder = Folder::new();
    folder.host.answer(OCR, |_| Err(error(Kind::Invalid, "is locked")));
    assert_eq!(folder.put("a", "")["needs_review"][0]["reason"], "is locked");
    assert_eq!(folder.correct("a", json!({"total": "3"}))["review"], true);
    let rest = json!({"date": "2025-01-02", "currency": "EUR"});
    assert_eq!(folder.correct("a", rest)["review"], false);
    assert_eq!(folder.total(), "3.00");
    assert_eq!(
        [folder.put(".DS_Store", ""), folder.put("notes.TXT", "")],
        [Value::Null, Value::Null]
    );
}

#[test]
fn file_waits_for_the_ocr_model_and_keeps_its_values_if_the_model_is_removed() {
    let mut folder = Folder::new();
    let missing = |_: &Value| Err(error(Kind::Conflict, "no model"));
    folder.host.answer(OCR, missing);
    folder.put("a", BREAD);
    assert_eq!(folder.report()["waiting"], "no model");
    folder.provide_ocr();
    folder.host.emit(Event::Resync { reason: "model".into() });
    assert_eq!(folder.report()["waiting"], Value::Null);
    folder.host.answer(OCR, missing);
    assert_eq!(Folder::start(folder.host.setting("currency", "EUR")).total(), "4.50");
}

#[test]
fn file_stays_queued_while_the_ocr_program_is_missing() {
    let mut folder = Folder::new();
    let lack = error(Kind::Conflict, "/receipts/a: the program althing-models is missing");
    folder.host.answer(OCR, move |_| Err(lack.clone().because("models-program-missing")));
    folder.owner.put_capsule(&path("a"), BREAD.as_bytes()).unwrap();
    for _ in 0..10 {
        assert!(folder.host.settle(&mut folder.extension).is_err());
    }
    folder.provide_ocr();
    folder.host.settle(&mut folder.extension).unwrap();
    assert_eq!(folder.total(), "4.50");
}

#[test]
fn an_ocr_failure_does_not_block_other_files() {
    let mut folder = Folder::new();
    folder.host.answer(OCR, |_| Err(error(Kind::Internal, "crashed")));
    folder.owner.put_capsule(&path("a"), b"").unwrap();
    let tries = [(); 3].map(|()| folder.host.settle(&mut folder.extension).is_ok());
    assert_eq!(tries, [false, false, true]);
    assert_eq!(folder.summary("a")["status"], "waiting");
}

#[test]
fn calls_per_receipt_are_independent_of_folder_size() {
    let mut folder = Folder::new();
    let mut calls_for = |numbers: std::ops::Range<u32>| {
        let before = folder.host.calls().len();
        for number in numbers {
            folder.put(&number.to_string(), &format!("Total {number}.00"));
        }
        folder.host.calls().len() - before
    };
    assert_eq!(calls_for(1..2) * 250, calls_for(2..252));
    assert_eq!(Folder::start(folder.host).report()["receipts"], 251);
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::with_cases(64)
    })]

    #[test]
    fn incremental_updates_match_a_full_rebuild(
        steps in prop::collection::vec((0..11_usize, "[a-d]", "[a-d]", any::<bool>()), 0..30)
    ) {
        let mut folder = Folder::new();
        for (step, name, other, settles) in steps {
            let (owner, file) = (&folder.owner, path(&name));
            let correct = |fields| owner.update_metadata(&file, "receipts_correction", &fields);
            let text = [BREAD, BREAD_AGAIN, BREAD_AT_NOON][step % 3];
            // A step on a missing file fails, and changes nothing.
            let _ = match step {
                0..6 => owner.put_capsule(&file, text.as_bytes()),
                6 => owner.delete_entry(&file),
                7 => owner.move_entry(&file, &path(&other)),
                8 => correct(json!({"total": "1"})),
                9 => correct(json!({"ignore": true})),
                _ => Receipts::init(&folder.host.client()).map(|new| folder.extension = new),
            };
            if settles {
                folder.settle();
            }
        }
        let (report, before) = (folder.report(), folder.host.calls().len());
        let mut folder = Folder::start(folder.host);
        prop_assert_eq!(folder.report(), report);
        let calls = folder.host.calls();
        prop_assert!(calls[before..].iter().all(|(name, _)| !name.contains("sidecar")));
    }
}

#[test]
fn samples_count_only_while_there_is_no_real_receipt() {
    let mut folder = Folder::new();
    assert_eq!(folder.put("samples/bread.pdf", BREAD)["status"], "counted");
    folder.put("noon.pdf", BREAD_AT_NOON);
    assert_eq!(folder.summary("samples/bread.pdf")["status"], "sample");
    assert_eq!(folder.report()["receipts"], 1);
    folder.correct("noon.pdf", json!({"ignore": true}));
    assert_eq!(folder.summary("samples/bread.pdf")["status"], "counted");
}
