//! The commands, a file per group: their flags, the operations they call, how people see the answer.

pub(crate) mod actor;
mod arguments;
pub(crate) mod board;
pub(crate) mod build;
pub(crate) mod capsule;
pub(crate) mod completions;
pub(crate) mod deploy;
pub(crate) mod describe;
pub(crate) mod entry;
pub(crate) mod explain;
pub(crate) mod extension;
pub(crate) mod grant;
pub(crate) mod ingest;
pub(crate) mod init;
pub(crate) mod inspect;
pub(crate) mod invite;
pub(crate) mod join;
pub(crate) mod key;
pub(crate) mod keys;
pub(crate) mod kv;
pub(crate) mod leave;
pub(crate) mod lifecycle;
pub(crate) mod log;
pub(crate) mod members;
mod migration;
pub(crate) mod models;
mod names;
pub(crate) mod new;
pub(crate) mod observe;
pub(crate) mod ocr;
pub(crate) mod ops;
pub(crate) mod packages;
pub(crate) mod page;
pub(crate) mod plugins;
pub(crate) mod policy;
mod prepare;
mod presets;
pub(crate) mod program;
pub(crate) mod programs;
pub(crate) mod readings;
pub(crate) mod receipts;
pub(crate) mod repair;
pub(crate) mod role;
pub(crate) mod settings;
pub(crate) mod sidecar;
pub(crate) mod sign;
pub(crate) mod snapshot;
pub(crate) mod status;
pub(crate) mod test;
pub(crate) mod token;
pub(crate) mod transform;
pub(crate) mod trust;
pub(crate) mod up;

use crate::exit::{Outcome, Stop};
use althing_protocol::Error;
use serde_json::Value;
use std::io::{IsTerminal as _, Write as _, stderr, stdin};

/// A text field of an operation's output; empty where there is none.
fn text(output: &Value, field: &str) -> String {
    match output.get(field) {
        Some(Value::String(text)) => text.clone(),
        Some(Value::Null) | None => String::new(),
        Some(other) => other.to_string(),
    }
}

/// A number of an operation's output; 0 where there is none.
fn number(output: &Value, field: &str) -> u64 {
    output.get(field).and_then(Value::as_u64).unwrap_or(0)
}

/// The rows of an operation's output.
fn rows<'a>(output: &'a Value, field: &str) -> &'a [Value] {
    output.get(field).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// JSON for people: a text as it is, anything else as JSON.
fn shown(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => serde_json::to_string_pretty(other).unwrap_or_default(),
    }
}

/// Asks on the terminal; without one the flag is wanted.
pub(super) fn confirm(question: &str, flag: &str) -> Outcome {
    if !stdin().is_terminal() {
        return Err(Error::invalid(format!(
            "{question} There is no terminal to ask on; confirm with {flag}"
        ))
        .into());
    }
    let mut answer = String::new();
    let asked = write!(stderr(), "{question} [y/N] ").and_then(|()| stdin().read_line(&mut answer));
    match asked {
        Ok(_) if matches!(answer.trim(), "y" | "Y" | "yes") => Ok(()),
        _ => Err(Stop::Refuted),
    }
}
