//! The things that limited tokens see, on a real node.

mod issued;
mod leaks;
mod probe;
mod rules;
mod steps;
mod summaries;

use crate::http::request;
use althing_harness::{Ran, Running, User, until};
use serde_json::Value;
use std::fs;

struct Home {
    node: Option<Running>,
    addresses: Value,
    user: User,
}

impl Home {
    fn new() -> Self {
        let mut home = Self { node: None, addresses: Value::Null, user: User::new() };
        home.restart();
        home
    }

    fn restart(&mut self) {
        self.node = None;
        let (node, addresses) = self.user.up_with(&["--set", "s3.listen=127.0.0.1:0"]);
        (self.node, self.addresses) = (Some(node), addresses);
    }

    /// Runs the owner's command. `as NAME` in front uses that token.
    fn run(&self, line: &str) -> Ran {
        let mut words = Vec::from_iter(line.split_whitespace());
        if words[0] == "as" {
            words[0] = "--token-file";
        }
        self.user.command(&words).current_dir(self.user.path("")).output().unwrap().into()
    }

    /// Runs the commands, which have `;` between them. Gives the output of the last one.
    #[track_caller]
    fn does(&self, lines: &str) -> String {
        let mut out = String::new();
        for line in lines.split(';') {
            let ran = self.run(line);
            assert_eq!(ran.code, 0, "{line}: {ran:?}");
            out = ran.out;
        }
        out
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.does(&format!("{line} --json"))).unwrap()
    }

    #[track_caller]
    fn refuses(&self, line: &str, reason: &str) {
        let ran = self.run(line);
        assert!(ran.code != 0 && ran.err.contains(reason), "{line}: {ran:?}");
    }

    fn waits_for_denial(&self, line: &str) {
        until("a denial", || (self.run(line).code == 4).then_some(()));
    }

    /// Makes a token, and gives its key.
    fn token(&self, name: &str, flags: &str) -> String {
        self.json(&format!("token new {name} --out {name} {flags}"))["key"].as_str().unwrap().into()
    }

    fn file(&self, path: &str, text: &str) {
        self.user.write("file", text);
        self.does(&format!("capsule put file {path}"));
    }

    /// Runs an operation of the owner, without the care that the commands take.
    #[track_caller]
    fn call(&self, operation: &str, input: Value) -> Value {
        let token = fs::read_to_string(self.user.path("data/callers/local.token")).unwrap();
        let (line, input) = (format!("POST /v1/call/{operation}"), input.to_string());
        let answer = request(self.host("address"), &line, &bearer(token.trim()), input.as_bytes());
        serde_json::from_slice(&answer.unwrap()).unwrap()
    }

    fn host(&self, listener: &str) -> &str {
        let url = self.addresses[listener].as_str().unwrap();
        url.trim_start_matches("http://").trim_end_matches('/')
    }
}

fn bearer(token: &str) -> String {
    format!("authorization: Bearer {token}\r\n")
}

/// The value of a series' key. A reading of the time 1 is stale.
fn reading(unit: &str, time_us: u64) -> String {
    format!(
        r#"{{"value":1,"unit":"{unit}","quality":"good","time_us":{time_us},"interval_us":600000000}}"#
    )
}

fn now_us() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap().as_micros() as u64
}
