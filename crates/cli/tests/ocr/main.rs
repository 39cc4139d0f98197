//! OCR through a real node and its worker.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, dead_code)]

#[path = "../common/mod.rs"]
mod common;
mod models;
mod pdfs;
mod pictures;
mod program;
mod samples;
#[cfg(target_os = "linux")]
mod worker;

use common::User;
use serde_json::Value;
use std::{fs, path::Path};

fn model_dir() -> &'static str {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/models/ocr");
    assert!(Path::new(dir).exists(), "{dir} is missing: cargo xtask test servers");
    dir
}

impl User {
    fn file(&self, bytes: &[u8]) -> String {
        fs::write(self.path("sample"), bytes).unwrap();
        self.path("sample").display().to_string()
    }

    fn ocr(&self, bytes: &[u8]) -> Value {
        self.json(&["ocr", &self.file(bytes)])
    }

    #[track_caller]
    fn is_refused(&self, args: &[&str], kind: &str, words: &str) {
        let (_, found, message) = self.fails(args);
        assert!(found == kind && message.contains(words), "{words}? {found}: {message}");
    }

    #[track_caller]
    fn ocr_refuses(&self, bytes: &[u8], words: &str) {
        self.is_refused(&["ocr", &self.file(bytes)], "invalid", words);
    }

    #[track_caller]
    fn needs_model(&self, bytes: &[u8]) {
        self.is_refused(&["ocr", &self.file(bytes)], "conflict", "`althing models install ocr`");
    }
}
