//! Tests that run workers as real processes.

mod commands;
mod losses;
mod setup;

use althing_harness::{House, Running, until};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::{fs, path::Path};

/// Runs until the file `gate` exists. Its child leaves the process group.
const HOLD: &str = r#"
[worker.commands.hold]
run = ["sh", "-c", '''
    setsid sleep 600 & echo $! > "HOUSE/child-{job}"
    echo holding >&2
    until [ -e "HOUSE/gate" ]; do sleep 0.05; done''']
"#;

/// Creates a worker token that may read /in and write /out. HOUSE in `config` is replaced by the user's home.
fn equip(house: House, config: &str) -> House {
    house.says("token new hand --role worker --out token");
    house.says("grant hand sys/get --prefix /in");
    house.says("grant hand sys/put --prefix /out");
    house.user.write("worker.toml", &config.replace("HOUSE", &path(&house, "")));
    house
}

fn path(house: &House, name: &str) -> String {
    house.user.path(name).display().to_string()
}

fn launch(house: &House, flags: &[&str]) -> Running {
    let [token, config, dir] = ["token", "worker.toml", "work"].map(|name| path(house, name));
    house.user.start(&[&["--token-file", &token, "worker", &config, "--dir", &dir], flags].concat())
}

fn start(house: &House, flags: &[&str]) -> Running {
    let mut worker = launch(house, flags);
    assert_eq!(worker.line()["waits"], Value::Null);
    worker
}

fn signal(process: &Running, signal: Signal) {
    kill_process(Pid::from_raw(process.id() as i32).unwrap(), signal).unwrap();
}

/// Waits for the next attempt of a `hold` job, and returns its child's PID.
fn child_of(house: &House, id: u64) -> u32 {
    let file = house.user.path(&format!("child-{id}"));
    let child = until("the attempt", || fs::read_to_string(&file).ok()?.trim().parse().ok());
    fs::remove_file(file).unwrap();
    child
}

fn await_end_of(child: u32) {
    until("the child's end", || (!Path::new(&format!("/proc/{child}")).exists()).then_some(()));
}

fn directories(house: &House) -> usize {
    fs::read_dir(house.user.path("work")).unwrap().count()
}

#[track_caller]
fn dies_with(house: &House, id: u64, reason: &str) -> Value {
    let job = house.job_when(id, "dead");
    assert!(job["error"].as_str().unwrap().contains(reason), "{job}");
    job
}
