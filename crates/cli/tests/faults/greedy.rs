//! Clients that ask for too much, or stop halfway.

use crate::cgroup::Cgroup;
use althing_client::{Client, Endpoint, Options, RetryPolicy, Token};
use althing_harness::{
    HTTP_PORT, Machine,
    lots::Lots,
    until,
    web::{Exchange, WebClient},
    words,
};
use althing_operations::Freshness;
use althing_protocol::Kind;
use althing_testing::built;
use data_encoding::BASE64;
use rand::Rng as _;
use serde_json::{Value, json};
use std::{
    fs,
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};
use tokio::runtime::Handle;

const MIB: usize = 1 << 20;
const FILM: &str = "/v1/capsules/films/film";
const S3_PORT: u16 = 9000;

/// A node with a film of 24 MiB, and its owner's client.
struct Cinema {
    machine: Machine,
    web: WebClient,
    token: String,
    film: Vec<u8>,
}

impl Cinema {
    async fn on(mut machine: Machine) -> Self {
        machine.start().await;
        let mut film = vec![0; 24 * MIB];
        rand::rng().fill_bytes(&mut film);
        let file = machine.user.path("film");
        fs::write(&file, &film).unwrap();
        machine.user.says(&["file", "put", file.to_str().unwrap(), "/films/film"]);
        let issued = machine.user.json(&words("token new client --grant */*"));
        let token = issued["token"].as_str().unwrap().to_owned();
        let web = WebClient::of((machine.address, HTTP_PORT).into());
        Self { web: web.with("authorization", &format!("Bearer {token}")), machine, token, film }
    }

    fn metric(&self, name: &str) -> usize {
        let metrics = self.web.get("/metrics").ok();
        let line = metrics.lines().find_map(|it| it.strip_prefix(&format!("althing_{name} ")));
        line.expect(name).parse::<f64>().unwrap() as usize
    }

    fn peak_bytes(&self) -> usize {
        let status = fs::read_to_string(self.machine.process().join("status")).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        line.trim_end_matches("kB").trim().parse::<usize>().unwrap() << 10
    }
}

/// A JSON list of `count` small objects, which cost a hundred times their text once they are built.
fn objects(count: usize) -> String {
    format!("[{}]", vec![r#"{"a":0}"#; count].join(","))
}

#[tokio::test(flavor = "multi_thread")]
async fn an_oversized_message_is_refused_before_it_is_built() {
    let cinema = Cinema::on(Machine::new(&[])).await;
    let body = format!(r#"{{"actor":"a","message":{}}}"#, objects(600_000));
    fs::write(cinema.machine.process().join("clear_refs"), "5").unwrap();
    let before = cinema.peak_bytes();
    cinema.web.send("POST /v1/call/action:actor.send.v1", &body).says(400, "65536 bytes");
    let wrapped = format!(r#"{{"input":{body},"operation":"action:actor.send.v1"}}"#);
    cinema.web.send("POST /v1/call", wrapped).says(400, "65536 bytes");
    let taken = cinema.peak_bytes() - before;
    assert!(taken < 8 * body.len(), "two calls of {} bytes took {taken}", body.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_downloads_give_their_memory_back_and_go_on_later() {
    let cinema = Cinema::on(Machine::new(&[])).await;
    let mut paused = Vec::from_iter((0..20).map(|_| cinema.web.begin(&format!("GET {FILM}"))));
    let held = || cinema.metric("requests_memory_bytes");
    until("the downloads hold memory", || (held() > MIB).then_some(()));
    // A reader that went on in the middle of a chunk may have left it in the cache.
    until("the memory is back", || (held() < 4 * MIB).then_some(()));
    assert!(paused.pop().unwrap().response().has_status(200).body == cinema.film);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_is_read_in_small_ranges_is_decoded_about_once() {
    let cinema = Cinema::on(Machine::new(&[])).await;
    let (read_bytes, step) = (12 * MIB, 32 << 10);
    let before = cinema.metric("capsules_decoded_bytes_total");
    for start in (0..read_bytes).step_by(step) {
        let ranged = cinema.web.with("range", &format!("bytes={start}-{}", start + step - 1));
        assert!(ranged.get(FILM).has_status(206).body == cinema.film[start..start + step]);
    }
    let decoded = cinema.metric("capsules_decoded_bytes_total") - before;
    assert!(decoded <= read_bytes * 3 / 2, "{decoded}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_stalls_in_a_call_gives_its_memory_back() {
    let cinema = Cinema::on(Machine::new(&["http.body_timeout_ms=2000"])).await;
    let held = || cinema.metric("requests_memory_bytes");
    let mut sending = cinema.web.stream("POST /v1/call");
    sending.write_chunk(&vec![b' '; 2 * MIB]);
    until("the body holds memory", || (held() >= 2 * MIB).then_some(()));
    sending.response().says(408, "did not arrive");
    until("the memory is back", || (held() == 0).then_some(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_upload_keeps_only_its_last_chunk_and_ends_whole() {
    let cinema = Cinema::on(Machine::new(&[])).await;
    let stored = || cinema.metric("capsules_put_bytes_total");
    let before = stored();
    let (start, rest) = cinema.film.split_at(4 * MIB - 1);
    let mut sending = cinema.web.stream("PUT /v1/capsules/films/copy");
    sending.write_chunk(start);
    until("the whole chunks are stored", || (stored() > before).then_some(()));
    sending.write_chunk(rest);
    sending.write_chunk(&[]);
    assert!(sending.response().status < 300);
    assert!(cinema.web.get("/v1/capsules/films/copy").body == cinema.film);
    // Chunks that end where those of the first film do are stored only once.
    assert_eq!(cinema.metric("capsules_shared_bytes_total"), cinema.film.len());
}

/// All doors of one node.
struct Doors<'a> {
    cinema: &'a Cinema,
    drive: WebClient,
    app: WebClient,
    grpc: Client,
    s3_login: String,
    runtime: Handle,
}

/// What a client leaves open.
#[derive(Default)]
struct Stalled {
    exchanges: Vec<Exchange>,
    programs: Vec<Child>,
}

impl Drop for Stalled {
    fn drop(&mut self) {
        for program in &mut self.programs {
            program.kill().and_then(|()| program.wait()).unwrap();
        }
    }
}

impl Doors<'_> {
    fn misbehave(&self, lots: &mut Lots, stalled: &mut Stalled) {
        let web = &self.cinema.web;
        let name = lots.below(1 << 30);
        let is_refusal = |status| matches!(status, 400 | 404 | 408 | 413 | 429);
        let mut begin_body = |client: &WebClient, line: &str, bytes: usize| {
            let mut exchange = client.stream(line);
            exchange.try_write_chunk(&self.cinema.film[..bytes]).ok();
            stalled.exchanges.push(exchange);
        };
        match lots.below(12) {
            0 => begin_body(web, "POST /v1/call", MIB),
            1 => begin_body(web, &format!("PUT /v1/capsules/in/{name}"), 2 * MIB),
            2 => begin_body(&self.drive, &format!("PUT /dav/films/{name}"), 2 * MIB),
            3 => stalled.exchanges.extend((0..4).map(|_| web.begin(&format!("GET {FILM}")))),
            4 => stalled.exchanges.extend((0..4).map(|_| self.drive.begin("GET /dav/films/film"))),
            5 => stalled.exchanges.push(self.app.begin("GET /zeros/30000")),
            6 => stalled.programs.push(self.slow_s3(&[], "film")),
            7 => stalled.programs.push(self.slow_s3(&["--upload-file", "film"], &name.to_string())),
            8 => {
                let body = format!(r#"{{"actor":"a","message":{}}}"#, objects(600_000));
                assert!(is_refusal(web.send("POST /v1/call/action:actor.send.v1", body).status));
            }
            9 => {
                let args = objects(lots.below(120_000));
                let body = format!(r#"{{"program":"none","method":"m","args":{args}}}"#);
                assert!(is_refusal(web.send("POST /v1/call/action:program.call.v1", body).status));
            }
            10 => assert!(is_refusal(web.send("POST /v1/call", "[".repeat(4 * MIB)).status)),
            _ => {
                let input = json!({"program": "none", "method": "m", "args": vec![0; 400_000]});
                let call = self.grpc.call("action:program.call.v1", input, Freshness::Local);
                let kind = self.runtime.block_on(call).unwrap_err().kind;
                assert!(matches!(kind, Kind::NotFound | Kind::Exhausted), "{kind:?}");
            }
        }
    }

    fn slow_s3(&self, flags: &[&str], key: &str) -> Child {
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--noproxy", "*", "--limit-rate", "200k", "--user", &self.s3_login]);
        curl.args(["--aws-sigv4", "aws:amz:us-east-1:s3"]).args(flags);
        curl.args(["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
        curl.arg(format!("http://{}:{S3_PORT}/films/{key}", self.cinema.machine.address));
        curl.current_dir(self.cinema.machine.user.path("")).stdout(Stdio::null()).spawn().unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_small_node_serves_a_writer_among_large_deep_slow_and_stalled_requests() {
    let cgroup = Cgroup::with_memory(512_000_000);
    let mut machine = Machine::new(&[]);
    let address = machine.address;
    machine.set(&format!("s3.listen={address}:{S3_PORT}"));
    let cinema = Cinema::on(machine.elsewhere(cgroup.launcher(), address)).await;
    let user = &cinema.machine.user;
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let made = user.json(&words("password new laptop"));
    let login = format!("{}:{}", text(&made["user"]), text(&made["password"]));
    let s3 = user.json(&words("token new s3 --s3 --role writer"));
    user.says(&["extension", "install", built("foreign/axum").to_str().unwrap(), "--name", "app"]);
    let endpoint = Endpoint::new(&format!("{address}:{HTTP_PORT}"), Token::new(&cinema.token));
    let retry = RetryPolicy { total: Duration::ZERO, ..RetryPolicy::default() };
    let options = Options { retry, ..Options::default() };
    let doors = Doors {
        drive: cinema
            .web
            .with("authorization", &format!("Basic {}", BASE64.encode(login.as_bytes()))),
        app: cinema.web.without("authorization").sign_in(&user.says(&words("app open app"))),
        grpc: Client::connect_with(&endpoint, None, options).await.unwrap(),
        s3_login: format!("{}:{}", text(&s3["access_key"]), text(&s3["secret_key"])),
        runtime: Handle::current(),
        cinema: &cinema,
    };
    doors.drive.with("range", "bytes=0-9").get("/dav/films/film").has_status(206);
    doors.app.get("/zeros/1").has_status(200);

    let mut lots = Lots::draw();
    let is_over = AtomicBool::new(false);
    let stalled = thread::scope(|scope| {
        scope.spawn(|| {
            let put = json!({"key": "/n", "value": "1"});
            while !is_over.load(Ordering::Relaxed) {
                cinema.web.send_json("POST /v1/call/action:kv.put.v1", &put).has_status(200);
                thread::sleep(Duration::from_millis(20));
            }
        });
        let clients = Vec::from_iter((0..8).map(|_| {
            let (mut lots, doors) = (lots.part(), &doors);
            scope.spawn(move || {
                let mut stalled = Stalled::default();
                (0..20).for_each(|_| doors.misbehave(&mut lots, &mut stalled));
                stalled
            })
        }));
        let stalled = Vec::from_iter(clients.into_iter().map(thread::ScopedJoinHandle::join));
        is_over.store(true, Ordering::Relaxed);
        stalled
    });
    assert!(stalled.iter().all(Result::is_ok) && cgroup.has_killed_nothing());
    eprintln!("the node's peak was {} MiB", cinema.peak_bytes() / MIB);
    drop(stalled);
    until("the film is served", || (cinema.web.get(FILM).status == 200).then_some(()));
}
