//! A single-node test fixture that runs commands given as strings.

use crate::{Ran, Running, User, until};
use althing_testing::checkout;
use serde_json::Value;
use std::{fs, process::Command};

/// A user with a node. Commands run in the user's home.
pub struct House {
    node: Option<Running>,
    pub user: User,
    pub url: String,
}

impl Default for House {
    fn default() -> Self {
        Self::new()
    }
}

impl House {
    pub fn new() -> Self {
        Self::of(User::new(), &[])
    }

    /// Starts a node with `config` as its entire config file.
    pub fn configured(config: &str) -> Self {
        let user = User::new();
        user.says(&["init"]);
        fs::write(user.path("data/config/host.toml"), config).unwrap();
        Self::of(user, &[])
    }

    pub fn of(user: User, flags: &[&str]) -> Self {
        let mut house = Self { node: None, user, url: String::new() };
        house.up(flags);
        house
    }

    /// Wraps an already running `node`.
    pub fn with_node(user: User, node: Running) -> Self {
        let url = fs::read_to_string(user.path("data/address")).unwrap().trim().to_owned();
        Self { node: Some(node), user, url }
    }

    /// Starts the node on a new port.
    pub fn up(&mut self, flags: &[&str]) {
        let (node, said) = self.user.up_with(flags);
        (self.node, self.url) = (Some(node), said["address"].as_str().unwrap().to_owned());
    }

    pub fn down(&mut self) {
        self.node.take().unwrap().interrupt();
    }

    /// Stops the node as Ctrl-C does, and returns its user.
    pub fn stop(mut self) -> User {
        self.down();
        self.user
    }

    /// Kills the node and returns its user.
    pub fn kill(self) -> User {
        self.user
    }

    pub fn node(&self) -> &Running {
        self.node.as_ref().unwrap()
    }

    pub fn command(&self, line: &str) -> Command {
        let mut command = self.user.command(&words(line));
        command.current_dir(self.user.path(""));
        command
    }

    pub fn run(&self, line: &str) -> Ran {
        self.command(line).output().unwrap().into()
    }

    /// Runs a command, asserts success and returns its stdout.
    #[track_caller]
    pub fn bytes(&self, line: &str) -> Vec<u8> {
        let output = self.command(line).output().unwrap();
        assert!(output.status.success(), "{line}: {:?}", Ran::from(output));
        output.stdout
    }

    /// As [`Self::bytes`], for a command that prints text.
    #[track_caller]
    pub fn says(&self, line: &str) -> String {
        String::from_utf8(self.bytes(line)).unwrap()
    }

    #[track_caller]
    pub fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.says(&format!("--json {line}"))).unwrap()
    }

    /// Asserts that the command exits with `code` and prints `text`.
    #[track_caller]
    pub fn ends(&self, line: &str, code: i32, text: &str) {
        let ran = self.run(line);
        let is_told = ran.err.contains(text) || ran.out.contains(text);
        assert!(ran.code == code && is_told, "{line}: {}\n{:.999}\n{}", ran.code, ran.out, ran.err);
    }

    /// Repeats the command until it prints `text`.
    pub fn soon(&self, line: &str, text: &str) {
        until(&format!("{line}: {text}"), || self.run(line).out.contains(text).then_some(()));
    }

    /// Stores `bytes` as a capsule at `path`.
    #[track_caller]
    pub fn put(&self, path: &str, bytes: impl AsRef<[u8]>) {
        let ran = self.user.run_with(&["file", "put", "-", path], bytes.as_ref());
        assert_eq!(ran.code, 0, "{ran:?}");
    }

    pub fn paths(&self, folder: &str) -> Vec<String> {
        let page = self.json(&format!("file list -r {folder}"));
        let capsules = page["capsules"].as_array().unwrap().iter();
        capsules.map(|capsule| capsule["path"].as_str().unwrap().to_owned()).collect()
    }

    pub fn read(&self, file: &str) -> Vec<u8> {
        fs::read(self.user.path(file)).unwrap()
    }

    /// Writes a file of random bytes and returns them.
    pub fn random(&self, file: &str, size: usize) -> Vec<u8> {
        let mut bytes = vec![0; size];
        rand::fill(&mut bytes[..]);
        fs::write(self.user.path(file), &bytes).unwrap();
        bytes
    }

    /// Copies a file from the checkout into the user's home directory.
    pub fn take(&self, from: &str, to: &str) {
        let from = checkout().join(from);
        fs::copy(from, self.user.path(to)).expect("`cargo xtask guests` builds the transforms");
    }

    /// Runs `job submit` with the arguments in `line`, and returns the job id.
    #[track_caller]
    pub fn submit(&self, line: &str) -> u64 {
        self.json(&format!("job submit {line}"))["id"].as_u64().unwrap()
    }

    /// Waits until the job is in `state`, and returns the JSON from `job show`.
    pub fn job_when(&self, id: u64, state: &str) -> Value {
        until(&format!("job {id}: {state}"), || {
            Some(self.json(&format!("job show {id}"))).filter(|job| job["state"] == state)
        })
    }
}

/// Splits a command line on spaces, keeping single-quoted text as one argument.
pub fn words(line: &str) -> Vec<&str> {
    let parts = line.split('\'').zip([false, true].into_iter().cycle());
    let each = parts.flat_map(|(part, is_quoted)| match is_quoted {
        true => vec![part],
        false => part.split_whitespace().collect(),
    });
    each.collect()
}
