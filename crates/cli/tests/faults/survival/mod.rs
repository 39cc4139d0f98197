//! Tests that the cluster claims to tolerate a machine failure only when it does, and that following its advice never
//! loses data.

mod address;
mod advice;
mod clocks;
mod growing;
mod houses;
mod joining;
mod members;
mod mishaps;
mod old_copies;
mod removal;
mod second_house;
mod verdict;

use althing_harness::{Machine, words};
use althing_testing::until;
use serde_json::Value;
use std::{fs, path::Path, process::Command};

const MAY_FAIL: &str = "One of them may fail, and nothing is lost.";
const SPLIT: &str = "have different writes";
const WENT_BACK: &str = "was started from an old copy of its data";
pub(crate) const FULL: &str = "capsules.reserve_bytes=1000000000000000000";
const NO_COPIES: &str = "capsules.keep=false";
pub(crate) const OFTEN_OFF: &str = "node.often_off=true";

/// Waits until `althing status` prints `words`, and returns its whole output.
pub(crate) async fn until_status_says(machine: &Machine, words: &str) -> String {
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

/// Takes a disk image by copying the data directory. The node must be stopped or paused.
fn take_image(machine: &Machine) {
    copy(&machine.data(), &machine.user.path("image"));
}

/// Stops the node for [`take_image`], and starts it again.
async fn take_cold_image(machine: &mut Machine) {
    machine.terminate();
    take_image(machine);
    machine.start().await;
}

fn put_image_back(machine: &Machine) {
    fs::remove_dir_all(machine.data()).unwrap();
    fs::rename(machine.user.path("image"), machine.data()).unwrap();
}

/// Takes an image of `machine`, runs `meanwhile`, then restarts the node from that image.
async fn roll_back(machine: &mut Machine, meanwhile: impl FnOnce(&Machine)) {
    take_cold_image(machine).await;
    meanwhile(machine);
    machine.kill();
    put_image_back(machine);
    machine.start().await;
}

/// Tells a machine that waits for absent members to go on without them.
async fn proceed(machine: &Machine) {
    until("a majority is running", async || {
        machine.user.run(&["proceed", "--yes"]).out.contains("goes on without")
    })
    .await;
}

/// Runs a command, asserts success and returns its output.
pub(crate) fn says(machine: &Machine, line: &str) -> String {
    machine.user.says(&words(line))
}

/// Kills all nodes at the same moment.
pub(crate) fn cut_power(machines: &mut [Machine]) {
    let mut running = Vec::from_iter(machines.iter_mut().filter(|machine| machine.runs()));
    running.iter_mut().for_each(|machine| machine.pause());
    running.iter_mut().for_each(|machine| machine.kill());
}
