//! A test node that stores capsules on a separate disk, with helpers to access its files.

use crate::http::{basic, request, signed};
use althing_harness::{Ran, Running, User};
use serde_json::Value;
use std::{fs, os::unix::fs::symlink};

pub(super) struct Node {
    /// The process, and the addresses that it has printed.
    running: Option<(Running, Value)>,
    pub(super) user: User,
    credentials: Value,
    /// The user and password for WebDAV.
    login: Value,
}

impl Node {
    pub(super) fn new() -> Self {
        let mut node =
            Self { running: None, user: User::new(), credentials: Value::Null, login: Value::Null };
        node.json("init --no-recovery");
        node.link_disk();
        node.start("");
        node.json("key recovery --out words");
        node.credentials = node.json("token new phone --s3 --role writer");
        node.json("token new ann --role household --out ann");
        node.login = node.json("--token-file ann password new laptop");
        node
    }

    fn link_disk(&self) {
        let [folder, disk] = ["data/capsules", "disk"].map(|name| self.user.path(name));
        fs::create_dir_all(&folder).unwrap();
        fs::rename(&folder, &disk).unwrap();
        symlink(disk, folder).unwrap();
    }

    pub(super) fn kill(&mut self) {
        self.running = None;
    }

    pub(super) fn start(&mut self, settings: &str) {
        self.kill();
        let settings = settings.split_whitespace().chain(["s3.listen=127.0.0.1:0"]);
        self.running =
            Some(self.user.up_with(&settings.flat_map(|it| ["--set", it]).collect::<Vec<_>>()));
    }

    /// Destroys the machine, and restores a backup on a new one.
    pub(super) fn replace_machine(&mut self, backup: &str) {
        self.kill();
        for folder in ["data", "disk"] {
            fs::remove_dir_all(self.user.path(folder)).unwrap();
        }
        self.json(&format!("restore {backup} --words words"));
        self.link_disk();
        self.start("");
        self.json("open --yes");
        // A restore ends device passwords.
        self.login = self.json("--token-file ann password new laptop");
    }

    /// Runs a command in the user's home.
    pub(super) fn run(&self, line: &str) -> Ran {
        let mut command = self.user.command(&line.split_whitespace().collect::<Vec<_>>());
        command.arg("--json").current_dir(self.user.path("")).output().unwrap().into()
    }

    #[track_caller]
    pub(super) fn json(&self, line: &str) -> Value {
        let ran = self.run(line);
        assert_eq!(ran.code, 0, "{line}: {ran:?}");
        serde_json::from_str(&ran.out).unwrap_or_default()
    }

    pub(super) fn http(&self, method: &str, path: &str, body: &[u8]) -> Result<Vec<u8>, String> {
        let token = fs::read_to_string(self.user.path("data/callers/local.token")).unwrap();
        let header = format!("authorization: Bearer {}\r\n", token.trim());
        request(self.host("address"), &format!("{method} /v1/capsules{path}"), &header, body)
    }

    pub(super) fn s3(&self, method: &str, path: &str, body: &[u8]) -> Result<Vec<u8>, String> {
        let host = self.host("s3");
        request(
            host,
            &format!("{method} {path}"),
            &signed(&self.credentials, host, method, path),
            body,
        )
    }

    pub(super) fn dav(
        &self,
        method: &str,
        path: &str,
        headers: &str,
        body: &[u8],
    ) -> Result<Vec<u8>, String> {
        let headers = basic(&self.login) + headers;
        request(self.host("address"), &format!("{method} /dav{path}"), &headers, body)
    }

    /// Creates the folders around `path`, which WebDAV requires before a write.
    pub(super) fn make_parents(&self, path: &str) {
        for (end, _) in path.match_indices('/').skip(1) {
            if let Err(answer) = self.dav("MKCOL", &path[..end], "", &[]) {
                assert_eq!(answer.split(' ').nth(1), Some("405"), "{answer}");
            }
        }
    }

    fn host(&self, listener: &str) -> &str {
        let url = self.running.as_ref().unwrap().1[listener].as_str().unwrap();
        url.trim_start_matches("http://").trim_end_matches('/')
    }
}
