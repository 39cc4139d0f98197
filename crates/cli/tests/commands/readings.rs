//! Tests `althing readings` with readings written directly to the store.

use althing_harness::User;
use serde_json::{Value, json};
use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpStream,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

const SERIES: &str = "kitchen/bme680/temperature";

fn now_us() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64
}

fn put(user: &User, series: &str, reading: &Value) {
    user.says(&["kv", "put", &format!("/readings/{series}"), &reading.to_string()]);
}

/// Encodes a number as a varint, as in the history format.
fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

/// Encodes a cycle with a single value of [`SERIES`], given in hundredths, as a node would store it.
fn cycle(unit: &str, time_us: u64, hundredths: u64) -> Vec<u8> {
    let long = |bytes: &[u8]| [varint(bytes.len() as u64), bytes.to_vec()].concat();
    // Fields: not simulated, one value, timestamp, two decimal places, zigzag-encoded value.
    let value = [vec![0, 1], varint(time_us), vec![2], varint(hundredths * 2)].concat();
    let run = [long(unit.as_bytes()), varint(5_000_000), value].concat();
    [vec![1], long(b"bme680/temperature"), long(&run)].concat()
}

#[test]
fn readings_are_listed_watched_exported_and_kept() {
    let user = User::new();
    let _node = user.up();
    let time_us = now_us();
    let good = json!({"value": 21.43, "unit": "°C", "quality": "good", "time_us": time_us,
        "interval_us": 3_600_000_000_u64, "simulated": true});
    put(&user, SERIES, &good);
    let bad = json!({"value": null, "unit": "%", "quality": "bad", "reason": "no device\u{1b}[2J",
        "time_us": time_us, "interval_us": 3_600_000_000_u64});
    put(&user, "kitchen/dht22/humidity", &bad);
    user.says(&["kv", "put", "/readings/kitchen/other", "no reading"]);

    let listed = user.json(&["readings", "list"]);
    assert_eq!(listed["readings"].as_array().unwrap().len(), 2);
    let reading = &listed["readings"][0];
    assert_eq!((&reading["series"], &reading["stale"]), (&json!(SERIES), &json!(false)));
    let shown = user.says(&["readings", "list", "kitchen/dht22"]);
    assert!(shown.contains("bad: no device") && !shown.contains('\u{1b}'), "{shown}");
    assert!(user.says(&["readings", "get", SERIES]).starts_with("21.43 °C  "));
    let (_, kind, message) = user.fails(&["readings", "get", "kitchen/bme680/light"]);
    assert_eq!(kind, "not-found");
    assert!(message.contains("builds the drivers") && message.contains("`althing plugins`"));
    assert_eq!(user.fails(&["readings", "list", "Kitchen"]).1, "invalid");

    let mut watch = user.start(&["readings", "watch", "kitchen/bme680"]);
    assert_eq!(watch.line()["value"], 21.43);
    put(
        &user,
        SERIES,
        &json!({"value": 22, "unit": "°C", "quality": "good",
        "time_us": time_us + 1, "interval_us": 1_000}),
    );
    assert_eq!(watch.line()["value"], 22.0);
    drop(watch);

    for (number, time_us) in [(1, time_us - 5_000_000), (2, time_us)] {
        let key = format!("/readings-history/kitchen/.open/{number:016}");
        let value = cycle("=1+1", time_us, 2_100 + number);
        let put = user.run_with(&["kv", "put", &key, "@-"], &value);
        assert_eq!(put.code, 0, "{put:?}");
    }
    let csv = user.says(&["readings", "export", "--csv", SERIES]);
    let lines: Vec<&str> = csv.lines().map(str::trim_end).collect();
    assert_eq!(lines[0], "\u{feff}time (UTC),series,mean,min,max,unit");
    assert_eq!(lines.len(), 3, "{csv}");
    assert!(lines[1].ends_with(",kitchen/bme680/temperature,21.01,21.01,21.01,'=1+1"), "{csv}");
    // The two values are merged unless they straddle an hour boundary.
    let exported =
        user.says(&["readings", "export", SERIES, "--from", "1h", "--every", "1h", "--json"]);
    let last: Value = serde_json::from_str(exported.lines().last().unwrap()).unwrap();
    assert!(last["mean"].as_f64().unwrap() > 21.0, "{exported}");

    let kept = json!({"raw_days": 7, "minute_days": 90, "hour_days": null});
    let keep = |flags: &[&str]| {
        let mut shown = user.json(&[&["readings", "keep"], flags].concat());
        assert!(shown.as_object_mut().unwrap().remove("revision").is_some());
        shown
    };
    assert_eq!(keep(&[]), kept);
    let changed = json!({"raw_days": 14, "minute_days": null, "hour_days": null});
    assert_eq!(keep(&["--raw", "14", "--minutes", "forever"]), changed);
    assert_eq!(keep(&[]), changed);
    assert_eq!(user.fails(&["readings", "keep", "--raw", "0"]).1, "invalid");
}

/// Returns the series in the next `readings` event on the page's event stream.
fn told(stream: &mut impl Iterator<Item = String>) -> Vec<String> {
    stream.find(|line| line == "event: readings").expect("no readings are told");
    let data = stream.find_map(|line| Some(line.strip_prefix("data: ")?.to_owned())).unwrap();
    let told: Value = serde_json::from_str(&data).unwrap();
    let readings = told["readings"].as_array().unwrap().iter();
    readings.map(|reading| reading["series"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn the_page_receives_all_readings_and_then_the_changes() {
    let user = User::new();
    let (_node, said) = user.up_with(&[]);
    let reading = |value: u64| {
        json!({"value": value, "unit": "°C", "quality": "good", "time_us": now_us(),
            "interval_us": 3_600_000_000_u64})
    };
    put(&user, "a/b/one", &reading(1));
    put(&user, "a/b/two", &reading(1));
    let token = fs::read_to_string(user.path("data/callers/local.token")).unwrap();
    let address = said["address"].as_str().unwrap().trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
    let token = token.trim();
    write!(
        stream,
        "GET /v1/live HTTP/1.1\r\nhost: {address}\r\nauthorization: Bearer {token}\r\n\r\n"
    )
    .unwrap();
    let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
    assert_eq!(told(&mut lines), ["a/b/one", "a/b/two"]);
    put(&user, "a/b/two", &reading(2));
    assert_eq!(told(&mut lines), ["a/b/two"]);
}
