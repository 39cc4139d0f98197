//! An extension scripted by its settings. It avoids the SDK, which would keep it from misbehaving.
//!
//! Each setting is a list of [`Step`]s in JSON. Its name says when they run: `init`, `cleanup`, or the path or topic of an
//! event. A resync has the empty path. With the setting `quiet`, the probe does nothing at events.
#![cfg(target_arch = "wasm32")]
#![allow(unreachable_pub, reason = "the generated bindings mark their private helpers `pub`")]

use althing::extension::host::{self, Level};
use exports::althing::extension::{events, start, stop};
use serde::Deserialize;
use serde_json::Value;
use std::{
    hint::black_box,
    sync::{LazyLock, OnceLock},
};

// The plain bindings, without the SDK. `verify/bindings` writes them.
include!("bindings.rs");

static CONFIG: OnceLock<Value> = OnceLock::new();
static IS_QUIET: LazyLock<bool> =
    LazyLock::new(|| CONFIG.get().is_some_and(|config| config["settings"]["quiet"].is_string()));

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Step {
    /// Calls an operation, and fails if the call fails.
    Must(String, Value),
    /// Calls with a method, a realm and a text that is repeated. Logs the answer.
    Ask(String, Option<String>, String, usize),
    /// Calls with a method and a payload, many times.
    Repeat(String, String, usize),
    /// Logs a text, many times.
    Log(String, usize),
    /// Allocates this many bytes.
    Grow(usize),
    Spin,
    Trap,
}

fn run(setting: &str) -> Result<(), String> {
    let steps = CONFIG.get().and_then(|config| config["settings"][setting].as_str());
    for step in parse::<Vec<Step>>(steps.unwrap_or("[]"))? {
        match step {
            Step::Must(method, input) => drop(host::call(&method, None, &input.to_string())?),
            Step::Ask(method, realm, text, times) => {
                let (Ok(answer) | Err(answer)) =
                    host::call(&method, realm.as_deref(), &text.repeat(times));
                host::log(Level::Info, &answer);
            }
            Step::Repeat(method, payload, times) => {
                (0..times).try_for_each(|_| host::call(&method, None, &payload).map(drop))?
            }
            Step::Log(text, times) => (0..times).for_each(|_| host::log(Level::Info, &text)),
            Step::Grow(bytes) => drop(black_box(vec![1_u8; bytes])),
            Step::Spin => while black_box(true) {},
            Step::Trap => std::process::abort(),
        }
    }
    Ok(())
}

fn parse<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}

struct Probe;

impl start::Guest for Probe {
    fn init(config: String) -> Result<(), String> {
        CONFIG.set(parse(&config)?).map_err(|_| "init came twice")?;
        run("init")
    }
}

impl stop::Guest for Probe {
    fn cleanup() {
        run("cleanup").unwrap_or_else(|error| host::log(Level::Error, &error));
    }
}

impl events::Guest for Probe {
    fn on_event(_: String, payload: String) -> Result<events::Progress, String> {
        if *IS_QUIET {
            return Ok(events::Progress::Done);
        }
        host::log(Level::Debug, &payload);
        let event: Value = parse(&payload)?;
        run(event["path"].as_str().or(event["topic"].as_str()).unwrap_or_default())
            .map(|()| events::Progress::Done)
    }
}

export!(Probe);
