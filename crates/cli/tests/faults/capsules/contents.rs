//! Tests capsule access from contracts across nodes, restarts and corrupt chunks.

use super::{Http, MIB, Reply, alone, flip, noise};
use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine, Running, SHORT_LOG, User};
use althing_testing::until;
use serde_json::{Value, json};
use std::{
    fs::{self, File},
    path::PathBuf,
    thread,
    time::{Duration, SystemTime},
};

const BOOK: &str = "/books/edda";
const STEP: usize = 64 << 10;

fn deploy(user: &User) {
    user.deploy("wc");
    user.says(&["grant", "program:wc", "sys/get", "--prefix", "/books"]);
}

impl Http {
    fn count_step(&self, path: &str, step_bytes: usize) -> Reply {
        let args = json!({"path": path, "step_bytes": step_bytes});
        let call = json!({"program": "wc", "method": "count", "args": args, "capsules": [path]});
        self.try_call("action:program.call.v1", call)
    }

    /// Runs the count to completion and checks it against `bytes`. Returns the last entry's index.
    #[track_caller]
    fn count_all(&self, path: &str, bytes: &[u8]) -> u64 {
        let steps = std::iter::repeat_with(|| self.count_step(path, 6 * MIB).json());
        let last = steps.take(bytes.len() / MIB + 1).find(|step| step["output"]["done"] == true);
        let last = last.unwrap();
        assert_eq!(last["output"]["blake3"], blake3::hash(bytes).to_hex().as_str());
        last["index"].as_u64().unwrap()
    }
}

/// Lists the chunk files retained for executing log entries.
fn kept_for_entries(machine: &Machine) -> Vec<PathBuf> {
    let mut files = machine.files("capsules/contents");
    files.retain(|file| file.file_name().unwrap().len() == 64);
    files
}

/// Corrupts all chunks, and prevents the node from repairing them until [`unblock`].
fn damage(machine: &Machine) -> Vec<PathBuf> {
    machine.chunks().iter().for_each(|file| fs::write(file, "rot").unwrap());
    block(machine)
}

/// Replaces the chunks retained for log entries with directories, so that they cannot be rewritten.
fn block(machine: &Machine) -> Vec<PathBuf> {
    let kept = kept_for_entries(machine);
    for file in &kept {
        fs::remove_file(file).and_then(|()| fs::create_dir(file)).unwrap();
    }
    kept
}

async fn waits_for_the_book(machine: &mut Machine) {
    until("apply waits", async || {
        let status = machine.status().await.unwrap_or_default();
        status["waits_for"].as_str().is_some_and(|words| words.contains("a capsule that entry"))
    })
    .await;
}

/// Reads a number from `/proc/PID/FILE`.
fn kernel_says(machine: &Machine, file: &str, name: &str) -> usize {
    let text = fs::read_to_string(machine.process().join(file)).unwrap();
    let line = text.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    line.split_whitespace().next().unwrap().parse().unwrap()
}

fn unblock(blocked: &[PathBuf]) {
    blocked.iter().for_each(|file| fs::remove_dir(file).unwrap());
}

fn report(user: &User) -> Value {
    user.json(&["query", "wc", "report", &json!({"path": BOOK}).to_string()])["output"].clone()
}

fn write_report(user: &User) {
    user.says(&["call", "wc", "write_report", &json!({"path": BOOK}).to_string(), "--writes"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_stay_consistent_through_corruption_restarts_and_gc() {
    let mut cluster = Cluster::with(3, SHORT_LOG).await;
    let http = cluster.machines[0].http();
    let book = noise(1, 13 * MIB);
    deploy(&cluster.machines[0].user);
    http.put(BOOK, &book).ok();
    http.settle().await;
    let chunks = cluster.machines[0].chunks().len();
    assert!(chunks > 9, "the record has a list");
    each_voter_fetches(&mut cluster, chunks).await;
    no_entry_comes_before_a_quorum(&mut cluster).await;
    each_voter_fetches(&mut cluster, chunks).await;
    a_damaged_leader_hands_over(&mut cluster).await;
    each_voter_fetches(&mut cluster, chunks).await;
    a_waiting_node_stops_and_fetches_while_it_starts(&mut cluster).await;

    let last = http.count_all(BOOK, &book);
    cluster.machines[0].user.says(&["realm-keys", "rotate"]);
    write_report(&cluster.machines[1].user);
    http.remove(BOOK);
    cluster.agree().await;
    http.gc();
    assert!(cluster.machines.iter().all(|machine| machine.stored() < MIB));
    // Both nodes can replay the entries even though the input file has been deleted.
    cluster.machines[2].kill();
    cluster.machines[2].start().await;
    cluster.agree_on_leader().await;
    let late = cluster.add_as("learner", Machine::new(SHORT_LOG)).await;
    cluster.agree().await;
    assert!(kept_for_entries(&cluster.machines[late]).len() >= chunks, "it took no snapshot");
    for machine in &cluster.machines {
        assert!(report(&machine.user).as_str().unwrap().contains(&book.len().to_string()));
    }
    let explained = cluster.machines[0].user.says(&["explain", &last.to_string()]);
    assert!(explained.contains("capsules.read"), "{explained:.2000}");
    the_chunks_go_with_the_entries(&mut cluster).await;
}

async fn each_voter_fetches(cluster: &mut Cluster, chunks: usize) {
    let http = cluster.machines[0].http();
    // Keep calling, because a node retries a failed fetch only on the next call.
    until("each voter has the book", async || {
        http.count_step(BOOK, STEP).ok();
        cluster.machines.iter().all(|machine| kept_for_entries(machine).len() == chunks)
    })
    .await;
    cluster.agree().await;
}

async fn no_entry_comes_before_a_quorum(cluster: &mut Cluster) {
    let leader = cluster.leader().await;
    let blocked = [1, 2].map(|next| block(&cluster.machines[(leader + next) % 3]));
    let http = cluster.machines[leader].http();
    let progress = json!({"program": "wc", "method": "progress", "args": {"path": BOOK}});
    let progress = || http.call("query:program.query.v1", progress.clone())["output"].clone();
    let before = progress();
    let begun = SystemTime::now();
    let caller = http.clone();
    let call = thread::spawn(move || caller.count_step(BOOK, STEP).ok());
    until("both followers have tried for a second", async || {
        let tried =
            |files: &Vec<PathBuf>| files[0].parent().unwrap().metadata().unwrap().modified();
        blocked.iter().all(|files| tried(files).unwrap() > begun + Duration::from_secs(1))
    })
    .await;
    assert_eq!(progress(), before);
    unblock(&blocked.concat());
    call.join().unwrap();
}

async fn a_damaged_leader_hands_over(cluster: &mut Cluster) {
    let leader = cluster.leader().await;
    let blocked = damage(&cluster.machines[leader]);
    let http = cluster.machines[(leader + 1) % 3].http();
    let call = thread::spawn(move || http.count_step(BOOK, STEP).json());
    waits_for_the_book(&mut cluster.machines[leader]).await;
    until("another voter leads", async || cluster.leader().await != leader).await;
    assert_eq!(call.join().unwrap()["output"]["done"], false);
    unblock(&blocked);
    cluster.agree().await;
}

async fn a_waiting_node_stops_and_fetches_while_it_starts(cluster: &mut Cluster) {
    let leader = cluster.leader().await;
    let follower = cluster.follower().await;
    let blocked = damage(&cluster.machines[follower]);
    cluster.machines[leader].http().count_step(BOOK, STEP).ok();
    waits_for_the_book(&mut cluster.machines[follower]).await;
    cluster.machines[follower].terminate();
    unblock(&blocked);
    cluster.machines[follower].start().await;
    cluster.agree().await;
}

async fn the_chunks_go_with_the_entries(cluster: &mut Cluster) {
    let long_ago = SystemTime::now() - Duration::from_secs(3_600);
    for file in cluster.machines.iter().flat_map(kept_for_entries) {
        File::open(file.parent().unwrap()).unwrap().set_modified(long_ago).unwrap();
    }
    cluster.cut_logs().await;
    for machine in &cluster.machines {
        until("the chunks go", async || kept_for_entries(machine).is_empty()).await;
        assert!(report(&machine.user).is_string(), "the report is held");
    }
}

/// Set `ALTHING_TEST_MIB=1024` to test with 1 GiB.
#[tokio::test(flavor = "multi_thread")]
async fn large_capsule_uses_bounded_memory_and_bad_records_do_not_stall_the_node() {
    let mib = std::env::var("ALTHING_TEST_MIB").map_or(54, |mib| mib.parse().unwrap());
    let mut machine = alone(&[]).await;
    let http = machine.http();
    let small = noise(2, 6 * MIB);
    let book = noise(3, mib * MIB);
    deploy(&machine.user);
    http.put("/books/small", &small).ok();
    http.put(BOOK, &book).ok();
    // Restart, so that memory used by the uploads does not mask a large buffer.
    machine.terminate();
    machine.start().await;
    http.count_all("/books/small", &small);
    fs::write(machine.process().join("clear_refs"), "5").unwrap();
    let before_kib = kernel_says(&machine, "status", "VmHWM:");
    http.count_step(BOOK, STEP).ok();
    let read = kernel_says(&machine, "io", "rchar:");
    http.count_step(BOOK, STEP).ok();
    let read = kernel_says(&machine, "io", "rchar:") - read;
    assert!(read < 8 * MIB, "the second call read {read} bytes");
    http.count_all(BOOK, &book);
    let grown_mib = kernel_says(&machine, "status", "VmHWM:").saturating_sub(before_kib) >> 10;
    println!("{mib} MiB were counted, and the node grew by {grown_mib} MiB");
    assert!(grown_mib < 40, "the node grew by {grown_mib} MiB");

    let record = http.call("query:kv.get.v1", json!({"key": BOOK}))["value_base64"].clone();
    http.call("action:kv.put.v1", json!({"key": "/books/forged", "value_base64": record}));
    http.count_step("/books/forged", STEP).refused(400, "no node sealed this record");
    let many: Vec<_> = (0..1_000).map(|n| format!("/books/{n}")).collect();
    let call = json!({"program": "wc", "method": "count", "args": {}, "capsules": many});
    http.try_call("action:program.call.v1", call).refused(400, "capsules");

    // The node must detect the corruption even though it verified this capsule earlier.
    kept_for_entries(&machine).iter().for_each(flip);
    http.count_step("/books/small", STEP).refused(500, "missing or damaged on every node");
    http.put("/books/small", &small).ok();
    http.count_step("/books/small", STEP).ok();
    let held = &machine.user.json(&["programs"])["programs"][0];
    assert_eq!((&held["held_capsules"], &held["held_bytes"]), (&json!(1), &json!(small.len())));
    assert!(machine.user.says(&["programs", "wc"]).contains("in 1 capsule"));
    let log = machine.user.says(&["log", "tail"]);
    assert!(log.contains("wc/count") && log.contains("/books/small"), "{log}");
}

fn start(user: &User, args: &[&str]) -> Running {
    let mut node = user.start(args);
    node.line();
    node
}

fn observer(member: &User, is_granted: bool) -> (User, Running) {
    let hub = User::new();
    let invited = member.json(&["invite", "--role", "observer"]);
    if is_granted {
        member.says(&["grant", invited["name"].as_str().unwrap(), "sys/get_keys"]);
    }
    hub.write("token", invited["token"].as_str().unwrap());
    let token = format!("@{}", hub.path("token").display());
    let node = start(&hub, &["observe", &token, "--listen", "127.0.0.1:0"]);
    (hub, node)
}

/// Writes a key, and waits until the member has signed the same chains as the observer.
fn follows(hub: &User, member: &User, value: &str) {
    member.says(&["kv", "put", "/lamp", value]);
    let index = member.json(&["status"])["index"].as_u64().unwrap();
    althing_harness::until("the voter vouches", || {
        (hub.json(&["status"])["house"]["reads"]["vouched_to"].as_u64()? >= index).then_some(())
    });
    assert_eq!(hub.says(&["kv", "get", "/lamp"]), value);
}

#[test]
fn observer_falls_back_to_light_mode_without_the_realm_keys() {
    let member = User::new();
    let reached = ["--listen", "0.0.0.0:0", "--peers", "127.0.0.1:0"];
    let _node = start(&member, &[&["up", "--set", "http.names=127.0.0.1"], &reached[..]].concat());
    deploy(&member);
    assert_eq!(member.run_with(&["file", "put", "-", BOOK], b"two words\n").code, 0);
    let ((full, _full), (light, running)) = (observer(&member, true), observer(&member, false));
    follows(&light, &member, "off");
    assert_eq!(light.json(&["status"]).get("went_light"), None);

    let args = json!({"path": BOOK}).to_string();
    assert_eq!(member.fails(&["call", "wc", "count", &args]).1, "guest-failed");
    member.says(&["call", "wc", "count", &args, "--capsule", &BOOK[1..]]);
    member.says(&["realm-keys", "rotate"]);
    write_report(&member);
    follows(&full, &member, "on");
    assert_eq!(report(&full), report(&member));
    assert_eq!(full.json(&["status"]).get("went_light"), None);

    follows(&light, &member, "dim");
    let said = light.says(&["status"]);
    assert!(said.contains("--light") && said.contains("sys/get_keys"), "{said}");
    // After a kill, the observer's log contains entries whose results will not be resent.
    drop(running);
    let _node = start(&light, &["up", "--listen", "127.0.0.1:0"]);
    follows(&light, &member, "bright");
    assert!(light.fails(&["query", "wc", "report", &args]).2.contains("light observer"));
}
