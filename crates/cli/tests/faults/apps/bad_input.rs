//! Apps and visitors that misbehave meet a limit, and hold up nobody else.

use super::{GREETING, Owner, open_echo};
use althing_extensions::limits::{SENDER_REQUESTS_MAX, STREAMED_BODY_BYTES_MAX};
use althing_harness::{House, until, web::WebClient};
use std::thread::available_parallelism;

/// A manifest with so much processor time that a test does not use it up, and less memory than a large body.
const PATIENT: &str = "
    http.visitors = ['role:household']
    limits = { cpu_ms_max = 60000, memory_bytes_max = 16777216 }";

/// The page, the log and a second app.
struct Bystanders<'a> {
    owner: &'a Owner<'a>,
    visitor: WebClient,
}

impl<'a> Bystanders<'a> {
    fn of(owner: &'a Owner<'a>) -> Self {
        owner.install("calm", "");
        Self { owner, visitor: owner.visit("calm") }
    }

    #[track_caller]
    fn still_answer(&self) {
        self.owner.stranger().get("/").ok();
        self.owner.says("kv put /note written");
        self.visitor.send("POST /count/visits", "").ok();
    }
}

#[test]
fn an_app_that_traps_grows_or_loops_fails_only_that_request() {
    let house = House::new();
    let owner = Owner(&house.user);
    let bystanders = Bystanders::of(&owner);
    // On a busy machine, a loop would reach the deadline for an answer before the default limit.
    owner.install_package(
        "wild",
        "http = {}\nlimits = { cpu_ms_max = 250, memory_bytes_max = 16777216 }",
    );
    let visitor = owner.visit("wild");
    for (line, reason) in [
        ("GET /trap", "unreachable"),
        ("GET /grow", "limits.memory_bytes_max"),
        ("GET /loop", "limits.cpu_ms_max"),
    ] {
        let exchange = visitor.begin(line);
        bystanders.still_answer();
        exchange.response().says(500, "althing extension logs wild");
        owner.finds_in_log("wild", &[line, reason]);
        assert_eq!(visitor.get("/").ok(), GREETING);
    }
    owner.finds_in_log("wild", &["the probe traps"]);

    let mut exchange = open_echo(&visitor, "/trap-mid-body");
    exchange.write_chunk(b"!");
    exchange.breaks_off();
    owner.finds_in_log("wild", &["POST /trap-mid-body", "unreachable"]);
    loops_on_every_core_hold_up_nobody(&owner, &bystanders);
}

fn loops_on_every_core_hold_up_nobody(owner: &Owner<'_>, bystanders: &Bystanders<'_>) {
    owner.install_package("busy", PATIENT);
    let visitor = owner.visit("busy");
    let count = (2 * available_parallelism().unwrap().get()).min(SENDER_REQUESTS_MAX - 1);
    let loops: Vec<_> = (0..count).map(|_| visitor.begin("GET /loop")).collect();
    until_logged(owner, "busy", "the probe loops", count);
    bystanders.still_answer();
    assert_eq!(visitor.get("/").ok(), GREETING);
    assert!(!owner.log("busy").contains("GET /loop"), "the others had to wait for a loop to end");
    drop(loops);
    until_logged(owner, "busy", "its sender has left", count);
}

#[track_caller]
fn until_logged(owner: &Owner<'_>, app: &str, text: &str, count: usize) {
    until(text, || (owner.log(app).matches(text).count() >= count).then_some(()));
}

/// The cases overlap, because their limits are tens of seconds.
#[test]
fn silent_apps_slow_visitors_and_large_bodies_meet_their_limits() {
    let house = House::new();
    let owner = Owner(&house.user);
    let bystanders = Bystanders::of(&owner);
    owner.add_person("ann");
    owner.install_package("slow", PATIENT);
    owner.install_package(
        "brief",
        "http = {}\nlimits = { wall_ms_max = 10000, cpu_ms_max = 60000 }",
    );
    let visitor = owner.visit("slow");
    let ann = owner.visit_as("ann", "slow");

    let mut unread = owner.visit("brief").begin("GET /zeros/100000000");
    unread.head().has_status(200);
    let mut stalled = ann.stream("PUT /keys/half");
    stalled.write_chunk(b"the first half");
    let crowd: Vec<_> = (0..=SENDER_REQUESTS_MAX).map(|_| visitor.begin("GET /never")).collect();
    until_logged(&owner, "slow", "the probe sleeps", SENDER_REQUESTS_MAX);
    bystanders.still_answer();
    assert_eq!(ann.get("/").ok(), GREETING);
    assert!(!owner.log("slow").contains("did not answer"), "the others had to wait for the crowd");
    large_bodies_are_refused(&ann);

    stalled.response().says(408, "stalled");
    ann.get("/keys/half").has_status(404);
    owner.finds_in_log("brief", &["GET /zeros", "limits.wall_ms_max"]);
    unread.breaks_off();
    let mut statuses: Vec<_> = crowd.into_iter().map(|it| it.response().status).collect();
    statuses.sort_unstable();
    assert_eq!(statuses[0], 429);
    assert_eq!(statuses[1..], [504; SENDER_REQUESTS_MAX]);
    owner.finds_in_log("slow", &["GET /never", "did not answer"]);
    assert_eq!(visitor.get("/").ok(), GREETING);
}

fn large_bodies_are_refused(visitor: &WebClient) {
    let limit = STREAMED_BODY_BYTES_MAX.to_string();
    let declared = visitor.with("content-length", &(STREAMED_BODY_BYTES_MAX + 1).to_string());
    declared.begin("POST /length").response().says(413, &limit);

    let mebibyte = vec![0; 1 << 20];
    for (last_chunk, status) in [("", 200), ("!", 413)] {
        let mut upload = visitor.stream("POST /length");
        for _ in 0..STREAMED_BODY_BYTES_MAX >> 20 {
            upload.write_chunk(&mebibyte);
        }
        upload.write_chunk(last_chunk.as_bytes());
        upload.response().says(status, &limit);
    }
}
