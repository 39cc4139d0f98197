//! Tests a node with a missing or outdated `althing-models` binary.

use crate::{
    is_refused, sample_file,
    samples::{RECEIPT, Sample, TEXT},
};
use althing_harness::{Running, User, until};
use std::{
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::PathBuf,
};

/// Starts a node whose `ai.program` path does not exist yet.
fn without_program(user: &User) -> (Running, PathBuf) {
    let path = user.path("althing-models");
    (user.up_with(&["--set", &format!("ai.program={}", path.display())]).0, path)
}

#[test]
fn models_binary_problems_are_reported_and_receipts_wait_for_the_fix() {
    let user = User::new();
    let (_node, program) = without_program(&user);
    let file = sample_file(&user, &Sample::of(RECEIPT).pdf());
    let refuses = |words| is_refused(&user, &["ocr", &file], "conflict", words);
    refuses("althing-models is missing");
    refuses("correct ai.program");
    is_refused(&user, &["ai", "embed", "bread"], "conflict", "althing-models is missing");
    assert!(user.says(&["models", "list"]).contains("althing-models is missing"));
    fs::write(&program, "#!/bin/sh\necho 'althing-models, interface 0'\n").unwrap();
    refuses("althing-models failed to start");
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    refuses("althing-models is not compatible with this version");

    let extension = althing_testing::built("extensions/receipts");
    user.says(&["extension", "install", extension.to_str().unwrap(), "--grant", "all"]);
    user.says(&["file", "put", &file, "/receipts/a.pdf"]);
    let status = || user.says(&["extension", "list"]);
    until("the trouble", || status().contains("althing-models is not compatible").then_some(()));

    fs::remove_file(&program).unwrap();
    symlink(user.binary.with_file_name("althing-models"), &program).unwrap();
    let text = || user.run(&["receipts", "show", "a.pdf", "--text"]).out;
    until("the receipt's text", || (text().trim_end() == TEXT).then_some(()));
    assert!(user.json(&["models", "list"])["lack"].is_null());
    assert!(user.says(&["search", "roggenbrot"]).contains("/receipts/a.pdf"));
}

#[test]
fn missing_binary_hint_mentions_the_required_model() {
    let mut user = User::new();
    // Hard-link the binary into a folder without `althing-models`. Copying would be slow.
    let folder = tempfile::tempdir_in(user.binary.parent().unwrap()).unwrap();
    let alone = folder.path().join("althing");
    fs::hard_link(&user.binary, &alone).unwrap();
    user.binary = alone;
    let _node = user.up_with(&[]);
    let file = sample_file(&user, &Sample::of(RECEIPT).pdf());
    let remedy = |model: &str| format!("run `althing models install {model}` on that machine");
    is_refused(&user, &["ocr", &file], "conflict", &remedy("ocr"));
    is_refused(&user, &["search", "bread"], "conflict", &remedy("embeddings"));
    is_refused(&user, &["ai", "embed", "bread"], "conflict", &remedy("embeddings"));
    assert!(user.says(&["models", "list"]).contains(&remedy("NAME")));
}
