//! Any one machine may die: the house says so only if it is true, and its advice loses nothing.

mod address;
mod advice;
mod clocks;
mod houses;
mod joining;
mod members;

use althing_harness::Machine;
use althing_testing::until;
use serde_json::Value;
use std::{fs, path::Path, process::Command};

const MAY_FAIL: &str = "One of them may fail, and nothing is lost.";
const FULL: &str = "capsules.reserve_bytes=1000000000000000000";
const NO_COPIES: &str = "capsules.keep=false";
const OFTEN_OFF: &str = "node.often_off=true";

/// Waits until `althing status` prints `words`, and gives all that it has printed.
async fn until_status_says(machine: &Machine, words: &str) -> String {
    let mut said = String::new();
    until(&format!("status says {words:?}"), async || {
        said = machine.user.run(&["status"]).out;
        said.contains(words)
    })
    .await;
    said
}

fn needs(machine: &Machine) -> Vec<Value> {
    machine.user.json(&["status"])["house"]["needs"].as_array().unwrap().clone()
}

/// Copies the contents of the folder `from` into `to`, as the manual does.
fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").arg(from.join(".")).arg(to).status().unwrap().success());
}

/// Starts the node of `machine` on a copy of its data from before `meanwhile`.
async fn roll_back(machine: &mut Machine, meanwhile: impl FnOnce(&Machine)) {
    let card = machine.user.path("card");
    machine.terminate();
    copy(&machine.data(), &card);
    machine.start().await;
    meanwhile(machine);
    machine.kill();
    fs::remove_dir_all(machine.data()).unwrap();
    fs::rename(card, machine.data()).unwrap();
    machine.start().await;
}
