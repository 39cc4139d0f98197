//! A node under test: the real `althing` binary, in a directory that the benchmark owns.

use crate::process::Process;
use althing_client::{Client, Endpoint, Options};
use althing_operations::Freshness;
use althing_protocol::SecretKey;
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::{
    fmt::Display,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

/// Timeout for startup and for each call. It is long, so that a busy machine produces a slow figure, not a failure.
const TIMEOUT: Duration = Duration::from_secs(300);

/// A loopback address with an OS-assigned port.
pub(crate) const ANY_LOOPBACK_PORT: &str = "127.0.0.1:0";

/// Raises the admission limits, which are not under test.
const SETTINGS: &[&str] = &[
    "limits.rate_per_second=1000000000",
    "limits.burst=1000000000",
    "limits.streams_max=1024",
    "limits.queue_max=16384",
];

/// Configuration for starting a node.
#[derive(Clone)]
pub(crate) struct Launch {
    pub(crate) althing: PathBuf,
    pub(crate) data: PathBuf,
    pub(crate) settings: Vec<String>,
    /// The client listen address.
    pub(crate) listen: &'static str,
}

impl Launch {
    /// Starts the node and waits until it responds. Creates a realm if its directory does not exist.
    pub(crate) async fn start(&self) -> Result<Node> {
        let begun = Instant::now();
        let mut node = self.begin().await?;
        status(&node.client(None).await?, Freshness::Linearizable).await?;
        node.started_in = begun.elapsed();
        Ok(node)
    }

    /// Like `start`, but the node may still be catching up.
    pub(crate) async fn begin(&self) -> Result<Node> {
        self.begin_as(&["up"]).await
    }

    async fn begin_as(&self, command: &[&str]) -> Result<Node> {
        let address = self.data.join("address");
        if address.exists() {
            fs::remove_file(&address).context("removing the address of a node that was killed")?;
        }
        let mut command = self.command(command);
        let begun = Instant::now();
        let mut process = Process::start(&mut command, &self.data.with_extension("output"))?;
        while !address.exists() {
            process.check()?;
            let late = begun.elapsed() > TIMEOUT;
            ensure!(!late, "the node of {} is slow", self.data.display());
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        let endpoint = Endpoint::discover(&self.data)?;
        Ok(Node { process, launch: self.clone(), endpoint, started_in: begun.elapsed() })
    }

    /// Joins with a token and waits until caught up. Returns the key of the node's own caller, which has no grants yet.
    pub(crate) fn join(&self, token: &str) -> Result<String> {
        let mut command = self.command(&["join", token]);
        let joined = output(command.args(["--exit", "--json"]))?;
        text(&joined, "local")
    }

    fn command(&self, begins: &[&str]) -> Command {
        let mut command = command(&self.althing, &self.data);
        command.args(begins).args(["--listen", self.listen]);
        for setting in SETTINGS.iter().copied().chain(self.settings.iter().map(String::as_str)) {
            command.args(["--set", setting]);
        }
        command
    }
}

/// A running node.
pub(crate) struct Node {
    pub(crate) process: Process,
    pub(crate) launch: Launch,
    endpoint: Endpoint,
    /// Time from process start to the first response.
    pub(crate) started_in: Duration,
}

impl Node {
    /// Starts the node in `data`, creating a realm if there is none.
    pub(crate) async fn start(althing: &Path, data: &Path, settings: &[String]) -> Result<Self> {
        let althing = althing.to_owned();
        let data = data.to_owned();
        let settings = settings.to_vec();
        Launch { althing, data, settings, listen: ANY_LOOPBACK_PORT }.start().await
    }

    /// Like `start`, but also accepts remote clients. They connect to 127.0.0.1.
    pub(crate) async fn start_for_all(
        althing: &Path,
        data: &Path,
        settings: &[&str],
    ) -> Result<Self> {
        let settings = [settings, &["http.names=127.0.0.1", "http.announce=false"]].concat();
        let settings = settings.into_iter().map(str::to_owned).collect();
        let althing = althing.to_owned();
        let data = data.to_owned();
        Launch { althing, data, settings, listen: "0.0.0.0:0" }.start().await
    }

    /// The node's address and token.
    pub(crate) fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    /// Opens a new connection, which signs requests if it has a key.
    pub(crate) async fn client(&self, key: Option<SecretKey>) -> Result<Client> {
        let options = Options { answer_timeout: TIMEOUT, ..Options::default() };
        Client::connect_with(&self.endpoint, key, options).await.context("connecting to the node")
    }

    /// Grants a key all permissions.
    pub(crate) async fn admit(&self, key: impl Display) -> Result<()> {
        let grant = json!({"subject": format!("key:{key}"), "program": "*", "method": "*"});
        let client = self.client(None).await?;
        client.call("action:grant.add.v1", grant, Freshness::default()).await?;
        Ok(())
    }

    pub(crate) async fn status(&self) -> Result<Value> {
        status(&self.client(None).await?, Freshness::Local).await
    }

    /// Reads a numeric status field.
    pub(crate) async fn number(&self, name: &str) -> Result<u64> {
        self.status().await?[name].as_u64().with_context(|| format!("{name} of the status"))
    }

    /// Creates an invitation for one machine.
    pub(crate) fn invite(&self) -> Result<String> {
        text(&output(self.command().args(["invite", "--json"]))?, "token")
    }

    /// Creates a read-only token, which includes this node's address if it is remotely reachable.
    pub(crate) fn token(&self, name: &str) -> Result<String> {
        self.token_of_role(name, "reader")
    }

    pub(crate) fn token_of_role(&self, name: &str, role: &str) -> Result<String> {
        let made = ["token", "new", name, "--role", role, "--json"];
        text(&output(self.command().args(made))?, "token")
    }

    /// Starts an observer in `data` and waits until it responds. It may still be catching up.
    pub(crate) async fn observe(&self, data: &Path) -> Result<Self> {
        let invite = ["invite", "--role", "observer", "--json"];
        let token = text(&output(self.command().args(invite))?, "token")?;
        let data = data.to_owned();
        let settings = Vec::new();
        let launch = Launch { data, settings, listen: ANY_LOOPBACK_PORT, ..self.launch.clone() };
        launch.begin_as(&["observe", &token]).await
    }

    /// Runs a CLI command against this node.
    pub(crate) fn althing(&self, args: &[&str]) -> Result<()> {
        output(self.command().args(args)).map(drop)
    }

    /// Builds a CLI command that targets this node.
    pub(crate) fn command(&self) -> Command {
        command(&self.launch.althing, &self.launch.data)
    }

    pub(crate) fn deploy(&self, package: &Path) -> Result<()> {
        let path = package.to_str().context("a path that is no text")?;
        self.althing(&["deploy", path])
    }
}

/// Runs a command to completion and returns its stdout.
pub(crate) fn output(command: &mut Command) -> Result<Vec<u8>> {
    let output = command.stdin(Stdio::null()).output();
    let output = output.with_context(|| format!("starting {command:?}"))?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?}: {said}");
    Ok(output.stdout)
}

/// Reads a string field from a JSON document.
pub(crate) fn text(document: &[u8], name: &str) -> Result<String> {
    let document: Value = serde_json::from_slice(document).context("what althing printed")?;
    let text = document[name].as_str().with_context(|| format!("{name} in {document}"))?;
    Ok(text.to_owned())
}

pub(crate) async fn status(client: &Client, read: Freshness) -> Result<Value> {
    Ok(client.call("query:realm.status.v1", json!({}), read).await?)
}

/// The only settings that nodes inherit. On a busy machine, the compiler and OCR starve at their usual priorities,
/// and voters miss the usual election timeout.
const INHERITED: [&str; 3] =
    ["ALTHING_NODE_BACKGROUND_NICENESS", "ALTHING_AI_OCR_NICENESS", "ALTHING_TIMINGS_ELECTION_MS"];

/// A command for the directory `data`, isolated from the user's own configuration.
pub(crate) fn command(althing: &Path, data: &Path) -> Command {
    let mut command = Command::new(althing);
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("ALTHING_") && !INHERITED.contains(&&*text) {
            command.env_remove(name);
        }
    }
    let home = data.with_extension("home");
    command.env("HOME", &home).env("XDG_CONFIG_HOME", home.join("config"));
    command.env("XDG_DATA_HOME", home.join("data")).arg("--data").arg(data);
    command
}
