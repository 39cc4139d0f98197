//! The harness of these tests.

use crate::common::{Ran, Running, User, until};
use serde_json::Value;
use std::{fs, process::Command};

/// A user with a node. Commands run in the user's home.
pub(crate) struct House {
    node: Option<Running>,
    pub(crate) user: User,
    pub(crate) url: String,
}

impl House {
    pub(crate) fn new() -> Self {
        Self::of(User::new(), &[])
    }

    /// A house whose node has `config` as its whole configuration.
    pub(crate) fn configured(config: &str) -> Self {
        let user = User::new();
        user.says(&["init"]);
        fs::write(user.path("data/config/host.toml"), config).unwrap();
        Self::of(user, &[])
    }

    pub(crate) fn of(user: User, flags: &[&str]) -> Self {
        let mut house = Self { node: None, user, url: String::new() };
        house.up(flags);
        house
    }

    /// Starts the node, at a new port.
    pub(crate) fn up(&mut self, flags: &[&str]) {
        let (node, said) = self.user.up_with(flags);
        (self.node, self.url) = (Some(node), said["address"].as_str().unwrap().to_owned());
    }

    pub(crate) fn down(&mut self) {
        self.node.take().unwrap().interrupt();
    }

    pub(crate) fn node(&self) -> &Running {
        self.node.as_ref().unwrap()
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = self.user.command(&words(line));
        command.current_dir(self.user.path(""));
        command
    }

    pub(crate) fn run(&self, line: &str) -> Ran {
        self.command(line).output().unwrap().into()
    }

    /// The output of a command that must succeed.
    #[track_caller]
    pub(crate) fn says(&self, line: &str) -> String {
        let ran = self.run(line);
        assert_eq!(ran.code, 0, "{line}: {ran:?}");
        ran.out
    }

    #[track_caller]
    pub(crate) fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.says(&format!("--json {line}"))).unwrap()
    }

    /// The command must end with `code`, and print `text`.
    #[track_caller]
    pub(crate) fn ends(&self, line: &str, code: i32, text: &str) {
        let ran = self.run(line);
        let is_told = ran.err.contains(text) || ran.out.contains(text);
        assert!(ran.code == code && is_told, "{line}: {ran:?}");
    }

    /// Repeats the command until it prints `text`.
    pub(crate) fn soon(&self, line: &str, text: &str) {
        until(&format!("{line}: {text}"), || self.run(line).out.contains(text).then_some(()));
    }

    /// Makes a capsule.
    #[track_caller]
    pub(crate) fn put(&self, path: &str, bytes: impl AsRef<[u8]>) {
        let ran = self.user.run_with(&["capsule", "put", "-", path], bytes.as_ref());
        assert_eq!(ran.code, 0, "{ran:?}");
    }

    /// Runs `job submit` with the arguments in `line`; the number of the job.
    #[track_caller]
    pub(crate) fn submit(&self, line: &str) -> u64 {
        self.json(&format!("job submit {line}"))["id"].as_u64().unwrap()
    }

    /// Waits until the job has `state`; the document of `job show`.
    pub(crate) fn job_when(&self, id: u64, state: &str) -> Value {
        until(&format!("job {id}: {state}"), || {
            Some(self.json(&format!("job show {id}"))).filter(|job| job["state"] == state)
        })
    }
}

/// Spaces divide arguments. A text in single quotes is one argument.
pub(crate) fn words(line: &str) -> Vec<&str> {
    let parts = line.split('\'').zip([false, true].into_iter().cycle());
    let each = parts.flat_map(|(part, is_quoted)| match is_quoted {
        true => vec![part],
        false => part.split_whitespace().collect(),
    });
    each.collect()
}
