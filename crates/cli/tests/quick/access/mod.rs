//! Tests what restricted tokens can access on a real node.

mod issued;
mod leaks;
mod links;
mod moves;
mod papers;
mod probe;
mod roles;
mod rules;
mod safeguards;
mod sharing;
mod sharing_mounts;
mod spelling;
mod steps;
mod summaries;
mod trash;

use crate::http::{basic, destination, request, signed, signed_copy};
use althing_harness::{Ran, Running, User, until};
use serde_json::{Value, json};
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
        self.restart_with(&[]);
    }

    fn restart_with(&mut self, settings: &[&str]) {
        self.node = None;
        let settings = settings.iter().chain(&["s3.listen=127.0.0.1:0"]);
        let flags: Vec<_> = settings.flat_map(|setting| ["--set", *setting]).collect();
        let (node, addresses) = self.user.up_with(&flags);
        (self.node, self.addresses) = (Some(node), addresses);
    }

    /// Truncates all current log entries and restarts the node to clear them from memory. The token `member` must have
    /// the household role. Returns the first index after the filler values that force the truncation.
    fn cut_log(&mut self, member: &str) -> u64 {
        self.restart_with(&["log.keep_bytes=1048576", "data.flush_idle_ms=100"]);
        // Make the node scan role changes now, because the log may be truncated before its next poll.
        let look = format!("as {member} file list --deleted");
        self.does(&look);
        let last = self.json("kv put /filler 0")["modify"].as_u64();
        let filler = json!({"key": "/filler", "value": ".".repeat(500_000)});
        for _ in 0..12 {
            self.call("action:kv.put.v1", filler.clone());
        }
        until("the log is cut", || (self.first_kept() > last?).then_some(()));
        let next = self.json("kv put /filler 0")["modify"].as_u64().unwrap();
        // A role record written just before truncation is only refreshed after a few more entries, which a real log
        // always has.
        until("the record of the roles reaches the log", || {
            self.does("kv put /filler 0");
            let record = self.run("kv get /.althing/nodes/role-joins").out;
            let searched =
                serde_json::from_str::<Value>(&record).ok()?["search"]["next"].as_u64()?;
            (searched >= self.first_kept()).then_some(())
        });
        self.restart();
        self.does(&look);
        next
    }

    fn first_kept(&self) -> u64 {
        let status: Value = serde_json::from_str(&self.run("status --json").out).unwrap();
        status["first_kept"].as_u64().unwrap()
    }

    /// Creates a token that also works for S3, and returns its credentials.
    fn s3_token(&self, name: &str, flags: &str) -> Value {
        let credentials = self.json(&format!("token new {name} --s3 {flags}"));
        self.user.write(name, credentials["secret_key"].as_str().unwrap());
        credentials
    }

    /// Sends an S3 request. Returns the body on success and the full response on failure.
    fn s3(&self, credentials: &Value, line: &str, body: &str) -> Result<String, String> {
        let (method, target) = line.split_once(' ').unwrap();
        let headers = signed(credentials, self.host("s3"), method, target);
        let answer = request(self.host("s3"), line, &headers, body.as_bytes())?;
        Ok(String::from_utf8_lossy(&answer).into())
    }

    /// Moves a file by copying and deleting it, as S3 drives and phone apps do.
    fn move_by_s3(&self, credentials: &Value, from: &str, to: &str) {
        let headers = signed_copy(credentials, self.host("s3"), "PUT", to, Some(from));
        request(self.host("s3"), &format!("PUT {to}"), &headers, b"").unwrap();
        self.s3(credentials, &format!("DELETE {from}"), "").unwrap();
    }

    /// Makes a device password for a token, and adds it to the token's `credentials` as `login`.
    fn add_password(&self, credentials: &mut Value) -> Result<(), String> {
        let line = "POST /v1/call/action:password.create.v1";
        let headers = bearer(credentials["secret_key"].as_str().unwrap());
        let answer = request(self.host("address"), line, &headers, br#"{"device": "desktop"}"#)?;
        credentials["login"] = serde_json::from_slice(&answer).unwrap();
        Ok(())
    }

    fn move_by_webdav(&self, credentials: &Value, from: &str, to: &str) {
        let headers = [basic(&credentials["login"]), destination(to)].concat();
        let moved = request(self.host("address"), &format!("MOVE /dav{from}"), &headers, b"");
        // A drive refuses to give a file more readers, and points to the command.
        if let Err(answer) = moved {
            assert!(answer.contains("others would see more"), "{answer}");
            self.does(&format!("file mv {from} {to} --widen"));
        }
    }

    /// The paths of the versions that a token sees in the trash.
    fn trashed(&self, name: &str, flags: &str) -> Vec<String> {
        let page = self.json(&format!("as {name} file list --deleted {flags}"));
        let versions = page["versions"].as_array().unwrap().iter();
        versions.map(|version| version["path"].as_str().unwrap().to_owned()).collect()
    }

    /// Runs a command as the owner, or with token `NAME` if the line starts with `as NAME`.
    fn run(&self, line: &str) -> Ran {
        let mut words: Vec<_> = line.split_whitespace().collect();
        if words[0] == "as" {
            words[0] = "--token-file";
        }
        self.user.command(&words).current_dir(self.user.path("")).output().unwrap().into()
    }

    /// Runs `;`-separated commands. Returns the output of the last one.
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

    /// Creates a token, and returns its key.
    fn token(&self, name: &str, flags: &str) -> String {
        self.json(&format!("token new {name} --out {name} {flags}"))["key"].as_str().unwrap().into()
    }

    fn file(&self, path: &str, text: &str) {
        self.user.write("file", text);
        self.does(&format!("file put file {path}"));
    }

    /// Runs an operation as the owner, without the command line's safeguards.
    #[track_caller]
    fn call(&self, operation: &str, input: Value) -> Value {
        let token = fs::read_to_string(self.user.path("data/callers/local.token")).unwrap();
        let line = format!("POST /v1/call/{operation}");
        let input = input.to_string();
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

/// Builds the JSON value of a reading. Pass a `time_us` of 1 for a stale one.
fn reading(unit: &str, time_us: u64) -> String {
    format!(
        r#"{{"value":1,"unit":"{unit}","quality":"good","time_us":{time_us},"interval_us":600000000}}"#
    )
}

fn now_us() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap().as_micros() as u64
}
