//! `althing doctor` and `althing status` on nodes that have a fault.

use crate::{
    capsules::{HttpClients as _, alone, noise},
    disks::{FLUSH_MS, SLOW},
    jobs::clocks::{Clock, YEAR},
    preload,
};
use althing_harness::{Cluster, HTTP_PORT, Machine, Ran};
use althing_testing::until;
use serde_json::Value;
use std::{fs, net::TcpListener, path::Path, process::Command};

/// Ignores `disk-slow`, which a busy test machine can trigger, and `backup-none`, since these tests take no backups.
const DOCTOR: &[&str] = &["doctor", "--ignore", "disk-slow", "--ignore", "backup-none"];

/// Runs `doctor` and returns the finding ids. Asserts that each suggests a fix and causes exit code 1.
fn ids(mut doctor: Command) -> Vec<String> {
    let ran = Ran::from(doctor.output().unwrap());
    let diagnosis: Value = serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"));
    let findings = diagnosis["findings"].as_array().unwrap();
    assert_eq!(ran.code, i32::from(!findings.is_empty()), "{ran:?}");
    assert!(findings.iter().all(|it| it["remedy"].as_str().unwrap().ends_with('.')), "{ran:?}");
    findings.iter().map(|finding| finding["id"].as_str().unwrap().to_owned()).collect()
}

fn doctor(machine: &Machine) -> Command {
    machine.user.command(&[DOCTOR, &["--json"]].concat())
}

fn found(machine: &Machine) -> Vec<String> {
    ids(doctor(machine))
}

fn found_with(machine: &Machine, name: &str, value: impl AsRef<std::ffi::OsStr>) -> Vec<String> {
    let mut doctor = doctor(machine);
    doctor.env(name, value);
    ids(doctor)
}

fn checks(machine: &Machine) -> String {
    let diagnosis = machine.user.json(DOCTOR);
    let checks = diagnosis["checks"].as_array().unwrap().iter();
    Vec::from_iter(checks.map(|checked| checked["check"].as_str().unwrap())).join(" ")
}

/// Returns the findings with `file` temporarily replaced by `other`, or removed if that is `None`.
fn found_without(machine: &Machine, file: &Path, other: Option<&[u8]>) -> Vec<String> {
    let whole = fs::read(file).unwrap();
    other.map_or_else(|| fs::remove_file(file), |other| fs::write(file, other)).unwrap();
    let ids = found(machine);
    assert!(fs::read(file).ok().as_deref() == other, "doctor has changed {}", file.display());
    fs::write(file, whole).unwrap();
    ids
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn doctor_reports_each_local_fault() {
    const CHECKS: &str =
        "node quorum clocks disk versions ports certificates images capsules backup";
    let mut machine = Machine::new(&[]);
    assert_eq!(machine.user.fails(&["doctor"]).1, "not-found");
    machine.start().await;
    machine.user.deploy("counter");
    machine.http().put("/photo", &noise(1, 10_000)).ok();
    assert_eq!(checks(&machine), format!("{CHECKS} roles models house"));
    assert!(machine.user.run(&["doctor"]).out.contains("No backups are scheduled."));
    let data = machine.data();
    let images = walkdir::WalkDir::new(data.join("realm/blobs/whole")).into_iter().flatten();
    let image = images.into_iter().find(|entry| entry.file_type().is_file()).unwrap().into_path();
    fs::write(&image, "rubbish").unwrap();
    assert_eq!(found(&machine), ["image-counter"]);
    let (component, manifest) = althing_harness::package("counter");
    let component = component.to_str().unwrap();
    let manifest = manifest.to_str().unwrap();
    machine.user.says(&["deploy", component, "--manifest", manifest]);
    assert_eq!(found(&machine), [""; 0], "the remedy works");

    machine.terminate();
    machine.start().await;
    machine.user.says(&["kv", "put", "/unflushed", "1"]);
    machine.kill();
    assert_eq!(checks(&machine), CHECKS, "a crash is no damage");
    let said = machine.user.run(&["doctor", "--json"]).out;
    assert!(said.contains("The log is ahead of the state"), "{said}");
    assert!(!said.contains("no backup"), "the facts of an old state read like a loss: {said}");
    assert_eq!(found_without(&machine, &image, None), ["image-counter"]);
    assert_eq!(
        found_without(&machine, &machine.files("capsules/chunks")[0], None),
        ["capsules-damaged"]
    );
    assert_eq!(
        found_without(&machine, &data.join("realm/state.redb"), Some(b"rubbish")),
        ["state"]
    );
    assert_eq!(found_without(&machine, &data.join("realm/log/format"), None), ["start"]);
    assert_eq!(found_without(&machine, &data.join("node.key"), Some(b"rubbish")), ["key"]);
    assert_eq!(
        found_without(&machine, &data.join("config/host.toml"), Some(b"[")),
        ["configuration"]
    );
    let mark = "ALTHING_DATA_DISK_LOW_WATER_BYTES";
    assert_eq!(found_with(&machine, mark, "1000000000000000000"), ["disk-full"]);
    let taken = TcpListener::bind((machine.address, HTTP_PORT)).unwrap();
    assert_eq!(found(&machine), ["port-http.listen"]);
    drop(taken);
    machine.start().await;
    assert_eq!(machine.user.says(&["kv", "get", "/unflushed"]), "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_disk_and_an_expired_certificate_are_reported() {
    let machine = Machine::new(&[]);
    let user = &machine.user;
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.not_after = rcgen::date_time_ymd(2025, 1, 1);
    user.write("ended.pem", &params.self_signed(&key).unwrap().pem());
    user.write("key.pem", &key.serialize_pem());
    let certificate = format!("http.certificate={}", user.path("ended.pem").display());
    let key = format!("http.certificate_key={}", user.path("key.pem").display());
    user.says(&["init", "--listen", "127.0.0.1:0", "--set", &certificate, "--set", &key]);
    assert_eq!(found(&machine), ["certificate-ended"], "before the first start");
    let missing = found_without(&machine, &user.path("key.pem"), None);
    assert_eq!(missing, ["certificate-unreadable"]);
    let node = user.up();
    assert_eq!(found(&machine), ["certificate-ended"]);
    node.interrupt();

    let definition = format!("FLUSH_MS={FLUSH_MS}");
    let library = preload::library(&user.path(""), SLOW, &definition);
    // Delete the state to speed up the test, since opening it takes many flushes.
    fs::remove_file(machine.data().join("realm/state.redb")).unwrap();
    let mut slowed = user.command(&["doctor", "--json"]);
    slowed.env("LD_PRELOAD", library);
    assert_eq!(ids(slowed), ["state", "disk-slow", "certificate-ended"]);
}

/// Starts a node with a test-controlled clock.
async fn with_clock(shift_s: i64) -> (Machine, Clock) {
    let mut machine = Machine::new(&[]);
    let clock = Clock::of(&mut machine);
    clock.shift(shift_s);
    machine.start().await;
    (machine, clock)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_does_not_start_with_a_clock_that_is_a_year_ahead() {
    let (mut machine, clock) = with_clock(0).await;
    let guest = machine.user.path("guest.token");
    let new = ["token", "new", "guest", "--grant", "sys/status", "--ttl", "30d", "--out"];
    machine.user.says(&[&new[..], &[guest.to_str().unwrap()]].concat());
    let as_guest = |machine: &Machine| {
        machine.user.run(&["status", "--token-file", guest.to_str().unwrap()]).code
    };
    machine.terminate();
    clock.shift(YEAR);
    let refusal = machine.refuses_to_start().await;
    assert!(refusal.contains("365 days after") && refusal.contains("--accept-clock"), "{refusal}");
    assert_eq!(found_with(&machine, "LD_PRELOAD", clock.library()), ["clock-leapt"]);

    clock.shift(0);
    machine.start().await;
    machine.user.says(&["kv", "put", "/a", "1"]);
    assert_eq!((found(&machine), as_guest(&machine)), (vec![], 0), "no harm is done");

    // Now simulate a machine that really was off for a year.
    machine.terminate();
    clock.shift(YEAR);
    let mut accept = machine.user.command(&["doctor", "--accept-clock"]);
    assert!(accept.env("LD_PRELOAD", clock.library()).status().unwrap().success());
    machine.start().await;
    assert_eq!((found(&machine), as_guest(&machine)), (vec![], 4), "the token has ended");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn realm_created_with_a_clock_a_year_ahead_keeps_working() {
    let (mut machine, clock) = with_clock(YEAR).await;
    machine.user.says(&["kv", "put", "/a", "1"]);
    machine.terminate();
    clock.shift(0);
    assert_eq!(found(&machine), ["log-clock-ahead"]);
    machine.start().await;
    assert_eq!(found(&machine), ["log-clock-ahead"]);
    assert!(
        machine.user.says(&["doctor", "--accept-clock"]).contains("The log's clock stays 11months")
    );
    assert_eq!(found(&machine), [""; 0]);
    machine.terminate();
    assert_eq!(found(&machine), [""; 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn doctor_reports_faults_on_other_members() {
    let mut machines: Vec<_> = (0..3).map(|_| Machine::new(&[])).collect();
    let clock = Clock::of(&mut machines[2]);
    let mut cluster = Cluster::on(machines).await;
    let until_found = async |machine: &Machine, expected: &[&str]| {
        until(&format!("the findings {expected:?}"), async || found(machine) == expected).await;
    };
    until_found(&cluster.machines[1], &[]).await;
    clock.shift(100);
    until_found(&cluster.machines[0], &["member-3-clock"]).await;
    until_found(&cluster.machines[2], &["member-3-clock"]).await;
    clock.shift(0);

    for n in 0..3 {
        cluster.machines[0].http().put(&format!("/photos/{n}"), &noise(n, 100_000)).ok();
    }
    cluster.machines[0].user.says(&["file", "health", "--wait", "--within", "2m"]);
    let mut watch = cluster.machines[0].user.start(&["status", "--watch"]);
    let mut until_said = |words: &str| while !watch.line().to_string().contains(words) {};
    until_said("Nothing is broken, but the files have no backup.");
    cluster.machines[2].kill();
    until_found(&cluster.machines[0], &["member-3-away"]).await;
    until_said("One thing needs you.");

    // The member comes back with an empty disk, and fetches its copies very slowly.
    fs::remove_dir_all(cluster.machines[2].data().join("capsules/chunks")).unwrap();
    cluster.machines[2].set("capsules.background_bytes_per_second=100");
    cluster.machines[2].start().await;
    until_said(" being repaired.\",");
    until("status tells the repair", async || {
        let status = cluster.machines[1].user.says(&["status"]);
        status.lines().next().unwrap().contains(" being repaired. Nothing needs you.")
    })
    .await;
    watch.interrupt();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_watch_survives_a_node_outage() {
    let mut machine = alone(&[]).await;
    let mut watch = machine.user.start_for_people(&["status", "--watch"]);
    let mut until_said = |words: &str| while !watch.text().contains(words) {};
    until_said("All is well.");
    machine.kill();
    until_said("The node is not responding");
    machine.start().await;
    until_said("All is well.");
    watch.interrupt();
}
