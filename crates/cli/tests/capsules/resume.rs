//! Tests resuming uploads after a broken connection.

use althing_harness::{House, Ran, User, until};
use althing_testing::PATIENCE;
use serde_json::json;
use std::{
    fs::File,
    io::{self, Read as _, Write as _},
    net::{Shutdown, TcpListener, TcpStream},
    os::unix::fs::FileExt as _,
    process::Child,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
        mpsc,
    },
    thread,
};

const FILE_BYTES: usize = 16 << 20;
const STALL_BYTES: usize = 12 << 20;
/// An upper bound for the headers and framing of all requests.
const FRAMING_BYTES: usize = 64 << 10;

/// Starts a node that accepts requests addressed to the relay.
fn house() -> House {
    House::of(User::new(), &["--set", r#"http.names=["127.0.0.1"]"#])
}

/// A proxy in front of a node. After `STALL_BYTES` in total, one connection stalls.
struct Relay {
    url: String,
    passed: Arc<AtomicUsize>,
    stalled: mpsc::Receiver<Stalled>,
}

struct Stalled {
    client: TcpStream,
    /// Name of the upload in progress on the stalled connection.
    upload: String,
}

impl Relay {
    fn before(house: &House) -> Self {
        let node = house.url.trim_start_matches("http://").to_owned();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (passed, (stall, stalled)) = (Arc::new(AtomicUsize::new(0)), mpsc::channel());
        let relay = Self { url, passed: Arc::clone(&passed), stalled };
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let node = TcpStream::connect(&node).unwrap();
                let passed = Arc::clone(&passed);
                let stall = stall.clone();
                thread::spawn(move || pass(client, node, &passed).map(|it| stall.send(it)));
            }
        });
        relay
    }

    /// Puts `source`, with the file `a` on stdin. Calls `meanwhile` during the stall, and then cuts the connection.
    fn put(&self, house: &House, source: &str, meanwhile: impl FnOnce(&mut Child)) -> Ran {
        let mut put = house.command(&format!("--url {} file put {source} /a", self.url));
        let mut put = put.stdin(File::open(house.user.path("a")).unwrap()).spawn().unwrap();
        let Stalled { client, upload } = self.stalled.recv_timeout(PATIENCE).unwrap();
        // Wait for the node to drain its socket buffer. Otherwise the client would legitimately resend the unread data.
        let input = json!({ "path": "/a", "upload": upload });
        until("the node has read what has passed", || {
            let has = house.json(&format!("ops call query:capsule.upload.v1 '{input}'"));
            (has["offset"].as_u64()? > (STALL_BYTES - FRAMING_BYTES) as u64).then_some(())
        });
        meanwhile(&mut put);
        // The socket is already closed if the command was killed.
        let _ = client.shutdown(Shutdown::Both);
        put.wait_with_output().unwrap().into()
    }

    fn check_resumed(&self, house: &House, bytes: &[u8]) {
        assert!(house.bytes("file get /a") == bytes);
        let passed = self.passed.load(Ordering::SeqCst);
        assert!(passed < FILE_BYTES + STALL_BYTES, "{passed} bytes were sent");
    }
}

/// Relays one connection, and returns it if it is the one that stalls.
fn pass(mut client: TcpStream, mut node: TcpStream, passed: &AtomicUsize) -> Option<Stalled> {
    let mut from = node.try_clone().unwrap();
    let mut to = client.try_clone().unwrap();
    thread::spawn(move || io::copy(&mut from, &mut to));
    let mut buffer = vec![0; 64 << 10];
    let mut upload = None;
    loop {
        let length = client.read(&mut buffer).ok().filter(|length| *length > 0)?;
        node.write_all(&buffer[..length]).ok()?;
        upload = upload.or_else(|| upload_in(&buffer[..length]));
        let before = passed.fetch_add(length, Ordering::SeqCst);
        if (before..before + length).contains(&STALL_BYTES) {
            return Some(Stalled { client, upload: upload? });
        }
    }
}

fn upload_in(request: &[u8]) -> Option<String> {
    let request = String::from_utf8_lossy(request);
    let name = request.split_once("&upload=")?.1.split_once('&')?.0;
    Some(name.to_owned())
}

#[test]
fn a_put_resumes_after_a_broken_connection() {
    let house = house();
    for source in ["a", "-"] {
        let bytes = house.random("a", FILE_BYTES);
        let relay = Relay::before(&house);
        let ran = relay.put(&house, source, |_| ());
        assert_eq!(ran.code, 0, "{ran:?}");
        relay.check_resumed(&house, &bytes);
    }
}

#[test]
fn rerunning_a_killed_put_resumes_it() {
    let house = house();
    let bytes = house.random("a", FILE_BYTES);
    let relay = Relay::before(&house);
    relay.put(&house, "a", |put| put.kill().unwrap());
    house.ends("file get /a", 3, "does not exist");
    house.says(&format!("--url {} file put a /a", relay.url));
    relay.check_resumed(&house, &bytes);
}

#[test]
fn put_fails_if_the_file_changes_and_a_rerun_starts_over() {
    let house = house();
    house.random("a", FILE_BYTES);
    let ran = Relay::before(&house).put(&house, "a", |_| {
        let file = File::options().write(true).open(house.user.path("a")).unwrap();
        let modified = file.metadata().unwrap().modified().unwrap();
        file.write_all_at(b"changed", 0).unwrap();
        file.set_modified(modified).unwrap();
    });
    assert!(ran.code == 5 && ran.err.contains("changed during the put"), "{ran:?}");
    house.ends("file get /a", 3, "does not exist");
    house.says("file put a /a");
    assert!(house.bytes("file get /a") == house.read("a"));
}
