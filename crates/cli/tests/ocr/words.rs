//! Tests reading stored papers and finding their words, without any model.

use crate::{
    sample_file,
    samples::{Sample, scan, stream},
};
use althing_ai::limits::PAPER_PAGES_MAX;
use althing_harness::{Machine, User};
use serde_json::{Value, json};
use std::fs;

const NUMBER: &str = "ZX-448812";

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

fn unread(user: &User) -> Value {
    user.json(&["ops", "call", "query:vdfs.search_words.v1", r#"{"text": "a"}"#])["unread"].take()
}

#[tokio::test]
async fn a_read_number_is_found_after_a_restart_and_is_never_on_disk() {
    let mut machine = Machine::new(&[]);
    machine.start().await;
    let user = &machine.user;
    put(user, "/papers/0000124.pdf", &["Invoice", NUMBER]);
    let before = user.run(&["search", NUMBER]);
    assert!(before.out.is_empty() && before.err.contains("`althing ocr --index /`"), "{before:?}");
    assert_eq!(found(user, &["0000124"]), "/papers/0000124.pdf");
    user.says(&["ocr", "--capsule", "/papers/0000124.pdf"]);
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
fn words_follow_moves_and_the_trash_but_not_new_content() {
    let user = User::new();
    let _node = user.up();
    put(&user, "/in/a.pdf", &[NUMBER]);
    assert_eq!(user.says(&["ocr", "--index", "/"]), "1 paper read");
    user.says(&["file", "mv", "/in", "/paid"]);
    assert_eq!(found(&user, &[NUMBER]), "/paid/a.pdf");
    user.says(&["file", "rm", "/paid/a.pdf"]);
    assert_eq!(found(&user, &[NUMBER]), "");
    assert_eq!(unread(&user), 0);
    user.says(&["file", "undelete", "/paid/a.pdf"]);
    assert_eq!(found(&user, &[NUMBER]), "/paid/a.pdf");
    put(&user, "/paid/a.pdf", &["Reminder"]);
    assert_eq!(found(&user, &[NUMBER]), "");
    assert_eq!(unread(&user), 1);
    assert_eq!(user.says(&["ocr", "--index", "/paid", "--pictures"]), "1 paper read");
    assert_eq!(found(&user, &["reminder"]), "/paid/a.pdf");
}

#[test]
fn a_transform_hides_the_words_of_the_original() {
    let user = User::new();
    let _node = user.up();
    put(&user, "/in/a.pdf", &["ann@example.org"]);
    user.says(&["ocr", "--index", "/in"]);
    assert_eq!(found(&user, &["ann@"]), "/in/a.pdf");
    let redact = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/transforms/redact.wasm");
    user.write("policy.yaml", &format!("transform:\n  - name: a\n    image: file://{redact}\n"));
    user.says(&["policy", "set", "/in", user.path("policy.yaml").to_str().unwrap()]);
    assert_eq!(unread(&user), 1);
    let sidecar = json!({"entry": "/in/a.pdf", "name": "ocr.txt", "data": "ann@example.org"});
    user.says(&["ops", "call", "action:vdfs.write_sidecar.v1", &sidecar.to_string()]);
    assert_eq!(found(&user, &["ann@"]), "");
    user.says(&["policy", "rm", "/in"]);
    assert_eq!(found(&user, &["ann@"]), "/in/a.pdf");
}

#[test]
fn a_link_finds_only_the_papers_that_it_shares() {
    let user = User::new();
    let (_node, said) = user.up_with(&[]);
    for path in ["/shared/a.pdf", "/shared/b.pdf", "/other/c.pdf"] {
        put(&user, path, &[NUMBER]);
    }
    user.says(&["ocr", "--index", "/"]);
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
fn unreadable_and_overlong_papers_are_reported_and_do_not_stop_a_folder() {
    let user = User::new();
    let _node = user.up();
    for path in ["/in/._a.pdf", "/in/a.pdf", "/in/photo.jpg"] {
        user.says(&["file", "put", &sample_file(&user, b"damaged"), path]);
    }
    user.says(&["file", "put", &sample_file(&user, &scan()), "/in/b.pdf"]);
    let pages = Vec::from_iter((1..=PAPER_PAGES_MAX + 1).map(|number| format!("Page {number}")));
    put(&user, "/in/c.pdf", &pages);
    put(&user, "/in/d.PDF", &[NUMBER]);
    let ran = user.run(&["ocr", "--index", "/in"]);
    assert_eq!((ran.code, ran.out.trim_end()), (1, "1 paper read, 3 failed"), "{ran:?}");
    for note in ["/in/a.pdf", "althing models install ocr", "only its beginning"] {
        assert!(ran.err.contains(note), "{ran:?}");
    }
    assert_eq!(found(&user, &[&PAPER_PAGES_MAX.to_string()]), "/in/c.pdf");
    // Only the scan is worth another attempt, once the model is installed.
    assert_eq!(unread(&user), 1);
    assert!(user.run(&["search", NUMBER]).err.contains("not searched, such as /in/a.pdf\n"));
    put(&user, "/in/a.pdf", &["Repaired"]);
    assert_eq!(unread(&user), 2);
}

#[test]
fn only_a_caller_with_the_grants_is_told_to_read_papers() {
    let user = User::new();
    let (_node, said) = user.up_with(&[]);
    put(&user, "/a.pdf", &[NUMBER]);
    user.write("token", user.json(&["token", "new", "ann"])["token"].as_str().unwrap());
    user.says(&["grant", "ann", "sys/get|list|put", "--prefix", "/"]);
    let token = user.path("token");
    let ann = ["--url", said["address"].as_str().unwrap(), "--token-file", token.to_str().unwrap()];
    let advice = || user.run(&[&ann[..], &["search", NUMBER]].concat()).err;
    assert!(advice().contains("; ask an owner"), "{}", advice());
    user.says(&["grant", "ann", "node/ocr"]);
    assert!(advice().contains("; run `althing ocr --index /`"), "{}", advice());
    assert_eq!(user.says(&[&ann[..], &["ocr", "--index", "/"]].concat()), "1 paper read");
}
