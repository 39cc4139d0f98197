//! Tests labels, embeddings, prompts and search, using the real embedding model and a mock language model.

mod following;
mod members;
mod prompts;
mod search;

pub(super) use althing_harness::model_server::ModelServer;

use althing_harness::User;
use serde_json::Value;
use std::path::Path;

const CLASSIFY: &str = "query:ai.classify_text.v1";

fn install(user: &User, model: &str) {
    let dir = format!("{}/../../target/models/{model}", env!("CARGO_MANIFEST_DIR"));
    assert!(Path::new(&dir).exists(), "{dir} is missing: cargo xtask test servers");
    user.says(&["models", "install", model, "--from", &dir]);
}

/// Returns the ids of the grants that enable automatic indexing.
fn indexing_grants(user: &User) -> Vec<String> {
    let all = user.json(&["grants"]);
    let is_it = |grant: &&Value| {
        grant["subject"] == "role:node" && (grant["prefix"] == "/" || grant["method"] == "ocr")
    };
    all["grants"].as_array().unwrap().iter().filter(is_it).map(|it| it["id"].to_string()).collect()
}

/// Installs the embedding model with automatic indexing disabled, so that only `althing ai index` indexes.
fn install_without_grants(user: &User) {
    install(user, "embeddings");
    for id in indexing_grants(user) {
        user.says(&["revoke", &id]);
    }
}

#[track_caller]
fn refuses(user: &User, args: &[&str], kind: &str, words: &str) -> String {
    let (_, found, message) = user.fails(args);
    assert!(found == kind && message.contains(words), "{kind}: {words}? {found}: {message}");
    message
}

#[track_caller]
fn refuses_call(user: &User, operation: &str, input: &Value, kind: &str, words: &str) {
    // Pass the input as a file, since some are too long for the command line.
    user.write("input.json", &input.to_string());
    let file = format!("@{}", user.path("input.json").display());
    refuses(user, &["ops", "call", operation, &file], kind, words);
}

/// Creates a token with one grant, and returns the path of its file.
fn token(user: &User, name: &str, grant: &[&str]) -> String {
    let file = user.path(name).display().to_string();
    user.says(&[&["token", "new", name, "--out", &file, "--grant"], grant].concat());
    file
}
