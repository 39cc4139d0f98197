//! Tests alarms through the CLI, including killing real nodes.

use althing_harness::{Cluster, Machine, User};
use althing_testing::until;
use serde_json::{Value, json};
use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    sync::mpsc::{self, Receiver},
    thread,
};

const SERIES: &str = "cellar/freezer/temperature";

/// A mock webhook receiver whose responses are controlled by the test.
pub(crate) struct Webhook {
    pub(crate) url: String,
    pub(crate) requests: Receiver<Request>,
}

pub(crate) struct Request {
    body: Value,
    stream: TcpStream,
}

impl Webhook {
    pub(crate) fn stored_by(user: &User) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/hook", listener.local_addr().unwrap());
        let (sender, requests) = mpsc::channel();
        thread::spawn(move || {
            let mut all = listener.incoming().filter_map(|stream| Request::read(stream.ok()?));
            all.try_for_each(|request| sender.send(request).ok())
        });
        let stored = user.run_with(&["credentials", "store", "phone"], url.as_bytes());
        assert_eq!(stored.code, 0, "{stored:?}");
        Self { url, requests }
    }

    pub(crate) fn next(&self) -> Request {
        self.requests.recv_timeout(althing_testing::PATIENCE).expect("no notice came")
    }

    /// Receives the next notice, which must be `event` for the problem `need`.
    #[track_caller]
    fn takes(&self, event: &str, need: &str) -> Value {
        let body = self.next().answer("200 OK");
        assert!(body["event"] == event && body["need"]["id"] == need, "{body}");
        body
    }
}

impl Request {
    fn read(stream: TcpStream) -> Option<Self> {
        let mut reader = BufReader::new(&stream);
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head: Vec<_> =
            lines.take_while(|line| !line.is_empty()).map(|line| line.to_lowercase()).collect();
        let header = |name: &str| head.iter().find_map(|line| line.strip_prefix(name));
        let mut body = vec![0; header("content-length: ")?.parse().ok()?];
        reader.read_exact(&mut body).ok()?;
        let body: Value = serde_json::from_slice(&body).unwrap();
        assert_eq!(header("idempotency-key: ").map(|id| id.trim_matches('"')), body["id"].as_str());
        Some(Self { body, stream })
    }

    pub(crate) fn answer(mut self, status: &str) -> Value {
        write!(self.stream, "HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n")
            .unwrap();
        self.body
    }
}

fn says(user: &User, line: &str) -> String {
    user.says(&line.split(' ').collect::<Vec<_>>())
}

/// Writes a reading that becomes stale after three times `interval_ms`.
pub(crate) fn measure(user: &User, series: &str, value: f64, interval_ms: u64) {
    let time_us = std::time::UNIX_EPOCH.elapsed().unwrap().as_micros() as u64;
    let reading = json!({
        "value": value, "unit": "°C", "quality": "good", "time_us": time_us, "interval_us": interval_ms * 1_000,
    });
    user.says(&["kv", "put", &format!("/readings/{series}"), &reading.to_string()]);
}

fn freezer_is(user: &User, value: f64) {
    measure(user, SERIES, value, 3_600_000);
}

async fn shows(user: &User, text: &str) {
    until(text, async || user.run(&["alarm", "show", "freezer"]).out.contains(text)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn alarm_fires_once_across_leader_failures() {
    let mut cluster = Cluster::of(3).await;
    let user = &cluster.running().user;
    let webhook = Webhook::stored_by(user);
    freezer_is(user, -18.0);
    says(
        user,
        &format!(
            "alarm set freezer {SERIES} --above -15 --silent --for 6s --calm 1s --webhook phone"
        ),
    );

    // Kill the leader while the alarm is pending.
    let leader = cluster.leader().await;
    let user = &cluster.running().user;
    freezer_is(user, -9.0);
    shows(user, "°C since").await;
    let since_us = user.json(&["alarm", "show", "freezer"])["alarm"]["since_us"].clone();
    cluster.machines[leader].kill();
    cluster.leader().await;
    cluster.machines[leader].start().await;

    // Kill the leader after it sends the notice but before it records the delivery. The webhook never responds.
    let first = webhook.next();
    let leader = cluster.leader().await;
    cluster.machines[leader].kill();
    // On a busy machine, the old leader may have retried before it was killed.
    assert!(webhook.requests.try_iter().all(|request| request.body == first.body));
    let again = webhook.next().answer("200 OK");
    assert_eq!((&again, &again["event"]), (&first.body, &json!("on")));
    let user = &cluster.running().user;
    shows(user, "webhook:phone: sent").await;
    assert_eq!(user.json(&["alarm", "show", "freezer"])["alarm"]["since_us"], since_us);
    assert!(user.run(&["status"]).out.contains("The alarm freezer is on"));

    // Simulate a power cut. This sensor is stale on restart, but must not trigger an alarm.
    measure(user, "cellar/door/open", 0.0, 100);
    says(user, "alarm set door cellar/door/open --silent --webhook phone");
    for machine in cluster.machines.iter_mut().filter(|machine| machine.runs()) {
        machine.kill();
    }
    for machine in &mut cluster.machines {
        machine.start().await;
    }
    cluster.agree_on_leader().await;
    let user = &cluster.running().user;
    freezer_is(user, -18.0);
    let end = webhook.next().answer("200 OK");
    assert_eq!((&end["event"], &end["firing"]), (&json!("off"), &again["firing"]));
    until("the end is recorded", async || {
        says(user, "alarm show freezer").matches(": sent").count() == 2
    })
    .await;
    assert_eq!(user.json(&["alarm", "show", "door"])["history"], json!([]));
    assert!(webhook.requests.try_recv().is_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_alarms_are_explained_and_a_failing_webhook_is_reported() {
    let user = User::new();
    let _node = user.up();
    let webhook = Webhook::stored_by(&user);
    freezer_is(&user, -9.0);
    for (line, code, text) in [
        ("cellar/frezer/temperature --silent", 3, "did you mean cellar/freezer/temperature"),
        ("SERIES --needs", 2, "cannot be used with"),
        ("SERIES --not-silent", 2, "has no condition"),
        ("SERIES --above -15°C", 2, "without a unit"),
        ("SERIES --above -15 --for 10", 2, "like 90s"),
        ("SERIES --above -15 --for 1500ms", 2, "whole seconds"),
        ("SERIES --above -15 --webhook fone", 3, "althing credentials store"),
        ("SERIES --above -15 --mqtt", 3, "althing mqtt set"),
    ] {
        let line = format!("alarm set freezer {}", line.replace("SERIES", SERIES));
        let ran = user.run(&line.split(' ').collect::<Vec<_>>());
        assert!(ran.code == code && ran.err.contains(text), "{line}: {ran:?}");
    }
    let set = says(&user, &format!("alarm set freezer {SERIES} --above -15,5 --webhook phone"));
    assert!(set.contains("is above -15.5 °C"), "{set}");
    for _ in 0..3 {
        webhook.next().answer("503 Service Unavailable");
    }
    until("a person is told", async || {
        user.run(&["status"]).out.contains("do not reach webhook:phone")
    })
    .await;
    let shown = says(&user, "alarm show freezer");
    assert!(shown.contains("503") && !shown.contains(&webhook.url), "{shown}");
    webhook.next().answer("200 OK");
    shows(&user, "webhook:phone: sent").await;
    assert!(!user.run(&["status"]).out.contains("do not reach"));
}

#[test]
fn an_alarm_on_a_stale_series_gets_a_note() {
    let user = User::new();
    user.json(&["init"]);
    let _node = user.up();
    freezer_is(&user, -18.0);
    user.write("log.csv", "time,air\n2026-01-01T00:00:00Z,1\n2026-01-01T00:10:00Z,2\n");
    user.says(&["readings", "import", user.path("log.csv").to_str().unwrap()]);
    for (series, is_stale) in [(SERIES, false), ("import/log/air", true)] {
        let set = user.run(&["alarm", "set", "freezer", series, "--above", "-15"]);
        assert_eq!(
            (set.code, set.err.contains("has had no value since")),
            (0, is_stale),
            "{set:?}"
        );
    }
}

const ON_NEEDS: &str = "alarm set house --needs --for 0s --calm 1s --webhook phone";

async fn has_sent(user: &User, count: usize) {
    let sent = || user.run(&["alarm", "show", "house"]).out.matches(": sent").count();
    until("the notices are recorded", async || sent() == count).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_backup_disk_and_dead_leader_each_notify_once() {
    let mount = tempfile::tempdir().unwrap();
    let disk = mount.path().join("disk");
    let to = format!("backup.to={}/backups", disk.display());
    let mut cluster = Cluster::of(2).await;
    says(&cluster.machines[0].user, "key recovery");
    let keeper = cluster.add(Machine::new(&[&to, "backup.interval=5s"])).await;
    cluster.hand_over(0).await;
    let user = &cluster.machines[keeper].user;
    let webhook = Webhook::stored_by(&cluster.machines[0].user);
    says(user, ON_NEEDS);
    let backup = webhook.takes("on", "backup-schedule");
    let remedy = backup["need"]["remedy"].as_str().unwrap();
    assert!(user.run(&["status"]).out.contains(remedy), "{backup}");
    has_sent(user, 1).await;
    // The title changes after two intervals.
    let titles = ["ON: Scheduled backups are failing", "ON: The backup is overdue"];
    let list = says(user, "alarm list");
    assert!(titles.iter().any(|title| list.contains(title)), "{list}");

    cluster.machines[0].kill();
    let away = webhook.takes("on", "member-1-away");
    std::fs::create_dir(disk).unwrap();
    assert_eq!(webhook.takes("off", "backup-schedule")["firing"], backup["firing"]);

    let user = &cluster.machines[keeper].user;
    says(user, "alarm rm house");
    let end = webhook.takes("off", "member-1-away");
    assert!(end["firing"] == away["firing"] && end["end"] == "removed", "{end}");
    until("the alarm is gone", async || says(user, "alarm list").contains("no alarms")).await;
    assert!(webhook.requests.try_recv().is_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_disk_notification_is_sent_even_though_writes_fail() {
    let mut node = Machine::new(&[]);
    node.start().await;
    let webhook = Webhook::stored_by(&node.user);
    says(&node.user, ON_NEEDS);
    node.terminate();
    node.set("data.disk_low_water_bytes=1000000000000000");
    node.start().await;
    webhook.takes("on", "member-1-disk");
    has_sent(&node.user, 1).await;
    assert_ne!(node.user.run(&["alarm", "set", "house", "--for", "1m"]).code, 0);
}
