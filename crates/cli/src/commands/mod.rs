//! The commands, one file per group: flags, operation calls and output formatting.

pub(crate) mod access;
pub(crate) mod actor;
pub(crate) mod address;
pub(crate) mod ai;
pub(crate) mod alarm;
pub(crate) mod app;
mod arguments;
pub(crate) mod audit;
pub(crate) mod automation;
pub(crate) mod backup;
pub(crate) mod board;
pub(crate) mod build;
pub(crate) mod camera;
pub(crate) mod capsule;
pub(crate) mod command;
pub(crate) mod completions;
pub(crate) mod config;
pub(crate) mod credentials;
mod data_version;
pub(crate) mod deploy;
pub(crate) mod describe;
pub(crate) mod dev;
pub(crate) mod device;
pub(crate) mod doctor;
mod doubts;
pub(crate) mod entry;
pub(crate) mod events;
pub(crate) mod explain;
pub(crate) mod extension;
pub(crate) mod grant;
pub(crate) mod ingest;
pub(crate) mod init;
pub(crate) mod inspect;
mod installer;
pub(crate) mod invite;
pub(crate) mod job;
pub(crate) mod join;
pub(crate) mod key;
pub(crate) mod keys;
pub(crate) mod kv;
pub(crate) mod leases;
pub(crate) mod leave;
pub(crate) mod lifecycle;
pub(crate) mod lock;
pub(crate) mod log;
pub(crate) mod mail;
pub(crate) mod man;
pub(crate) mod mcp;
pub(crate) mod media;
pub(crate) mod members;
mod migration;
pub(crate) mod models;
pub(crate) mod mqtt;
mod names;
pub(crate) mod new;
pub(crate) mod observe;
pub(crate) mod ocr;
pub(crate) mod open;
pub(crate) mod ops;
pub(crate) mod outbox;
pub(crate) mod own;
pub(crate) mod packages;
pub(crate) mod page;
pub(crate) mod password;
pub(crate) mod person;
pub(crate) mod placement;
pub(crate) mod plugins;
pub(crate) mod policy;
mod prepare;
pub(crate) mod private;
pub(crate) mod proceed;
pub(crate) mod program;
mod program_keys;
pub(crate) mod programs;
pub(crate) mod readings;
pub(crate) mod receipts;
pub(crate) mod recover;
pub(crate) mod repair;
pub(crate) mod restore;
mod rights;
pub(crate) mod role;
pub(crate) mod salvage;
mod samples;
pub(crate) mod search;
pub(crate) mod semantics;
pub(crate) mod service;
pub(crate) mod settings;
pub(crate) mod share;
pub(crate) mod sidecar;
pub(crate) mod sign;
pub(crate) mod snapshot;
pub(crate) mod spokes;
pub(crate) mod status;
mod tables;
pub(crate) mod test;
mod titles;
pub(crate) mod token;
pub(crate) mod transform;
pub(crate) mod trust;
pub(crate) mod up;
pub(crate) mod worker;
pub(crate) mod zfs;

use crate::prelude::*;
use std::{
    io::{IsTerminal as _, Write as _, stderr, stdin},
    time::{Duration, Instant},
};

/// Formats a guest's JSON as one line. A string is unquoted, and `null` is empty.
pub(crate) fn inline(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// Returns an enum variant's serialised name, as used in JSON and policy files.
pub(crate) fn word(choice: impl serde::Serialize) -> String {
    shown(&json!(choice))
}

/// Formats JSON for display. A string is unquoted.
fn shown(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => serde_json::to_string_pretty(other).unwrap_or_default(),
    }
}

/// Polls every `pause` until the answer is final or `patience` has elapsed. Returns the last answer.
async fn poll<T>(
    pause: Duration,
    patience: Duration,
    ask: impl AsyncFn() -> Result<T>,
    is_settled: impl Fn(&T) -> bool,
) -> Result<T> {
    let begun = Instant::now();
    loop {
        let answer = ask().await?;
        if is_settled(&answer) || begun.elapsed() > patience {
            return Ok(answer);
        }
        tokio::time::sleep(pause).await;
    }
}

/// Asks for confirmation on the terminal, unless `--yes` was given.
pub(super) fn confirm(yes: bool, question: &str) -> Outcome {
    if yes {
        return Ok(());
    }
    if !stdin().is_terminal() {
        let text = format!("{question} There is no terminal to ask on; confirm with --yes");
        return Err(Error::invalid(text).into());
    }
    let mut answer = String::new();
    let asked = write!(stderr(), "{question} [y/N] ").and_then(|()| stdin().read_line(&mut answer));
    match asked {
        Ok(_) if matches!(answer.trim(), "y" | "Y" | "yes") => Ok(()),
        _ => Err(Stop::Refuted),
    }
}

#[cfg(test)]
mod tests;
