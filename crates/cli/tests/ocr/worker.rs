//! Tests the OCR worker process by inspecting `/proc`.

use crate::{
    ocr, ocr_refuses, sample_file,
    samples::{RECEIPT, Sample, TEXT, stream},
};
use althing_harness::{Ran, Running, User, until};
use rustix::process::{Pid, Resource, Rlimit, Signal, getpriority_process, kill_process, prlimit};
use std::{fs, process::Child};

/// The fields of `stat` after the name: state, parent, and so on. None if the process has ended.
fn stat(pid: Pid) -> Option<Vec<String>> {
    let text = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let fields = text.split_once("(althing-models) ")?.1;
    (!fields.starts_with('Z')).then(|| fields.split(' ').map(str::to_owned).collect())
}

fn worker_of(node: &Running) -> Option<Pid> {
    let names = fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.file_name());
    let mut pids = names.filter_map(|name| Pid::from_raw(name.to_str()?.parse().ok()?));
    pids.find(|pid| stat(*pid).is_some_and(|fields| fields[1] == node.id().to_string()))
}

/// Submits a slow PDF (ten nested forms, each drawing the next twenty times) and waits until the worker is processing
/// it.
fn occupy(user: &User, node: &Running) -> (Child, Pid) {
    let form = |next| {
        let resources = format!("/Resources << /XObject << /X {next} 0 R >> >>");
        stream(&format!("/Subtype /Form /BBox [0 0 9 9] {resources}"), &"/X Do ".repeat(20))
    };
    let objects = (5..15).map(form).collect();
    let endless = Sample { objects, resources: "/XObject << /X 4 0 R >>", ..Sample::of("/X Do") };
    let client =
        user.command(&["ocr", &sample_file(user, &endless.pdf()), "--json"]).spawn().unwrap();
    let is_busy =
        |pid: &Pid| stat(*pid).is_some_and(|fields| fields[11].parse::<u64>().unwrap() > 5);
    (client, until("a busy worker", || worker_of(node).filter(is_busy)))
}

#[test]
fn worker_priority_is_lowest_by_default_and_configurable() {
    let mut user = User::new();
    user.yields = true;
    for (flags, niceness) in [(&[][..], 19), (&["--set", "ai.ocr_niceness=18"], 18)] {
        let (node, _) = user.up_with(flags);
        // Do not wait for the result: at this priority the worker gets little CPU time.
        let file = sample_file(&user, &Sample::turned(niceness.into()).pdf());
        let mut client = user.command(&["ocr", &file]).spawn().unwrap();
        until(&format!("a worker with the nice value {niceness}"), || {
            worker_of(&node).filter(|worker| getpriority_process(Some(*worker)) == Ok(niceness))
        });
        client.kill().unwrap();
        client.wait().unwrap();
    }
}

#[test]
fn cache_hits_skip_the_worker_and_a_decompression_bomb_kills_only_the_worker() {
    let user = User::new();
    let node = user.up();
    let first = ocr(&user, &Sample::of(RECEIPT).pdf());
    let worker = worker_of(&node).unwrap();
    kill_process(worker, Signal::KILL).unwrap();
    until("the worker's end", || stat(worker).is_none().then_some(()));
    assert_eq!(ocr(&user, &Sample::of(RECEIPT).pdf()), first);
    assert_eq!(worker_of(&node), None);

    // Each filter expands two bytes into 128 bytes of 0x81, for 4 GiB in total. The rest are end markers.
    let filters = format!("/Filter [/ASCIIHexDecode {}]", "/RunLengthDecode ".repeat(5));
    let bomb = Sample {
        pages: vec![stream(&filters, "81818181 06040200 8080808080>")],
        ..Sample::default()
    };
    ocr_refuses(&user, &bomb.pdf(), "memory");
    assert_eq!(ocr(&user, &Sample::turned(90.0).pdf())["text"], TEXT);
}

#[test]
fn each_thread_of_a_worker_is_confined_and_the_doctor_says_so() {
    let user = User::new();
    let node = user.up();
    ocr(&user, &Sample::of(RECEIPT).pdf());
    let worker = worker_of(&node).unwrap();
    for thread in fs::read_dir(format!("/proc/{worker}/task")).unwrap() {
        let status = fs::read_to_string(thread.unwrap().path().join("status")).unwrap();
        assert!(status.contains("NoNewPrivs:\t1\nSeccomp:\t2"), "{status}");
    }
    for descriptor in fs::read_dir(format!("/proc/{worker}/fd")).unwrap() {
        let open = fs::read_link(descriptor.unwrap().path()).unwrap().display().to_string();
        assert!(open.starts_with("pipe:") || open == "/dev/null", "it has inherited {open}");
    }
    let doctor = user.run(&["doctor"]).out;
    assert!(doctor.contains("is kept from files and sockets"), "{doctor}");
}

#[test]
fn idle_worker_exits_and_is_restarted_on_demand() {
    let user = User::new();
    let (node, _) = user.up_with(&["--set", "ai.idle_seconds=3"]);
    assert_eq!(worker_of(&node), None);
    ocr(&user, &Sample::of(RECEIPT).pdf());
    let worker = worker_of(&node).unwrap();
    until("the worker's end", || stat(worker).is_none().then_some(()));
    assert_eq!(ocr(&user, &Sample::turned(90.0).pdf())["text"], TEXT);
}

#[test]
fn file_is_retried_when_its_worker_is_killed() {
    let user = User::new();
    let node = user.up();
    let (mut client, worker) = occupy(&user, &node);
    kill_process(worker, Signal::KILL).unwrap();
    // The CLI retries automatically, so the node starts another worker for the same upload.
    until("another worker", || worker_of(&node).filter(|next| *next != worker));
    client.kill().unwrap();
    client.wait().unwrap();
}

#[test]
fn endless_page_is_stopped_by_the_cpu_limit_or_node_exit() {
    let user = User::new();
    let node = user.up();
    let (client, worker) = occupy(&user, &node);
    user.says(&["kv", "put", "/still", "serving"]);
    // Lower the worker's CPU limit to avoid waiting half a minute.
    let own = prlimit(Some(worker), Resource::Cpu, Rlimit { current: Some(1), maximum: Some(99) });
    assert_eq!(own.unwrap().current, Some(31));
    let ran = Ran::from(client.wait_with_output().unwrap());
    assert!(ran.err.contains("invalid") && ran.err.contains("CPU time"), "{ran:?}");

    let (mut client, worker) = occupy(&user, &node);
    // With a high CPU limit, only the node's exit can stop the worker in time.
    prlimit(Some(worker), Resource::Cpu, Rlimit { current: Some(99), maximum: Some(99) }).unwrap();
    drop(node);
    until("the worker's end", || stat(worker).is_none().then_some(()));
    client.kill().unwrap();
    client.wait().unwrap();
}
