//! Mail tests against Debian's dovecot and a non-conforming mock server. Each test starts its own on loopback.

mod fetch;
mod follow;
mod killed;
mod logins;
mod odd;
mod scripted;

use crate::capsules::HttpClients as _;
use althing_harness::Machine;
use althing_testing::until;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use std::{
    fs,
    io::{BufRead, BufReader},
    net::{Ipv4Addr, SocketAddr},
    os::unix::fs::PermissionsExt,
    path::PathBuf,
    process::{Child, Command, Stdio},
};
use tempfile::TempDir;

const FETCH: &str = "action:mail.fetch.v1";
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/dovecot.sh");
/// The flags that fetch the whole inbox for everybody.
const INBOX: [&str; 3] = ["--folder", "INBOX", "--shared"];
/// A fixed port is safe, because each test machine has its own IP address.
const PORT: u16 = 3143;

/// A dovecot server configured as in the manual.
struct Dovecot {
    dir: TempDir,
    child: Child,
    /// `imap://HOST:PORT`.
    address: String,
}

impl Dovecot {
    fn start(host: Ipv4Addr, settings: &[&str]) -> Self {
        let dir = TempDir::new().unwrap();
        let at = SocketAddr::from((host, PORT));
        let mut command = Command::new("sh");
        command.arg(SCRIPT).arg(dir.path().join("mail")).arg(at.to_string()).args(settings);
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let said = BufReader::new(child.stdout.take().unwrap()).lines().next();
        assert!(said.is_some(), "dovecot does not start; `cargo xtask test servers` installs it");
        Self { dir, child, address: format!("imap://{at}") }
    }

    /// Returns the directory for a mail folder, creating it if needed. `name` is in IMAP's modified UTF-7.
    fn folder(&self, name: &str) -> PathBuf {
        let root = self.dir.path().join("mail");
        let folder = if name == "INBOX" { root } else { root.join(format!(".{name}")) };
        for dir in ["", "new", "cur", "tmp"].map(|part| folder.join(part)) {
            if fs::create_dir(&dir).is_ok() {
                // The server may run as another user.
                fs::set_permissions(dir, fs::Permissions::from_mode(0o777)).unwrap();
            }
        }
        folder
    }

    fn deliver(&self, folder: &str, name: &str, mail: impl AsRef<[u8]>) {
        let [begun, done] = ["tmp", "new"].map(|part| self.folder(folder).join(part).join(name));
        fs::write(&begun, mail).unwrap();
        fs::set_permissions(&begun, fs::Permissions::from_mode(0o666)).unwrap();
        fs::rename(begun, done).unwrap();
    }

    /// Lists the inbox's `new` or `cur` directory. The file names include the message flags.
    fn files(&self, part: &str) -> Vec<String> {
        let files = fs::read_dir(self.folder("INBOX").join(part)).unwrap();
        files.map(|file| file.unwrap().file_name().into_string().unwrap()).collect()
    }

    fn log(&self) -> String {
        fs::read_to_string(self.folder("INBOX").join("log")).unwrap()
    }
}

impl Drop for Dovecot {
    fn drop(&mut self) {
        let _ = kill_process(Pid::from_child(&self.child), Signal::TERM);
        let _ = self.child.wait();
    }
}

fn letter(number: usize) -> String {
    format!(
        "Message-ID: <{number}@shop.test>\r\nDate: Tue, 4 Mar 2025 10:00:00 +0100\r\n\
         Subject: Letter\r\n\r\nNumber {number}\r\n"
    )
}

/// Stores the credential `home`.
fn log_in(machine: &Machine, address: &str, password: &str) {
    let store = ["credentials", "store", "home", "--for", address, "--user", "anna", "--replace"];
    let ran = machine.user.run_with(&store, password.as_bytes());
    assert_eq!(ran.code, 0, "{ran:?}");
}

/// Builds a request to fetch into `/post`, with extra source settings from `more`.
fn input(address: &str, mut more: Value) -> Value {
    (more["address"], more["credential"]) = (address.into(), "home".into());
    (more["path"], more["shared"]) = ("/post".into(), true.into());
    if more.get("folders").is_none() {
        more["folders"] = json!(["INBOX"]);
    }
    json!({"account": "home", "source": more})
}

/// Returns the counts of newly stored and already known messages.
fn counts(fetched: &Value) -> (usize, u64) {
    (fetched["stored"].as_array().unwrap().len(), fetched["known"].as_u64().unwrap())
}

fn capsules(machine: &Machine, prefix: &str) -> usize {
    let list = machine
        .http()
        .call("query:capsule.list.v1", json!({"prefix": prefix, "recursive": true, "limit": 1000}));
    list["capsules"].as_array().unwrap().len()
}

fn account(machine: &Machine) -> Value {
    let list = machine.user.run(&["mail", "--json"]).out;
    serde_json::from_str::<Value>(&list).unwrap_or_default()["accounts"][0].clone()
}

async fn until_account(machine: &Machine, field: &str, value: impl Into<Value>) {
    let value = value.into();
    until(&format!("{field} is {value}"), async || account(machine)[field] == value).await;
}
