//! Tests scraping a node's readings with Debian's Prometheus.

use althing_harness::{User, until};
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    net::TcpListener,
    process::{Child, Command, Stdio},
    time::{SystemTime, UNIX_EPOCH},
};

/// A unit that would close the label and inject a metric if left unescaped.
const HOSTILE_UNIT: &str = "\"} 1 \\n<b>";

struct Prometheus {
    process: Child,
    address: String,
}

impl Prometheus {
    /// Scrapes the node at `target` with the token in the user's file `scraper.token`.
    fn start(user: &User, target: &str) -> Self {
        let config = json!({"scrape_configs": [{
            "job_name": "althing", "scrape_interval": "1s", "static_configs": [{"targets": [target]}],
            "authorization": {"credentials_file": user.path("scraper.token")},
        }]});
        user.write("prometheus.yml", &config.to_string());
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
        let process = Command::new("prometheus")
            .args([
                "--config.file=prometheus.yml",
                "--storage.tsdb.path=tsdb",
                "--web.listen-address",
                &address,
            ])
            .current_dir(user.path(""))
            .stderr(Stdio::null())
            .spawn();
        Self { process: process.expect("`cargo xtask test servers` installs prometheus"), address }
    }

    /// Queries Prometheus for the current value of each series, keyed by `NODE/PLUGIN/NAME UNIT`.
    fn readings(&self) -> BTreeMap<String, String> {
        let url = format!("http://{}/api/v1/query?query=althing_reading", self.address);
        let answer = Command::new("curl").args(["-s", "--noproxy", "*", &url]).output().unwrap();
        let answer: Value = serde_json::from_slice(&answer.stdout).unwrap_or_default();
        let reading = |found: &Value| {
            let [node, plugin, name, unit] = ["node", "plugin", "name", "unit"]
                .map(|label| found["metric"][label].as_str().unwrap());
            (
                format!("{node}/{plugin}/{name} {unit}"),
                found["value"][1].as_str().unwrap().to_owned(),
            )
        };
        answer["data"]["result"].as_array().into_iter().flatten().map(reading).collect()
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        // Ignore errors: the process may already have exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Stores a reading that becomes stale after three times `interval_s`.
fn put(user: &User, series: &str, value: Option<f64>, unit: &str, interval_s: u64) {
    let time_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let quality = if value.is_some() { "good" } else { "bad" };
    let reading = json!({"value": value, "unit": unit, "quality": quality, "time_us": time_us,
        "interval_us": interval_s * 1_000_000});
    user.says(&["kv", "put", &format!("/readings/{series}"), &reading.to_string()]);
}

#[test]
fn prometheus_gets_each_permitted_reading_until_it_is_stale() {
    let user = User::new();
    let (_node, said) = user.up_with(&[]);
    let token = user.path("scraper.token");
    let grant = ["--grant", "sys/list", "--prefix", "/readings/kitchen"];
    user.says(
        &[&["token", "new", "scraper", "--out", token.to_str().unwrap()], &grant[..]].concat(),
    );
    put(&user, "kitchen/bme680/temperature", Some(21.5), "°C", 3_600);
    put(&user, "kitchen/odd/one", Some(-1.0), HOSTILE_UNIT, 3_600);
    put(&user, "kitchen/dht22/humidity", None, "%", 3_600);
    put(&user, "bedroom/dht22/humidity", Some(50.0), "%", 3_600);

    let target = said["address"].as_str().unwrap().trim_start_matches("http://");
    let prometheus = Prometheus::start(&user, target);
    let scraped = until("a scrape", || Some(prometheus.readings()).filter(|all| !all.is_empty()));
    let mut expected = BTreeMap::from([
        ("kitchen/bme680/temperature °C".to_owned(), "21.5".to_owned()),
        (format!("kitchen/odd/one {HOSTILE_UNIT}"), "-1".to_owned()),
    ]);
    assert_eq!(scraped, expected);

    put(&user, "kitchen/bme680/temperature", Some(22.0), "°C", 1);
    expected.pop_first();
    until("the stale reading disappears", || (prometheus.readings() == expected).then_some(()));
}
