//! Capsules, policies, realm keys, sidecars and extensions by the command line, against a real node.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, dead_code)]

mod backups;
#[path = "../common/mod.rs"]
mod common;
mod contents;
mod disk;
mod extensions;
mod files;
mod keys;
mod languages;
mod policies;
mod prefixes;
mod resume;
mod sidecars;
mod slips;
mod trash;
mod zfs;

use common::{Ran, Running, User};
use serde_json::Value;
use std::{fs, path::Path, process::Command};

/// A user with a node. Commands run in the user's home, and spaces divide their arguments.
struct House {
    node: Running,
    user: User,
    url: String,
}

impl House {
    fn new() -> Self {
        Self::of(User::new(), &[])
    }

    fn of(user: User, flags: &[&str]) -> Self {
        let (node, said) = user.up_with(flags);
        Self { node, user, url: said["address"].as_str().unwrap().to_owned() }
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.user.command(&Vec::from_iter(line.split(' ')));
        command.current_dir(self.user.path(""));
        command
    }

    #[track_caller]
    fn bytes(&self, line: &str) -> Vec<u8> {
        let output = self.command(line).output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    }

    #[track_caller]
    fn says(&self, line: &str) -> String {
        String::from_utf8(self.bytes(line)).unwrap()
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_slice(&self.bytes(&format!("{line} --json"))).unwrap()
    }

    /// The command must end with `code`, and print `text`.
    #[track_caller]
    fn ends(&self, line: &str, code: i32, text: &str) {
        let ran = Ran::from(self.command(line).output().unwrap());
        let is_told = ran.err.contains(text) || ran.out.contains(text);
        assert!(ran.code == code && is_told, "{line}: {}\n{:.999}\n{}", ran.code, ran.out, ran.err);
    }

    #[track_caller]
    fn put(&self, path: &str, text: &str) {
        let ran = self.user.run_with(&["capsule", "put", "-", path], text.as_bytes());
        assert_eq!(ran.code, 0, "{ran:?}");
    }

    fn paths(&self, folder: &str) -> Vec<String> {
        let page = self.json(&format!("capsule list -r {folder}"));
        let capsules = page["capsules"].as_array().unwrap().iter();
        capsules.map(|capsule| capsule["path"].as_str().unwrap().to_owned()).collect()
    }

    fn read(&self, file: &str) -> Vec<u8> {
        fs::read(self.user.path(file)).unwrap()
    }

    /// Makes a file of random bytes.
    fn random(&self, file: &str, size: usize) -> Vec<u8> {
        let mut bytes = vec![0; size];
        rand::fill(&mut bytes[..]);
        fs::write(self.user.path(file), &bytes).unwrap();
        bytes
    }

    /// Copies a file of the checkout into the home.
    fn take(&self, from: &str, to: &str) {
        let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(from);
        fs::copy(from, self.user.path(to)).expect("`cargo xtask guests` builds the transforms");
    }
}

/// `text` as PowerShell saves it.
fn from_windows(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}
