//! Tests `althing job`: individual jobs and queue behaviour.

use althing_harness::{House, Ran};
use std::{
    io::{BufRead as _, BufReader},
    process::Stdio,
    sync::mpsc,
    thread,
    time::Duration,
};

const CONFIG: &str = r#"
[node]
labels = { name = "here" }
[worker]
slots = 2
[worker.commands.greeting]
run = ["printf", 'hello\t%s\033[2J\n', "{times}"]
arguments = { times = { type = "integer", default = 1, max = 9 } }
[worker.commands.fail]
run = ["false"]
# Fails if the input has no line with "good".
[worker.commands.sift]
run = ["grep", "good", "{input}"]
stdout = "{name}"
"#;

/// A node whose worker has the role `worker`, and may read and write all files.
pub(crate) fn working() -> House {
    let house = House::configured(CONFIG);
    house.soon("role add worker worker@here", "has role worker");
    house.says("grant worker@here sys/get|put");
    house.soon("job types", "greeting");
    house
}

#[test]
fn wait_reports_the_job_result_and_final_state() {
    let house = working();
    let answer = "hello\t3\\u{1b}[2J\n";
    assert_eq!(house.says(r#"job submit greeting {"times":3} --wait"#), answer);
    assert!(house.says("job logs 1 --follow").contains(answer));
    for line in ["job show 1", "job list"] {
        house.ends(line, 0, "3\\u{1b}[2J");
    }
    house.ends("job submit fail --attempts 2 --backoff 1ms --wait", 8, "job 2: is dead");
    house.ends("job show 2", 0, "2 of 2");
    house.ends("job logs 2", 0, "[attempt 2]");
    house.ends("job logs 2", 0, "the last error: ");
    let waiting = house.command("job submit greeting --in 1h --wait").spawn().unwrap();
    house.soon("job cancel 3", "job 3 is cancelled");
    assert_eq!(Ran::from(waiting.wait_with_output().unwrap()).code, 1);
    house.says("job retry 3");
    house.ends("job watch 3", 0, "hello\t1");
    house.ends("job cancel --state dead", 0, "cancelled 1 job");
}

#[test]
fn invalid_request_creates_no_job_and_stuck_job_reports_why() {
    let house = working();
    for (line, code, text) in [
        ("greting", 3, "did you mean \"greeting\""),
        (r#"greeting {"times":10}"#, 2, "`times`: 10"),
        (r#"greeting {"time":1}"#, 2, "unknown field `time`"),
        (r#"greeting {"times":1,"times":2}"#, 2, "times"),
        ("greeting photo.jpg", 2, "--input"),
        ("greeting --input /a", 2, "takes none"),
        ("sift --to /out", 2, "takes exactly one"),
        ("sift --input /a", 2, "--to PATH"),
        ("greeting --to ''", 2, "has no name"),
        ("greeting --at '2030-01-01 10:00:00'", 2, "UTC"),
    ] {
        house.ends(&format!("job submit {line}"), code, text);
    }
    house.ends("job list", 0, "no jobs");
    house.ends("job submit greting --unchecked", 0, "job 1 is queued");
    house.ends("job submit greeting --require gpu=yes", 0, "no worker has the label gpu=yes");
    house.ends(
        "job submit sift --input /none --to /out --in 1h",
        0,
        "input /none is not in the realm",
    );
    house.ends("job pause greeting", 0, "write type=greeting");
    house.says("job pause type=greeting");
    house.ends("job submit greeting --idempotency-key a", 0, "althing job resume");
    house.ends("job submit greeting --idempotency-key a", 0, "job 4 exists already");
    house.ends("job resume", 0, "no job is paused");
    house.says("job watch 4");
    house.put("/in/deep/a", "");
    house.ends("job submit sift --input /in --to /out", 0, "job map --over");
    house.ends("job submit sift --input /in/ --to /out", 0, "job map --over");
    house.ends("job types", 0, "--input, --to");
    house.ends("job submit unknown", 0, "needs --to");
    house.ends("role add submiter worker@here", 0, "has no grants");
    for line in ["job submit greeting", "role add submitter worker@here"] {
        assert_eq!(house.run(line).err, "");
    }
}

#[test]
fn job_reports_the_stuck_job_it_depends_on() {
    let house = House::new();
    let why = "the earlier job 1 is waiting: the realm has no worker; try: althing token new";
    house.submit("step");
    house.ends("job submit step --after 1", 0, why);
    house.ends("job submit step --after 2 --group g", 0, why);
    for line in ["job submit step --after 3 --wait", "job watch 3", "job watch --group g"] {
        let mut waiting = house.command(line).stderr(Stdio::piped()).spawn().unwrap();
        let notes = BufReader::new(waiting.stderr.take().unwrap());
        let (told, heard) = mpsc::channel();
        thread::spawn(move || told.send(notes.lines().any(|note| note.unwrap().contains(why))));
        let is_told = heard.recv_timeout(Duration::from_secs(60));
        waiting.kill().unwrap();
        waiting.wait().unwrap();
        assert_eq!(is_told, Ok(true), "{line}");
    }
    house.submit("step --in 1h");
    assert!(!house.run("job submit step --after 5").err.contains("earlier job"));
}

#[test]
fn doctor_reports_a_stuck_job_immediately() {
    let house = House::new();
    let says = |text: &str| house.run("doctor").out.contains(text);
    assert!(!says("Jobs of type"));
    house.submit("step");
    assert!(says("Jobs of type step are waiting: the realm has no worker; try: althing token new"));
    house.says("job pause");
    assert!(says("Jobs of type step are waiting: the queue is paused; try: althing job resume"));
}

#[test]
fn a_chain_is_cancelled_and_retried_as_a_group() {
    let house = House::new();
    for flags in ["--group g", "--group g --after 1", "--group g --after 1,2", "--in 1h"] {
        house.submit(&format!("step {flags}"));
    }
    house.ends("job cancel", 2, "required");
    house.ends("job cancel --group ''", 2, "--group");
    house.ends("job cancel --group h", 3, "group");
    house.ends("job cancel --group g", 0, "cancelled 3 jobs");
    house.ends("job watch --group g", 1, "0 done, 0 failed, 3 cancelled, 0 left");
    house.ends("job retry --type step", 0, "retried 0 jobs");
    house.ends("job retry --group g --state cancelled", 0, "retried 3 jobs");
    let states = [1, 2, 3, 4].map(|id| house.json(&format!("job show {id}"))["state"].clone());
    assert_eq!(states, ["queued", "blocked", "blocked", "delayed"]);
    house.ends("job cancel 4 99", 3, "1 job: not cancelled");
    house.job_when(4, "cancelled");
    house.says("job cancel 1");
    house.ends("job watch 2", 8, "althing job retry 2");
    house.says("job retry 1");
    house.ends("job show 2", 0, "althing job retry 2");
}

#[test]
fn watch_survives_a_restart_without_duplicates() {
    let mut house = House::new();
    let mut watch = house.user.start_for_people(&["job", "watch"]);
    assert!(watch.text().contains("0 open jobs"));
    house.submit("step");
    assert!(watch.text().contains("job 1 is queued"));
    house.down();
    let mut node = house.user.start(&["up", "--listen", &house.url["http://".len()..]]);
    node.line();
    house.says("job cancel 1");
    assert!(watch.text().contains("job 1 is cancelled"));
}
