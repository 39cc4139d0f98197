//! Installs a built project on the node and runs its probes, using the commands for its kind.

use super::{page::Kind, project::Project};
use althing_harness::{House, Ran, until, until_within};
use serde_json::{Value, json};
use std::{fs, path::Path, time::Duration};

/// Timeout long enough for the node to compile an interpreter on first use.
const COMPILING_MAX: Duration = Duration::from_secs(400);

/// The result of one probe, as visible to the program's author.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) probe: &'static str,
    /// The program's output (empty if none), or the error.
    pub(super) result: Result<String, String>,
    pub(super) log: String,
    /// Whether the probe has changed a contract's keys or an actor's state.
    pub(super) has_stored: bool,
}

impl Outcome {
    fn new(probe: &'static str, result: Result<String, String>, log: String) -> Self {
        Self { probe, result, log, has_stored: false }
    }
}

/// Runs `probes` and returns one outcome each. Contracts and extensions add one for a throw in another hook.
pub(super) fn play(project: &Project, probes: &[&'static str]) -> Vec<Outcome> {
    let house = project.house;
    let name = project.name.as_str();
    let file = project.file();
    let probes = probes.iter().copied();
    match project.column.kind {
        Kind::Contract => {
            house.says(&format!("deploy {file}"));
            let calls = probes.map(|probe| contract(house, name, "call", probe));
            let mut outcomes: Vec<_> = calls.collect();
            outcomes.push(contract(house, name, "query", "throw"));
            outcomes
        }
        Kind::Actor => {
            house.says(&format!("deploy {file}"));
            house.says(&format!("actor spawn one {name}"));
            probes.map(|probe| actor(house, name, probe)).collect()
        }
        Kind::Task => {
            house.says(&format!("job install {file}"));
            probes.map(|probe| task(house, name, probe)).collect()
        }
        Kind::Extension => {
            house.says(&format!("extension install {file} --grant all"));
            let job = house.says(&format!("job submit {name} '{{\"echo\": \"served\"}}' --wait"));
            assert!(job.contains("served"), "{job}");
            let mut outcomes: Vec<_> = probes.map(|probe| extension(house, name, probe)).collect();
            outcomes.push(throw_in_event(house, name));
            outcomes
        }
        Kind::Driver => drivers(house, name, &file, probes),
        Kind::Transform => probes.map(|probe| transform(house, &file, probe)).collect(),
        Kind::Placement => probes.map(|probe| placement(house, &file, probe)).collect(),
    }
}

fn contract(house: &House, name: &str, command: &str, probe: &'static str) -> Outcome {
    let method = if command == "call" { "play" } else { "ask" };
    let line = format!("{command} {name} {method} {} --json", json!({ "probe": probe }));
    in_the_log(house, name, probe, &format!("query {name} last"), || {
        let out = result(house.run(&line))?;
        Ok(text(&serde_json::from_str::<Value>(&out).unwrap()["output"]))
    })
}

fn actor(house: &House, name: &str, probe: &'static str) -> Outcome {
    in_the_log(house, name, probe, "actor state one", || {
        result(house.run(&format!("actor request one \"{probe}\"")))?;
        Ok(text(&house.json("actor state one")["state"]["answer"]))
    })
}

/// Captures the outcome of `run` for a replicated program. `state` is the command that prints its stored state.
fn in_the_log(
    house: &House,
    name: &str,
    probe: &'static str,
    state: &str,
    run: impl FnOnce() -> Result<String, String>,
) -> Outcome {
    let before = house.says(state);
    let (result, log) = with_log(house, &format!("program logs {name} -n 1000"), run);
    Outcome { probe, result, log, has_stored: house.says(state) != before }
}

fn task(house: &House, name: &str, probe: &'static str) -> Outcome {
    let arguments = json!({ "probe": probe });
    let id = house.submit(&format!("{name} {arguments} --input /notes/page --attempts 1"));
    let result = until_within(COMPILING_MAX, || {
        let job = house.json(&format!("job show {id}"));
        match job["state"].as_str() {
            Some("done") => Ok(Ok(text(&job["value"]))),
            Some("dead") => Ok(Err(text(&job["error"]))),
            _ => Err(format!("the end of {job}")),
        }
    });
    Outcome::new(probe, result, house.says(&format!("job logs {id}")))
}

fn extension(house: &House, name: &str, probe: &'static str) -> Outcome {
    let reload = || house.run(&format!("extension reload {name} --set in_init={probe}"));
    let (ran, log) = with_log(house, &format!("extension logs {name} -n 200"), reload);
    Outcome::new(probe, result(ran).map(|_| answer_in(&log)), log)
}

/// Throws in the event handler, which runs on every start. No command sees that failure, so the error is read from the
/// host's log.
fn throw_in_event(house: &House, name: &str) -> Outcome {
    let logs = format!("extension logs {name} -n 200");
    let old = house.says(&logs);
    house.says(&format!("extension reload {name} --unset in_init --set in_event=throw"));
    let outcome = until("the end of the instance", || {
        let log = news(&old, &house.says(&logs));
        let error = log.lines().find(|line| line.contains("error  [host]"))?.to_owned();
        Some(Outcome::new("throw", Err(error), log))
    });
    house.says(&format!("extension disable {name}"));
    outcome
}

/// Runs each probe in its own plugin, because a failure stops a driver. The probe is passed in the plugin's saved
/// state.
fn drivers(
    house: &House,
    name: &str,
    file: &str,
    probes: impl Iterator<Item = &'static str>,
) -> Vec<Outcome> {
    let ending = Path::new(file).extension().unwrap().display();
    let install = |(number, probe)| {
        let plugin = format!("{name}-{number}");
        let saved = json!({ "probe": probe }).to_string();
        house.user.write(&format!("data/plugins/saved/{plugin}"), &saved);
        fs::copy(house.user.path(file), house.user.path(&format!("{plugin}.{ending}"))).unwrap();
        house.says(&format!("plugins install {plugin}.{ending}"));
        (plugin, probe)
    };
    let plugins: Vec<_> = probes.enumerate().map(install).collect();
    let outcomes = plugins.iter().map(|(plugin, probe)| first_poll(house, plugin, probe)).collect();
    let names: Vec<_> = plugins.into_iter().map(|(plugin, _)| plugin).collect();
    house.says(&format!("plugins remove {}", names.join(" ")));
    outcomes
}

fn first_poll(house: &House, plugin: &str, probe: &'static str) -> Outcome {
    let error = until_within(COMPILING_MAX, || {
        let listed = house.json("plugins");
        let shown = listed["plugins"].as_array().unwrap().iter().find(|it| it["name"] == plugin);
        match shown {
            Some(shown) if shown["error"].is_string() => Ok(Some(text(&shown["error"]))),
            Some(shown) if shown["polls"] != 0 => Ok(None),
            _ => Err(format!("a poll of {plugin}: {shown:?}")),
        }
    });
    let log = house.says(&format!("plugins log {plugin}"));
    Outcome::new(probe, error.map_or_else(|| Ok(answer_in(&log)), Err), log)
}

fn transform(house: &House, file: &str, probe: &'static str) -> Outcome {
    let ran = house.run(&format!("transform page --image {file} --arg probe={probe}"));
    Outcome::new(probe, result(ran), String::new())
}

fn placement(house: &House, file: &str, probe: &'static str) -> Outcome {
    let ran =
        house.run(&format!("placement test {file} --prefix /notes --arg probe={probe} --json"));
    let all: Value = serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"));
    let forecast = &all["capsules"][0];
    let result = match &forecast["decision"] {
        Value::Null => Err(text(&forecast["warning"])),
        decision => Ok(text(&decision["avoid"][0][1])),
    };
    Outcome::new(probe, result, String::new())
}

/// Calls `run` and returns its result with the lines it added to the output of the `logs` command.
fn with_log<T>(house: &House, logs: &str, run: impl FnOnce() -> T) -> (T, String) {
    let old = house.says(logs);
    (run(), news(&old, &house.says(logs)))
}

fn news(old: &str, log: &str) -> String {
    log.strip_prefix(old).unwrap_or_else(|| panic!("the log has lost lines:\n{log}")).to_owned()
}

fn answer_in(log: &str) -> String {
    let answer = log.lines().find_map(|line| line.split_once("answer: "));
    answer.map_or("", |(_, text)| text).to_owned()
}

fn result(ran: Ran) -> Result<String, String> {
    if ran.code == 0 { Ok(ran.out) } else { Err(ran.err) }
}

/// Converts a value to text. Null becomes empty; other non-strings are rendered as JSON and so fail every check.
fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
