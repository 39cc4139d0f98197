//! Runs the `packages/tasks/task-probe` test guest in the real engine.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use althing_protocol::{Kind, Result, v1};
use althing_tasks::{Attempt, Bounds, Done, Engine, Failure, Grants, Host, Stop, Task};
use std::{
    fs::{self, File},
    io::{self, Read, Write},
    net::TcpListener,
    os::unix::fs::symlink,
    path::Path,
    sync::{Arc, LazyLock},
    thread,
    time::Duration,
};

static ENGINE: LazyLock<Engine> =
    LazyLock::new(|| Engine::new(&Path::new(env!("CARGO_TARGET_TMPDIR")).join("tasks")).unwrap());
static PROBE: LazyLock<Task> = LazyLock::new(|| {
    let bytes = althing_testing::component("tasks/task-probe");
    ENGINE.load(&bytes).unwrap()
});

/// A mock worker with one single-input job. Cancels the attempt when the task logs `stop`.
struct Worker {
    dir: tempfile::TempDir,
    input: Vec<u8>,
    bounds: Bounds,
    grants: Grants,
    stop: Arc<Stop>,
    log: String,
    steps: Vec<u64>,
    checkpoint: Vec<u8>,
}

impl Host for Worker {
    fn open(&mut self, _: usize) -> Result<Box<dyn Read + Send>> {
        Ok(Box::new(io::Cursor::new(self.input.clone())))
    }

    fn create(&mut self, path: &str) -> Result<Box<dyn Write + Send>> {
        let name = path.strip_prefix("/out/").unwrap();
        Ok(Box::new(File::create(self.dir.path().join(name)).unwrap()))
    }

    fn progress(&mut self, advance: v1::JobAdvance) {
        self.steps.push(advance.done);
    }

    fn log(&mut self, text: &str) {
        self.log += text;
        if text == "stop\n" {
            self.stop.tell();
        }
    }

    fn checkpoint(&mut self, bytes: Vec<u8>) -> Result<()> {
        self.checkpoint = bytes;
        Ok(())
    }
}

impl Worker {
    fn new() -> Self {
        let (input, bounds, grants, stop, log, steps, checkpoint) = Default::default();
        let dir = tempfile::tempdir().unwrap();
        Self { dir, input, bounds, grants, stop, log, steps, checkpoint }
    }

    fn run(&mut self, arguments: &str) -> Result<Done, Failure> {
        let spec = v1::JobSpec {
            arguments: arguments.into(),
            inputs: vec!["/in/a".into()],
            places: vec!["/out".into()],
            ..v1::JobSpec::of("probe")
        };
        let attempt = Attempt {
            job: &v1::Job { id: 7, attempt: 1, spec: Some(spec), ..v1::Job::default() },
            checkpoint: &self.checkpoint.clone(),
            bounds: self.bounds,
            grants: &self.grants.clone(),
            stop: &Arc::clone(&self.stop),
        };
        PROBE.run(attempt, self)
    }

    #[track_caller]
    fn fails(&mut self, arguments: &str, kind: &str, words: &str) {
        let failure = format!("{:?}", self.run(arguments).unwrap_err());
        assert!(failure.starts_with(kind) && failure.contains(words), "{arguments}: {failure}");
    }

    fn grant_server(&mut self) -> TcpListener {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        self.grants.addresses.insert("server".into(), server.local_addr().unwrap().to_string());
        server
    }
}

#[test]
fn task_can_stream_a_file_larger_than_its_memory() {
    let mut worker = Worker::new();
    assert_eq!(worker.run(""), Ok(Done::default()));
    worker.bounds.memory_bytes_max = 2 << 20;
    worker.input = (0..1_u32 << 20).flat_map(u32::to_le_bytes).collect();
    let done = worker.run(r#"{"copy": true, "put": "{id}", "value": "v", "log": "a\u001bb"}"#);
    assert_eq!(done, Ok(Done { value: "v".into(), keys: [("/out/7".into(), b"1".into())].into() }));
    assert!(fs::read(worker.dir.path().join("a")).unwrap() == worker.input);
    assert_eq!(worker.log, "a b\n");
}

#[test]
fn retry_resumes_from_the_checkpoint() {
    let mut worker = Worker::new();
    worker.fails(r#"{"steps": 2, "end": "trap"}"#, "Passing", "unreachable");
    assert!(worker.log.contains("probe: traps"), "{}", worker.log);
    assert_eq!(worker.run(r#"{"steps": 4}"#).unwrap().value, "resumed at 2");
    assert_eq!(worker.steps, [1, 2, 3, 4]);
}

#[test]
fn failures_are_classified_as_transient_or_permanent() {
    let mut worker = Worker::new();
    worker.fails(r#"{"fail_until": 2}"#, "Passing", "attempt 1 fails");
    worker.fails(r#"{"end": "refuse"}"#, "Permanent", "refuses");
    worker.fails(r#"{"stepps": 1}"#, "Permanent", "stepps");
    worker.fails(r#"{"put": "/elsewhere"}"#, "Permanent", "outside the job's destinations");
}

#[test]
fn each_limit_is_enforced() {
    let mut worker = Worker::new();
    worker.fails(r#"{"end": "eat"}"#, "Passing", "limit of 1073741824 bytes");
    worker.bounds.output_bytes_max = 10;
    worker.run(r#"{"fill": 10, "hold": 64}"#).unwrap();
    worker.fails(r#"{"fill": 11}"#, "Permanent", "more than 10 bytes");
    worker.fails(r#"{"hold": 65}"#, "Permanent", "at most 64");
    for time_ms in [0, 100] {
        worker.bounds.time_max = Duration::from_millis(time_ms);
        worker.fails(r#"{"end": "loop"}"#, "Passing", "did not finish within");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn disk_full_fails_the_attempt_even_if_the_task_ignores_the_error() {
    let mut worker = Worker::new();
    symlink("/dev/full", worker.dir.path().join("fill")).unwrap();
    worker.fails(r#"{"fill": 1}"#, "Passing", "No space left");
}

#[test]
fn cancellation_stops_even_an_uncooperative_task() {
    for work in
        [r#""end": "wait""#, r#""end": "loop""#, r#""sleep_ms": 99999999"#, r#""ask": "server""#]
    {
        let mut worker = Worker::new();
        let _silent = worker.grant_server();
        assert_eq!(worker.run(&format!(r#"{{"log": "stop", {work}}}"#)), Err(Failure::Stopped));
        assert_eq!(worker.log.contains("cancelled"), work.contains("wait"));
    }
}

#[test]
fn a_task_reads_only_below_a_granted_folder() {
    let mut worker = Worker::new();
    let [folder, other] = ["open", "open-not"].map(|name| worker.dir.path().join(name));
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("a"), "inside").unwrap();
    fs::write(&other, "outside").unwrap();
    symlink(&other, folder.join("link")).unwrap();
    worker.fails(r#"{"file": "a"}"#, "Passing", "not granted");
    worker.grants.folders.insert("files".into(), folder);
    assert_eq!(worker.run(r#"{"file": "a"}"#).unwrap().value, "inside");
    for path in ["../open-not", "../open/a", other.to_str().unwrap(), "link", "", "absent"] {
        worker.fails(&format!(r#"{{"file": "{path}"}}"#), "Passing", "no such regular file");
    }
}

#[test]
fn task_can_connect_only_through_a_granted_alias() {
    let mut worker = Worker::new();
    let server = worker.grant_server();
    let address = server.local_addr().unwrap();
    worker.fails(&format!(r#"{{"ask": "{address}"}}"#), "Passing", "not granted");
    thread::spawn(move || {
        let (mut socket, _) = server.accept().unwrap();
        let question = io::read_to_string(&socket).unwrap();
        socket.write_all(question.to_uppercase().as_bytes()).unwrap();
    });
    assert_eq!(worker.run(r#"{"ask": "server", "value": "hi"}"#).unwrap().value, "HI");
    worker.grants.check().unwrap();
    worker.grants.addresses.insert("other".into(), "no port".into());
    assert!(worker.grants.check().unwrap_err().message.contains("addresses.other"));
}

#[test]
fn loading_a_non_task_fails() {
    assert!(PROBE.describe().unwrap().schema.contains("fail_until"));
    for bytes in [&b"text"[..], b"\0asm\x01\0\0\0", b"\0asm\x0d\0\x01\0"] {
        assert_eq!(ENGINE.load(bytes).err().unwrap().kind, Kind::Invalid);
    }
    let instances = "(core instance (instantiate 0))".repeat(17);
    let many = wat::parse_str(format!("(component (core module (memory 0)) {instances})")).unwrap();
    assert!(ENGINE.load(&many).err().unwrap().message.contains("16 memories"));
}
