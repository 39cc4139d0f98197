//! Tests workers that lose a job, lose their connection or are killed.

use super::*;
use crate::leases::with_growing_ttl;
use althing_harness::User;

/// A job with many retries, because on a slow machine a short lease can expire and use up an attempt.
const HOLD_WITH_RETRIES: &str = "hold --attempts 100 --backoff 1ms";

#[test]
fn cancel_kills_all_processes_well_before_the_next_renewal() {
    let house = equip(House::new(), HOLD);
    let _worker = start(&house, &["--lease", "1h", "--slots", "1"]);
    let [first, second] = [(); 2].map(|()| house.submit("hold"));
    let child = child_of(&house, first);
    house.soon(&format!("job logs {first}"), "holding");
    house.says(&format!("job cancel {first}"));
    await_end_of(child);
    child_of(&house, second);
}

#[test]
fn stopped_worker_releases_its_job_and_killed_worker_leaves_no_processes() {
    let house = equip(House::new(), HOLD);
    let worker = start(&house, &["--lease", "1h"]);
    let id = house.submit("hold --attempts 1");
    let child = child_of(&house, id);
    worker.interrupt();
    await_end_of(child);
    assert_eq!(house.job_when(id, "queued")["attempt"], 0);
    assert_eq!(directories(&house), 0);

    let worker = start(&house, &["--lease", "1h"]);
    let child = child_of(&house, id);
    signal(&worker, Signal::KILL);
    await_end_of(child);
    drop(worker);
    assert_eq!(directories(&house), 1);
    let _worker = start(&house, &[]);
    assert_eq!(directories(&house), 0);
}

#[test]
fn job_that_crashes_every_worker_becomes_a_dead_letter() {
    let config = r#"[worker.commands.poison]
        run = ["sh", "-c", '''
            until [ -s "HOUSE/victim" ]; do sleep 0.05; done
            read victim < "HOUSE/victim"; rm "HOUSE/victim"; kill -9 $victim; sleep 600''']"#;
    let house = equip(House::new(), config);
    let id = with_growing_ttl(|seconds| {
        let id = house.submit("poison --attempts 2 --backoff 1ms");
        let job = || house.json(&format!("job show {id}"));
        let victim = house.user.path("victim");
        for _ in 0..2 {
            let worker = start(&house, &["--lease", &format!("{seconds}s")]);
            house.user.write("victim", &format!("{}\n", worker.id()));
            until("the kill", || (!victim.exists() || job()["state"] == "dead").then_some(()));
            // If the file still exists, an attempt ended before its command started.
            if fs::remove_file(&victim).is_ok() {
                return None;
            }
            until("the loss", || (job()["state"] != "running").then_some(()));
        }
        (job()["lost"] == 2).then_some(id)
    });
    dies_with(&house, id, "ran out");
}

#[test]
fn lease_expiry_kills_the_command_of_a_frozen_worker_which_later_recovers() {
    let house = equip(House::new(), HOLD);
    let worker = start(&house, &["--lease", "3s"]);
    let id = house.submit(HOLD_WITH_RETRIES);
    let child = child_of(&house, id);
    signal(&worker, Signal::STOP);
    await_end_of(child);
    let ended = house.job_when(id, "queued")["attempt"].as_u64();
    house.user.write("gate", "");
    signal(&worker, Signal::CONT);
    assert!(house.job_when(id, "done")["attempt"].as_u64() > ended);
}

#[test]
fn disconnected_worker_times_out_its_attempt_locally() {
    let house = equip(House::new(), HOLD);
    let _worker = start(&house, &["--lease", "3s"]);
    let id = house.submit(HOLD_WITH_RETRIES);
    let child = child_of(&house, id);
    signal(house.node(), Signal::STOP);
    await_end_of(child);
    house.user.write("gate", "");
    signal(house.node(), Signal::CONT);
    assert!(house.job_when(id, "done")["attempt"].as_u64() > Some(1));
}

#[test]
fn attempt_fails_over_to_another_node_listed_in_the_token() {
    // Tokens only list nodes that listen on a non-loopback address.
    let user = User::new();
    let names = "http.names=['127.0.0.1']";
    user.says(&["init", "--listen", "0.0.0.0:0", "--peers", "127.0.0.1:0", "--set", names]);
    let mut node = user.start(&["up"]);
    let url = node.line()["address"].as_str().unwrap().to_owned();
    let [token, config] = ["token", "worker.toml"].map(|name| user.path(name));
    let [token, config] = [&token, &config].map(|path| path.to_str().unwrap());
    user.says(&["token", "new", "hand", "--role", "worker", "--out", token]);
    user.write("worker.toml", &HOLD.replace("HOUSE", user.path("").to_str().unwrap()));

    let other = User::new();
    let invitation = user.json(&["invite", "--role", "learner"]);
    let mut learner =
        other.start(&["join", invitation["token"].as_str().unwrap(), "--listen", "127.0.0.1:0"]);
    learner.line();
    let first = until("its address", || fs::read_to_string(other.path("data/address")).ok());
    assert_ne!(first.trim(), url);
    until("the token", || (other.run(&["--token-file", token, "status"]).code == 0).then_some(()));
    let _worker = other.start(&["--url", first.trim(), "--token-file", token, "worker", config]);
    user.says(&["job", "submit", "hold", "--attempts", "1"]);
    until("the attempt", || user.path("child-1").exists().then_some(()));
    drop(learner);
    user.write("gate", "");
    until("the result", || (user.json(&["job", "show", "1"])["state"] == "done").then_some(()));
}
