//! Runs an `althing worker` process with its own home directory and key.

use crate::disks::MIB;
use althing_harness::{HTTP_PORT, Machine, Running, User};
use althing_testing::until;
use std::{fs, os::unix::fs::PermissionsExt as _};

/// The `gate` host command, which blocks until the test releases it and prints the worker's name.
const GATE: &str = r#"#!/bin/sh
home=$(dirname "$0")
: > "$home/begun"
until [ -e "$home/open" ] || [ ! -d "$home" ]; do sleep 0.05; done
printf %s "$1"
"#;

pub(crate) struct Worker {
    process: Option<Running>,
    user: User,
    args: Vec<String>,
}

impl Worker {
    /// Starts a worker that connects only to `machine`.
    pub(crate) fn at(machine: &Machine, name: &str, flags: &[&str]) -> Self {
        Self::with(machine, name, flags, "")
    }

    /// Like [`Self::at`], but appends `more` to the worker's configuration.
    pub(crate) fn with(machine: &Machine, name: &str, flags: &[&str], more: &str) -> Self {
        let user = User::new();
        let [token, gate, config] =
            ["token", "gate", "worker.toml"].map(|file| user.path(file).display().to_string());
        machine.user.says(&["token", "new", name, "--role", "worker", "--out", &token]);
        user.write("gate", GATE);
        fs::set_permissions(&gate, fs::Permissions::from_mode(0o700)).unwrap();
        let command = format!("run = ['{gate}', '{name}']\nstdout = '{{job}}-{name}'");
        let settings =
            format!("[worker]\nreserve_bytes = {MIB}\n[worker.commands.gate]\n{command}\n{more}");
        user.write("worker.toml", &settings);
        let url = format!("http://{}:{HTTP_PORT}", machine.address);
        let args = ["--url", &url, "--token-file", &token, "worker", &config, "--name", name];
        let args = args.iter().chain(flags).map(ToString::to_string).collect();
        let mut worker = Self { process: None, user, args };
        worker.start();
        worker
    }

    pub(super) fn start(&mut self) {
        let args: Vec<_> = self.args.iter().map(String::as_str).collect();
        self.process = Some(self.user.start_for_people(&args));
    }

    /// Kills the worker with SIGKILL, asserting that it was still running.
    pub(super) fn kill(&mut self) {
        let process = self.process.take().unwrap();
        let status = fs::read_to_string(format!("/proc/{}/status", process.id()));
        assert!(!status.unwrap_or_default().contains("zombie"), "the worker ended by itself");
        drop(process);
    }

    pub(super) async fn until_at_gate(&self) {
        until("the command runs", async || self.user.path("begun").exists()).await;
    }

    pub(crate) fn open_gate(&self) {
        self.user.write("open", "");
    }
}
