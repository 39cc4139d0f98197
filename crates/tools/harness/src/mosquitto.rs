//! Runs Mosquitto on loopback, and observes traffic with its command-line clients.
#![allow(missing_docs, reason = "a test fixture")]

use althing_testing::until_some;
use rustix::process::{Pid, Signal, kill_process};
use std::{
    collections::BTreeMap,
    fs,
    net::{TcpListener, TcpStream},
    path::PathBuf,
    process::Stdio,
    sync::{Arc, Mutex},
};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::{Child, Command},
};

pub struct Mosquitto {
    dir: TempDir,
    pub port: u16,
    scheme: &'static str,
    child: Option<Child>,
}

/// A subscriber to all topics.
pub struct Witness {
    /// Topic and payload of each message.
    heard: Arc<Mutex<Vec<(String, String)>>>,
    _child: Child,
}

impl Mosquitto {
    /// Starts a broker that allows anonymous clients.
    pub async fn open() -> Self {
        let mut broker = Self::configured("mqtt", "allow_anonymous true");
        broker.start().await;
        broker
    }

    /// Starts a broker that allows anonymous clients and persists sessions across [`Self::stop`].
    pub async fn persistent() -> Self {
        let settings = "allow_anonymous true\npersistence true\npersistence_location DIR/";
        let mut broker = Self::configured("mqtt", settings);
        broker.start().await;
        broker
    }

    /// Configures a broker without starting it. `DIR` in `settings` expands to its directory.
    pub fn configured(scheme: &'static str, settings: &str) -> Self {
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        Self::configured_at(port, scheme, settings)
    }

    /// Like [`Self::configured`], but on a given port.
    pub fn configured_at(port: u16, scheme: &'static str, settings: &str) -> Self {
        let broker = Self { dir: TempDir::new().unwrap(), port, scheme, child: None };
        // If started as root, the broker would otherwise switch to a user that cannot read the directory.
        let config =
            format!("user root\nlog_dest file DIR/log\nlistener {port} 127.0.0.1\n{settings}\n");
        fs::write(broker.path("conf"), config.replace("DIR", broker.dir.path().to_str().unwrap()))
            .unwrap();
        broker
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub fn address(&self) -> String {
        format!("{}://127.0.0.1:{}", self.scheme, self.port)
    }

    pub async fn start(&mut self) {
        let mut command = Command::new("mosquitto");
        command.env("PATH", std::env::var("PATH").unwrap() + ":/usr/sbin").kill_on_drop(true);
        let child = command.arg("-c").arg(self.path("conf")).stderr(Stdio::null()).spawn();
        self.child =
            Some(child.expect("mosquitto is missing: `cargo xtask test servers` installs it"));
        until_some("mosquitto", async || TcpStream::connect(("127.0.0.1", self.port)).ok()).await;
    }

    /// Kills the broker, losing its retained messages.
    pub async fn kill(&mut self) {
        self.child.take().unwrap().kill().await.unwrap();
    }

    /// Stops the broker with SIGTERM, as systemd does.
    pub async fn stop(&mut self) {
        self.signal(Signal::TERM);
        self.child.take().unwrap().wait().await.unwrap();
    }

    pub fn signal(&self, signal: Signal) {
        let pid = self.child.as_ref().and_then(Child::id).unwrap();
        kill_process(Pid::from_raw(pid.cast_signed()).unwrap(), signal).unwrap();
    }

    /// Counts the logins by the realm's nodes.
    pub fn logins(&self) -> usize {
        fs::read_to_string(self.path("log")).unwrap().matches(" as althing").count()
    }

    pub fn client(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.args(["-h", "127.0.0.1", "-p", &self.port.to_string()]).kill_on_drop(true);
        command
    }

    /// Runs `mosquitto_pub` and waits for the broker's acknowledgement.
    pub async fn publish(&self, topic: &str, args: &[&str]) {
        let ended =
            self.client("mosquitto_pub").args(["-q", "1", "-t", topic]).args(args).status().await;
        assert!(ended.unwrap().success());
    }

    /// Subscribes to all topics. Retained messages are delivered first.
    pub async fn witness(&self) -> Witness {
        self.witness_with(&[]).await
    }

    /// Subscribes with a persistent session, so that no messages are lost when a persistent broker restarts.
    pub async fn lasting_witness(&self) -> Witness {
        self.witness_with(&["-c", "-i", "witness", "-q", "1"]).await
    }

    async fn witness_with(&self, args: &[&str]) -> Witness {
        self.publish("ready", &["-r", "-m", "yes"]).await;
        let mut command = self.client("mosquitto_sub");
        let mut child = command
            .args(["-t", "#", "-F", "%t|%p"])
            .args(args)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let witness = Witness { heard: Arc::default(), _child: child };
        let heard = witness.heard.clone();
        tokio::spawn(async move {
            while let Ok(Some(line)) = lines.next_line().await {
                let (topic, payload) = line.split_once('|').unwrap();
                heard.lock().unwrap().push((topic.into(), payload.into()));
            }
        });
        witness.sees("ready", "yes").await;
        witness
    }
}

impl Witness {
    /// Returns the latest payload for each topic containing `part`, omitting empty payloads.
    pub fn last(&self, part: &str) -> BTreeMap<String, String> {
        let mut last = BTreeMap::from_iter(self.heard.lock().unwrap().clone());
        last.retain(|topic, payload| topic.contains(part) && !payload.is_empty());
        last
    }

    /// Waits until the last payload of `topic` contains `text`.
    pub async fn sees(&self, topic: &str, text: &str) {
        let has = async || {
            self.all(topic).pop().filter(|it| !it.is_empty() && it.contains(text)).map(drop)
        };
        until_some(&format!("{text} at {topic}"), has).await;
    }

    /// Returns all payloads received on `topic`, oldest first.
    pub fn all(&self, topic: &str) -> Vec<String> {
        let heard = self.heard.lock().unwrap();
        heard.iter().filter(|(at, _)| at == topic).map(|(_, payload)| payload.clone()).collect()
    }

    /// The number of messages at topics that end with `end`.
    pub fn count(&self, end: &str) -> usize {
        self.heard.lock().unwrap().iter().filter(|(topic, _)| topic.ends_with(end)).count()
    }
}
