//! Tests a hub and a spoke whose addresses are configured only by a three-line `[cluster]` section.

use althing_harness::{Network, Ran, User, network::address, until};
use althing_testing::PATIENCE;
use althing_testing::checkout;
use serde_json::Value;
use std::{
    fs::{self, File},
    io::{Read as _, Write as _},
    net::TcpStream,
    process::{Child, Command},
};

const HUB: &str = r#"[cluster]
role = "hub"
hub_url = ""
node_id = "revpi-hub"

[plugins.dht22]
enabled = false  # No sensors on hub
"#;

const SPOKE: &str = r#"[cluster]
role = "spoke"
hub_url = "http://192.168.40.9:3000/push"
node_id = "pi4-node-1"

[plugins.dashboard]
enabled = false  # Spokes don't serve UI
"#;

const PERMISSION: &str = "[plugins.bme280]\nallow_i2c = [0x75, 0x76, 0x77]\nallow_gpio = []\n";

const SERIES: &str = "pi4-node-1/bme280/temperature";

/// A machine, in a network namespace or on loopback.
struct Host<'a> {
    user: User,
    place: Option<(&'a Network, usize)>,
    node: Option<Child>,
}

impl<'a> Host<'a> {
    fn new(place: Option<(&'a Network, usize)>, config: &str) -> Self {
        let user = User::new();
        user.write("config.toml", config);
        Self { user, place, node: None }
    }

    fn command(&self, args: &[&str]) -> Command {
        let command = self.user.command(args);
        match self.place {
            Some((network, place)) => network.inside(place, command),
            None => command,
        }
    }

    /// Starts the node and waits for its startup banner.
    fn up(&mut self, board: &str, more: &[&str]) {
        let config = self.user.path("config.toml");
        let mut up = self.command(&[&["up", "--config", config.to_str().unwrap()], more].concat());
        let said = File::create(self.user.path("said")).unwrap();
        up.env("ALTHING_BOARD_KIND", board);
        // Without a board, this setting would raise a problem.
        up.envs((board != "none").then_some(("ALTHING_POLLING_INTERVAL_SECONDS", "1")));
        self.node = Some(up.stdout(said.try_clone().unwrap()).stderr(said).spawn().unwrap());
        until("the node runs", || self.said().contains("Ctrl-C").then_some(()));
    }

    fn kill(&mut self) {
        if let Some(mut node) = self.node.take() {
            node.kill().unwrap();
            node.wait().unwrap();
        }
    }

    /// Returns the node's startup banner and log output.
    fn said(&self) -> String {
        fs::read_to_string(self.user.path("said")).unwrap_or_default()
    }

    fn run(&self, args: &[&str]) -> Ran {
        Ran::from(self.command(args).output().unwrap())
    }

    fn says(&self, args: &[&str]) -> String {
        let ran = self.run(args);
        assert_eq!(ran.code, 0, "{args:?}: {ran:?}");
        ran.out
    }

    fn json(&self, args: &[&str]) -> Value {
        serde_json::from_str(&self.says(&[args, &["--json"]].concat())).unwrap()
    }

    fn until_it_says(&self, args: &[&str], words: &str) {
        until(words, || self.run(args).out.contains(words).then_some(()));
    }

    /// Installs one bundled plugin prebuilt by `cargo xtask guests`. The node would take minutes to build them all.
    fn give_plugin(&self) {
        self.user.says(&["init"]);
        self.user.give_sensor();
    }

    /// Runs the command that `althing status` suggests on `spoke`, and returns it.
    fn admit(&self, spoke: &Self) -> String {
        spoke.until_it_says(&["status"], "althing grant");
        let grant =
            spoke.json(&["status"])["house"]["needs"][0]["command"].as_str().unwrap().to_owned();
        assert!(self.says(&["status"]).contains(&grant));
        self.says(&grant.split(' ').skip(1).collect::<Vec<_>>());
        grant
    }

    /// Returns the timestamps of [`SERIES`] within a range that is seconds long.
    fn measured(&self, from_us: u64, to_us: u64) -> Value {
        let input = format!(
            r#"{{"series": "{SERIES}", "from_us": {from_us}, "to_us": {to_us}, "points": 5000}}"#
        );
        self.json(&["ops", "call", "query:readings.history.v1", &input])["times_us"].clone()
    }

    fn newest_us(&self) -> u64 {
        self.json(&["readings", "get", SERIES])["time_us"].as_u64().unwrap()
    }
}

impl Drop for Host<'_> {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("a node said:\n{}", self.said());
        }
    }
}

/// Sends a plain HTTP request and returns the full response. `head` is the request line plus extra headers.
fn ask(at: &str, head: &str, body: &[u8]) -> String {
    let mut stream = TcpStream::connect(at).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let head = format!(
        "{head}\r\nhost: {at}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    stream.write_all(&[head.as_bytes(), body].concat()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

#[test]
fn connecting_a_spoke_to_a_hub_takes_one_grant() {
    let network = Network::of(2);
    let hub_at = format!("{}:3000", address(0));
    let mut hub = Host::new(Some((&network, 0)), HUB);
    let mut spoke = Host::new(Some((&network, 1)), &SPOKE.replace("192.168.40.9:3000", &hub_at));
    spoke.give_plugin();
    spoke.user.write("data/config/permission.toml", PERMISSION);
    hub.up("none", &[]);
    spoke.up("simulated", &[]);
    assert!(
        hub.said().contains(&format!("http://{hub_at}/push")) && hub.said().contains("#token=")
    );
    assert!(!spoke.said().contains("#token=") && !spoke.said().contains("127.0.0.1:3000\n"));
    assert!(spoke.run(&["page"]).err.contains("serves none"));

    let grant = hub.admit(&spoke);
    assert!(spoke.said().contains(&grant));
    hub.until_it_says(&["readings", "get", SERIES], "°C");
    assert_eq!(hub.json(&["status"])["house"]["needs"], Value::Array(Vec::new()));

    // Remote hosts may only access /push without TLS.
    network.within(1, || {
        assert!(ask(&hub_at, "GET /push HTTP/1.1", b"").starts_with("HTTP/1.1 200"));
        let page = ask(&hub_at, "GET / HTTP/1.1", b"");
        let is_redirected = page.contains(&format!("location: https://{hub_at}/"));
        assert!(page.starts_with("HTTP/1.1 307") && is_redirected, "{page}");
        for path in ["/healthz", "/metrics", "/v1/identity", "/push/", "/push/../v1/log"] {
            assert!(
                ask(&hub_at, &format!("GET {path} HTTP/1.1"), b"").contains("is not encrypted"),
                "{path}"
            );
        }
        for (header, said) in [
            ("content-encoding: gzip", "is compressed"),
            ("origin: http://elsewhere.example", "pages from elsewhere"),
            ("content-type: application/json", "not a signed message"),
        ] {
            let answer =
                ask(&hub_at, &format!("POST /push HTTP/1.1\r\n{header}"), b"{\"values\": [1, 2]}");
            assert!(answer.contains(said), "{answer}");
        }
    });

    assert!(hub.says(&["command", "led", "pi4-node-1", "5", "ff8000"]).contains("done"));
    until("the LED shines", || (spoke.json(&["board"])["leds"][5] == "#ff8000").then_some(()));
    assert!(spoke.says(&["command", "fan", "pi4-node-1", "60%"]).contains("done"));
    assert_eq!(hub.run(&["command", "led", "pi4-node-1", "200", "off"]).code, 1);
    assert!(hub.run(&["command", "beep", "pi4"]).err.contains("these do: pi4-node-1"));

    // The spoke keeps measuring while disconnected from the hub. Then both lose power.
    network.cut(1);
    let from_us = spoke.newest_us();
    hub.says(&["command", "beep", "pi4-node-1", "--within", "1s", "--no-wait"]);
    let to_us =
        until("more readings", || Some(spoke.newest_us()).filter(|us| *us > from_us + 2_500_000));
    hub.kill();
    spoke.kill();
    network.mend();
    hub.up("none", &[]);
    spoke.up("simulated", &[]);
    let measured = spoke.measured(from_us, to_us + 1);
    assert!(measured.as_array().unwrap().len() > 1, "{measured}");
    until("the hub has all", || (hub.measured(from_us, to_us + 1) == measured).then_some(()));
    hub.until_it_says(&["command", "list"], "late");
}

#[test]
fn hub_restored_from_a_snapshot_receives_newer_readings_again() {
    let mut hub = Host::new(None, HUB);
    hub.up("none", &["--listen", "127.0.0.1:0"]);
    let url = fs::read_to_string(hub.user.path("data/address")).unwrap();
    let hub_at = url.trim().trim_start_matches("http://");
    let mut spoke = Host::new(None, &SPOKE.replace("192.168.40.9:3000", hub_at));
    spoke.give_plugin();
    spoke.up("simulated", &[]);
    hub.admit(&spoke);
    hub.until_it_says(&["readings", "get", SERIES], "°C");
    let from_us = hub.newest_us();
    let snapshot = hub.json(&["snapshot", "save"])["path"].take();
    let saved_us = hub.newest_us();
    let to_us =
        until("more readings", || Some(hub.newest_us()).filter(|us| *us > saved_us + 1_500_000));
    let measured = hub.measured(from_us, to_us + 1);
    hub.kill();
    hub.says(&["snapshot", "restore", snapshot.as_str().unwrap(), "--yes"]);
    hub.up("none", &["--listen", hub_at]);
    hub.says(&["open", "--yes"]);
    until("the hub has all again", || (hub.measured(from_us, to_us + 1) == measured).then_some(()));

    let own = fs::read_to_string(spoke.user.path("data/address")).unwrap();
    let own = own.trim().trim_start_matches("http://");
    assert!(ask(own, "GET /push HTTP/1.1", b"").contains("is not a hub"));
    assert!(ask(own, "GET / HTTP/1.1", b"").starts_with("HTTP/1.1 404"));
}

#[test]
fn spoke_without_a_board_reports_the_missing_setting() {
    let mut hub = Host::new(None, HUB);
    hub.up("none", &["--listen", "127.0.0.1:0"]);
    let url = fs::read_to_string(hub.user.path("data/address")).unwrap();
    let mut spoke = Host::new(None, &SPOKE.replace("http://192.168.40.9:3000", url.trim()));
    spoke.up("none", &[]);
    until("its start says so", || spoke.said().contains("board.kind").then_some(()));
    spoke.until_it_says(&["status"], "This machine has no board");
    assert!(!hub.said().contains("board.kind") && !hub.says(&["status"]).contains("no board"));

    let file = checkout().join("target/plugins/bme280.wasm");
    let said = hub.says(&["plugins", "install", file.to_str().unwrap()]);
    assert!(said.contains("--board linux") && !said.contains("within a second"), "{said}");
    assert!(hub.json(&["status"]).to_string().contains("the plugin bme280 does not run"));
}
