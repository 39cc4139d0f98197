//! Runs and checks a scenario's steps in order.

use super::{
    Scenario,
    file::{Expected, Letter, Step},
    stage::{DELIVERIES_MAX, Delivery, Stage, halted},
};
use crate::{
    Done, Report,
    compare::{Extent, differences},
};
use althing_operations::shown::preview;
use althing_protocol::{Error, Hash, Kind, ProgramId, Result, limits, v1::Manifest};
use althing_sandbox::{
    ActorLimits, Engine, EngineOptions, Image, LoadError, Sent, limits::THREAD_STACK_BYTES,
};
use etcetera::BaseStrategy as _;
use serde_json::{Value, json};
use std::thread;

/// The number of log lines shown for a failed step.
const LOG_LINES: usize = 20;
/// Messages are truncated to this many characters in the report.
const WIDTH: usize = 60;

/// The component under test, and its limits.
pub struct Cast {
    pub(super) image: Image,
    pub(super) limits: ActorLimits,
}

impl Cast {
    /// Compiles a package's component, using the user's cache.
    ///
    /// # Errors
    /// Any error for which a realm would reject the component; `invalid` if it is not an actor.
    pub fn load(program: &ProgramId, manifest: &Manifest, component: &[u8]) -> Result<Self> {
        let cache = etcetera::choose_base_strategy().ok().map(|base| base.cache_dir());
        let cache_dir = cache.map(|dir| dir.join("althing").join("compiled"));
        let options = EngineOptions { cache_dir, ..EngineOptions::default() };
        let engine = Engine::new(&options).map_err(halted)?;
        let image = engine.load(&Hash::of(component), component).map_err(|error| match error {
            LoadError::Refused(error) => error,
            LoadError::Halt(halt) => halted(halt),
        })?;
        if image.kind() != althing_sandbox::Kind::Actor {
            return Err(Error::invalid(format!(
                "component {program}: is a contract, not an actor; write its scenarios in TOML, and run them \
                 with `althing test`"
            )));
        }
        let or = |value, default, max: u64| if value == 0 { default } else { max.min(value) };
        let limits = ActorLimits {
            fuel: or(manifest.fuel_max, limits::FUEL_DEFAULT, limits::FUEL_MAX),
            memory_bytes_max: or(
                manifest.memory_bytes_max,
                limits::GUEST_MEMORY_BYTES_DEFAULT,
                limits::GUEST_MEMORY_BYTES_MAX,
            ),
            deadline: None,
        };
        Ok(Self { image, limits })
    }
}

/// Runs `scenario` with the component in `cast`.
///
/// # Errors
/// If this machine cannot run the component. Failed steps go into the report instead.
pub fn run(scenario: &Scenario, cast: &Cast) -> Result<Report> {
    // Give guests the same stack size as on a node.
    thread::scope(|scope| {
        let play = || play(scenario, cast);
        let thread =
            thread::Builder::new().stack_size(THREAD_STACK_BYTES).spawn_scoped(scope, play);
        let ended = thread.map_err(|e| Error::unavailable(format!("thread: {e}")))?.join();
        ended.unwrap_or_else(|_| Err(Error::internal("scenario: its thread panicked")))
    })
}

fn play(scenario: &Scenario, cast: &Cast) -> Result<Report> {
    let mut report = Report::new(&scenario.path, scenario.steps.len());
    match Stage::new(cast, &scenario.actors)? {
        Err(not_begun) => _ = report.add(not_begun),
        Ok(mut stage) => {
            for step in &scenario.steps {
                if !report.add(self::step(&mut stage, step)?) {
                    break;
                }
            }
        }
    }
    Ok(report)
}

fn step(stage: &mut Stage<'_>, step: &Step) -> Result<Done> {
    let came = step.message.as_ref().map(|message| stage.deliver(&step.to, message)).transpose()?;
    let mut differences = came.as_ref().map_or_else(Vec::new, |came| judge(step, came));
    if let Some((expected, extent)) = &step.state {
        let got = value(stage.state(&step.to));
        let found = self::differences(expected, &got, *extent);
        differences.extend(found.into_iter().map(|line| format!("state of {}: {line}", step.to)));
    }
    let does = match &step.message {
        Some(message) => format!("send {} to {}", preview(message, WIDTH), step.to),
        None => format!("check {}", step.to),
    };
    let passed = differences.is_empty();
    let logs = came.as_ref().map_or(&[][..], |came| &came.logs);
    let last = if passed { &[] } else { &logs[logs.len().saturating_sub(LOG_LINES)..] };
    Ok(Done {
        line: step.line,
        does,
        passed,
        fuel: came.as_ref().map(|came| came.fuel),
        differences,
        log: last.iter().map(|(actor, line)| format!("{actor}: {line}")).collect(),
    })
}

/// Lists the differences between a message's actual and expected results.
fn judge(step: &Step, came: &Delivery) -> Vec<String> {
    let mut lines = match (&step.expected, &came.error) {
        (Expected::Handled { .. }, Some(error)) => vec![format!("failed: {error}")],
        (Expected::Handled { sends: None }, None) => Vec::new(),
        (Expected::Handled { sends: Some(expected) }, None) => {
            let sent = |sent: &Sent| json!({ "to": sent.to, "message": value(&sent.message) });
            let got: Value = came.sends.iter().map(sent).collect();
            let found = differences(expected, &got, Extent::Part);
            found.into_iter().map(|line| format!("sends{line}")).collect()
        }
        (Expected::Violation(words) | Expected::Failure(words), None) => {
            vec![format!("expected an error with {words:?}, got none")]
        }
        (Expected::Violation(words), Some(error)) if error.kind != Kind::ContractViolation => {
            vec![format!("expected a contract violation with {words:?}, got: {error}")]
        }
        (expected @ (Expected::Violation(words) | Expected::Failure(words)), Some(error)) => {
            let said = match expected {
                Expected::Violation(_) => reason(without_actor(&step.to, &error.message)),
                _ => &describe_error(&step.to, error),
            };
            let line = || format!("expected an error with {words:?}, got: {error}");
            Vec::from_iter((!said.contains(words)).then(line))
        }
    };
    if came.is_endless {
        lines.push(format!(
            "actors: after {DELIVERIES_MAX} messages, they are still sending each other more; \
             use a timer for an endless chain"
        ));
        return lines;
    }
    lines.extend(logged(&step.logs, &came.logs));
    lines.extend(undelivered(&step.letters, &came.letters));
    lines
}

/// Formats an error without the actor's id, which the scenario already names.
fn describe_error(actor: &str, error: &Error) -> String {
    format!("{}: {}", error.kind.name(), without_actor(actor, &error.message))
}

fn without_actor<'a>(actor: &str, message: &'a str) -> &'a str {
    let name = message.strip_prefix("actor ").unwrap_or(message);
    name.strip_prefix(actor).and_then(|rest| rest.strip_prefix(": ")).unwrap_or(message)
}

/// Extracts a contract's reason, without the fixed prefix that says which contract rejected what.
fn reason(refusal: &str) -> &str {
    refusal.split_once(": ").map_or(refusal, |(_, reason)| reason)
}

/// Checks that the expected texts were logged in order. Other lines may come between them.
fn logged(expected: &[String], logs: &[(String, String)]) -> Option<String> {
    let mut lines = logs.iter();
    let missing = expected.iter().find(|text| !lines.any(|(_, line)| line.contains(*text)))?;
    Some(format!("logs: expected a line with {missing:?} here, got none"))
}

fn undelivered(expected: &[Letter], got: &[(String, Error)]) -> Vec<String> {
    let pair = |at: usize| {
        let wrong = match (expected.get(at), got.get(at)) {
            (Some(letter), Some((to, error)))
                if letter.to != *to || !describe_error(to, error).contains(&letter.fails) =>
            {
                let Letter { to: wanted, fails } = letter;
                format!("expected one to {wanted} with {fails:?}, got one to {to}: {error}")
            }
            (Some(letter), None) => format!("expected one to {}, got none", letter.to),
            (None, Some((to, error))) => format!("a message to {to} was not delivered: {error}"),
            _ => return None,
        };
        Some(format!("letters[{at}]: {wrong}"))
    };
    (0..expected.len().max(got.len())).filter_map(pair).collect()
}

fn value(json: &[u8]) -> Value {
    serde_json::from_slice(json).unwrap_or_default()
}
