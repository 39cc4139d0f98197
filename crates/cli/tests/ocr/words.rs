//! Tests reading stored papers and finding their words.

use crate::{
    model_dir, sample_file,
    samples::{RECEIPT, Sample, scan, stream},
};
use althing_ai::limits::PAPER_PAGES_MAX;
use althing_harness::{Cluster, Machine, User, until};
use althing_ocr::limits::{FILE_BYTES_MAX, SENT_BYTES_MAX};
use serde_json::json;
use std::fs;

const NUMBER: &str = "ZX-448812";
const PAPERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/ocr/papers");

fn put(user: &User, path: &str, pages: &[impl AsRef<str>]) {
    let page = |text: &str| stream("", &format!("BT /F 9 Tf 9 9 Td ({text}) Tj ET"));
    let pages = pages.iter().map(|text| page(text.as_ref())).collect();
    let file = sample_file(user, &Sample { pages, ..Sample::default() }.pdf());
    user.says(&["file", "put", &file, path]);
}

/// The paths that `althing search ARGS` prints.
fn found(user: &User, args: &[&str]) -> String {
    Vec::from_iter(user.says(&[&["search"], args].concat()).lines().skip(1)).join(" ")
}

/// The causes for which papers are unread, with their counts.
fn unread(user: &User) -> String {
    let page = user.json(&["ops", "call", "query:vdfs.search_words.v1", r#"{"text": "a"}"#]);
    let causes =
        page["unread_causes"].as_object().unwrap().iter().filter(|(_, count)| **count != 0);
    Vec::from_iter(causes.map(|(cause, count)| format!("{count} {cause}"))).join(", ")
}

fn until_unread(user: &User, causes: &str) {
    until(&format!("the unread papers {causes:?}"), || (unread(user) == causes).then_some(()));
}

fn set_policy(user: &User, folder: &str, policy: &str) {
    user.write("policy.yaml", policy);
    user.says(&["policy", "set", folder, user.path("policy.yaml").to_str().unwrap()]);
}

#[tokio::test]
async fn a_number_is_found_after_a_restart_and_is_never_on_disk() {
    let mut machine = Machine::new(&[]);
    machine.start().await;
    let user = &machine.user;
    put(user, "/papers/0000124.pdf", &["Invoice", NUMBER]);
    until_unread(user, "");
    assert_eq!(found(user, &["0000124"]), "/papers/0000124.pdf");
    assert_eq!(found(user, &[NUMBER]), "/papers/0000124.pdf");
    machine.terminate();
    machine.start().await;
    let words = machine.user.json(&["search", NUMBER])["words"].take();
    assert_eq!(words["entries"][0]["path"], "/papers/0000124.pdf");
    assert_eq!(words["unread"], 0);
    machine.terminate();
    let is_on_disk = |text: &str| {
        let files = machine.files("").into_iter().chain([machine.log_path()]);
        let mut contents = files.map(|file| fs::read(file).unwrap().to_ascii_uppercase());
        contents.any(|bytes| String::from_utf8_lossy(&bytes).contains(text))
    };
    // Paths are not encrypted, which shows that the check can succeed.
    assert!(is_on_disk("0000124.PDF"));
    assert!(!is_on_disk(NUMBER));
}

#[test]
fn a_paper_is_found_by_the_words_that_it_shows() {
    let user = User::new();
    let _node = user.up();
    user.says(&["file", "put", PAPERS, "/"]);
    let late = [b"TEXTmdos ".as_slice(), &Sample::of(RECEIPT).pdf()].concat();
    user.says(&["file", "put", &sample_file(&user, &late), "/papers/no ending"]);
    until_unread(&user, "");
    for (word, name) in [
        ("termination", "hyphen.pdf"),
        ("Kündigung", "accent.pdf"),
        ("חשבונית", "hebrew.pdf"),
        ("Okafor", "form.pdf"),
        ("Rechnung", "spaced.pdf"),
        ("Roggenbrot", "no ending"),
    ] {
        assert_eq!(found(&user, &[word]), format!("/papers/{name}"));
    }
}

#[test]
fn words_follow_moves_copies_and_the_trash_but_not_new_content() {
    let user = User::new();
    let _node = user.up();
    put(&user, "/in/a.pdf", &[NUMBER]);
    until_unread(&user, "");
    set_policy(&user, "/paid", "read_papers: false");
    user.says(&["file", "mv", "/in/a.pdf", "/paid/a.pdf"]);
    assert_eq!(found(&user, &[NUMBER]), "/paid/a.pdf");
    user.says(&["file", "rm", "/paid/a.pdf"]);
    assert_eq!((found(&user, &[NUMBER]), unread(&user)), Default::default());
    user.says(&["file", "undelete", "/paid/a.pdf"]);
    user.says(&["file", "cp", "/paid/a.pdf", "/paid/b.pdf"]);
    assert_eq!(found(&user, &[NUMBER]), "/paid/a.pdf /paid/b.pdf");
    put(&user, "/paid/a.pdf", &["Reminder"]);
    assert_eq!(found(&user, &[NUMBER]), "/paid/b.pdf");
    assert_eq!(unread(&user), "1 switched_off");
}

#[test]
fn in_a_folder_that_is_switched_off_only_a_named_file_is_read() {
    let user = User::new();
    let _node = user.up();
    set_policy(&user, "/old/1990", "compression: lz4");
    set_policy(&user, "/old", "read_papers: false");
    for path in ["/new.pdf", "/old/a.pdf", "/old/1990/b.pdf", "/newer.pdf"] {
        put(&user, path, &[NUMBER]);
    }
    until_unread(&user, "2 switched_off");
    let advice = user.run(&["search", NUMBER]).err;
    assert!(
        advice.contains("2 papers not read yet: a policy says `read_papers: false`"),
        "{advice}"
    );
    assert!(user.says(&["ocr", "--index", "/"]).starts_with("no unread"));
    assert_eq!(user.says(&["ocr", "--index", "/old/1990/b.pdf"]), "1 paper read");
    assert_eq!(found(&user, &[NUMBER]), "/new.pdf /newer.pdf /old/1990/b.pdf");
    set_policy(&user, "/old", "read_papers: true");
    until_unread(&user, "");
    assert_eq!(found(&user, &[NUMBER, "--in", "/old"]), "/old/1990/b.pdf /old/a.pdf");
}

#[test]
fn a_transform_hides_the_words_of_the_original() {
    let user = User::new();
    let _node = user.up();
    put(&user, "/in/a.pdf", &["ann@example.org"]);
    user.says(&["file", "cp", "/in/a.pdf", "/copy.pdf"]);
    until_unread(&user, "");
    let redact = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/transforms/redact.wasm");
    set_policy(&user, "/in", &format!("transform:\n  - name: a\n    image: file://{redact}\n"));
    assert_eq!(found(&user, &["ann@"]), "/copy.pdf");
    // The transform refuses PDFs.
    until_unread(&user, "");
    assert!(user.run(&["search", "ann@"]).err.contains("not fully searched: /in/a.pdf: "));
    let sidecar = json!({"entry": "/in/a.pdf", "name": "ocr.txt", "data": "ann@example.org"});
    user.says(&["ops", "call", "action:vdfs.write_sidecar.v1", &sidecar.to_string()]);
    assert_eq!(found(&user, &["ann@"]), "/copy.pdf");
    user.says(&["policy", "rm", "/in"]);
    assert_eq!(found(&user, &["ann@"]), "/copy.pdf /in/a.pdf");
}

#[test]
fn a_link_finds_only_the_papers_that_it_shares() {
    let user = User::new();
    let (_node, said) = user.up_with(&[]);
    for path in ["/shared/a.pdf", "/shared/b.pdf", "/other/c.pdf"] {
        put(&user, path, &[NUMBER]);
    }
    until_unread(&user, "");
    let link = user.json(&["ops", "call", "action:share.create.v1", r#"{"folder": "/shared"}"#]);
    user.write("token", link["token"].as_str().unwrap());
    let token = user.path("token");
    let url = said["address"].as_str().unwrap();
    let guest = [NUMBER, "--url", url, "--token-file", token.to_str().unwrap()];
    let in_shared = [&guest[..], &["--in", "/shared"]].concat();
    assert_eq!(found(&user, &in_shared), "/shared/a.pdf /shared/b.pdf");
    user.says(&["file", "mv", "/shared/b.pdf", "/other/b.pdf"]);
    assert_eq!(found(&user, &in_shared), "/shared/a.pdf");
    assert_eq!(user.fails(&[&["search"], &guest[..]].concat()).1, "denied");
}

#[test]
fn bad_papers_are_marked_with_their_reasons_and_scans_wait_for_the_model() {
    let user = User::new();
    let _node = user.up();
    let put_bytes =
        |bytes: &[u8], path| user.says(&["file", "put", &sample_file(&user, bytes), path]);
    for path in ["/in/._a.pdf", "/in/a.pdf", "/in/photo.jpg"] {
        put_bytes(b"damaged", path);
    }
    put_bytes(&scan(), "/in/b.pdf");
    let pages = vec![
        stream("", "BT /F 9 Tf 9 9 Td (Intact) Tj ET"),
        stream("/Filter /ASCIIHexDecode", "no hex"),
    ];
    put_bytes(&Sample { pages, ..Sample::default() }.pdf(), "/in/c.pdf");
    put_bytes(&vec![0; FILE_BYTES_MAX + 1], "/in/d.PDF");
    let pages = Vec::from_iter((1..=PAPER_PAGES_MAX + 1).map(|number| format!("Page {number}")));
    put(&user, "/in/e.pdf", &pages);
    until_unread(&user, "1 model_missing");
    let notes = user.run(&["search", NUMBER]).err;
    for note in [
        "1 paper not read yet: scans need the OCR model",
        "/in/a.pdf: is not a JPEG",
        "/in/c.pdf: page 2: is damaged",
        "/in/d.PDF: has more than 64 MiB",
        "/in/e.pdf: has more than 500 pages",
    ] {
        assert!(notes.contains(note), "{note}: {notes}");
    }
    assert_eq!(found(&user, &["scanned"]), "/in/b.pdf");
    assert_eq!(found(&user, &["intact"]), "/in/c.pdf");
    assert_eq!(found(&user, &[&PAPER_PAGES_MAX.to_string()]), "/in/e.pdf");
    let ran = user.run(&["ocr", "--index", "/in"]);
    assert_eq!((ran.code, ran.out.trim_end()), (1, "0 papers read, 1 failed"), "{ran:?}");

    put(&user, "/in/a.pdf", &["Repaired"]);
    user.says(&["models", "install", "ocr", "--from", model_dir()]);
    until_unread(&user, "");
    assert_eq!(found(&user, &["repaired"]), "/in/a.pdf");
    assert_eq!(found(&user, &["roggenbrot"]), "/in/b.pdf");
}

#[tokio::test]
async fn papers_wait_for_a_member_that_runs_models_and_may_exceed_a_message() {
    let mut cluster = Cluster::with(1, &["ai.run_models=false"]).await;
    let padding = stream("", &" ".repeat(SENT_BYTES_MAX));
    let large = Sample { objects: vec![padding], ..Sample::of(RECEIPT) }.pdf();
    let user = &cluster.running().user;
    user.says(&["file", "put", &sample_file(user, &large), "/a.pdf"]);
    assert_eq!(unread(user), "1 program_missing");
    cluster.add(Machine::new(&[])).await;
    let user = &cluster.running().user;
    until_unread(user, "");
    assert_eq!(found(user, &["roggenbrot"]), "/a.pdf");
}
