//! End-to-end receipt tests with a real node, the shipped extension and OCR.

use althing_harness::{User, until};
use serde_json::Value;
use std::fs;

const EXTENSION: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/extensions/receipts.wasm");
const MODEL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/models/ocr");

/// Waits until the totals include `receipts` receipts.
fn totals(user: &User, receipts: u64) -> Value {
    until("the totals", || {
        let totals: Value =
            serde_json::from_str(&user.run(&["receipts", "totals", "--json"]).out).ok()?;
        (totals["receipts"] == receipts).then_some(totals)
    })
}

fn list(user: &User, filter: &[&str]) -> Vec<Value> {
    user.json(&[&["receipts", "list"], filter].concat())["receipts"].as_array().unwrap().clone()
}

#[test]
fn sample_receipts_are_read_and_totalled() {
    let user = User::new();
    let _node = user.up();
    assert!(user.fails(&["receipts", "totals"]).2.contains("extension install receipts"));
    assert!(user.run(&["receipts", "list"]).err.contains("extension install receipts"));
    for command in ["show", "correct"] {
        assert!(user.fails(&["receipts", command, "a.pdf"]).2.contains("althing receipts list"));
    }
    let folder = user.path("receipts").display().to_string();
    user.says(&["receipts", "samples", &folder, "--seed", "1", "--count", "3"]);
    user.says(&["file", "put", &folder, "/"]);
    for command in ["list", "csv"] {
        assert!(user.run(&["receipts", command]).err.contains("3 files not read yet"));
    }
    user.run(&["extension", "install", EXTENSION]);
    assert!(user.fails(&["receipts", "totals"]).2.contains("extension grant receipts"));
    user.says(&["extension", "grant", "receipts", "--grant", "all"]);

    // The two PDFs need no model.
    assert!(totals(&user, 2)["waiting"].as_str().unwrap().contains("althing models install ocr"));
    assert_eq!(list(&user, &["--review"])[0]["path"], "/receipts/002-fr.jpg");
    user.says(&["models", "install", "ocr", "--from", MODEL]);
    assert_eq!(totals(&user, 3)["waiting"], Value::Null);

    check_values(&user);
    check_corrections(&user);
}

fn check_values(user: &User) {
    let truths = fs::read(user.path("receipts/.truth.json")).unwrap();
    for (name, truth) in serde_json::from_slice::<Value>(&truths).unwrap().as_object().unwrap() {
        let receipt = user.json(&["receipts", "show", name]);
        for field in ["date", "total", "tax", "currency"] {
            assert_eq!(receipt[field]["value"], truth[field], "{field} of {name}");
        }
        let text = user.says(&["receipts", "show", name, "--text"]);
        let source = &receipt["total"]["source"];
        let line = text.lines().nth(source["line"].as_u64().unwrap() as usize - 1).unwrap();
        assert!(line.split_whitespace().eq(source["text"].as_str().unwrap().split_whitespace()));
    }
}

fn check_corrections(user: &User) {
    let correct =
        |flags: &[&str]| user.run(&[&["receipts", "correct", "001-de.pdf"], flags].concat());
    assert!(correct(&["--total", "1.234"]).err.contains("is ambiguous"));
    let typed = correct(&["--total", "-7,5", "--date", "2020-01-31", "--merchant", "=A1,\"x\""]);
    assert_eq!(typed.code, 0, "{typed:?}");
    until("the correction", || (totals(user, 3)["months"][0]["total"] == "-7.50").then_some(()));
    let csv = user.says(&["receipts", "csv", "--to", "2020-01"]);
    assert_eq!(csv.lines().count(), 2);
    assert!(csv.contains("2020-01-31,\"'=A1,\"\"x\"\"\",") && csv.contains(",-7.50,"), "{csv}");
    assert_eq!(list(user, &["--from", "2021", "--currency", "eur"]).len(), 1);
    assert!(user.says(&["receipts", "list", "--review"]).contains("tax: the tax does not fit"));
    let notes = user.run(&["receipts", "csv"]).err;
    assert!(
        notes.contains("1 file exported with")
            && !notes.contains("not read")
            && !notes.contains("not been read"),
        "{notes}"
    );

    user.says(&["receipts", "correct", "002-fr.jpg", "--total", "7.2", "--date", "2020-12-31"]);
    let sums = |from| user.json(&["receipts", "totals", "--from", from, "--to", "2020"]);
    until("the sum", || (sums("2020")["sums"][0]["total"] == "-0.30").then_some(()));
    assert_eq!(sums("2020-02")["sums"][0]["total"], "7.20");
    user.says(&["receipts", "correct", "002-fr.jpg", "--undo"]);

    correct(&["--ignore"]);
    totals(user, 2);
    correct(&["--undo"]);
    totals(user, 3);
    check_values(user);
}

#[test]
fn difficult_documents_are_read_correctly_or_flagged() {
    let user = User::new();
    let _node = user.up();
    user.says(&["extension", "install", EXTENSION, "--grant", "all"]);
    let papers = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/commands/receipts");
    user.says(&["file", "put", papers, "/"]);
    totals(&user, 6);
    let read = |name: &str| {
        let receipt = user.json(&["receipts", "show", name]);
        let values = ["merchant", "total", "currency"].map(|field| &receipt[field]["value"]);
        let doubts = receipt["needs_review"].as_array().unwrap().iter().map(|one| &one["field"]);
        values.into_iter().chain(doubts).filter_map(Value::as_str).collect::<Vec<_>>().join(", ")
    };
    assert_eq!(read("merchant-below-heading.pdf"), "Copper Kettle, 8.50, GBP, merchant");
    assert_eq!(read("merchant-only-in-foot.pdf"), "Heron Pantry, 5.90, GBP");
    assert_eq!(read("kuna.pdf"), "Konoba Galeb d.o.o., 36.00, HRK");
    assert_eq!(read("rmb.eml"), "Willow Tea House, 46.00, CNY");
    assert_eq!(read("pdf-with-prefix.eml"), "Heron Plumbing Ltd, 22.20, GBP");

    // Without the OCR model, only the scanner's embedded text layer is available.
    let guess = read("scan-bad-layer.pdf");
    assert!(guess.contains("33.50") && guess.ends_with("file"), "{guess}");
    user.says(&["models", "install", "ocr", "--from", MODEL]);
    until("the pixels", || {
        (read("scan-bad-layer.pdf") == "Lantern Bakery Ltd, 38.50, GBP").then_some(())
    });
}
