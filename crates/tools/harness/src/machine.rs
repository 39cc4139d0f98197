//! A test machine: a home directory, a dedicated loopback address and a node process.
//!
//! The address is stable across restarts. No other process can take one of its ports by accident, because outgoing
//! connections originate from 127.0.0.1.

use crate::User;
use althing_client::{Client, Endpoint, Options, RetryPolicy};
use althing_operations::Freshness;
use althing_protocol::SecretKey;
use althing_testing::{until, until_some};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use std::{
    fs::{self, File},
    net::{Ipv4Addr, SocketAddr},
    os::unix::process::ExitStatusExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    sync::atomic::{AtomicU8, Ordering},
    time::Duration,
};
use tempfile::TempDir;

pub const HTTP_PORT: u16 = 3000;
pub(crate) const PEERS_PORT: u16 = 3001;
/// Number of node log lines printed when a test fails.
const LOG_LINES: usize = 40;

/// Options for polling: no retries, short timeouts.
fn impatient() -> Options {
    let none = RetryPolicy { total: Duration::ZERO, ..RetryPolicy::default() };
    let connect_timeout = Duration::from_secs(1);
    let answer_timeout = Duration::from_secs(2);
    Options { connect_timeout, answer_timeout, retry: none, ..Options::default() }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Process {
    None,
    Running,
    /// Paused by SIGSTOP.
    Stopped,
}

pub struct Machine {
    pub user: User,
    pub address: Ipv4Addr,
    /// Settings other than the listen addresses.
    settings: Vec<String>,
    /// The peer listen address, or `None` to let the node choose.
    peers: Option<SocketAddr>,
    /// A wrapper command for the node. Empty to run it directly.
    launcher: Vec<String>,
    environment: Vec<(String, String)>,
    child: Option<Child>,
    process: Process,
    watcher: Option<Client>,
    /// Log directory. Kept outside the home directory, whose disk a test may fill.
    logs: TempDir,
}

impl Machine {
    pub fn new(settings: &[&str]) -> Self {
        let address = free_address();
        Self {
            user: User::new(),
            address,
            settings: settings.iter().map(|setting| (*setting).to_owned()).collect(),
            peers: Some((address, PEERS_PORT).into()),
            launcher: Vec::new(),
            environment: Vec::new(),
            child: None,
            process: Process::None,
            watcher: None,
            logs: tempfile::tempdir().unwrap(),
        }
    }

    /// Runs the node through `launcher`, with `peers` as its peer address.
    pub fn elsewhere(mut self, launcher: Vec<String>, peers: Ipv4Addr) -> Self {
        self.launcher = launcher;
        self.peers = Some((peers, PEERS_PORT).into());
        self
    }

    /// Omits `--peers`. The node then binds all addresses, so it needs an isolated network.
    pub(crate) fn without_peers_flag(mut self) -> Self {
        self.peers = None;
        self
    }

    /// Sets or omits `--peers` for future starts. Returns the previous address.
    pub fn set_peers(&mut self, address: Option<SocketAddr>) -> Option<SocketAddr> {
        std::mem::replace(&mut self.peers, address)
    }

    /// Adds a setting for future starts.
    pub fn set(&mut self, setting: &str) {
        self.settings.push(setting.to_owned());
    }

    /// Sets an environment variable for future starts.
    pub fn set_variable(&mut self, name: &str, value: &Path) {
        self.environment.push((name.to_owned(), value.to_str().unwrap().to_owned()));
    }

    /// The node's data directory.
    pub fn data(&self) -> PathBuf {
        self.user.path("data")
    }

    /// Whether the node is running and not paused.
    pub fn runs(&self) -> bool {
        self.process == Process::Running
    }

    /// Starts the node and waits until it responds.
    pub async fn start(&mut self) {
        self.begin(&["up"]);
        self.until_it_answers().await;
    }

    /// Starts the node and waits until it responds or exits. Returns whether it is running.
    pub async fn tries_to_start(&mut self) -> bool {
        // The data directory, and so the token, may have been replaced.
        self.watcher = None;
        self.begin(&["up"]);
        let is_decided = async || self.has_ended().is_some() || self.status().await.is_some();
        until("the node answers or ends", is_decided).await;
        self.watcher = None;
        self.runs()
    }

    /// Joins the token's realm and waits until the node responds.
    pub async fn join(&mut self, token: &str) {
        self.begin(&["join", token]);
        self.until_it_answers().await;
    }

    /// Starts the node with `binary`. If the node runs, stops it first.
    pub async fn exchange(&mut self, binary: PathBuf) {
        eprintln!("{} goes on with {}", self.address, binary.display());
        if self.runs() {
            self.terminate();
        }
        self.user.binary = binary;
        self.start().await;
    }

    /// Starts the node, expects it to exit, and returns this run's output.
    pub async fn refuses_to_start(&mut self) -> String {
        self.refuses(&["up"]).await
    }

    /// As [`Self::refuses_to_start`], for any command that runs the node.
    pub async fn refuses(&mut self, args: &[&str]) -> String {
        File::create(self.log_path()).unwrap();
        self.begin(args);
        self.fails().await;
        self.log()
    }

    /// Waits until the node exits with an error.
    pub async fn fails(&mut self) {
        let child = self.child.as_mut().unwrap();
        let mut ended = None;
        until("the node ends", async || {
            ended = child.try_wait().unwrap();
            ended.is_some()
        })
        .await;
        (self.child, self.process) = (None, Process::None);
        assert!(!ended.unwrap().success(), "{}", self.log());
    }

    /// The exit status, if the node has exited since the last check.
    pub fn has_ended(&mut self) -> Option<ExitStatus> {
        let ended = self.child.as_mut()?.try_wait().unwrap()?;
        (self.child, self.process) = (None, Process::None);
        Some(ended)
    }

    fn begin(&mut self, args: &[&str]) {
        assert_eq!(self.process, Process::None, "it runs");
        let mut node = self.user.command(args);
        node.args(["--listen", &format!("{}:{HTTP_PORT}", self.address)]);
        if let Some(peers) = self.peers {
            node.args(["--peers", &peers.to_string()]);
        }
        for setting in &self.settings {
            node.args(["--set", setting]);
        }
        let mut node = launched(&self.launcher, node);
        node.envs(self.environment.iter().map(|(name, value)| (name, value)));
        let log = File::options().create(true).append(true).open(self.log_path()).unwrap();
        self.child = Some(node.stdout(Stdio::null()).stderr(log).spawn().unwrap());
        self.process = Process::Running;
    }

    async fn until_it_answers(&mut self) {
        until(&format!("the node of {} answers", self.address), async || {
            let ended = self.child.as_mut().unwrap().try_wait().unwrap();
            assert!(ended.is_none(), "the node of {} ended: {ended:?}", self.address);
            self.status().await.is_some()
        })
        .await;
    }

    /// The status as in `althing status --json`, or `None` if the node does not respond or rejects this caller.
    pub async fn status(&mut self) -> Option<Value> {
        if !self.runs() {
            return None;
        }
        if self.watcher.is_none() {
            let endpoint = Endpoint::discover(&self.data()).ok()?;
            self.watcher = Client::connect_with(&endpoint, None, impatient()).await.ok();
        }
        let watcher = self.watcher.as_ref()?;
        watcher.call("query:realm.status.v1", json!({}), Freshness::Local).await.ok()
    }

    /// Waits until the node's status has the numeric field `name`, and returns it.
    pub async fn number(&mut self, name: &str) -> u64 {
        let number = async || self.status().await?[name].as_u64();
        until_some(&format!("the status has {name}"), number).await
    }

    /// Connects a client, with the retries and timeouts in `options`.
    pub async fn client(&self, key: &SecretKey, options: Options) -> Client {
        let endpoint = Endpoint::discover(&self.data()).unwrap();
        Client::connect_with(&endpoint, Some(key.clone()), options).await.unwrap()
    }

    /// The node's directory in `/proc`.
    pub fn process(&self) -> PathBuf {
        format!("/proc/{}", self.child.as_ref().unwrap().id()).into()
    }

    /// The files below a folder of the data directory.
    pub fn files(&self, folder: &str) -> Vec<PathBuf> {
        let entries = walkdir::WalkDir::new(self.data().join(folder))
            .sort_by_file_name()
            .into_iter()
            .flatten();
        entries
            .filter(|entry| entry.file_type().is_file())
            .map(walkdir::DirEntry::into_path)
            .collect()
    }

    pub fn chunks(&self) -> Vec<PathBuf> {
        self.files("capsules/chunks")
    }

    /// Returns the total size of all stored chunks.
    pub fn stored(&self) -> usize {
        self.chunks().iter().map(|file| file.metadata().unwrap().len() as usize).sum()
    }

    /// The number of threads that run an extension.
    pub fn guests(&self) -> usize {
        let threads = fs::read_dir(self.process().join("task")).unwrap().flatten();
        threads
            .filter(|thread| {
                fs::read(thread.path().join("comm")).is_ok_and(|name| name == b"althing-ext\n")
            })
            .count()
    }

    fn signal(&self, signal: Signal) {
        let child = self.child.as_ref().unwrap();
        kill_process(Pid::from_child(child), signal).unwrap();
    }

    fn ended(&mut self) -> ExitStatus {
        self.process = Process::None;
        self.child.take().unwrap().wait().unwrap()
    }

    /// SIGKILL: the process gets no chance to tidy up.
    pub fn kill(&mut self) {
        self.signal(Signal::KILL);
        assert_eq!(self.ended().signal(), Some(Signal::KILL.as_raw()), "it ended before");
    }

    /// Sends SIGTERM, as a supervisor would, and expects a clean exit.
    pub fn terminate(&mut self) {
        self.signal(Signal::TERM);
        let ended = self.ended();
        assert!(ended.success(), "{ended}: {}", self.log());
    }

    /// SIGSTOP: the process freezes, and its connections stay open.
    pub fn pause(&mut self) {
        self.signal(Signal::STOP);
        self.process = Process::Stopped;
    }

    pub fn resume(&mut self) {
        self.process = Process::Running;
        self.signal(Signal::CONT);
    }

    pub fn log_path(&self) -> PathBuf {
        self.logs.path().join("node.log")
    }

    /// The tail of the node's log, across restarts.
    pub fn log(&self) -> String {
        let text = fs::read_to_string(self.log_path()).unwrap_or_default();
        let lines: Vec<_> = text.lines().collect();
        lines[lines.len().saturating_sub(LOG_LINES)..].join("\n")
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            // Ignore errors, because the process may already have exited.
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            eprintln!("\nthe node of {} said last:\n{}", self.address, self.log());
        }
    }
}

/// Wraps `command` in `launcher`.
pub fn launched(launcher: &[String], command: Command) -> Command {
    let Some((program, args)) = launcher.split_first() else { return command };
    let mut launched = Command::new(program);
    launched.args(args).arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => launched.env(name, value),
            None => launched.env_remove(name),
        };
    }
    launched
}

/// A unique address for each machine in this process. Other processes use different middle octets.
pub fn free_address() -> Ipv4Addr {
    static NEXT: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    let last = NEXT.fetch_add(1, Ordering::Relaxed);
    assert!(last < 255, "more machines than addresses");
    // Avoid 127.0.0.x, which other programs use.
    Ipv4Addr::new(127, high | 0x80, low, last)
}
